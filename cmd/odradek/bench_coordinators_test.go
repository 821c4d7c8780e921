package main

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"odradek/broker/base/ports"
)

// Committed offsets survive a killed or stopped coordinator, and the benchmark reports the time
// until they are served again.
func TestBenchFailover(t *testing.T) {
	if testing.Short() {
		t.Skip("runs three nodes")
	}
	dir := t.TempDir()
	r := mustRun(t, "", "cluster", "up", "--nodes", "3", "--dir", dir, "--port", strconv.Itoa(ports.Block(t)))
	defer mustRun(t, "", "cluster", "down", "--dir", dir)
	bootstrap, _ := strings.CutPrefix(r.lastLine(), "ready bootstrap=")
	command := []string{"bench", "coordinators", "failover", "--bootstrap-server", bootstrap, "--offsets", "100", "--per-group", "10", "--times", "1"}
	command = append(command, "--control", os.Args[0]+" cluster node --dir "+dir)
	for _, how := range []string{"--stop=false", "--stop"} {
		r := mustRun(t, "", append(slices.Clone(command), how)...)
		if name, figure, ok := strings.Cut(strings.TrimSpace(r.stdout), " "); !ok || name != "answer" || figure == "" {
			t.Errorf("%s: got %q, want \"answer MILLISECONDS\"", how, r.stdout)
		}
	}
	if r := odradek(t, "", command[:3]...); r.code != 2 || !strings.Contains(r.stderr, "control") {
		t.Errorf("without --control: got %+v, want exit code 2 and %q", r, "control")
	}
	if r := odradek(t, "", "bench", "coordinators", "rebalance", "--protocol", "share"); r.code != 2 || !strings.Contains(r.stderr, "classic or consumer") {
		t.Errorf("another protocol: got %+v, want exit code 2 and %q", r, "classic or consumer")
	}
}
