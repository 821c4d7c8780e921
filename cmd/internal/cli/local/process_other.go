//go:build !unix

package local

import (
	"errors"
	"os"
	"os/exec"
)

func detach(*exec.Cmd) {}

func isRunning(node clusterNode) bool {
	process, err := os.FindProcess(node.PID)
	if err != nil {
		return false
	}
	return process.Release() == nil
}

func openPipe(string) (*os.File, error) {
	return nil, errors.New("named pipes are not supported on this system")
}
