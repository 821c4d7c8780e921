package main

import (
	"encoding/xml"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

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
	using := func(cores, compilerWait float64) []trial {
		return []trial{{CompilerWait: compilerWait, Result: &bench.Result{
			Workload: workloadOf("zstd"), RateMissed: cores > 0.8, EndToEndMs: bench.Percentiles{P50: 6, P99: 12},
			Produce: bench.Part{Records: 100_000, Seconds: 10, Broker: bench.Usage{CPUSeconds: 10 * cores}},
		}}}
	}
	return results{
		{"zstd", odradek, 0}: {Trials: using(0.4, 0)},
		{"zstd", odradek, 1}: {Trials: using(0.9, 0)},
		{"zstd", odradek, 2}: {Trials: using(0.5, 0)},
		{"zstd", kafka, 0}:   {Trials: using(0.7, 1)},
		{"zstd", kafka, 1}:   {Trials: using(2, 0), Error: "disturbed"},
		{"lz4", kafka, 0}:    {Error: "no leader"},
	}
}

func TestDisturbedTrialIsRepeatedOrFails(t *testing.T) {
	for tries, wantError := range map[int]bool{2: true, 3: false, 4: false} {
		o, busy := options{tries: tries}, []float64{1, 0.8, 0.55}
		got, err := o.repeat(func() (trial, error) {
			p := bench.Part{Busy: busy[0], Cores: 2, Seconds: 10, Client: 4}
			busy = busy[1:]
			return trial{OtherLoad: otherLoad(p, 6)}, nil
		}, trial.settled)
		if (err != nil) != wantError {
			t.Errorf("%d tries: got other load %.2f and error %v, want an error: %t", tries, got.OtherLoad, err, wantError)
		}
	}
}

func TestRelayOverlapsTheDelaysOfChunks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sender, from := net.Pipe()
		to, receiver := net.Pipe()
		go copyDelayed(to, from, time.Second, time.Sleep)
		start := time.Now()
		fmt.Fprint(sender, "a")
		fmt.Fprint(sender, "b")
		sender.Close()
		if got, err := io.ReadAll(receiver); err != nil || string(got) != "ab" || time.Since(start) != time.Second {
			t.Errorf("got %q and error %v after %v, want both chunks after 1s", got, err, time.Since(start))
		}
	})
}

func TestOnlyMissingFailedAndDiscardedRowsAreMeasured(t *testing.T) {
	o := options{keep: t.TempDir(), rounds: 3, rows: []string{"zstd"}, again: []string{odradek}}
	for c, r := range sampleResults() {
		if err := o.save(c, r); err != nil {
			t.Fatal(err)
		}
	}
	all, err := o.loadResults()
	if err != nil {
		t.Fatal(err)
	}
	want := []cell{{"zstd", odradek, 0}, {"zstd", odradek, 1}, {"zstd", kafka, 1}, {"zstd", odradek, 2}, {"zstd", kafka, 2}}
	if got := o.pending(all); !slices.Equal(got, want) {
		t.Errorf("got the pending cells %v, want %v", got, want)
	}
	o.scale = 2
	if _, err := o.loadResults(); err == nil {
		t.Error("results of another scale were accepted")
	}
}

func TestReportShowsEveryRowWithItsCaveats(t *testing.T) {
	text := markdown(sampleResults().summary(), "curves.html")
	for _, want := range []string{
		"| zstd | odradek | 3 | 24000 | 0.50 (0.40–0.90) | 0 | 6.00 | 12.0 | 0 | round 2: missed the rate: 10000 records/s |",
		"| zstd | Kafka | 1 | 24000 | 0.70 |", "round 1: not settled", "round 2 failed: disturbed", "failed: no leader", "| lz4 | odradek | 0 |  |",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing from:\n%s", want, text)
		}
	}
	var chart struct {
		Labels []string `xml:"text"`
	}
	if err := xml.Unmarshal(sampleResults().chart(), &chart); err != nil || !slices.Contains(chart.Labels, "0.50 (0.40–0.90) *") {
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
