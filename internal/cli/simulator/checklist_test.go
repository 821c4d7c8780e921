package simulator

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"odradek/internal/base/testutil"
	"odradek/internal/harness/apps/incidents"
	"odradek/linearizability/verdict"
	"odradek/sim"
)

func TestChecklistReportsEachIncident(t *testing.T) {
	dir := t.TempDir()
	c := checklistRun{jobs: 4, junit: &junitReport{}, reportFile: filepath.Join(dir, "html"), play: func(name string) (*sim.Result, string, error) {
		switch name {
		case "dependency-down":
			return nil, "", incidents.ErrNotApplicable
		case "long-pause":
			return &sim.Result{Verdict: verdict.Unknown}, "", nil
		case "send-refused":
			return &sim.Result{Verdict: verdict.Fail, Violations: []sim.Violation{{Kind: "lost", Words: "<key>"}}}, "again", nil
		}
		return &sim.Result{Verdict: verdict.Pass}, "", nil
	}}
	command := &cobra.Command{SilenceUsage: true, RunE: func(command *cobra.Command, _ []string) error { return c.run(command) }}
	command.Flags().String("results", "", "")
	c.junit.register(command)
	out, err := os.Create(filepath.Join(dir, "out"))
	testutil.Must(t, err)
	defer out.Close()
	command.SetOut(out)
	command.SetErr(io.Discard)
	command.SetArgs([]string{"--junit", filepath.Join(dir, "xml")})
	if err := command.ExecuteContext(t.Context()); err != verdictError(verdict.Fail) {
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
