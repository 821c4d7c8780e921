package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// eachStored visits the batches of partition t-0 on a machine's disk, with their files and positions.
func (m *machine) eachStored(visit func(file string, position int, batch record.Batch)) {
	for _, name := range entriesWith(m, "data/t-0", ".log") {
		content, err := env.ReadFile(m.disk, "data/t-0/"+name, 1<<20)
		testutil.Must(m.site.t, err)
		for position := 0; position < len(content); {
			batch, _, err := record.Split(content[position:])
			testutil.Must(m.site.t, err)
			visit("data/t-0/"+name, position, batch)
			position += len(batch)
		}
	}
}

// damageBatch flips a bit in the machine's batch at an offset of t-0.
func (m *machine) damageBatch(offset int64) {
	found := false
	m.eachStored(func(file string, position int, batch record.Batch) {
		if last := len(batch) - 1; batch.BaseOffset() == offset {
			f, err := m.disk.Open(file, 0)
			testutil.Must(m.site.t, err)
			_, err = f.WriteAt([]byte{batch[last] ^ 4}, int64(position+last))
			testutil.Must(m.site.t, errors.Join(err, f.Sync(), f.Close()))
			found = true
		}
	})
	if !found {
		m.site.t.Fatalf("%s has no batch at offset %d", m.host, offset)
	}
}

// latestValues returns the keys of t-0 on a machine's disk that are not deleted, as key=value.
func (m *machine) latestValues() (pairs []string) {
	m.eachStored(func(_ string, _ int, batch record.Batch) {
		testutil.Must(m.site.t, batch.Verify())
		for r, err := range batch.Records(1 << 20) {
			testutil.Must(m.site.t, err)
			pairs = slices.DeleteFunc(pairs, func(pair string) bool { return strings.HasPrefix(pair, string(r.Key)+"=") })
			if r.Value != nil {
				pairs = append(pairs, fmt.Sprintf("%s=%s", r.Key, r.Value))
			}
		}
	})
	return pairs
}

// writePairs produces a batch to t-0, in a segment of its own, and gives the cleaner time. A pair
// is key=value, or a key alone for a tombstone.
func (s *site) writePairs(pairs string) {
	var records []*kgo.Record
	for _, pair := range strings.Split(pairs, ",") {
		key, value, hasValue := strings.Cut(pair, "=")
		records = append(records, &kgo.Record{Topic: "t", Key: []byte(key)})
		if hasValue {
			records[len(records)-1].Value = []byte(value)
		}
	}
	s.withClient(func(ctx context.Context, client *kgo.Client) {
		testutil.Must(s.t, client.ProduceSync(ctx, records...).FirstErr())
	}, kgo.ProducerLinger(time.Second))
	time.Sleep(20 * time.Second)
}

// compactEagerly has topics compacted, and their tombstones removed, within seconds.
func (s *site) compactEagerly() {
	s.settings["log.cleanup.policy"], s.settings["log.cleaner.min.cleanable.ratio"] = "compact", "0.01"
	s.settings["log.cleaner.delete.retention.ms"], s.settings["log.scrub.interval.ms"] = "5000", "10000"
}

func TestRepairOfCompactedLogRestoresNoDeletedKey(t *testing.T) {
	const uncompacted, compacted = 0, 1
	for _, c := range []struct {
		name, batches   string
		replica         int
		offset          int64
		leads           bool
		want, wantEvent string
	}{
		{"the source has removed the tombstone", "k=1 k", uncompacted, 1, false, "", "set aside a log"},
		{"a leader's source has removed the tombstone", "k=1 k", uncompacted, 1, true, "", "set aside a log"},
		{"the source has removed the tombstone from its batch", "k=1 k,a=1", uncompacted, 1, false, "a=1", "set aside a log"},
		{"the source has a value whose tombstone is removed here", "k=1,a=1 k", compacted, 0, false, "a=1", "set aside a log"},
		{"the source has removed superseded values", "a=1 k=1 k=2 k=3", uncompacted, 2, false, "a=1 k=3", "segment repaired"},
		{"the source has removed a value and its tombstone", "a=1 k=1 k", uncompacted, 1, false, "a=1", "segment repaired"},
		{"the source has superseded values", "k=1,a=1 k=2", compacted, 0, false, "a=1 k=2", "segment repaired"},
	} {
		t.Run(c.name, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				s.compactEagerly()
				replicas := []*machine{s.add(1, "broker"), s.add(2, "broker")}
				replicas[uncompacted].settings["log.cleaner.enable"] = "false"
				s.up(s.add(9, "controller"), replicas[0], replicas[1])
				damaged, other := replicas[c.replica], replicas[1-c.replica]
				if c.leads {
					s.create("t", int32(damaged.id), int32(other.id))
				} else {
					s.create("t", int32(other.id), int32(damaged.id))
				}
				for _, pairs := range strings.Fields(c.batches + " z=1 z=2 z=3") {
					s.writePairs(pairs)
				}
				damaged.damageBatch(c.offset)
				s.await("node logs "+c.wantEvent, func() bool { return strings.Contains(damaged.logged(), c.wantEvent) })
				time.Sleep(10 * time.Second)
				s.awaitInSync(other, "t")
				if got, want := damaged.latestValues(), strings.Fields(c.want+" z=3"); !slices.Equal(got, want) {
					t.Errorf("the repaired replica has %v, want %v", got, want)
				}
			})
		})
	}
}

func TestRepairOfCompactedLogRestoresNoAbortedRecord(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.compactEagerly()
		a, b := s.add(1, "broker"), s.add(2, "broker")
		a.settings["log.cleaner.enable"], b.settings["producer.id.expiration.ms"] = "false", "1000"
		s.up(s.add(9, "controller"), a, b, s.add(3, "broker"))
		s.create("t", 1, 2)
		s.writePairs("a=1")
		s.withClient(func(ctx context.Context, client *kgo.Client) {
			testutil.Must(t, client.BeginTransaction())
			testutil.Must(t, client.ProduceSync(ctx, &kgo.Record{Topic: "t", Key: []byte("k"), Value: []byte("aborted")}).FirstErr())
			time.Sleep(2 * time.Second)
			s.writePairs("b=1")
			testutil.Must(t, client.EndTransaction(ctx, kgo.TryAbort))
		}, kgo.TransactionalID("x"), kgo.TransactionTimeout(time.Minute))
		time.Sleep(11 * time.Minute) // until the log forgets the producer
		for i := range 6 {
			s.writePairs(fmt.Sprint("z=", i))
		}
		b.damageBatch(2)
		s.await("node 2 fetches its log again", func() bool { return strings.Contains(b.logged(), "set aside a log") })
	})
}

func TestDiscardedCommitMarkerDoesNotBlockNewReplica(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["log.scrub.interval.ms"], s.settings["log.repair.discard"] = "1000", "t-0:1-1"
		a, b := s.add(1, "broker"), s.add(2, "broker")
		s.up(s.add(9, "controller"), a, b, s.add(3, "broker"))
		s.create("t", 1, 2)
		s.withClient(func(ctx context.Context, client *kgo.Client) {
			testutil.Must(t, client.BeginTransaction())
			testutil.Must(t, client.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("0")}).FirstErr())
			testutil.Must(t, client.EndTransaction(ctx, kgo.TryCommit))
		}, kgo.TransactionalID("x"))
		s.write("t", 1, 3)
		a.damageBatch(1)
		b.damageBatch(1)
		s.await("node 1 has repaired its log", func() bool { return strings.Contains(a.logged(), "segment repaired") })
		s.down(b)
		b.disk = memenv.NewDisk()
		s.up(b)
		s.awaitInSync(b, "t")
		s.down(a)
		received := 0
		s.withClient(func(ctx context.Context, client *kgo.Client) {
			for received < 3 && ctx.Err() == nil {
				received += client.PollFetches(ctx).NumRecords()
			}
		}, kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		if received != 3 {
			t.Errorf("a read_committed consumer received %d records from the new replica, want 3", received)
		}
	})
}
