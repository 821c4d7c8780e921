//go:build !linux

package proc

// canIdentifyOwners is false without /proc. Every connection would count as a client's, so faults
// between nodes would have no effect, and are not supported.
const canIdentifyOwners = false

func inodeOf(int, int) string { return "" }

func socketAt(int, int) string { return "" }

func socketsOf(int) map[string]int { return nil }
