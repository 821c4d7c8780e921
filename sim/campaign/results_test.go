package campaign

import (
	"context"
	"errors"
	"io"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"odradek/chaos/result"
	"odradek/linearizability/verdict"
)

// Results round-trip. A truncated line is ignored, and a malformed one is an error.
func TestResultsFile(t *testing.T) {
	records := []Record{
		RecordOf(3, failed, nil), RecordOf(4, nil, errNone),
		{Seed: 5, Verdict: verdict.Pass, Hash: "1", VirtualNs: 7, Sometimes: map[string]bool{"rare": false}},
	}
	header := ResultsHeader{Version: ResultsVersion, Guest: "abc", For: "1m0s"}
	text := AppendResult(nil, header)
	for _, r := range records {
		text = AppendResult(text, r)
	}
	if _, got, whole, err := ReadResults(strings.NewReader(strings.TrimSuffix(string(text), "\n"))); err != nil || !reflect.DeepEqual(got, records) || whole != int64(len(text))-1 {
		t.Errorf("without the last newline, ReadResults returned error %v, %+v and %d intact bytes, want all records", err, got, whole)
	}
	if _, got, _, err := ReadResults(strings.NewReader(string(text) + "\r\n\n")); err != nil || !reflect.DeepEqual(got, records) {
		t.Errorf("ReadResults with empty lines returned error %v and %+v, want the same records", err, got)
	}
	for _, cut := range []string{"", `{"seed":6,"verd`} {
		gotHeader, got, whole, err := ReadResults(strings.NewReader(string(text) + cut))
		if err != nil || gotHeader != header || !reflect.DeepEqual(got, records) || whole != int64(len(text)) {
			t.Errorf("ReadResults returned error %v, header %+v, records %+v and %d intact bytes, want everything before the partial line", err, gotHeader, got, whole)
		}
	}
	for _, bad := range []string{"{}\n", "hello\n", `{"odradek_results":2}` + "\n", string(text) + "hello\n"} {
		if _, _, _, err := ReadResults(strings.NewReader(bad)); !errors.Is(err, ErrResults) {
			t.Errorf("reading %q: got error %v, want ErrResults", bad, err)
		}
	}
}

// Shards are merged by seed, and conflicting results for a seed are detected.
func TestMerge(t *testing.T) {
	pass := func(seed uint64, hash string) Record { return Record{Seed: seed, Verdict: verdict.Pass, Hash: hash} }
	tally, different := Merge([]Record{pass(4, "a"), pass(1, "b"), pass(4, "a"), {Seed: 2, Verdict: verdict.Fail, Kinds: []string{"lost-write"}}, pass(1, "c"), {Seed: 9}})
	if tally.Passed != 2 || tally.Failed != 1 || tally.Broken != 1 || !slices.Equal(different, []uint64{1}) || !slices.Equal(tally.ByKind["lost-write"], []uint64{2}) {
		t.Errorf("Merge() = %s with differing seeds %v, want 2 passed, 1 failed, 1 broken, and seed 1 differing", tally.Line(), different)
	}
}

// The shards of a campaign cover each seed once, and known seeds are skipped.
func TestShardsAndResuming(t *testing.T) {
	var mu sync.Mutex
	seen := map[uint64]int{}
	run := func(seed uint64, _ io.Writer) (*result.Result, error) {
		mu.Lock()
		defer mu.Unlock()
		seen[seed]++
		return &result.Result{Seed: seed, Verdict: verdict.Pass, Virtual: time.Minute}, nil
	}
	for _, text := range []string{"0/3", "1/3", "2/3"} {
		shard, err := ParseShard(text)
		if err != nil {
			t.Fatal(err)
		}
		c := &Campaign{First: 10, Last: 30, Jobs: 2, Shard: shard, Simulate: run}
		if tally := c.Run(context.Background()); tally.Seeds() != 7 {
			t.Errorf("shard %s: got %s, want 7 seeds", text, tally.Line())
		}
	}
	for seed := uint64(10); seed <= 30; seed++ {
		if seen[seed] != 1 {
			t.Errorf("seed %d was run %d times", seed, seen[seed])
		}
	}
	c := &Campaign{First: 10, Last: 12, Jobs: 1, Simulate: run, Known: []Record{{Seed: 11, Verdict: verdict.Fail, Kinds: []string{"lost-write"}}, {Seed: 99, Verdict: verdict.Pass}}}
	if tally := c.Run(context.Background()); tally.Passed != 2 || tally.Failed != 1 || seen[11] != 1 || seen[10] != 2 {
		t.Errorf("the resumed campaign has the tally %s and run counts %v, want 2 passed and 1 failed", tally.Line(), seen)
	}
	for _, bad := range []string{"", "3", "3/3", "-1/3", "1/3/4", "a/b", "1/0"} {
		if s, err := ParseShard(bad); err == nil {
			t.Errorf("ParseShard(%q) = %+v, want an error", bad, s)
		}
	}
}
