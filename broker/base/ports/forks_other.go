//go:build !linux

package ports

// blockForks does nothing. On macOS, net.Listen acquires the fork lock itself, and could deadlock.
func blockForks() (unblock func()) { return func() {} }
