package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/record"
)

func (c *cluster) await(appends func(done func(AppendResult)) *PendingAppend) *appendOutcome {
	a := &appendOutcome{}
	a.pending = appends(func(r AppendResult) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.result = &r
	})
	return a
}

// submit appends one request.
func submit(p *Partition, r AppendRequest) *PendingAppend {
	requests := []AppendRequest{r}
	p.Append(requests)
	return requests[0].Pending.(*PendingAppend)
}

// produce appends a producer's batches, without a guard.
func produce(p *Partition, batches []byte, acks int16, done func(AppendResult)) *PendingAppend {
	return submit(p, AppendRequest{Batches: batches, Acks: acks, Done: done})
}

// transact appends a batch of one record in a producer's transaction.
func (c *cluster) transact(leader int32, producer int64, sequence int32) *appendOutcome {
	c.t.Helper()
	p := c.partition(leader)
	guard, _, err := p.BeginVerification(producer, 0)
	if err != nil {
		c.t.Fatal(err)
	}
	b := record.NewBuilder()
	b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = producer, 0, sequence, true
	b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: fmt.Appendf(nil, "%d-%d", producer, sequence)})
	built, err := b.Build()
	if err != nil {
		c.t.Fatal(err)
	}
	return c.await(func(done func(AppendResult)) *PendingAppend {
		return submit(p, AppendRequest{Batches: built, Acks: -1, Guard: guard, Done: done})
	})
}

func (c *cluster) end(leader int32, producer int64, kind record.ControlType, coordinatorEpoch int32) *appendOutcome {
	c.t.Helper()
	marker, err := record.MarkerBatch(record.Marker{Type: kind, CoordinatorEpoch: coordinatorEpoch}, producer, 0, time.Now().UnixMilli())
	if err != nil {
		c.t.Fatal(err)
	}
	p := c.partition(leader)
	return c.await(func(done func(AppendResult)) *PendingAppend {
		return submit(p, AppendRequest{Batches: marker, Origin: commitlog.OriginCoordinator, Acks: -1, Done: done})
	})
}

// A leader whose session has expired may have been replaced. It must not report a sequence gap to a
// producer, because the new leader may have the missing batches.
func TestLeaderWithExpiredSessionReportsNoSequenceGap(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.create(topicID, 1)
		c.transact(1, 7, 0).want(t, nil)
		c.transact(1, 7, 2).want(t, kerr.OutOfOrderSequenceNumber)
		c.nodes[1].sessionExpired.Store(true)
		late := c.transact(1, 7, 2)
		late.want(t, kerr.LeaderNotAvailable)
		if got := late.get().CurrentLeaderID; got != -1 {
			t.Errorf("leader hint = %d, want -1", got)
		}
		c.transact(1, 7, 1).want(t, nil)
	})
}

// committed fetches from an offset with read_committed.
func (c *cluster) committed(id int32, from int64) FetchResult {
	c.t.Helper()
	r := c.partition(id).Fetch(FetchRequest{
		Offset: from, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, MaxBytes: 1 << 20, AtLeastOne: true, Isolation: Committed, ReplicaID: -1,
		AllowFollower: true,
	})
	if r.Slice != nil {
		r.Slice.Release()
	}
	return r
}

// read_committed consumers get no records of an open transaction, and receive the list of aborted
// ones, also from a leader that replicated them as a follower.
func TestTransactionStateIsReplicated(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.create(topicID, 1, 2, 3)
		c.transact(1, 7, 0).want(t, nil)      // 0
		c.transact(1, 8, 0).want(t, nil)      // 1
		c.produce(1, -1, "x", 1).want(t, nil) // 2
		c.transact(1, 7, 1).want(t, nil)      // 3
		c.produce(1, -1, "y", 1).want(t, nil) // 4
		if r := c.committed(1, 0); r.LastStableOffset != 0 || r.Slice != nil || r.HighWatermark != 5 {
			t.Fatalf("fetch while the first transaction is open = %+v, want no records and last stable offset 0", r)
		}
		c.end(1, 7, record.ControlAbort, 3).want(t, nil) // 5
		aborted := []commitlog.AbortedTxn{{ProducerID: 7, FirstOffset: 0, LastOffset: 5, LastStableOffset: 1}}
		if r := c.committed(1, 0); r.LastStableOffset != 1 || !slices.Equal(r.AbortedTxns, aborted) {
			t.Fatalf("fetch while the second transaction is open = %+v, want last stable offset 1 and the aborted transaction", r)
		}
		c.end(1, 8, record.ControlCommit, 3).want(t, nil)                               // 6
		c.end(1, 8, record.ControlCommit, 2).want(t, kerr.TransactionCoordinatorFenced) // an older coordinator
		stray := c.await(func(done func(AppendResult)) *PendingAppend { return produce(c.partition(1), batch("z", 1), -1, done) })
		stray.want(t, nil) // 7
		c.elect(2, 1, 2, 3)
		c.produce(2, -1, "next", 1).want(t, nil) // 8
		for _, id := range []int32{2, 3} {
			time.Sleep(time.Second)
			r := c.committed(id, 2)
			if r.LastStableOffset != 9 || !slices.Equal(r.AbortedTxns, aborted) {
				t.Errorf("node %d: fetch after both transactions = %+v, want last stable offset 9 and the aborted transaction", id, r)
			}
			if r := c.committed(id, 6); len(r.AbortedTxns) != 0 {
				t.Errorf("node %d lists the aborted transactions %+v, want none after offset 6", id, r.AbortedTxns)
			}
		}
		if r, err := c.partition(2).ListOffset(-1, Committed, TimestampLatest); err != nil || r.Offset != 9 {
			t.Errorf("last stable offset = %+v, %v; want 9", r, err)
		}
		known, err := c.partition(2).Producers()
		if err != nil || len(known) != 2 || known[0].ID != 7 || known[0].TxnStartOffset != -1 || known[0].CoordinatorEpoch != 3 || known[0].LastSequence != 1 {
			t.Errorf("Producers = %+v, %v; want two, the first being producer 7 without an open transaction", known, err)
		}
		if copied, err := c.partition(3).Producers(); err != nil || !slices.Equal(copied, known) {
			t.Errorf("the follower's Producers = %+v, %v; want the leader's %+v", copied, err, known)
		}
		c.wantSame(1, 2, 3)
	})
}
