package proc

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"odradek/chaos"
	"odradek/internal/base/testutil"
)

func TestPanicDuringShutdownIsAViolation(t *testing.T) {
	for output, want := range map[string]int{"panic: send on closed channel": 1, "context canceled": 0} {
		a := &appRun{run: &run{}, tap: newTap(&chaos.Plan{App: &chaos.App{Instances: 1}}, false)}
		in := &instance{Instance: chaos.Instance{Name: "app-1"}, run: a, logName: filepath.Join(t.TempDir(), "log")}
		in.command = func() *exec.Cmd {
			return exec.Command("sh", "-c", `trap 'echo "$0"; exit 2' TERM; echo ready; while :; do sleep 1; done`, output)
		}
		testutil.Must(t, in.start())
		defer in.reap("killed")
		testutil.Eventually(t, "the signal handler", func() bool {
			text, _ := os.ReadFile(in.logName)
			return strings.Contains(string(text), "ready")
		})
		if exited := in.terminate(t.Context()); !exited || len(a.outcome.Violations) != want {
			t.Errorf("%s: exited=%t with the violations %v, want an exit and %d of them", output, exited, a.outcome.Violations, want)
		}
	}
}
