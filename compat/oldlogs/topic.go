package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// topic is a topic with one partition, and the records that it must have in the end.
type topic struct {
	name, bootstrap string
	compacted       bool
	// allCodecs is set if the topic has more than gzip, which is the only codec of every client.
	allCodecs bool
	// transactional is set if the topic has markers and, unless it is compacted, aborted records.
	transactional bool
	records       []*kgo.Record
}

// lines formats the expected records from an index on, as the clients print them.
func (t *topic) lines(from int) (lines []string) {
	for _, r := range t.records[from:] {
		lines = append(lines, formatRecord(t.name, r))
	}
	return lines
}

func formatRecord(topic string, r *kgo.Record) string {
	return strings.TrimSpace(fmt.Sprintf("%s %d %x", topic, r.Offset, r.Value))
}

func (t *topic) lastOffset() int64 { return t.records[len(t.records)-1].Offset }

// write runs a new producer, which sends one batch for each list of keys. A key with the prefix "-"
// gets a tombstone. The records are older than those of a later call by more than segment.ms.
func (t *topic) write(ctx context.Context, codec kgo.CompressionCodec, transaction *kgo.TransactionEndTry, batches ...string) error {
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(t.bootstrap, ",")...), kgo.ProducerBatchCompression(codec), kgo.ManualFlushing(), kgo.MetadataMinAge(100 * time.Millisecond)}
	if transaction != nil {
		options = append(options, kgo.TransactionalID(t.name))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	if transaction != nil {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
	}
	time.Sleep(2 * segmentTime)
	now, outcome := time.Now(), kgo.AbortingFirstErrPromise(client)
	for _, keys := range batches {
		for key := range strings.FieldsSeq(keys) {
			r := &kgo.Record{Topic: t.name, Key: []byte(strings.TrimPrefix(key, "-")), Timestamp: now}
			if key[0] != '-' {
				r.Value = fmt.Appendf(nil, "%s-%060d", key, now.UnixMilli())
			}
			client.Produce(ctx, r, outcome.Promise())
			if transaction == nil || *transaction == kgo.TryCommit {
				t.expect(r)
			}
		}
		if err := client.Flush(ctx); err != nil {
			return err
		}
	}
	if transaction != nil {
		return errors.Join(outcome.Err(), client.EndTransaction(ctx, *transaction))
	}
	return outcome.Err()
}

func (t *topic) expect(r *kgo.Record) {
	if t.compacted {
		t.records = slices.DeleteFunc(t.records, func(old *kgo.Record) bool { return slices.Equal(old.Key, r.Key) })
	}
	if r.Value != nil || !t.compacted {
		t.records = append(t.records, r)
	}
}

// writeRound updates the same keys with several producers, and adds some keys that stay. From the
// second round on, it also deletes keys.
func (t *topic) writeRound(ctx context.Context, round int) (err error) {
	codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.NoCompression()}
	if t.allCodecs {
		codecs = []kgo.CompressionCodec{kgo.Lz4Compression(), kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.ZstdCompression()}
	}
	for i, codec := range codecs {
		id := fmt.Sprint(round, ".", i)
		err = errors.Join(err, t.write(ctx, codec, nil, "a b c", "d", "a kept"+id+" b doomed"+id, "c d", "e", "a b"))
		if round > 0 {
			err = errors.Join(err, t.write(ctx, codec, nil, fmt.Sprint("-doomed", round-1, ".", i)))
		}
		if t.transactional {
			err = errors.Join(err, t.write(ctx, codec, new(kgo.TransactionEndTry(i%2 == 0)), "a e", "txn"+id+" b"))
		}
	}
	return err
}

// settle appends new keys until compaction has removed everything that it should.
func (t *topic) settle(ctx context.Context) error {
	return eventually(ctx, func() error {
		if err := t.write(ctx, kgo.NoCompression(), nil, fmt.Sprint("last", len(t.records))); err != nil {
			return err
		}
		p := pass{topics: []*topic{t}}
		got, err := p.readWithFranzGo(ctx)
		return errors.Join(err, p.compare(got, false))
	})
}
