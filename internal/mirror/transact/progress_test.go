package transact

import (
	"testing"

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
)

// A consumer that resumes at the translated position gets every record that it has not read. As
// long as no run was dropped, it gets no others.
func TestTranslateNeverSkipsRecords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var p Progress
		targets := map[int64]int64{} // by source offset
		source, target := int64(0), int64(0)
		for range rapid.IntRange(1, 1500).Draw(t, "records") {
			source += rapid.SampledFrom([]int64{1, 1, 1, 3}).Draw(t, "source")
			target += rapid.SampledFrom([]int64{1, 1, 1, 2}).Draw(t, "target")
			p.add(source, target)
			targets[source] = target
		}
		if p.Next != source+1 || len(p.Runs) > runsMax {
			t.Fatalf("Next = %d after adding offset %d, with %d runs; want the following offset and at most runsMax runs", p.Next, source, len(p.Runs))
		}
		at := rapid.Int64Range(0, source+5).Draw(t, "position")
		want := target + 1
		for offset := source; offset >= at; offset-- {
			if copied, ok := targets[offset]; ok {
				want = copied
			}
		}
		got, ok := p.Translate(at)
		if !ok || got > want || got < want && len(p.Runs) < runsMax/2 && want-got > 2 {
			t.Fatalf("Translate(%d) = %d, want %d (%d runs)", at, got, want, len(p.Runs))
		}
	})
}
