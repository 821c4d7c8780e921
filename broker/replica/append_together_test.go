package replica

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/env/memenv"
)

// Requests that arrive together share one write. Each gets its own result, even if one of them is
// rejected.
func TestAppendTogetherSharesOneWrite(t *testing.T) {
	for name, test := range map[string]struct {
		spoil  int // index of the corrupt request, or -1
		writes int
	}{
		"all valid":       {-1, 1},
		"one is rejected": {1, 2},
	} {
		t.Run(name, func(t *testing.T) {
			testCluster(t, 3, func(c *cluster) {
				c.create(topicID, 1, 2, 3)
				for _, acks := range []int16{-1, 1, 0} {
					p := c.partition(1)
					end := p.Log().EndOffset()
					results := make([]AppendResult, 3)
					requests := make([]AppendRequest, len(results))
					for i := range requests {
						requests[i] = AppendRequest{Batches: batch("v", 2), Acks: acks, Done: func(r AppendResult) { results[i] = r }}
					}
					if test.spoil >= 0 {
						requests[test.spoil].Batches[30]++
					}
					counts := countOps(c.nodes[1].disk)
					p.Append(requests)
					counts.mu.Lock()
					writes := counts.ops[memenv.OpWrite]
					counts.mu.Unlock()
					c.nodes[1].disk.SetHook(nil)
					c.settle()
					synctest.Wait()
					if writes != test.writes {
						t.Errorf("acks %d: %d writes, want %d", acks, writes, test.writes)
					}
					for i, r := range results {
						if i == test.spoil {
							if r.Err != kerr.CorruptMessage {
								t.Errorf("acks %d: the corrupt batch got %v, want CORRUPT_MESSAGE", acks, r.Err)
							}
							continue
						}
						if r.Err != nil || r.FirstOffset != end || r.LastOffset != end+1 {
							t.Errorf("acks %d: request %d got %+v, want first offset %d", acks, i, r, end)
						}
						end += 2
					}
				}
			})
		})
	}
}

// A follower rejects every request.
func TestAppendTogetherFailsOnFollower(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		rejected := 0
		done := func(r AppendResult) {
			if r.Err == kerr.NotLeaderForPartition && r.CurrentLeaderID == 1 {
				rejected++
			}
		}
		c.partition(2).Append([]AppendRequest{{Batches: batch("v", 1), Acks: -1, Done: done}, {Batches: batch("v", 1), Acks: -1, Done: done}})
		if rejected != 2 {
			t.Errorf("%d requests were rejected, want 2", rejected)
		}
	})
}
