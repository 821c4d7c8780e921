//go:build unix

package local

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"odradek/broker/base/testutil"
)

// A node counts as running immediately after its start, before the kernel has its command line, and
// until it exits.
func TestIsRunningImmediatelyAfterStart(t *testing.T) {
	if !procExists() {
		t.Skip("there is no /proc")
	}
	for range 300 {
		process := exec.Command("sleep", "60")
		process.Args[0] = "serve 127.0.0.1:9"
		if err := process.Start(); err != nil {
			t.Fatal(err)
		}
		node := clusterNode{PID: process.Process.Pid, Address: "127.0.0.1:9"}
		started := isRunning(node)
		if err := process.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		if !started {
			t.Fatal("isRunning = false for a process that has just started")
		}
		if err := process.Wait(); err == nil || isRunning(node) {
			t.Fatal("isRunning = true for a killed process")
		}
	}
}

// A named pipe stands for a device such as /dev/null, to which a log file may be linked.
func TestOpenPrivateKeepsThePermissionsOfSpecialFiles(t *testing.T) {
	name := filepath.Join(t.TempDir(), "pipe")
	testutil.Must(t, syscall.Mkfifo(name, 0o600))
	testutil.Must(t, os.Chmod(name, 0o666))
	reader, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	testutil.Must(t, err)
	defer reader.Close()
	file, err := openPrivate(name, os.O_APPEND)
	testutil.Must(t, err)
	defer file.Close()
	info, err := file.Stat()
	testutil.Must(t, err)
	if got := info.Mode().Perm(); got != 0o666 {
		t.Errorf("permissions = %#o, want 0666", got)
	}
}
