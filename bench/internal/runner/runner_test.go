//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"odradek/bench/capacity"
	"odradek/bench/compare"
	"odradek/bench/internal/results"
	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

func variables(assignments ...string) func(string) string {
	values := map[string]string{}
	for _, each := range assignments {
		name, value, _ := strings.Cut(each, "=")
		values[name] = value
	}
	return func(name string) string { return values[name] }
}

// fakeSession runs suites of one row, on two builds that are never started.
type fakeSession struct {
	t   *testing.T
	dir string
}

func (f fakeSession) run(ctx context.Context, measure func(*run), assignments ...string) (*results.Row, error) {
	return f.runRow(ctx, row{measure: measure}, assignments...)
}

func (f fakeSession) runRow(ctx context.Context, only row, assignments ...string) (*results.Row, error) {
	program := filepath.Join(f.dir, "program")
	testutil.Must(f.t, os.WriteFile(program, nil, 0o644))
	only.name, only.sides, only.portable = "r", []string{odradek, baseline}, true
	s := suite{rows: func(*options) []row { return []row{only} }}
	o, err := parseOptions("fake", s, variables(append([]string{"PROGRAM=" + program, "BASELINE=" + program, "KEEP=" + f.dir, "ROUNDS=2"}, assignments...)...))
	testutil.Must(f.t, err)
	runErr := o.runSuite(ctx)
	report, err := results.Load(filepath.Join(f.dir, "fake.json"))
	testutil.Must(f.t, err)
	return report.Row("r"), runErr
}

func TestInterruptedRunRepeatsOnlyTheUnfinishedRound(t *testing.T) {
	f := fakeSession{t, t.TempDir()}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var turns []string
	measure := func(r *run) {
		if turns = append(turns, fmt.Sprint(r.side.name, r.result.Round)); len(turns) == 4 {
			interrupt()
		}
		r.report("turn", "", float64(len(turns)))
	}
	if _, err := f.run(ctx, measure); err == nil {
		t.Error("an interrupted run returned no error")
	}
	row, err := f.run(t.Context(), measure)
	testutil.Must(t, err)
	if got, want := strings.Join(turns, " "), "odradek1 baseline1 odradek2 baseline2 odradek2 baseline2"; got != want {
		t.Errorf("got the turns %q, want %q", got, want)
	}
	if got := row.Summary(odradek, "turn", 0).Sample; !slices.Equal(got, compare.Sample{1, 5}) {
		t.Errorf("odradek has the results of the turns %v, want 1 and 5", got)
	}
}

func TestFailedRoundKeepsItsFiguresAndTheRunContinues(t *testing.T) {
	row, err := fakeSession{t, t.TempDir()}.run(t.Context(), func(r *run) {
		r.report("early", "", 1)
		if r.side.name == odradek {
			r.parallel(4, 100, func(int, int) { r.must(errors.New("disk full")) })
		}
		r.report("late", "", 2)
	}, "ROUNDS=1")
	failed, passed := row.Of(odradek)[0], row.Of(baseline)[0]
	if err == nil || failed.Error != "disk full" || len(failed.Figures) != 1 || len(passed.Figures) != 2 {
		t.Errorf("got %+v, %+v and the error %v; want one figure and the failure, and then two figures", failed, passed, err)
	}
}

func TestRoundTimesOut(t *testing.T) {
	_, err := fakeSession{t, t.TempDir()}.run(t.Context(), func(r *run) { r.await("nothing", func() bool { return false }) }, "TIMEOUT=1ns")
	if err == nil || !strings.Contains(err.Error(), "timed out after 1ns") {
		t.Errorf("got the error %v, want a timeout", err)
	}
}

func TestDisturbedRoundIsRepeated(t *testing.T) {
	for tries, want := range map[int]string{2: "noise", 3: "", 4: ""} {
		count := 0
		row, err := fakeSession{t, t.TempDir()}.run(t.Context(), func(r *run) {
			if count++; count < 3 {
				r.result.Disturbed = "noise"
			}
		}, fmt.Sprint("TRIES=", tries), "ROUNDS=1", "SIDES=odradek")
		if err != nil || len(row.Results) != 1 || row.Results[0].Disturbed != want || count != min(tries, 3) {
			t.Errorf("%d tries: got %+v and the error %v after %d, want one result that is disturbed by %q", tries, row.Results, err, count, want)
		}
	}
}

func TestDisturbedRoundWithOneTryIsOnlyMarked(t *testing.T) {
	count := 0
	got, err := fakeSession{t, t.TempDir()}.runRow(t.Context(), row{oneTry: true, measure: func(r *run) {
		count++
		r.result.Disturbed = "noise"
	}}, "ROUNDS=1", "SIDES=odradek")
	if err != nil || count != 1 || got.Results[0].Disturbed != "noise" {
		t.Errorf("got %+v and the error %v after %d tries, want a disturbed result after one", got.Results, err, count)
	}
}

func TestReportStatesHowItsRunDiffersFromTheDefault(t *testing.T) {
	for scale, want := range map[string]string{"1": "Ten seconds.", "0.2": "Ten seconds. This was a trial with sizes, rates and durations multiplied by 0.2."} {
		f := fakeSession{t, t.TempDir()}
		got, err := f.runRow(t.Context(), row{method: "Ten seconds.", measure: func(*run) {}}, "SCALE="+scale)
		if err != nil || got.Method != want {
			t.Errorf("SCALE=%s: got the method %q and the error %v, want %q", scale, got.Method, err, want)
		}
		page, err := os.ReadFile(filepath.Join(f.dir, "fake.md"))
		testutil.Must(t, err)
		if command := "`make fake BASELINE=PATH ROUNDS=2 SCALE=" + scale + "`"; !strings.Contains(string(page), command) {
			t.Errorf("the report lacks the command %s:\n%s", command, page)
		}
	}
}

// Ctrl-C also stops the reader in `make bench-peer | tee log`. The runner must live to stop its brokers.
func TestClosedOutputDoesNotKillTheRunner(t *testing.T) {
	const child = "ODRADEK_TEST_RUNNER_MAIN"
	if os.Getenv(child) != "" {
		main() // It rejects the arguments of the test.
	}
	reader, writer, err := os.Pipe()
	testutil.Must(t, err)
	defer writer.Close()
	testutil.Must(t, reader.Close())
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env, cmd.Stderr = append(os.Environ(), child+"=1"), writer
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != 1 {
		t.Errorf("got %v, want the exit status 1", err)
	}
}

// Without the brokers' CPU time, a warm-up can't settle.
func TestRunningClusterIsMeasured(t *testing.T) {
	const records = 3000 // several fetches
	address := brokertest.Start(t, brokertest.Topic(recordsTopic, 2)).Bootstrap()[0]
	row, err := fakeSession{t, t.TempDir()}.run(t.Context(), func(r *run) {
		r.startCluster(spec{nodes: 1})
		r.fill(recordsTopic, 2, valueBytes, batchBytes, records, 0)
		r.warmUpCalls(func() { r.requireRecords(valueBytes, 2*records, 0) })
		bytes, err := read(address, recordsTopic, records)
		r.must(err)
		r.report("read", "bytes per record", float64(bytes)/records)
	}, "CLUSTERS=odradek="+address, "ROUNDS=1", "TRIES=1", "SCALE=0.001")
	testutil.Must(t, err)
	got := row.Summary(odradek, "read", 0).Median()
	if w := row.Results[0].Warmup; len(row.Results) != 1 || w == nil || w.Settled || got < valueBytes || got > valueBytes+100 {
		t.Errorf("got %+v, want one result with an unsettled warm-up, and the bytes of a value and its headers", row.Results)
	}
}

func TestInvalidVariablesAreRejected(t *testing.T) {
	for args, want := range map[string]string{
		"growth,ROWS=acls bogus":                               `no row "bogus"`,
		"growth,SIDES=redpanda":                                `no side "redpanda"`,
		"growth,SIZES=100 10":                                  "increasing order",
		"growth,GIB=0":                                         "positive number",
		"growth,SHRINK=0.5":                                    "positive integer",
		"bench-peer,ROUNDS=1 2":                                "single value",
		"bench-soak,FOR=10":                                    "positive duration",
		"bench-soak,SCALE=2":                                   "does not support",
		"bench-mirror,BASELINE=old":                            `no side "baseline"`,
		"bench-traffic,AGAIN=baseline":                         `no side "baseline"`,
		"bench-traffic,CLUSTERS=kafka":                         "SIDE=HOST:PORT",
		"bench-traffic,CLUSTERS=kafka=b:9092,ROWS=leader-kill": "needs its own processes",
		"bench-volume,CLUSTERS=kafka=b:9092":                   "no selected row",
	} {
		words := strings.Split(args, ",")
		if _, err := parseOptions(words[0], suites[words[0]], variables(words[1:]...)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want one with %q", args, err, want)
		}
	}
}

// make bench-publish must renew every published row, or an old figure would stay forever.
func TestDefaultRowsCoverThePublishedOnes(t *testing.T) {
	t.Chdir("../../..")
	for _, name := range slices.Sorted(maps.Keys(suites)) {
		o, err := parseOptions(name, suites[name], variables())
		testutil.Must(t, err)
		published, err := results.Load(filepath.Join(results.PublishedDir, name+".json"))
		testutil.Must(t, err)
		for _, old := range published.Rows {
			i := slices.IndexFunc(o.rows, func(r row) bool { return r.name == old.Name })
			if i < 0 || slices.ContainsFunc(old.Sides(), func(side string) bool { return !slices.Contains(o.rows[i].sides, side) }) {
				t.Errorf("make %s does not measure the published row %s on %v", name, old.Name, old.Sides())
			}
		}
	}
}

func TestLinesForScriptsHaveOnlyAllowedRatios(t *testing.T) {
	o, err := parseOptions("bench-peer", peerSuite, variables("ROWS=produce_1KB_rf1 tls_1KB_rf1"))
	testutil.Must(t, err)
	report := &results.Report{}
	for i, r := range o.rows {
		for side, rate := range map[string]float64{odradek: 200, kafka: 100} {
			report.Add(r.name, "", results.Result{Side: side, Round: 1, Warmup: &capacity.Warmup{Settled: i == 0},
				Figures: []results.Figure{{Name: "produce", Unit: "MiB/s", Value: rate, Limit: "broker"}, {Name: "produce_cpu", Value: 400 / rate}}})
		}
	}
	const rest = " spread=- unit=MiB/s ours_cpu=2.00 peer_cpu=4.00 ours_limit=broker peer_limit=broker rounds=1\n"
	want := "row=produce_1KB_rf1 ours=200 peer=100 ratio=2.000 cpu_ratio=0.500" + rest + "row=produce_tls_1KB_rf1 ours=200 peer=100 ratio=- cpu_ratio=-" + rest
	if got := comparisonLines(o, report); got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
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

func TestSoakVerdict(t *testing.T) {
	for want, values := range map[string]compare.Sample{
		"verdict=level samples=12\n":  {10, 50, 90, 100, 101, 99, 100, 100, 100, 101, 900, 100},
		"verdict=growing samples=8\n": {100, 102, 104, 106, 108, 110, 112, 114},
		"verdict=unknown samples=3\n": {100, 100, 100},
	} {
		row, _ := fakeSession{t, t.TempDir()}.run(t.Context(), func(r *run) { r.judgeSoak(slices.Repeat([]compare.Sample{values}, len(gauges))) }, "ROUNDS=1", "SIDES=odradek")
		row.Name = "soak"
		if got := soakVerdict(nil, &results.Report{Rows: []*results.Row{row}}); got != want {
			t.Errorf("%v: got %q, want %q", values, got, want)
		}
	}
}
