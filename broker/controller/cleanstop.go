package controller

import (
	"path"
	"slices"

	"odradek/broker/env"
)

// cleanStopName is the file in a data directory that names the last process to stop cleanly. It
// extends brokerState.Clean to the directories that don't hold broker.state: one of them may have
// been restored from a backup while the node was stopped.
const cleanStopName = "clean-stop"

// otherDirs returns the directories among dirs that have held replicas, except that of broker.state.
func (s *brokerState) otherDirs(dirs []DataDir) []DataDir {
	return slices.DeleteFunc(slices.Clone(dirs), func(d DataDir) bool {
		return d.ID == s.Directory || !slices.Contains(s.Directories, d.ID)
	})
}

// markCleanStop writes cleanStopName to the other directories.
func (s *brokerState) markCleanStop(dirs []DataDir) {
	s.StoppedBy = s.incarnation.String()
	for _, d := range s.otherDirs(dirs) {
		// After an error, the next start treats the logs as unverified.
		_ = env.WriteFileAtomic(s.disk, path.Join(d.Path, cleanStopName), []byte(s.StoppedBy))
	}
}

// hasOlderDir reports whether a directory lacks the mark of the last clean stop.
func (s *brokerState) hasOlderDir(disk env.Disk, dirs []DataDir) bool {
	return s.StoppedBy != "" && slices.ContainsFunc(s.otherDirs(dirs), func(d DataDir) bool {
		mark, err := env.ReadFile(disk, path.Join(d.Path, cleanStopName), identityBytesMax)
		return err != nil || string(mark) != s.StoppedBy
	})
}
