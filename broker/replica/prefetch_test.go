package replica

import (
	"sync/atomic"
	"testing"
	"time"

	"odradek/broker/env/memenv"
)

func TestFetchOfOldRecordsDoesNotWaitForTheDisk(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.create(topicID, 1, 2, 3)
		c.nodes[3].stop()
		c.elect(1, 1, 2)
		c.produce(1, -1, "old", 3).want(c.t, nil)
		c.nodes[1].disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpRead {
				time.Sleep(time.Second)
			}
			return nil
		})
		p, req, start := c.partition(1), consumer(0), time.Now()
		req.ReplicaID, req.ReplicaEpoch, req.Isolation, req.AllowPrefetch = 3, -1, LogEnd, true
		first, second := p.Fetch(req), p.Fetch(req)
		if took := time.Since(start); took > 0 || first.Prefetch == nil || second.Prefetch != first.Prefetch {
			c.t.Fatalf("got %+v and %+v after %v, want the same prefetch immediately", first, second, took)
		}
		<-first.Prefetch.Done()
		last := p.Fetch(req)
		if last.Slice == nil || last.NextOffset != 3 {
			c.t.Fatalf("got %+v after the prefetch, want the records up to offset 3", last)
		}
		last.Slice.Release()
	})
}

func TestPrefetchedRecordsAreVerifiedOnce(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.create(topicID, 1, 2, 3)
		c.nodes[3].stop()
		c.elect(1, 1, 2)
		c.produce(1, -1, "old", 3).want(c.t, nil)
		p, req := c.partition(1), consumer(0)
		req.ReplicaID, req.ReplicaEpoch, req.Isolation, req.AllowPrefetch = 3, -1, LogEnd, true
		<-p.Fetch(req).Prefetch.Done()
		var reads atomic.Int64
		c.nodes[1].disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpRead {
				reads.Add(1)
			}
			return nil
		})
		readsOfFetch := func() int64 {
			reads.Store(0)
			p.Fetch(req).Slice.Release()
			return reads.Load()
		}
		soon := readsOfFetch()
		time.Sleep(verifiedTimeMax)
		if late := readsOfFetch(); soon > 0 || late == 0 {
			c.t.Errorf("a fetch made %d reads just after the prefetch, and %d later; want reads only for the verification in the later one", soon, late)
		}
	})
}
