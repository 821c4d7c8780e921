package simulator

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/durability"
)

func TestClusterWithoutResultsDoesNotPass(t *testing.T) {
	dir := t.TempDir()
	o := clusterOptions{jobs: 2, accept: []string{"crash"}, planDir: dir, reportFile: filepath.Join(dir, "html")}
	cluster := &durability.Cluster{Brokers: 1, Voters: 1, Classes: []durability.Class{{
		Name: "class-1", ReplicationFactor: 1, MinInsyncReplicas: 1, Producer: durability.Producer{Acks: "1", MaxInFlight: 1, BatchBytes: 1},
	}}}
	command := &cobra.Command{SilenceUsage: true, RunE: func(command *cobra.Command, _ []string) error {
		return o.run(command, cluster, func(string, chaos.Plan, *sim.Recording) (*result.Result, error) { return nil, sim.ErrHarness })
	}}
	o.junit.register(command)
	out, err := os.Create(filepath.Join(dir, "out"))
	testutil.Must(t, err)
	defer out.Close()
	command.SetOut(out)
	command.SetErr(io.Discard)
	command.SetArgs([]string{"--junit", filepath.Join(dir, "xml")})
	if err := command.ExecuteContext(t.Context()); err != verdictError(verdict.Unknown) {
		t.Errorf("got the error %v, want exit code 3", err)
	}
	for name, want := range map[string]string{
		"out":        "\nincidents=8 verdict=unknown survived=0 failed=0 not_applicable=5 not_reached=3 lost=0 duplicated=0 wall=",
		"xml":        `tests="8" failures="0" errors="3" skipped="5"`,
		"html":       "crash: not reached",
		"crash.json": `"kind": "crash"`,
	} {
		if text, err := os.ReadFile(filepath.Join(dir, name)); err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s: got %s (%v), want %q", name, text, err, want)
		}
	}
}
