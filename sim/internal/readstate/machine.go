package readstate

import (
	"odradek/sim/host"
	"odradek/sim/simstate"
)

// ReadMachine returns the state of a machine's process and disk.
func ReadMachine(n *host.Node, withStacks bool) simstate.Machine {
	m := simstate.Machine{Name: n.Name(), Address: n.IP().String(), Process: processState(n), Starts: n.Starts(), UnsyncedFiles: []simstate.UnsyncedFile{}}
	for _, f := range n.Disk().Files() {
		if bytes := f.Unsynced(); bytes > 0 || !f.NameSynced {
			m.UnsyncedBytes += bytes
			m.UnsyncedFiles = append(m.UnsyncedFiles, simstate.UnsyncedFile{Path: f.Path, Bytes: bytes, NameSynced: f.NameSynced})
		}
	}
	if withStacks && n.Running() {
		var err error
		if m.Goroutines, err = n.Goroutines(); err != nil {
			m.StacksUnavailable = err.Error()
		}
	}
	return m
}

func processState(n *host.Node) string {
	switch {
	case n.Paused():
		return "paused"
	case n.Running():
		return "running"
	case n.Off():
		return "power off"
	case n.Starts() == 0:
		return "not started"
	}
	return "stopped"
}
