package check

import (
	"slices"
	"strings"

	"odradek/sim/guest"
	"odradek/sim/host"
)

// exitedByBug reports whether a broker exited because of a programming error. A disk failure or a
// lack of memory justifies only a deliberate exit: returning an error, or panicking with the disk's
// error, as raft does when it cannot write its log. Reading corrupt bytes and then indexing past
// the end of a slice is a bug.
func exitedByBug(exit host.Exit, panicLines []string) bool {
	if exit.Reason == host.Faulted {
		return true
	}
	if len(panicLines) == 0 {
		return false
	}
	named := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return strings.Contains(panicLines[0], name) })
	}
	if strings.HasPrefix(panicLines[0], "fatal error: ") {
		return !named("memory", "alloc")
	}
	return named("runtime error") || !named(guest.DataDir+"/", "I/O error", "No space left", "raftstore: ")
}
