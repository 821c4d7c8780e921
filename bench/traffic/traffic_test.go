package main

import (
	"encoding/xml"
	"slices"
	"strings"
	"testing"

	"odradek/bench"
)

func TestEveryRowHasThreeReplicasAndARate(t *testing.T) {
	for _, row := range allRows {
		if w := workloadOf(row); w.ReplicationFactor != 3 || w.Rate == 0 {
			t.Errorf("%s has %d replicas and the rate %d", row, w.ReplicationFactor, w.Rate)
		}
	}
}

func TestSearchApproachesTheLimit(t *testing.T) {
	for _, limit := range []int{0, 120, 400, 1199, 15_000} {
		best, tries := 0, 0
		err := searchRates(400, func(rate int) (bool, error) {
			if tries++; rate <= limit {
				best = rate
			}
			return rate <= limit, nil
		})
		if err != nil || float64(best)*searchPrecision < float64(limit) || tries > 8 {
			t.Errorf("limit %d: found %d in %d tries (error %v), want a close rate in at most 8", limit, best, tries, err)
		}
	}
}

func sampleResults() results {
	r := &bench.Result{
		Workload: workloadOf("zstd"), RateMissed: true, EndToEndMs: bench.Percentiles{P50: 6, P99: 12, P999: 150},
		Produce: bench.Part{Records: 100_000, Seconds: 10, Broker: bench.Usage{CPUSeconds: 5}},
	}
	return results{
		{"zstd", odradek}: {Trials: []trial{{Result: r}}},
		{"zstd", kafka}:   {Trials: []trial{{Result: r, CompilerShare: 0.04, CompilerWait: 1}}},
		{"lz4", kafka}:    {Error: "no leader"},
	}
}

func TestOnlyMissingFailedAndDiscardedRowsAreMeasured(t *testing.T) {
	o := options{keep: t.TempDir(), rows: []string{"zstd", "lz4"}, again: []string{odradek}}
	for c, r := range sampleResults() {
		if err := o.save(c, r); err != nil {
			t.Fatal(err)
		}
	}
	all, err := o.loadResults()
	if err != nil {
		t.Fatal(err)
	}
	for side, want := range map[string][]string{odradek: {"zstd", "lz4"}, kafka: {"lz4"}} {
		if got := o.pendingRows(all, side); !slices.Equal(got, want) {
			t.Errorf("%s: got the pending rows %v, want %v", side, got, want)
		}
	}
	o.scale = 2
	if _, err := o.loadResults(); err == nil {
		t.Error("results of another scale were accepted")
	}
}

func TestReportShowsEveryRowWithItsCaveats(t *testing.T) {
	text := markdown(sampleResults().summary(), "curves.html")
	for _, want := range []string{
		"| zstd | odradek | 24000 | 0.50 | 50.0 | 6.00 | 12.0 | 150 | missed the rate: 10000 records/s |",
		"not settled", "failed: no leader", "| leader-kill | Kafka |  |  |  | not measured |",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing from:\n%s", want, text)
		}
	}
	var chart struct {
		Labels []string `xml:"text"`
	}
	if err := xml.Unmarshal(sampleResults().chart(), &chart); err != nil || !slices.Contains(chart.Labels, "0.50 *") {
		t.Errorf("got the labels %q and error %v, want the CPU use with a mark", chart.Labels, err)
	}
}

func TestSoakVerdict(t *testing.T) {
	for want, values := range map[string][]float64{
		"level":   {10, 50, 90, 100, 101, 99, 100, 100, 100, 101, 900, 100},
		"growing": {100, 102, 104, 106, 108, 110, 112, 114},
		"unknown": {100, 100, 100},
	} {
		s := soakRun{samples: map[gauge][][2]float64{}, cycles: len(values)}
		for _, g := range gauges {
			for minute, value := range values {
				s.samples[g] = append(s.samples[g], [2]float64{float64(minute), value})
			}
		}
		if _, got := s.judge(); got != want {
			t.Errorf("%v: got %s, want %s", values, got, want)
		}
	}
}
