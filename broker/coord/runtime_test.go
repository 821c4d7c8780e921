package coord

import (
	"runtime"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/metadata"
)

// A shard whose append fails because of a leader change is reloaded at the same time as the change
// is applied. The reloaded shard must not survive in the old epoch.
func TestLeaderChangeReplacesConcurrentlyReloadedShard(t *testing.T) {
	r := New(Config[Machine]{NodeID: 1, Partition: func(metadata.UUID, int32) (Partition, error) { return nil, kerr.NotLeaderForPartition }})
	defer r.Close()
	failed := newShard(r, metadata.UUID{1}, 0, 0)
	r.shards[0] = failed

	failed.mu.Lock() // makes updateShard wait after it has looked up the shard
	var updating sync.WaitGroup
	updating.Go(func() {
		r.updateShard(&metadata.Topic{Partitions: []*metadata.Partition{{Leader: 1, LeaderEpoch: 5}}}, 0)
	})
	for range 1000 {
		runtime.Gosched()
	}
	r.replace(failed, newShard(r, failed.topicID, 0, 0), 0)
	failed.mu.Unlock()
	updating.Wait()

	if got := r.shards[0].currentEpoch(); got != 5 {
		t.Errorf("the shard is in epoch %d, want 5", got)
	}
}

func TestCorruptReplyQueueIsFound(t *testing.T) {
	for name, c := range map[string]*commits{
		"coord/committed-in-log": {committed: 6},
		"coord/waiting-replies":  {committed: 4, waiting: []waitingReplies{{offset: 4}}},
	} {
		strict.Expect(t, name)
		if c.check(5) == nil {
			t.Errorf("check returned nil, want a violation of %s", name)
		}
	}
}
