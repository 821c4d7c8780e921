//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/protocol/admintest"
)

const (
	loadPartitions = 6
	loadInterval   = 2 * time.Millisecond // interval between two records
	loadMembers    = 2
)

// load continuously produces numbered records to a topic and consumes them in a group. It tracks
// what was acknowledged, consumed and committed.
type load struct {
	topic         string
	options       []kgo.Opt
	stopProducer  context.CancelFunc
	stopConsumers context.CancelFunc
	producers     sync.WaitGroup
	consumers     sync.WaitGroup

	mu          sync.Mutex
	acked       map[position]uint64 // the number of the record at each position
	read        map[position]uint64
	committed   map[int32]int64
	failures    []error
	consumerErr error               // the consumer's latest transient error
	last        map[int32]time.Time // the time of each partition's latest acknowledgement
	pause       time.Duration       // the longest gap between acknowledgements since the last call of logPauses
}

// position is the partition and offset of a record.
type position struct {
	partition int32
	offset    int64
}

// startLoad creates the topic and returns once the group is consuming it. The options are applied
// to every client.
func startLoad(t *testing.T, topic string, options []kgo.Opt) *load {
	t.Helper()
	l := &load{topic: topic, options: options, acked: map[position]uint64{}, read: map[position]uint64{}, committed: map[int32]int64{}, last: map[int32]time.Time{}}
	producer := l.client(t, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err := admintest.CreateTopic(t.Context(), producer, admintest.Topic(topic, loadPartitions, clusterNodes)); err != nil {
		t.Fatal(err)
	}
	// The producer fails its records if a leader learns of the topic a few retries too late.
	testutil.EventuallyWithin(t, eventTimeout, "every leader to know the topic", func() bool {
		ends, err := kadm.NewClient(producer).ListEndOffsets(t.Context(), topic)
		return err == nil && ends.Error() == nil && len(ends[topic]) == loadPartitions
	})
	writing, stop := context.WithCancel(t.Context())
	reading, leave := context.WithCancel(t.Context())
	l.stopProducer, l.stopConsumers = stop, leave
	l.producers.Go(func() { l.write(writing, producer) })
	for range loadMembers {
		member := l.client(t, kgo.ConsumeTopics(topic), kgo.ConsumerGroup(l.group()), kgo.DisableAutoCommit(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		l.consumers.Go(func() { l.poll(reading, member) })
	}
	t.Cleanup(func() {
		stop()
		leave()
		l.producers.Wait()
		l.consumers.Wait()
	})
	l.await(t, "the group to commit an offset", func() bool { return len(l.committed) > 0 })
	return l
}

func (l *load) group() string { return l.topic + "-readers" }

func (l *load) client(t *testing.T, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(options, l.options...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// await waits until ok returns true. It calls ok with the mutex held.
func (l *load) await(t *testing.T, what string, ok func() bool) {
	t.Helper()
	testutil.EventuallyWithin(t, eventTimeout, what, func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return ok()
	})
}

func (l *load) write(ctx context.Context, producer *kgo.Client) {
	ticker := time.NewTicker(loadInterval)
	defer ticker.Stop()
	for n := uint64(0); ctx.Err() == nil; n++ {
		record := &kgo.Record{Partition: int32(n % loadPartitions), Value: binary.BigEndian.AppendUint64(nil, n)}
		producer.Produce(context.WithoutCancel(ctx), record, func(r *kgo.Record, err error) { l.acknowledged(r, n, err) })
		<-ticker.C
	}
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), eventTimeout)
	defer cancel()
	if err := producer.Flush(limited); err != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.failures = append(l.failures, err)
	}
}

func (l *load) acknowledged(r *kgo.Record, n uint64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if last, ok := l.last[r.Partition]; ok {
		l.pause = max(l.pause, now.Sub(last))
	}
	l.last[r.Partition] = now
	if err != nil {
		l.failures = append(l.failures, fmt.Errorf("record %d: %w", n, err))
		return
	}
	l.acked[position{r.Partition, r.Offset}] = n
}

func (l *load) poll(ctx context.Context, member *kgo.Client) {
	for ctx.Err() == nil {
		fetches := member.PollFetches(ctx)
		err := errors.Join(fetches.Err(), member.CommitUncommittedOffsets(ctx))
		l.mu.Lock()
		l.consumerErr = err // the next commit supersedes this one
		fetches.EachRecord(func(r *kgo.Record) { l.read[position{r.Partition, r.Offset}] = binary.BigEndian.Uint64(r.Value) })
		for partition, at := range member.CommittedOffsets()[l.topic] {
			l.committed[partition] = max(l.committed[partition], at.Offset)
		}
		l.mu.Unlock()
	}
}

// logPauses logs the longest pause since the previous call.
func (l *load) logPauses(t *testing.T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t.Logf("%d records acknowledged; longest pause of a partition: %v", len(l.acked), l.pause.Round(time.Millisecond))
	l.pause = 0
}

// check verifies everything that the cluster has acknowledged so far: each record is stored exactly
// once and in order, and no committed offset has moved backwards.
func (l *load) check(t *testing.T) {
	t.Helper()
	l.mu.Lock()
	acked, read, committed, consumerErr, err := maps.Clone(l.acked), maps.Clone(l.read), maps.Clone(l.committed), l.consumerErr, errors.Join(l.failures...)
	l.mu.Unlock()
	if err != nil {
		t.Errorf("producing failed: %v", err)
	}
	if len(acked) == 0 {
		t.Error("nothing was acknowledged")
	}
	t.Logf("%d records were acknowledged", len(acked))
	offsets := l.fetchOffsets(t)
	for partition, offset := range committed {
		if at, ok := offsets.Lookup(l.topic, partition); !ok || at.At < offset {
			t.Errorf("partition %d: offset %d was committed, but the group's offset is %d; last consumer error: %v", partition, offset, at.At, consumerErr)
		}
	}
	stored := l.stored(t, endOffsets(acked))
	if !maps.Equal(stored, acked) {
		t.Errorf("the first %d records of the topic differ from the %d acknowledged records", len(stored), len(acked))
	}
	for at, n := range read {
		if want, known := stored[at]; known && want != n {
			t.Errorf("the group consumed record %d at %+v, want record %d", n, at, want)
			break
		}
	}
	positions := slices.SortedFunc(maps.Keys(stored), func(a, b position) int {
		return cmp.Or(cmp.Compare(a.partition, b.partition), cmp.Compare(a.offset, b.offset))
	})
	for i := 1; i < len(positions); i++ {
		if before, at := positions[i-1], positions[i]; before.partition == at.partition && stored[before] >= stored[at] {
			t.Errorf("record %d at %+v is stored after record %d", stored[at], at, stored[before])
			break
		}
	}
}

// fetchOffsets returns the group's committed offsets. It retries because the coordinator may be
// moving.
func (l *load) fetchOffsets(t *testing.T) kadm.OffsetResponses {
	t.Helper()
	admin := kadm.NewClient(l.client(t))
	var offsets kadm.OffsetResponses
	testutil.RetryWithin(t, eventTimeout, "the group's offsets", func() (err error) {
		offsets, err = admin.FetchOffsets(t.Context(), l.group())
		return err
	})
	return offsets
}

// finish stops the producer, waits until the group has consumed every record, and checks that the
// topic contains exactly the acknowledged records.
func (l *load) finish(t *testing.T) {
	t.Helper()
	l.stopProducer()
	l.producers.Wait()
	l.await(t, "the group to read every acknowledged record", func() bool {
		for at := range l.acked {
			if _, ok := l.read[at]; !ok {
				return false
			}
		}
		return true
	})
	l.stopConsumers()
	l.consumers.Wait()
	l.check(t)
	listed, err := kadm.NewClient(l.client(t)).ListEndOffsets(t.Context(), l.topic)
	if err != nil {
		t.Fatal(err)
	}
	want := endOffsets(l.acked)
	listed.Each(func(end kadm.ListedOffset) {
		if end.Offset != want[end.Partition] {
			t.Errorf("partition %d has end offset %d, want %d (after the last acknowledged record)", end.Partition, end.Offset, want[end.Partition])
		}
	})
}

// endOffsets returns the offset after the last record of each partition.
func endOffsets(records map[position]uint64) map[int32]int64 {
	after := map[int32]int64{}
	for at := range records {
		after[at.partition] = max(after[at.partition], at.offset+1)
	}
	return after
}

// stored reads the topic up to the given offsets.
func (l *load) stored(t *testing.T, to map[int32]int64) map[position]uint64 {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), eventTimeout)
	defer cancel()
	reader := l.client(t, kgo.ConsumeTopics(l.topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	defer reader.Close()
	stored, missing := map[position]uint64{}, maps.Clone(to)
	for len(missing) > 0 {
		fetches := reader.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("cannot consume up to offsets %v: %v", missing, fetches.Err())
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Offset < to[r.Partition] {
				stored[position{r.Partition, r.Offset}] = binary.BigEndian.Uint64(r.Value)
			}
			if r.Offset+1 >= to[r.Partition] {
				delete(missing, r.Partition)
			}
		})
	}
	return stored
}
