package results

import (
	"encoding/xml"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"odradek/bench/capacity"
	"odradek/broker/base/testutil"
)

var rewrite = flag.Bool("rewrite", false, "write the generated pages")

func TestPublishedPagesMatchTheirResults(t *testing.T) {
	const root = "../../.."
	pages, err := Published(root)
	testutil.Must(t, err)
	if *rewrite {
		testutil.Must(t, pages.Write())
	}
	charts, err := filepath.Glob(filepath.Join(root, PublishedDir, "*.svg"))
	testutil.Must(t, err)
	for _, name := range charts {
		if pages[name] == "" {
			t.Errorf("%s is not generated from any results", name)
		}
	}
	for name, want := range pages {
		if got, _ := os.ReadFile(name); string(got) != want {
			t.Errorf("%s differs from its results; run make docs", name)
		}
	}
}

func TestReadmeRejectsARowWithoutRatio(t *testing.T) {
	report, err := Load(filepath.Join("../../..", PublishedDir, headlineReport+".json"))
	testutil.Must(t, err)
	report.Row(headlines[0].row).Results[0].Disturbed = "other programs used the cores"
	if table, err := headlineTable(report); err == nil || !strings.Contains(err.Error(), "a round was disturbed") {
		t.Errorf("got the table %q and the error %v, want an error that names the disturbed round", table, err)
	}
}

var bothSides = []string{Odradek, Kafka}

func sampleRun() Run {
	return Run{Machine: "two cores", Settings: "SCALE=1", Versions: map[string]string{Odradek: "1", Kafka: "4"}}
}

// sampleReport has two complete rounds of the row "r", in which odradek takes half of Kafka's time.
func sampleReport() *Report {
	r := &Report{Runs: map[string]Run{"a": sampleRun(), "b": sampleRun()}}
	for round := 1; round <= 2; round++ {
		for i, side := range bothSides {
			r.Add("r", "", Result{Side: side, Run: "a", Round: round, Warmup: &capacity.Warmup{Seconds: 30, Settled: true}, Figures: []Figure{{Name: "p99", Unit: "ms", Value: float64((i + 1) * round)}}})
		}
	}
	return r
}

func TestPlanAlternatesAndResumes(t *testing.T) {
	const everything = "odradek1 kafka1 odradek2 kafka2"
	for name, test := range map[string]struct {
		change func(saved *Row, now *Run)
		again  []string
		want   string
	}{
		"nothing saved":       {func(saved *Row, _ *Run) { saved.Results = nil }, nil, everything},
		"complete":            {func(*Row, *Run) {}, nil, ""},
		"half a round":        {func(saved *Row, _ *Run) { saved.Results = saved.Results[:3] }, nil, "odradek2 kafka2"},
		"failed":              {func(saved *Row, _ *Run) { saved.Results[0].Error = "x" }, nil, "odradek1 kafka1"},
		"disturbed":           {func(saved *Row, _ *Run) { saved.Results[3].Disturbed = "x" }, nil, "odradek2 kafka2"},
		"surplus round":       {func(saved *Row, _ *Run) { saved.Results[0].Round = 3 }, nil, "odradek1 kafka1"},
		"another build":       {func(_ *Row, now *Run) { now.Versions[Odradek] = "2" }, nil, everything},
		"another machine":     {func(_ *Row, now *Run) { now.Machine = "four cores" }, nil, everything},
		"another scale":       {func(_ *Row, now *Run) { now.Settings = "SCALE=2" }, nil, everything},
		"another build again": {func(_ *Row, now *Run) { now.Versions[Odradek] = "2" }, []string{Odradek}, "odradek1 odradek2"},
	} {
		r, now := sampleReport(), sampleRun()
		test.change(r.Row("r"), &now)
		var got []string
		for _, turn := range r.Plan("r", bothSides, test.again, 2, now) {
			got = append(got, fmt.Sprint(turn.Side, turn.Round))
		}
		if strings.Join(got, " ") != test.want || len(got)+len(r.Row("r").Results) != 4 {
			t.Errorf("%s: got the turns %q and %d kept results, want %q and 4 in all", name, got, len(r.Row("r").Results), test.want)
		}
	}
}

func TestDisturbance(t *testing.T) {
	for input, want := range map[[2]float64]string{
		{0.1, 1 << 20}: "", {0.5, 0}: "other programs used 50 % of the cores", {0, 1 << 30}: "1024 MiB of evicted data were read again",
	} {
		if got := Disturbance(input[0], input[1]); got != want {
			t.Errorf("%v: got %q, want %q", input, got, want)
		}
	}
}

func TestRatioNeedsTheWholeMethod(t *testing.T) {
	for want, change := range map[string]func(*Result){
		"| p99, ms | 1.5 (1–2) | 3 (2–4) | 0.5 |":        func(*Result) {},
		"| odradek | Kafka | ratio |":                    func(last *Result) { last.Warmup, last.Cold = nil, true },
		"No ratio to Kafka: the sides did not alternate": func(last *Result) { last.Run = "b" },
		"No ratio to Kafka: the warm-up of Kafka did":    func(last *Result) { last.Warmup.Settled = false },
		"No ratio to Kafka: there was no warm-up":        func(last *Result) { last.Warmup = nil },
		"No ratio to Kafka: a round was disturbed":       func(last *Result) { last.Disturbed = "x" },
		"No ratio to Kafka: a round failed":              func(last *Result) { last.Error = "x" },
	} {
		r := sampleReport()
		change(&r.Row("r").Results[3])
		page := r.Markdown("r.json")
		if !strings.Contains(page, want) || strings.Contains(page, "| ratio |") == strings.HasPrefix(want, "No ratio") {
			t.Errorf("want %q, and either ratios or a reason, in:\n%s", want, page)
		}
	}
}

func TestPublishingKeepsWhatWasNotMeasuredAgain(t *testing.T) {
	r, newer := sampleReport(), &Report{Runs: map[string]Run{"c": sampleRun()}}
	newer.Add("r", "", Result{Side: Odradek, Run: "c", Round: 1, Figures: []Figure{{Name: "{\n}", Never: true}}})
	r.Replace(newer)
	if row := r.Row("r"); len(row.Of(Odradek)) != 1 || len(row.Of(Kafka)) != 2 || row.Sides()[0] != Odradek || len(r.Runs) != 2 {
		t.Errorf("got %+v and the runs %v, want odradek's new round, Kafka's old ones, and their two runs", row, r.Runs)
	}
	name := filepath.Join(t.TempDir(), "r.json")
	testutil.Must(t, r.Save(name))
	if loaded, err := Load(name); err != nil || !reflect.DeepEqual(loaded, r) {
		t.Errorf("loaded %+v with error %v, want %+v", loaded, err, r)
	}
}

func TestChartEndsAtTheFirstMissedRate(t *testing.T) {
	r := &Report{}
	for i, side := range bothSides {
		result := Result{Side: side}
		for _, rate := range []float64{1000, 2000, 4000, 3000} {
			result.Figures = append(result.Figures, Figure{Name: P50, Size: rate, Value: 2}, Figure{Name: P99, Size: rate, Value: rate / 100},
				Figure{Name: Achieved, Size: rate, Value: min(rate, []float64{3500, 2500}[i])})
		}
		r.Add(CurveRow, "", result)
	}
	var chart struct {
		Curves []struct {
			Dots []struct {
				Fill string `xml:"fill,attr"`
			} `xml:"circle"`
		} `xml:"g"`
		Labels []string `xml:"text"`
	}
	testutil.Must(t, xml.Unmarshal(r.Chart(), &chart))
	var got []int
	for _, curve := range chart.Curves {
		if got = append(got, len(curve.Dots)); curve.Dots[len(curve.Dots)-1].Fill != "#fff" {
			t.Errorf("the curve %v does not end with a hollow dot", curve)
		}
	}
	if !slices.Equal(got, []int{4, 4, 3, 3}) || !slices.Contains(chart.Labels, "The curves do not rank the brokers: there was no warm-up.") {
		t.Errorf("got curves with %v points and the labels %q, want 4, 4, 3 and 3, and the caveat", got, chart.Labels)
	}
}

// The rate 1,500 is missed in the only round that tries it, but the others sustain a higher one.
func TestChartOmitsRatesThatFewRoundsTried(t *testing.T) {
	r := &Report{}
	for i, rates := range [][]float64{{1000, 2000}, {1000, 2000}, {1000, 2000, 1500}} {
		result := Result{Side: Kafka, Round: i + 1}
		for _, rate := range rates {
			result.Figures = append(result.Figures, Figure{Name: P50, Size: rate, Value: 2}, Figure{Name: P99, Size: rate, Value: 20},
				Figure{Name: Achieved, Size: rate, Value: min(rate, []float64{2000, 2000, 1200}[i])})
		}
		r.Add(CurveRow, "", result)
	}
	if chart := string(r.Chart()); strings.Count(chart, "<circle") != 4 || strings.Contains(chart, `r="3.5" fill="#fff"`) {
		t.Errorf("got the chart %s, want two curves with two sustained rates each", chart)
	}
}

// The third round misses 2,000 records/s, and so never tries 4,000.
func TestRoundThatEndedEarlyIsNotIgnoredAtHigherRates(t *testing.T) {
	r := &Report{}
	for i, rates := range [][]float64{{2000, 4000}, {2000, 4000}, {2000}} {
		result := Result{Side: Odradek, Round: i + 1}
		for _, rate := range rates {
			result.Figures = append(result.Figures, Figure{Name: P50, Size: rate, Value: 2}, Figure{Name: P99, Size: rate, Value: 20},
				Figure{Name: Achieved, Size: rate, Value: min(rate, []float64{4000, 3900, 1200}[i])})
		}
		r.Add(CurveRow, "", result)
	}
	if chart := string(r.Chart()); strings.Count(chart, `r="3.5" fill="#fff"`) != 2 {
		t.Errorf("got the chart %s, want a missed rate at the end of both curves", chart)
	}
	for _, want := range []string{"| p99 | 2,000 | 20 |", "| p99 | 4,000 | 20, in 2 of 3 rounds |"} {
		if page := r.Markdown("r.json"); !strings.Contains(page, want) {
			t.Errorf("the page lacks the line %q:\n%s", want, page)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(`{"runs": {"a": {}}, "rows": [null, {"name": "r", "results": [{"side": "kafka", "run": "a", "figures": [{"name": "p99", "value": 1e300}]}]}]}`)
	f.Fuzz(func(_ *testing.T, text string) {
		if r, err := parse([]byte(text)); err == nil {
			r.Markdown("r.json")
		}
	})
}
