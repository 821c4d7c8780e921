package simulator

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"odradek/broker/base/junit"
	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim/campaign"
)

func wantInFile(t *testing.T, name string, parts ...string) {
	t.Helper()
	text, err := os.ReadFile(name)
	testutil.Must(t, err)
	for _, part := range parts {
		if !strings.Contains(string(text), part) {
			t.Errorf("want %q in:\n%s", part, text)
		}
	}
}

func executeQuietly(ctx context.Context, command *cobra.Command, args ...string) error {
	command.SetArgs(args)
	command.SetOut(io.Discard)
	command.SetErr(io.Discard)
	return command.ExecuteContext(ctx)
}

func TestJUnitPassesOnlyIfTheCampaignDoes(t *testing.T) {
	const pass = `{"seed":1,"verdict":"pass"}` + "\n"
	for _, c := range []struct{ guest, records, counts, reason string }{
		{"g", pass, `failures="0" errors="0"`, "seed 1"},
		{"g", `{"seed":1,"verdict":"fail","kinds":["lost-write"]}`, `failures="1" errors="0"`, "lost-write"},
		{"g", `{"seed":1,"verdict":"unknown","open":["no fault"]}`, `failures="0" errors="1"`, "no fault"},
		{"g", `{"seed":1,"open":["interrupted"]}`, `failures="0" errors="1"`, "interrupted"},
		{"g", `{"seed":1,"verdict":"pass","sometimes":{"retried":false}}`, `failures="1" errors="0"`, "retried"},
		{"g", pass + `{"seed":1,"verdict":"pass","hash":"2"}`, `failures="0" errors="1"`, "different hashes"},
		{"g", "garbage\n", `failures="0" errors="1"`, "line 2"},
		{noGuest, pass + `{"seed":1,"verdict":"fail","kinds":["lost-write"]}`, `failures="1" errors="0"`, "lost-write"},
	} {
		results, report := filepath.Join(t.TempDir(), "results"), filepath.Join(t.TempDir(), "report")
		header := campaign.AppendResult(nil, campaign.ResultsHeader{Version: campaign.ResultsVersion, Guest: c.guest})
		testutil.Must(t, os.WriteFile(results, append(header, c.records...), 0o644))
		if err := executeQuietly(t.Context(), simCommand(nil, nil), "--merge", results, "--junit", report); (err == nil) != (c.records == pass) {
			t.Errorf("%s: got error %#v, want one unless the campaign passed", c.records, err)
		}
		wantInFile(t, report, c.counts, c.reason)
	}
}

func TestJUnitShowsAPermittedLossAsNoSuccess(t *testing.T) {
	t.Chdir(t.TempDir())
	j := junitReport{file: "report", seeds: map[uint64]junit.Case{}}
	r := &result.Result{Verdict: verdict.Pass, Faults: []chaos.Outcome{{Fault: chaos.Fault{Kind: chaos.PowerLoss}, Nodes: []int{1}}}}
	r.Report.Lost = []verdict.LostRecord{{Process: "producer-1", Offset: 7, Value: "order"}}
	j.addRun(1, r, nil, "again", "")
	j.addStored(campaign.RecordOf(2, r, nil))
	testutil.Must(t, j.write(nil))
	wantInFile(t, "report", `failures="0" errors="0" skipped="2"`, "permitted loss of 1 acknowledged record", "power-loss", "offset 7: order of producer-1")
	if tally, _ := campaign.Merge([]campaign.Record{campaign.RecordOf(1, r, nil), campaign.RecordOf(2, r, nil)}); !strings.HasSuffix(tally.Line(), " lost=2") {
		t.Errorf("got the line %q, want the lost records of both seeds", tally.Line())
	}
}

// The files are checked between the runs, as a kill would leave them.
func TestUnfinishedChaosNeverLooksLikeAPass(t *testing.T) {
	t.Chdir(t.TempDir())
	var c chaosResults
	record := func(r result.Result) {
		_, err := c.record(io.Discard, r.Seed, "again", func(io.Writer) (*result.Result, error) { return &r, nil })
		testutil.Must(t, err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	command := &cobra.Command{RunE: func(*cobra.Command, []string) error {
		testutil.Must(t, errors.Join(c.reset(1), c.expect(&chaos.Plan{Seed: 4}, 6, "")))
		record(result.Result{Seed: 5, Verdict: verdict.Pass})
		wantInFile(t, "results", `{"seed":5,"verdict":"pass"}`, `{"seed":4,"open":["the command did not finish"]}`)
		wantInFile(t, "report", `tests="2" failures="0" errors="1"`)
		record(result.Result{Seed: 4, Verdict: verdict.Fail, Violations: []result.Violation{{Kind: "lost", Words: "the story"}}})
		interrupt()
		return verdictError(verdict.Fail)
	}}
	c.register(command)
	if executeQuietly(ctx, command, "--results", "results", "--junit", "report") == nil {
		t.Error("got no error, want that of the verdict")
	}
	wantInFile(t, "results", `{"seed":4,"verdict":"fail","kinds":["lost"]}`, `{"seed":6,"open":`)
	wantInFile(t, "report", `type="fail">lost: the story`, "replay with: again", `<error message="interrupted"`)

	if executeQuietly(t.Context(), chaosCommand(nil), "--services", "missing.yaml", "--results", "results", "--junit", "report") == nil {
		t.Error("got no error, want one for the missing file")
	}
	wantInFile(t, "results", `{"seed":1,"open":`)
	wantInFile(t, "report", `tests="1" failures="0" errors="1"`)
}

func TestJobsAndOutputFilesAreHonouredOrRejected(t *testing.T) {
	t.Chdir(t.TempDir())
	const simulated = `{"odradek_results":1,"guest":"ab"}`
	testutil.Must(t, os.WriteFile("simulated", []byte(simulated), 0o644))
	testutil.Must(t, os.WriteFile("sink.yaml", []byte("services: {a: {command: [absent]}}\nsinks: {s: {http: {port: 7000}}}\n"), 0o644))
	testutil.Must(t, os.WriteFile("fixed.yaml", []byte("services: {a: {command: [absent]}}\ncluster: {addresses: ['localhost:9092']}\n"), 0o644))
	for line, want := range map[string]string{
		"chaos --jobs 0": "at least 1",
		"chaos --jobs 2": "needs --seeds",
		"chaos --jobs 2 --seeds 1..2 --port 9092 --app -- absent":  "cannot share --port 9092",
		"chaos --jobs 2 --seeds 1..2 --services fixed.yaml":        "fixed address localhost:9092",
		"chaos --jobs 2 --seeds 1..2 --services sink.yaml":         "port 7000 of sink s",
		"chaos --results simulated":                                "not written by odradek chaos",
		"chaos --junit missing/report":                             "--junit: ",
		"sim --seeds 1..2 --results simulated --junit ./simulated": "different files",
		"sim --results new":                                        "needs --seeds",
		"sim --explore 1 --junit new":                              "junit",
	} {
		root := &cobra.Command{}
		root.AddCommand(Commands(nil, nil, nil)...)
		if err := executeQuietly(t.Context(), root, strings.Fields(line)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %q", line, err, want)
		}
	}
	wantInFile(t, "simulated", simulated)
}
