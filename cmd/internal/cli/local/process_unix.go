//go:build unix

package local

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

// detach gives a child a session of its own.
func detach(process *exec.Cmd) { process.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }

// isRunning reports whether a node's process is still running. If /proc is available, it also
// checks that the PID has not been reused.
func isRunning(node clusterNode) bool {
	if node.PID <= 0 || syscall.Kill(node.PID, 0) != nil {
		return false
	}
	commandLine, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", node.PID))
	if err != nil {
		return !os.IsNotExist(err) || !procExists()
	}
	if len(commandLine) == 0 { // the kernel is still starting the program, or the process is a zombie
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", node.PID))
		return err == nil && !bytes.Contains(stat, []byte(") Z "))
	}
	return bytes.Contains(commandLine, []byte("serve")) && bytes.Contains(commandLine, []byte(cmp.Or(node.Config, node.Address)))
}

func procExists() bool {
	_, err := os.Stat("/proc/self")
	return err == nil
}

// openPipe creates a named pipe if necessary, and opens it for reading and writing so that its
// reader never sees EOF.
func openPipe(name string) (*os.File, error) {
	if err := syscall.Mkfifo(name, 0o600); err != nil && !os.IsExist(err) {
		return nil, err
	}
	return os.OpenFile(name, os.O_RDWR, 0)
}
