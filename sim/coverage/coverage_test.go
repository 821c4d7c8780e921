package coverage

import (
	"bytes"
	"context"
	"errors"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/reports"
	"odradek/sim/clock"
	"odradek/sim/host"
)

// countingGuest is testdata/killed, built with counters.
func countingGuest(t *testing.T) *host.Program {
	t.Helper()
	name := filepath.Join(t.TempDir(), "killed.wasm")
	build := exec.Command("go", "build", "-o", name, "-tags", "coverage", "-cover", "-coverpkg=odradek/sim/coverage/testdata/...", "./testdata/killed")
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the guest: %v: %s", err, out)
	}
	wasm, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	program, err := host.Compile(context.Background(), wasm, host.CompileOptions{Workers: 2})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { program.Close() })
	return program
}

// The counters of the real compiler can be read from a killed process.
func TestCountersOfAKilledProcess(t *testing.T) {
	program := countingGuest(t)
	layout, err := Ask(program)
	if err != nil {
		t.Fatal(err)
	}
	reached := layout.emptySet()
	config := host.DefaultConfig(1, program)
	config.OnFree = func(_ *host.Node, memory []byte) { layout.read(memory, reached) }
	s := host.New(config)
	n, err := s.AddNode(host.NodeConfig{Name: "n", IP: "10.0.0.1", Args: []string{"n"}})
	if err != nil {
		t.Fatal(err)
	}
	s.At(clock.Time(time.Second), n.Crash)
	if err := errors.Join(n.Start(), s.Run(clock.Time(2*time.Second)), s.Close()); err != nil {
		t.Fatal(err)
	}
	got := map[string][]bool{}
	for i := range layout.Functions {
		f := &layout.Functions[i]
		if !strings.HasSuffix(f.File, "/killed/reached/reached.go") {
			continue
		}
		for b := range f.Blocks {
			got[f.Name] = append(got[f.Name], reached.Has(f.first+b))
		}
	}
	want := map[string][]bool{"Half": {true, false, true}, "Never": {false}} // the condition, what follows, and the body of the if
	if !reflect.DeepEqual(got, want) {
		t.Errorf("reached blocks = %v, want %v", got, want)
	}
}

func TestGuestWithoutCounters(t *testing.T) {
	if _, err := parseLayout(""); !errors.Is(err, ErrNone) {
		t.Error(err)
	}
	for _, text := range []string{"8 8\n!\n", "8 8\nAGN2bQ==\n", "8 8\n" + strings.Repeat("AAAA", 30) + "\n"} {
		if _, err := parseLayout(text); err == nil || errors.Is(err, ErrNone) {
			t.Errorf("parsing %q: got error %v, want a format error", text, err)
		}
	}
}

// handMade is a campaign over two functions: seeds 1 and 2 passed, 3 and 4 lost a write.
func handMade() *Campaign {
	l := &Layout{place: map[key]int32{}}
	l.add(key{1, 0}, Function{Package: "odradek/broker/commitlog", Name: "*Log.Append", File: "odradek/broker/commitlog/append.go", Blocks: []Block{
		{10, 2, 12, 3, 3}, {20, 2, 21, 3, 1}, {13, 2, 18, 3, 5}, {14, 3, 15, 4, 1}, // the last is within the third
	}})
	l.add(key{2, 0}, Function{Package: "odradek/broker/api", Name: "<script>", File: "odradek/broker/api/00.go", Blocks: []Block{{5, 1, 9, 2, 7}, {9, 2, 9, 9, 0}}})
	l.add(key{3, 0}, Function{Package: "odradek/broker/env/envtest", Name: "RunAll", Blocks: []Block{{1, 1, 9, 2, 100}}})
	c := &Campaign{Layout: l}
	for seed, blocks := range map[uint64][]int{1: {0}, 2: {0}, 3: {0, 1}, 4: {0, 1}} {
		r := c.Begin()
		for _, b := range blocks {
			r.reached.add(b)
		}
		ended := &result.Result{Seed: seed, Hash: seed, Verdict: verdict.Pass}
		if seed > 2 {
			ended.Verdict, ended.Violations = verdict.Fail, []result.Violation{{Kind: "reordered"}, {Kind: "lost-write"}}
		}
		c.End(r, ended)
		c.End(r, ended) // it was run again
	}
	return c
}

func TestProfileOfACampaign(t *testing.T) {
	var out bytes.Buffer
	if err := handMade().WriteProfile(&out); err != nil {
		t.Fatal(err)
	}
	want := `mode: count
odradek/broker/commitlog/append.go:10.2,12.3 3 4
odradek/broker/commitlog/append.go:20.2,21.3 1 2
odradek/broker/commitlog/append.go:13.2,18.3 5 0
odradek/broker/commitlog/append.go:14.3,15.4 1 0
odradek/broker/api/00.go:5.1,9.2 7 0
odradek/broker/api/00.go:9.2,9.9 0 0
`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}
	all, packages := handMade().Shares()
	if all != (Share{"", 17, 4, 2, 1}) || len(packages) != 2 || packages[1] != (Share{"odradek/broker/commitlog", 10, 4, 1, 1}) {
		t.Errorf("got total %+v and packages %+v, want 4 of 17 statements in two packages", all, packages)
	}
}

// Statements of commitlog count three times.
func TestGaps(t *testing.T) {
	gaps := handMade().Gaps()
	if len(gaps) != 2 {
		t.Fatalf("got gaps %+v, want two", gaps)
	}
	if g := gaps[0]; g.Function.Name != "*Log.Append" || !g.Called || g.Line != 13 || g.EndLine != 18 || g.Statements != 6 {
		t.Errorf("first gap = %+v, want 6 statements in lines 13 to 18 of the called *Log.Append", g)
	}
	if g := gaps[1]; g.Function.Name != "<script>" || g.Called || g.Line != 5 || g.EndLine != 9 || g.Statements != 7 {
		t.Errorf("second gap = %+v, want 7 statements in lines 5 to 9 of the uncalled <script>", g)
	}
}

func TestSuspects(t *testing.T) {
	c := handMade()
	for _, kind := range []string{"", "lost-write"} {
		suspects := c.Suspects(kind)
		if len(suspects) != 1 || suspects[0].Line != 20 || suspects[0].Score != 1 || suspects[0].Failed != 2 || suspects[0].Passed != 0 {
			t.Errorf("kind %q: got suspects %+v, want only line 20 with score 1", kind, suspects)
		}
	}
	f, other := &c.Layout.Functions[0], &c.Layout.Functions[1]
	for _, want := range []struct {
		scores []float64 // of f, other and a third
		rank   float64
	}{{[]float64{1, 0.5, 0.5}, 1}, {[]float64{0.5, 1, 0.5}, 2.5}, {[]float64{0.5, 0.5, 0.5}, 2}} {
		if rank := Rank([]Suspect{{Function: f, Score: want.scores[0]}, {Function: other, Score: want.scores[1]}, {Score: want.scores[2]}}, f); rank != want.rank {
			t.Errorf("scores %v: Rank() = %v, want %v", want.scores, rank, want.rank)
		}
	}
	if rank := Rank(c.Suspects(""), other); rank != 0 {
		t.Errorf("a function that was not reached has rank %v", rank)
	}
	if all := c.Failures(); len(all) != 1 || strings.Join(all[0].Kinds, " ") != "lost-write reordered" || all[0].Simulations != 2 || len(all[0].Suspects) != 1 {
		t.Errorf("Failures() = %+v, want one for lost-write and reordered, with 2 simulations and 1 suspect", all)
	}
	if suspects := c.Suspects("two-leaders"); len(suspects) != 0 {
		t.Errorf("a violation that did not occur has the suspects %+v, want none", suspects)
	}
	// Of 4 failing simulations, 3 reached the block, and 9 passing ones did.
	if score := ochiai(3, 9, 4); math.Abs(score-3/math.Sqrt(4*12)) > 1e-9 {
		t.Errorf("ochiai(3, 9, 4) = %v, want 3/sqrt(48)", score)
	}
}

// Names and source code are escaped.
func TestPageEscapes(t *testing.T) {
	c := handMade()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "00.go"), []byte(strings.Repeat("\t</pre><img src=x>\n", 9)), 0o644); err != nil {
		t.Fatal(err)
	}
	source := &Source{dirs: map[string]string{"odradek/broker/api": dir}, files: map[string][]string{}}
	var out bytes.Buffer
	if err := reports.WriteCoverage(&out, c.Page("bin/odradek sim", source)); err != nil {
		t.Fatal(err)
	}
	page := out.String()
	for _, words := range []string{"&lt;script&gt;", "<pre>&lt;/pre&gt;&lt;img src=x&gt;\n&lt;/pre", "lost-write, reordered, 2 simulations", "broker/commitlog/append.go:13–18"} {
		if !strings.Contains(page, words) {
			t.Errorf("the page lacks %q", words)
		}
	}
	if strings.Contains(page, "<img") || strings.Count(page, "<script>") != 1 {
		t.Error("a name or a line of code became an element")
	}
	if text := c.Markdown(Origin{Command: "bin/odradek sim", Commit: "abc", Date: "2026-12-21", Machine: "2 cores"}); !strings.Contains(text, "| broker/commitlog | 10 | 40.0 % | 1 | 1 |\n") {
		t.Errorf("the table lacks the row for broker/commitlog:\n%s", text)
	}
}
