package workload

import (
	"context"
	"errors"
	"net"
	"reflect"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/chaos"
	"odradek/linearizability/history"
)

func TestPaddingPreservesTheIdentity(t *testing.T) {
	for _, c := range []struct {
		value string
		size  int
		want  string
	}{
		{"p-1", 10, "p-1 ......"},
		{"p-1", 4, "p-1 "},
		{"p-1", 3, "p-1"},
		{"p-12345", 3, "p-12345"},
	} {
		got := padded(c.value, c.size)
		if string(got) != c.want || identity(&kgo.Record{Value: got}) != c.value {
			t.Errorf("padding %q to %d bytes gave %q with identity %q", c.value, c.size, got, identity(&kgo.Record{Value: got}))
		}
	}
}

// A poll's records are split at gaps, so that the history never claims an offset that had no
// record.
func TestRunsAreSplitAtGaps(t *testing.T) {
	record := func(offset int64, value string) *kgo.Record {
		return &kgo.Record{Offset: offset, Value: []byte(value + " ..")}
	}
	fetched := kgo.FetchTopicPartition{Topic: "t", FetchPartition: kgo.FetchPartition{
		Partition: 1, Records: []*kgo.Record{record(3, "a"), record(4, "b"), record(6, "c"), record(7, "d"), record(20, "e")},
	}}
	want := []history.Run{
		{Topic: "t", Partition: 1, Offset: 3, Values: []string{"a", "b"}},
		{Topic: "t", Partition: 1, Offset: 6, Values: []string{"c", "d"}},
		{Topic: "t", Partition: 1, Offset: 20, Values: []string{"e"}},
	}
	if got := appendRuns(nil, fetched); !reflect.DeepEqual(got, want) {
		t.Errorf("got runs %v, want %v", got, want)
	}
}

func TestBackoffGrowsToItsLimit(t *testing.T) {
	for failures, want := range map[int]time.Duration{0: 50 * time.Millisecond, 1: 100 * time.Millisecond, 3: 400 * time.Millisecond, 4: 500 * time.Millisecond, 1 << 30: 500 * time.Millisecond} {
		if got := backoff(failures); got != want {
			t.Errorf("backoff(%d) = %v, want %v", failures, got, want)
		}
	}
}

// A send definitely fails only if the error proves that no broker has the record. Any other error
// may hide an append.
func TestOnlyUnsentRecordsFailDefinitely(t *testing.T) {
	for _, err := range []error{kgo.ErrMaxBuffered, kerr.MessageTooLarge} {
		if !neverSent(err) {
			t.Errorf("neverSent(%v) = false, want true", err)
		}
	}
	for _, err := range []error{kgo.ErrRecordTimeout, kgo.ErrRecordRetries, kerr.NotEnoughReplicasAfterAppend, kerr.RequestTimedOut, kerr.NotLeaderForPartition, errors.New("?")} {
		if neverSent(err) {
			t.Errorf("neverSent(%v) = true, want false", err)
		}
	}
}

func TestInvalidProducerPlansAreRejected(t *testing.T) {
	sound := chaos.Producer{Topics: []string{"t"}, Acks: "all", BatchBytes: 100, RecordsPerSecond: 1, ValueBytes: 20, MaxInFlight: 1}
	if _, err := producerOptions(sound); err != nil {
		t.Error(err)
	}
	for name, change := range map[string]func(*chaos.Producer){
		"acks":        func(p *chaos.Producer) { p.Acks = "2" },
		"compression": func(p *chaos.Producer) { p.Compression = "brotli" },
	} {
		p := sound
		change(&p)
		if _, err := producerOptions(p); err == nil {
			t.Errorf("%s: the plan was accepted, want an error", name)
		}
	}
}

// A reader orders its partitions as the cluster does, and starts at the earliest offset.
func TestReaderStartsAtTheEarliestOffset(t *testing.T) {
	cluster := chaos.Cluster{Topics: []chaos.Topic{{Name: "a", Partitions: 2}, {Name: "b", Partitions: 1}, {Name: "c", Partitions: 1}}}
	r := newReader(nil, cluster, []string{"c", "a"})
	if want := []topicPartition{{"a", 0}, {"a", 1}, {"c", 0}}; !reflect.DeepEqual(r.order, want) {
		t.Errorf("got order %v, want %v", r.order, want)
	}
	for _, at := range r.order {
		if r.positions[at] != history.PositionEarliest {
			t.Errorf("%v starts at %d, want the earliest offset", at, r.positions[at])
		}
	}
}

func TestRewindSkipsNoUnreadRecord(t *testing.T) {
	r := newReader(&Process{}, chaos.Cluster{Topics: []chaos.Topic{{Name: "t", Partitions: 1}}}, []string{"t"})
	at, last := r.order[0], time.Now().Add(-time.Hour)
	for random := chaos.Stream(1, "rewind"); len(r.since) == 0; r.rewind(random) {
		r.positions[at], r.times[at] = 10, last
	}
	if r.since[at].After(last) {
		t.Errorf("the reader seeks to %v, which is after its last record at %v", r.since[at], last)
	}
}

func TestFailedDialTakesTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &Process{Dial: func(context.Context, string, string) (net.Conn, error) { return nil, syscall.EHOSTUNREACH }}
		start := time.Now()
		if _, err := p.dial(t.Context(), "tcp", "node-1:9092"); !errors.Is(err, syscall.EHOSTUNREACH) || time.Since(start) == 0 {
			t.Errorf("dial returned %v after %v, want EHOSTUNREACH after a pause", err, time.Since(start))
		}
	})
}
