package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"odradek/chaos/driver"
)

const exampleDriver = "../../examples/driver"

// drivenPlan writes a plan with the given faults, and returns the file's name. The producer's record
// limit exempts it from the check that writes succeed within the heal phase, which depends on speed.
func drivenPlan(t *testing.T, faults string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "plan.json")
	plan := `{"odradek_plan": 1, "seed": 1, "phases": {"calm": "500ms", "faults": "2s", "heal": "1s", "read": "1s"},
		"cluster": {"nodes": 1, "config": {"broker.session.timeout.ms": "3000", "broker.heartbeat.interval.ms": "500"},
			"topics": [{"name": "t", "partitions": 1, "replication_factor": 1}]},
		"producers": [{"topics": ["t"], "acks": "all", "idempotent": true, "batch_bytes": 1024, "records_per_second": 20,
			"records": 1000, "value_bytes": 20, "max_in_flight": 5, "profile": "java-4"}],
		"schedule": [` + faults + `]}`
	if err := os.WriteFile(name, []byte(plan), 0o644); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestChaosInjectsFaultsThroughDriver(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "Übung")
	// This wrapper logs the driver's commands.
	wrapper := filepath.Join(t.TempDir(), "wrapper")
	if err := os.WriteFile(wrapper, []byte(`echo "$3" >>"$0.log"; exec "$@"`), 0o644); err != nil {
		t.Fatal(err)
	}
	r := mustRun(t, "", "chaos", "--control", "sh "+wrapper+" "+exampleDriver+" "+os.Args[0], "--dir", dir, "--report", wrapper+".html", "--plan", drivenPlan(t, `
		{"at": "500ms", "for": "100ms", "kind": "pause", "target": "all"},
		{"at": "700ms", "for": "100ms", "kind": "isolate", "target": "all", "params": {"clients": true}},
		{"at": "1s", "for": "100ms", "kind": "crash", "target": "all"},
		{"at": "2s", "for": "100ms", "kind": "stop", "target": "all"}`))
	if !strings.Contains(r.lastLine(), "verdict=pass") || !strings.Contains(r.lastLine(), "faults=4") {
		t.Errorf("got %+v, want a pass with 4 faults", r)
	}
	if page, err := os.ReadFile(wrapper + ".html"); !strings.Contains(string(page), "1s crash all") {
		t.Errorf("the report does not show the crash (error %v)", err)
	}
	if log, err := os.ReadFile(wrapper + ".log"); strings.Count(string(log), "start") != 3 {
		t.Errorf("the driver got the commands %q (error %v), want 3 starts", log, err)
	}
	if _, err := os.Stat(filepath.Join(dir, "1", "data")); err != nil {
		t.Errorf("the node did not use its data directory: %v", err)
	}
	status := exec.Command(exampleDriver, os.Args[0], "status")
	status.Env = append(os.Environ(), driver.DirVariable+"="+dir)
	if out, err := status.Output(); string(out) != "node 1 down\n" {
		t.Errorf("the status after the run is %q (error %v), want node 1 down", out, err)
	}
}

func TestChaosReportsWhatDriverCannotDo(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ control, faults, want string }{
		{"true", `{"at": "1s", "for": "1s", "kind": "stall-disk", "target": "all"}`, `cannot inject the fault "1s stall-disk`},
		{"true", `{"at": "1s", "for": "1s", "kind": "power-loss", "target": "all"}`, `cannot inject the fault "1s power-loss`},
		{"true", "", "node 1 is not running after"},
		{"echo", "", "a feature must be one of"},
		{"", "", "command is empty"},
		{exampleDriver + " false", "", "start 1: exit status 1"},
	} {
		r := odradek(t, "", "chaos", "--control", c.control, "--dir", t.TempDir(), "--plan", drivenPlan(t, c.faults))
		if r.code != 2 || !strings.Contains(r.stderr, c.want) {
			t.Errorf("--control %q: got %+v, want exit code 2 and %q", c.control, r, c.want)
		}
	}
}
