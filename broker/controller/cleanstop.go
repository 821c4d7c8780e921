package controller

import (
	"hash/crc32"
	"path"
	"slices"
	"strconv"

	"odradek/broker/env"
)

// cleanStopName is the file in a data directory that names the last process to stop cleanly. It
// extends brokerState.Clean to the directories that don't hold broker.state: one of them may have
// been restored from a backup while the node was stopped.
const cleanStopName = "clean-stop"

// A replica notices an older log by the high watermark in this file. So the file must not have been
// restored as well, or deleted.
const (
	highWatermarksName     = "replication-offset-checkpoint"
	highWatermarksBytesMax = 300 << 20
)

// highWatermarksSum returns the checksum of a directory's high watermarks, or "" if they are unreadable.
func highWatermarksSum(disk env.Disk, dir string) string {
	content, err := env.ReadFile(disk, path.Join(dir, highWatermarksName), highWatermarksBytesMax)
	if err != nil {
		return ""
	}
	return strconv.FormatUint(uint64(crc32.ChecksumIEEE(content)), 16)
}

// otherDirs returns the directories among dirs that have held replicas, except that of broker.state.
func (s *brokerState) otherDirs(dirs []DataDir) []DataDir {
	return slices.DeleteFunc(slices.Clone(dirs), func(d DataDir) bool {
		return d.ID == s.Directory || !slices.Contains(s.Directories, d.ID)
	})
}

// markCleanStop notes the checksums of the high watermarks, and writes cleanStopName to the other
// directories.
func (s *brokerState) markCleanStop(dirs []DataDir) {
	s.StoppedBy = s.incarnation.String()
	for _, d := range dirs {
		if seen := s.seen(d.ID); seen != nil {
			seen.HighWatermarks = highWatermarksSum(s.disk, d.Path)
		}
	}
	for _, d := range s.otherDirs(dirs) {
		// After an error, the next start treats the logs as unverified.
		_ = env.WriteFileAtomic(s.disk, path.Join(d.Path, cleanStopName), []byte(s.StoppedBy))
	}
}

// hasOlderDir reports whether a directory lacks the mark or the high watermarks of the last clean stop.
func (s *brokerState) hasOlderDir(disk env.Disk, dirs []DataDir) bool {
	for _, d := range dirs {
		if seen := s.seen(d.ID); seen != nil && seen.HighWatermarks != "" && seen.HighWatermarks != highWatermarksSum(disk, d.Path) {
			return true
		}
	}
	return s.StoppedBy != "" && slices.ContainsFunc(s.otherDirs(dirs), func(d DataDir) bool {
		mark, err := env.ReadFile(disk, path.Join(d.Path, cleanStopName), identityBytesMax)
		return err != nil || string(mark) != s.StoppedBy
	})
}
