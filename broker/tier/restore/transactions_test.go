package restore_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
	"odradek/broker/record"
	"odradek/broker/tier/format"
	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

// writeScript stores the topic t with one offset per step of the script. The steps "x", "x+" and "x-"
// are a record, a commit and an abort of the producer x. Each record's value is its producer's name.
// It returns the offsets of the committed records.
func writeScript(t *testing.T, s store.Store, script []string, bases ...int64) (committed []int) {
	c := tiertest.Start(t, s, brokertest.Topic("t", 1, tiertest.Tiered))
	producers, open := map[string]*kgo.Client{}, map[string][]int{}
	for offset, step := range script {
		name := step[:1]
		switch producer := producers[name]; {
		case step != name:
			commit := step == name+"+"
			must(t, producer.EndTransaction(t.Context(), kgo.TransactionEndTry(commit)))
			if synctest.Wait(); commit {
				committed = append(committed, open[name]...)
			}
			delete(open, name)
			continue
		case producer == nil:
			producers[name] = c.Begin(name, "t", 0, name)
		default:
			if open[name] == nil {
				must(t, producer.BeginTransaction())
			}
			c.Produce(producer, "t", 0, name)
		}
		open[name] = append(open[name], offset)
	}
	c.Backup()
	stop(t, c)
	splitSegment(t, s, bases...)
	slices.Sort(committed)
	return committed
}

// corruptBatches flips a bit in each batch with an offset in [from, end).
func corruptBatches(t *testing.T, s store.Store, from, end int) {
	for _, key := range tiertest.Keys(t, s, "", format.LogSuffix) {
		tiertest.Edit(t, s, key, func(content []byte) []byte {
			for rest := content; len(rest) > 0; {
				var batch record.Batch
				if batch, rest, _ = record.Split(rest); int64(from) <= batch.BaseOffset() && batch.BaseOffset() < int64(end) {
					batch[len(batch)-1] ^= 1
				}
			}
			return content
		})
	}
}

// wantSalvaged salvages the topic t of s into c, whose store is to, and checks its records. It then
// checks that the copy's segments alone yield the same records.
func wantSalvaged(t *testing.T, s, to store.Store, c *tiertest.Cluster, name string, want ...string) {
	t.Helper()
	salvage := func(from store.Store, topic, name string) {
		t.Helper()
		plan := mustPlan(t, from, c, restore.Options{Topics: []string{topic}, Rename: name, AllowMissing: true})
		result, err := plan.Execute(t.Context(), restore.Target{Client: c.Client, Store: to})
		if must(t, err); len(result.Failures) > 0 {
			t.Fatalf("%s: the restore has the failures %q, want none", name, result.Failures)
		}
		c.WantRecords(name, 0, want...)
	}
	salvage(s, "t", name)
	for _, suffixes := range [][]string{{format.ManifestSuffix}, {format.ManifestSuffix, format.IndexSuffix}} {
		copied := clone(t, to)
		for _, suffix := range suffixes {
			deleteKeys(t, copied, tiertest.Keys(t, copied, "", suffix)...)
		}
		salvage(copied, name, fmt.Sprint(name, "-again-", len(suffixes)))
	}
}

func TestSalvageReplacesLostMarkers(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 0))
		var script []string
		open := map[string]bool{}
		for len(script) < 40 {
			name := string(rune('x' + random.IntN(3)))
			if open[name] = !open[name] || random.IntN(3) == 0; !open[name] {
				name += string("+-"[random.IntN(2)])
			}
			script = append(script, name)
		}
		for _, name := range []string{"x", "y", "z"} {
			if open[name] {
				script = append(script, name+"+")
			}
		}
		original, to := &store.Memory{}, &store.Memory{}
		committed := writeScript(t, original, script, 15, 30)
		c := tiertest.Start(t, to)
		for from := 1; from < len(script); from += 3 {
			s, end := clone(t, original), from+1+random.IntN(4)
			corruptBatches(t, s, from, end)
			var want []string
			for _, offset := range committed {
				if offset < from || offset >= end {
					want = append(want, fmt.Sprintf("%d:%s", offset, script[offset]))
				}
			}
			wantSalvaged(t, s, to, c, fmt.Sprintf("lost-%d-%d", from, end-1), want...)
		}
		wantIntact(t, to, c)
	})
}

// The only lost offset is the marker of x or y, and no index shows which.
func TestSalvageAbortsWhenNoOffsetIsFreeForAMarker(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s, to := &store.Memory{}, &store.Memory{}
		writeScript(t, s, []string{"x", "y", "x-", "y", "y+", "x", "x+", "x", "x+"}, 2, 3)
		deleteKeys(t, s, append(tiertest.Keys(t, s, "", format.IndexSuffix), tiertest.Keys(t, s, "", format.LogSuffix)[1])...)
		c := tiertest.Start(t, to)
		wantText(t, mustPlan(t, s, c, restore.Options{AllowMissing: true}).Missing, "transactional records among the offsets 0 to 0, 1 to 1, 5 to 5.")
		// y takes the offset. The commit marker at 6 must not reveal the record at 0.
		wantSalvaged(t, s, to, c, "u", "3:y", "7:x")
		wantIntact(t, to, c)
	})
}
