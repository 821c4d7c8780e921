package replica

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
)

// stallStart blocks a node's fsyncs of log start offsets until the result is called.
func (c *cluster) stallStart(id int32) (release func()) {
	released := make(chan struct{})
	c.nodes[id].disk.SetHook(func(op memenv.Op) error {
		if syncsStart(op) {
			<-released
		}
		return nil
	})
	return sync.OnceFunc(func() { close(released) })
}

func syncsStart(op memenv.Op) bool {
	return op.Kind == memenv.OpSync && strings.Contains(op.Name, "log-start")
}

func (s *fetchServer) fetchCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.fetches
}

func TestFollowerReplicatesWhileItStoresTheStartOffset(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.deletable()
		c.create(topicID, 1, 2)
		c.produce(1, -1, "old", 5).want(t, nil)
		release := c.stallStart(2)
		defer release()
		_, first := c.deleting(2)
		c.settle()
		_, second := c.deleting(4)
		appended := c.produce(1, -1, "new", 1)
		c.settle()
		appended.want(t, nil)

		// Like a leader of release 0.8.0, the test's server responds immediately while the start lags.
		before := c.nodes[1].server.fetchCount()
		time.Sleep(time.Second)
		if got, limit := c.nodes[1].server.fetchCount()-before, int(time.Second/emptyRoundPause)+1; got > limit {
			t.Errorf("the follower sent %d fetches in a second, want at most %d", got, limit)
		}
		if first() != nil || second() != nil {
			t.Fatal("a deletion completed before the follower had stored the offset")
		}

		release()
		c.settle()
		if r := second(); r == nil || r.Err != nil || r.LowWatermark != 4 {
			t.Errorf("the second deletion returned %+v, want low watermark 4", r)
		}
	})
}

func TestFollowerBacksOffIfItCannotStoreTheStartOffset(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.deletable()
		c.create(topicID, 1, 2)
		c.produce(1, -1, "old", 5).want(t, nil)
		var attempts atomic.Int32
		c.nodes[2].disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpWrite && strings.Contains(op.Name, "log-start") {
				attempts.Add(1)
				return env.ErrNoSpace
			}
			return nil
		})
		_, result := c.deleting(2)
		time.Sleep(time.Second)
		if n := attempts.Load(); n < 2 || n > 20 || result() != nil {
			t.Fatalf("%d writes failed in a second, want 2 to 20 and a pending deletion", n)
		}
		c.nodes[2].disk.SetHook(nil)
		time.Sleep(3 * time.Second)
		if r := result(); r == nil || r.Err != nil || r.LowWatermark != 2 {
			t.Errorf("the deletion returned %+v, want low watermark 2", r)
		}
	})
}

func TestFollowerJoinsTheISROnlyWithTheLeadersStartOffset(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.deletable()
		c.create(topicID, 1, 2)
		c.produce(1, -1, "old", 5).want(t, nil)
		release := c.stallStart(2)
		defer release()
		c.broker(metadata.Broker{ID: 2, Epoch: c.nodes[2].epoch.Load(), Fenced: true})
		c.update(func(p *metadata.Partition) { p.ISR = []int32{1} })
		_, result := c.deleting(3)
		c.settle()
		if r := result(); r == nil || r.Err != nil {
			t.Fatalf("the deletion returned %+v, want success without the fenced follower", r)
		}

		c.broker(metadata.Broker{ID: 2, Epoch: c.nodes[2].epoch.Load(), Host: "node2", Port: 9092})
		time.Sleep(time.Second)
		if isr := c.registration().ISR; len(isr) != 1 {
			t.Errorf("the ISR is %v while node 2 has the deleted records, want [1]", isr)
		}
		release()
		time.Sleep(time.Second)
		if isr := c.registration().ISR; len(isr) != 2 {
			t.Errorf("the ISR is %v after node 2 has stored the offset, want [1 2]", isr)
		}
	})
}
