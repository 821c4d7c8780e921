package workload

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/linearizability/history"
)

// queueSettings returns the group settings that send complete copies of failed records to a topic.
func queueSettings(topic string) map[string]*string {
	return map[string]*string{
		"errors.deadletterqueue.topic.name":          &topic,
		"errors.deadletterqueue.copy.record.enable":  new("true"),
		"errors.deadletterqueue.copy.headers.enable": new("true"),
	}
}

// ReadDeadLetters records the contents of the groups' dead-letter topics, retrying until ctx is
// done. It must follow FinalRead, so that it finds all letters before the groups' start offsets.
func ReadDeadLetters(ctx context.Context, p *Process, groups []chaos.ShareGroup) error {
	for i := 0; i < len(groups); {
		id := p.invoke(history.Event{Op: history.DeadLetters, Group: groups[i].Name})
		letters, err := p.readLetters(ctx, groups[i].DeadLetters.Name)
		if err == nil {
			p.end(id, history.DeadLetters, history.OK, history.Event{Runs: letters})
			i++
			continue
		}
		p.end(id, history.DeadLetters, history.Info, history.Event{Error: err.Error()})
		if !pause.For(ctx, retryBackoffMin) {
			return fmt.Errorf("dead letters of share group %s: %w", groups[i].Name, err)
		}
	}
	return nil
}

// readLetters reads the only partition of a dead-letter topic.
func (p *Process) readLetters(ctx context.Context, topic string) ([]history.Run, error) {
	client, err := p.client(kgo.ConsumeTopics(topic))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	letters := []history.Run{}
	next, end, err := offsets(ctx, newAdmin(client), topicPartition{topic, 0})
	for err == nil && next < end {
		fetches := client.PollFetches(ctx)
		err = fetches.Err()
		for r := range fetches.RecordsAll() {
			letter, parseErr := parseLetter(r)
			letters, next, err = append(letters, letter), r.Offset+1, errors.Join(err, parseErr)
		}
	}
	return letters, err
}

// parseLetter returns the place that a dead letter names, and the copied value if it has one.
func parseLetter(r *kgo.Record) (history.Run, error) {
	headers := map[string]string{}
	for _, h := range r.Headers {
		headers[h.Key] = string(h.Value)
	}
	partition, partitionErr := strconv.ParseInt(headers["__dlq.errors.partition"], 10, 32)
	offset, offsetErr := strconv.ParseInt(headers["__dlq.errors.offset"], 10, 64)
	letter := history.Run{Topic: headers["__dlq.errors.topic"], Partition: int32(partition), Offset: offset, Values: []string{}}
	if value := identity(r); value != "" {
		letter.Values = append(letter.Values, value)
	}
	return letter, errors.Join(partitionErr, offsetErr)
}
