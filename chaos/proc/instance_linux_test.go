package proc

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos"
)

func TestCrashDuringShutdownIsAViolation(t *testing.T) {
	for handler, want := range map[string]int{
		"echo panic: send on closed channel; exit 2": 1, "ulimit -c 0; kill -ABRT $$": 1,
		"echo context canceled; exit 2": 0, "trap - TERM; kill $$": 0,
	} {
		a := &appRun{run: &run{}, tap: newTap(&chaos.Plan{App: &chaos.App{Instances: 1}}, false)}
		in := &instance{Instance: chaos.Instance{Name: "app-1"}, run: a, machine: machine{logName: filepath.Join(t.TempDir(), "log")}}
		in.command = func() *exec.Cmd {
			return exec.Command("sh", "-c", `trap "$0" TERM; echo ready; while :; do sleep 1; done`, handler)
		}
		testutil.Must(t, in.start())
		defer in.reap("killed")
		testutil.Eventually(t, "the signal handler", func() bool {
			text, _ := os.ReadFile(in.logName)
			return strings.Contains(string(text), "ready")
		})
		if exited := in.terminate(t.Context()); !exited || len(a.outcome.Violations) != want {
			t.Errorf("%s: exited=%t with the violations %v, want an exit and %d of them", handler, exited, a.outcome.Violations, want)
		}
		if got := in.supervisor.Finished(); got != (want > 0) {
			t.Errorf("%s: finished=%t, want that only after a violation", handler, got)
		}
	}
}

func TestInstanceHasItsOwnDirectories(t *testing.T) {
	a := newTestRun(t)
	values := a.placeholders(".", "")
	service := withTempDir(chaos.Service{Env: map[string]string{"JAVA_TOOL_OPTIONS": "-Xmx1g"}}, "/own")
	got, err := Program{Command: shell(`echo "$PWD $TMPDIR $JAVA_TOOL_OPTIONS"`), Dir: "{dir}"}.command(service, values).Output()
	if want := values.Dir + ` /own -Djava.io.tmpdir="/own" -Xmx1g` + "\n"; err != nil || string(got) != want {
		t.Errorf("got %q and the error %v, want %q", got, err, want)
	}
}
