//go:build !unix

package cmdutil

import "os"

// Terminate kills a process, because this system has no signal for a graceful shutdown.
func Terminate(pid int) error {
	process, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	return process.Kill()
}
