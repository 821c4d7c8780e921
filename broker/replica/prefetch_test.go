package replica

import (
	"sync/atomic"
	"testing"
	"time"

	"odradek/broker/env/memenv"
)

// leaveFollowerBehind commits three records while node 3 is down, and returns that node's next fetch.
func (c *cluster) leaveFollowerBehind() FetchRequest {
	c.create(topicID, 1, 2, 3)
	c.nodes[3].stop()
	c.elect(1, 1, 2)
	c.produce(1, -1, "old", 3).want(c.t, nil)
	req := consumer(0)
	req.ReplicaID, req.ReplicaEpoch, req.Isolation, req.AllowPrefetch = 3, -1, LogEnd, true
	return req
}

func TestFetchOfOldRecordsDoesNotWaitForTheDisk(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		req := c.leaveFollowerBehind()
		c.nodes[1].disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpRead {
				time.Sleep(time.Second)
			}
			return nil
		})
		p, start := c.partition(1), time.Now()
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
		req := c.leaveFollowerBehind()
		p := c.partition(1)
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
