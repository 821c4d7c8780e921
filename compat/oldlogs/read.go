package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// smallFetchBytes is less than the size of any batch with a record, and fits one empty batch.
const smallFetchBytes = 100

// The limitations that clients have on any broker.
var (
	// These return markers or aborted records like any other record.
	withoutTransactions = []string{"kafka-go", "kafka-python-2.0"}
	// These need further packages for some codecs.
	withoutCodecs = []string{"kafkajs"}
)

// pass is one run of a client, which reads some topics of one cluster to their ends.
type pass struct {
	topics     []*topic
	fromMiddle bool
	fetchBytes int32 // 0 for the client's default
}

func (f *fixture) readWith(ctx context.Context, client string) error {
	for cluster, topics := range map[string][]*topic{"originals": f.topics, "copies": f.copies} {
		topics = slices.DeleteFunc(slices.Clone(topics), func(t *topic) bool { return t.allCodecs && slices.Contains(withoutCodecs, client) })
		if len(topics) == 0 {
			continue
		}
		passes := []pass{{topics, false, 0}, {topics, true, 0}, {topics, false, smallFetchBytes}, {topics, true, smallFetchBytes}}
		err := inParallel(passes, func(p pass) error {
			got, err := p.read(ctx, client)
			if err = errors.Join(err, p.compare(got, slices.Contains(withoutTransactions, client))); err != nil {
				return fmt.Errorf("%s, from the middle: %t, fetch size %d: %w", cluster, p.fromMiddle, p.fetchBytes, err)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// start returns the index of the first expected record, and the offset at which to start: -2 for the
// log's start, or the one after the previous record, which compaction has usually removed.
func (p pass) start(t *topic) (index int, offset int64) {
	if !p.fromMiddle {
		return 0, -2
	}
	index = min(len(t.records)/2, 5)
	return index, t.records[index-1].Offset + 1
}

// read returns a line for each record that a client has received.
func (p pass) read(ctx context.Context, client string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if client == "franz-go" {
		return p.readWithFranzGo(ctx)
	}
	command := exec.CommandContext(ctx, *script, client, p.topics[0].bootstrap, fmt.Sprint(p.fetchBytes))
	for _, t := range p.topics {
		_, offset := p.start(t)
		command.Args = append(command.Args, fmt.Sprint(t.name, ":", offset, ":", t.lastOffset()))
	}
	command.Stderr, command.WaitDelay = os.Stderr, time.Second
	out, err := command.Output()
	return strings.Split(string(out), "\n"), err
}

func (p pass) readWithFranzGo(ctx context.Context) (lines []string, err error) {
	starts, last := map[string]map[int32]kgo.Offset{}, map[string]int64{}
	for _, t := range p.topics {
		_, offset := p.start(t)
		starts[t.name], last[t.name] = map[int32]kgo.Offset{0: kgo.NewOffset().At(offset)}, t.lastOffset()
	}
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(p.topics[0].bootstrap, ",")...), kgo.ConsumePartitions(starts), kgo.FetchIsolationLevel(kgo.ReadCommitted())}
	if p.fetchBytes > 0 {
		options = append(options, kgo.FetchMaxPartitionBytes(p.fetchBytes))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	for len(last) > 0 && err == nil {
		fetches := client.PollFetches(ctx)
		for r := range fetches.RecordsAll() {
			lines = append(lines, formatRecord(r.Topic, r))
			if r.Offset >= last[r.Topic] {
				delete(last, r.Topic)
			}
		}
		err = fetches.Err()
	}
	return lines, err
}

// compare requires exactly the expected records, in order. With seesAborted, a transactional topic may
// have others between them.
func (p pass) compare(lines []string, seesAborted bool) error {
	for _, t := range p.topics {
		index, _ := p.start(t)
		var got []string
		want := t.lines(index)
		for _, line := range lines {
			line = strings.TrimSpace(line)
			if strings.HasPrefix(line, t.name+" ") && (!seesAborted || !t.transactional || slices.Contains(want, line)) {
				got = append(got, line)
			}
		}
		if !slices.Equal(got, want) {
			same := 0
			for same < min(len(got), len(want)) && got[same] == want[same] {
				same++
			}
			return fmt.Errorf("%s: got %d records, want %d; the first %d are equal", t.name, len(got), len(want), same)
		}
	}
	return nil
}
