package replica

import (
	"slices"
	"sync"
	"testing"

	"pgregory.net/rapid"
)

func TestPendingQueueMatchesModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q pendingQueue
		var model []*PendingAppend
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				a := &PendingAppend{required: rapid.Int64Range(0, 20).Draw(t, "required")}
				q.add(a)
				model = append(model, a)
			},
			"release": func(t *rapid.T) {
				upTo := rapid.Int64Range(0, 20).Draw(t, "upTo")
				var got []*PendingAppend
				q.release(upTo, func(a *PendingAppend) { got = append(got, a) })
				var want, rest []*PendingAppend
				for _, a := range model {
					if a.required <= upTo {
						want = append(want, a)
					} else {
						rest = append(rest, a)
					}
				}
				slices.SortStableFunc(want, func(a, b *PendingAppend) int { return int(a.required - b.required) })
				if !slices.Equal(got, want) {
					t.Fatalf("released %d, want %d", len(got), len(want))
				}
				model = rest
			},
			"remove": func(t *rapid.T) {
				if len(model) == 0 {
					t.Skip()
				}
				i := rapid.IntRange(0, len(model)-1).Draw(t, "i")
				q.remove(model[i])
				if model[i].queue != nil {
					t.Fatal("a removed append still refers to a queue")
				}
				model = slices.Delete(model, i, i+1)
			},
			"": func(t *rapid.T) {
				if len(q.waiting) != len(model) {
					t.Fatalf("%d appends are waiting, want %d", len(q.waiting), len(model))
				}
			},
		})
	})
}

// Results are delivered in the order in which they were decided, even if several goroutines unlock.
func TestCompletionsKeepTheirOrder(t *testing.T) {
	p := newPartition(identity{})
	var mu sync.Mutex
	var got []int64
	next := int64(0)
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for range 500 {
				p.update(func() {
					for range 3 {
						next++
						a := &PendingAppend{partition: p, required: next}
						a.done = func(r AppendResult) {
							mu.Lock()
							defer mu.Unlock()
							got = append(got, a.required)
						}
						p.complete(a, nil)
					}
				})
			}
		})
	}
	all.Wait()
	if len(got) != 12000 || !slices.IsSorted(got) {
		t.Errorf("got %d results with sorted = %v, want 12000 in order", len(got), slices.IsSorted(got))
	}
}

// A done callback may call the partition again.
func TestDoneMayAppendAgain(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.create(topicID, 1)
		p := c.partition(1)
		results := 0
		var again func(r AppendResult)
		again = func(r AppendResult) {
			if results++; results < 10 {
				produce(p, batch("v", 1), -1, again)
			}
		}
		produce(p, batch("v", 1), -1, again)
		if results != 10 {
			t.Errorf("got %d results, want 10", results)
		}
	})
}
