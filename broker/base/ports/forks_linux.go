package ports

import "syscall"

// blockForks delays new child processes until unblock is called. A child that is forked during a
// probe would keep the port bound until it calls exec.
func blockForks() (unblock func()) {
	syscall.ForkLock.RLock()
	return syscall.ForkLock.RUnlock
}
