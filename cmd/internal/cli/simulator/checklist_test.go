package simulator

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/apps/supervision"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim/incidents"
)

// executeChecklist returns a directory with the files out, xml and html.
func executeChecklist(t *testing.T, c checklistRun) (string, error) {
	dir := t.TempDir()
	c.junit, c.reportFile = &junitReport{}, filepath.Join(dir, "html")
	command := &cobra.Command{SilenceUsage: true, RunE: func(command *cobra.Command, _ []string) error { return c.run(command) }}
	command.Flags().String("results", "", "")
	c.junit.register(command)
	out, err := os.Create(filepath.Join(dir, "out"))
	testutil.Must(t, err)
	defer out.Close()
	command.SetOut(out)
	command.SetErr(io.Discard)
	command.SetArgs([]string{"--junit", filepath.Join(dir, "xml")})
	return dir, command.ExecuteContext(t.Context())
}

func TestChecklistReportsEachIncident(t *testing.T) {
	c := checklistRun{jobs: 4, play: func(name string) (*result.Result, string, error) {
		switch name {
		case "dependency-down":
			return nil, "", incidents.ErrNotApplicable
		case "long-pause":
			return &result.Result{Verdict: verdict.Unknown}, "", nil
		case "send-refused":
			return &result.Result{Verdict: verdict.Fail, Violations: []result.Violation{{Kind: "acknowledged-lost", Words: "<key>"}}}, "again", nil
		}
		return &result.Result{Verdict: verdict.Pass}, "", nil
	}}
	dir, err := executeChecklist(t, c)
	if err != verdictError(verdict.Fail) {
		t.Errorf("got the error %v, want exit code 1", err)
	}
	for name, wants := range map[string][]string{
		"out":  {"lost: <key>\nusual remedy: Check", "run it alone: again", "survives 10 of 12", "failed=1 not_applicable=1 not_reached=1"},
		"xml":  {`tests="13" failures="1" errors="1" skipped="1"`, `name="send-refused"`},
		"html": {"send-refused: failed", "&lt;key&gt;", ">not applicable<"},
	} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		for _, want := range wants {
			if !strings.Contains(string(text), want) {
				t.Errorf("%s lacks %q (error %v):\n%s", name, want, err, text)
			}
		}
	}
}

func TestChecklistPassesWithSkippedAndAcceptedIncidents(t *testing.T) {
	settings := incidents.Settings{Skip: map[string]string{"long-pause": "too slow"}, Accept: map[string]string{"send-refused": "known", "send-retried": "old"}}
	dir, err := executeChecklist(t, checklistRun{jobs: 1, settings: settings, play: func(name string) (*result.Result, string, error) {
		incident, _ := incidents.Find(name)
		plan, err := incident.Plan(1, chaos.App{Instances: 1, Unmodified: true}, nil, settings)
		r := &result.Result{Plan: plan, Verdict: verdict.Pass, Traffic: &traffic.Log{}}
		switch name {
		case "send-refused":
			r.Verdict, r.Violations = verdict.Fail, []result.Violation{{Kind: "lost"}}
			r.Traffic.Faults = []traffic.Fault{{}}
		case "leader-change":
			r.Findings = []traffic.Finding{{Kind: "weak-pass", Warning: true, Text: "idle"}}
		}
		return r, "", err
	}})
	testutil.Must(t, err)
	for name, want := range map[string]string{"out": "not_reached=0 skipped=1 accepted=1", "xml": `failures="0" errors="0"`, "html": "Timeline of send-refused"} {
		wantInFile(t, filepath.Join(dir, name), want, "too slow", "known (lost", incidents.StaleAcceptance, "weak-pass: idle")
	}
}

func TestOverloadedChecklistRunsFewerIncidentsAndEnds(t *testing.T) {
	for overloads, want := range map[int32]string{2: "verdict=pass survived=13", 99: "verdict=unknown survived=12 failed=0"} {
		var attempts atomic.Int32
		dir, _ := executeChecklist(t, checklistRun{jobs: 4, play: func(name string) (*result.Result, string, error) {
			if name == "long-pause" && attempts.Add(1) <= overloads {
				return nil, "", supervision.ErrOverloaded
			}
			return &result.Result{Verdict: verdict.Pass}, "", nil
		}})
		wantInFile(t, filepath.Join(dir, "out"), "incidents 2 at a time", "incidents 1 at a time", want)
	}
}

func TestIncidentThatDoesNotRunIsSkipped(t *testing.T) {
	t.Chdir(t.TempDir())
	testutil.Must(t, os.WriteFile("s.yaml", []byte("services: {a: {package: .}}\nchecklist: {skip: {long-pause: too slow}}\n"), 0o644))
	for _, mode := range []string{"sim", "chaos"} {
		for incident, reason := range map[string]string{"dependency-down": "no service has", "poison-record": "no services file", "long-pause": "too slow"} {
			root := &cobra.Command{}
			root.AddCommand(Commands(nil, nil, nil)...)
			testutil.Must(t, executeQuietly(t.Context(), root, mode, "--services", "s.yaml", "--incident", incident, "--junit", "xml"))
			wantInFile(t, "xml", `tests="1" failures="0" errors="0" skipped="1"`, reason)
		}
	}
}
