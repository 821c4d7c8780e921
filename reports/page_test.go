package reports

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

func render(t *testing.T, run Run) []byte {
	t.Helper()
	var page bytes.Buffer
	if err := Write(&page, run); err != nil {
		t.Fatal(err)
	}
	return page.Bytes()
}

// embedded decodes the run that a page embeds for its scripts.
func embedded(t *testing.T, page []byte) Run {
	t.Helper()
	_, rest, found := strings.Cut(string(page), `<script type="application/json" id="run">`)
	text, _, ended := strings.Cut(rest, "</script>")
	var run Run
	if err := json.Unmarshal([]byte(text), &run); !found || !ended || err != nil {
		t.Fatalf("the page has no run: %v", err)
	}
	return run
}

// valid returns run after a JSON round trip, which replaces invalid UTF-8.
func valid(t *testing.T, run Run) Run {
	t.Helper()
	text, err := json.Marshal(run)
	if err != nil {
		t.Fatal(err)
	}
	var back Run
	if err := json.Unmarshal(text, &back); err != nil {
		t.Fatal(err)
	}
	return back
}

func TestRunRoundTripsThroughJSON(t *testing.T) {
	run := sample()
	back := valid(t, run)
	for i := range run.Operations {
		want := run.Operations[i]
		want.What, want.Detail = strings.ToValidUTF8(want.What, "\ufffd"), strings.ToValidUTF8(want.Detail, "\ufffd")
		if back.Operations[i] != want {
			t.Fatalf("round trip of operation %d: %+v became %+v", i, want, back.Operations[i])
		}
	}
	if again := valid(t, back); !reflect.DeepEqual(again, back) {
		t.Error("a second JSON round trip changed the run")
	}
	if !reflect.DeepEqual(embedded(t, render(t, run)), back) {
		t.Error("the embedded run differs from the rendered one")
	}
}

func TestMalformedRowsAreRejected(t *testing.T) {
	for _, text := range []string{`[1,"node-1"]`, `[1,"node-1","x","y"]`, `["soon","node-1","x"]`, `{}`, `[`} {
		var line Line
		if err := json.Unmarshal([]byte(text), &line); err == nil {
			t.Errorf("%s was accepted as a Line, want an error", text)
		}
		var operation Operation
		if err := json.Unmarshal([]byte(text), &operation); err == nil {
			t.Errorf("%s was accepted as an Operation, want an error", text)
		}
	}
}

// A run's strings are escaped, so they cannot add elements to the page.
func TestRunEscapesStrings(t *testing.T) {
	tags := regexp.MustCompile(`(?i)<(/?(?:script|img|iframe|style)|!--)`)
	calm := sample()
	text, err := json.Marshal(calm)
	if err != nil {
		t.Fatal(err)
	}
	quoted, err := json.Marshal(hostile)
	if err != nil {
		t.Fatal(err)
	}
	replaced := bytes.ReplaceAll(text, quoted[1:len(quoted)-1], []byte("harmless"))
	if bytes.Equal(replaced, text) {
		t.Fatal("the sample does not contain the hostile string")
	}
	if err := json.Unmarshal(replaced, &calm); err != nil {
		t.Fatal(err)
	}
	got, want := tags.FindAllString(string(render(t, sample())), -1), tags.FindAllString(string(render(t, calm)), -1)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("a hostile run's page has the elements %v, a harmless one's %v", got, want)
	}
}

// A page is self-contained: it refers to no external resource.
func TestPagesMakeNoNetworkRequests(t *testing.T) {
	for _, page := range []string{string(render(t, Run{Title: "Seed 1", Verdict: Pass, Length: 1e6})), measure(t, Measurement{Title: "Benchmark", Commands: []string{"make bench"}, Sections: []Section{{Name: "Rate", Charts: []Chart{{Name: "Rate", Curves: []Curve{{Points: [][2]float64{{1, 2}, {2, 3}}}}}}}}})} {
		for _, pattern := range []string{`(?i)https?:`, `(?i)\ssrc\s*=`, `@import`, `url\((?:[^#)]|$)`, `(?i)<link`, `href="[^#]`, `fetch\(`, `XMLHttpRequest`, `\bimport\b`} {
			if found := regexp.MustCompile(pattern).FindString(page); found != "" {
				t.Errorf("the page contains the external reference %q", found)
			}
		}
		if !strings.Contains(page, `Content-Security-Policy" content="default-src 'none'`) {
			t.Error("the page lacks a Content-Security-Policy that blocks network requests")
		}
	}
}

// The page's main content is readable without scripts.
func TestPageIsReadableWithoutScripts(t *testing.T) {
	page := string(render(t, sample()))
	for _, words := range []string{
		"<h1>Seed 42</h1>", "bin/odradek sim --seed 42", "00000000deadbeef", ">Violations</h2>", `id="violation-2"`, "1 more: lost-write",
		"sends &#34;value-60&#34;", "Not decided", "5s pause node/2 for 500ms", "links 1 ⇄ 3, 2 ⇄ 3", "<td>none</td>", "<noscript>",
	} {
		if !strings.Contains(page, words) {
			t.Errorf("the page lacks %q", words)
		}
	}
	if strings.Contains(string(render(t, passing())), ">Violations</h2>") {
		t.Error("the page of a passing run has a Violations section")
	}
}

func TestEmptyRunRoundTrips(t *testing.T) {
	if back := embedded(t, render(t, Run{})); !reflect.DeepEqual(back, Run{}) {
		t.Errorf("the page embeds %+v, want an empty run", back)
	}
}

// The page of a huge run stays small, keeps the evidence of violations, and lists what it omits.
func TestPageStaysSmall(t *testing.T) {
	const pageBytesMax = 3 << 20
	run := sample()
	for i := range 100_000 {
		at := Time(i) * 150
		run.Operations = append(run.Operations, Operation{Process: "producer-2", ID: int64(i), Kind: "send", Outcome: OutcomeOK, From: at, To: at + 10, Offset: -1, What: strings.Repeat("<", i%50)})
		run.Lines = append(run.Lines, Line{at, "node-2", "level=INFO msg=" + strings.Repeat(`"`, i%200)})
	}
	last := len(run.Operations)
	run.Operations = append(run.Operations, Operation{Process: "final", ID: 1, Kind: "poll", Outcome: OutcomeOK, From: 19_999_999, To: Never, Offset: -1, What: strings.Repeat("😀", 10_000)})
	run.Violations[0].Evidence[1].Operation = last
	for i := range 5_000 {
		run.Faults = append(run.Faults, Fault{Kind: "reset", Words: fmt.Sprint("reset ", i), Nodes: []int{1}})
		run.Partitions[0].Changes = append(run.Partitions[0].Changes, Change{At: Time(i), Leader: 1})
	}
	page := render(t, run)
	if len(page) > pageBytesMax {
		t.Errorf("the page has %d bytes, which exceeds pageBytesMax", len(page))
	}
	kept := embedded(t, page)
	for i, e := range kept.Violations[0].Evidence {
		before, after := run.Operations[run.Violations[0].Evidence[i].Operation], kept.Operations[e.Operation]
		if before.Process != after.Process || before.ID != after.ID {
			t.Errorf("evidence %d pointed to %s %d and points to %s %d", i, before.Process, before.ID, after.Process, after.ID)
		}
	}
	for i := 1; i < len(kept.Operations); i++ {
		if o := kept.Operations[i]; o.Process == "producer-2" && kept.Operations[i-1].Process == "producer-2" && kept.Operations[i-1].ID >= o.ID {
			t.Fatalf("operation %d is out of order", o.ID)
		}
	}
	notes := strings.Join(kept.LeftOut, "\n")
	for _, words := range []string{"operations", "log lines", "faults", "changes of partition t0-0"} {
		if !strings.Contains(notes, words) {
			t.Errorf("the notes %q do not mention omitted %s", notes, words)
		}
	}
	if len(kept.Operations) < 4_000 || len(kept.Lines) < 2_000 {
		t.Errorf("kept %d operations and %d lines, want at least 4000 and 2000", len(kept.Operations), len(kept.Lines))
	}
	if run.Violations[0].Evidence[1].Operation != last {
		t.Error("the caller's run was changed")
	}
}

func TestDistanceToNearest(t *testing.T) {
	moments := []Time{100, 200}
	for at, want := range map[Time]Time{0: 100, 100: 0, 149: 49, 151: 49, 260: 60} {
		if got := distanceToNearest(moments, at); got != want {
			t.Errorf("distanceToNearest(%v, %d) = %d, want %d", moments, at, got, want)
		}
	}
}

type fullWriter struct{}

var errFull = errors.New("disk full")

func (fullWriter) Write([]byte) (int, error) { return 0, errFull }

func TestWriteReturnsWriterError(t *testing.T) {
	if err := Write(fullWriter{}, sample()); !errors.Is(err, errFull) {
		t.Errorf("got error %v, want the writer's error", err)
	}
}

// The page shows the minimal failing plan only if the run was shrunk.
func TestPageShowsSmallestPlan(t *testing.T) {
	run := sample()
	page := string(render(t, run))
	for _, words := range []string{"Smallest plan", "sealed by fault 2 of 4", `data-from="6000000" data-to="9000000"`, run.Smallest.Command} {
		if !strings.Contains(page, words) {
			t.Errorf("the page lacks %q", words)
		}
	}
	run.Smallest = nil
	if strings.Contains(string(render(t, run)), "Smallest plan") {
		t.Error("the page of a run that was not shrunk shows a smallest plan")
	}
}

func FuzzPlanFile(f *testing.F) {
	f.Add([]byte(`<script type="application/json" id="run">{"replay": {"planFile": {"seed": 1}}}</script>`))
	f.Fuzz(func(t *testing.T, page []byte) {
		if plan, err := PlanFile(page); err == nil && !json.Valid(plan) {
			t.Errorf("got the plan %q, want JSON or an error", plan)
		}
	})
}
