package inspect

import (
	"path"
	"slices"

	"odradek/broker/commitlog"
	"odradek/broker/env"
)

// lostAndFound is the directory that a file system creates at its mount point. Only root can read
// it.
const lostAndFound = "lost+found"

// list returns the entries of a directory above the partition level. Like the broker, it skips
// lost+found and partially deleted logs, which are expected to be incomplete.
func list(disk env.Disk, dir string) ([]string, error) {
	names, err := disk.List(dir)
	return slices.DeleteFunc(names, func(name string) bool {
		kind, _, _ := commitlog.ParseDirName(name)
		return kind == commitlog.DirDeleted || name == lostAndFound
	}), err
}

// stateOf returns "stray", "future", "truncated", "kept" or "erased" for a partition directory whose
// log is not in normal use, and "" otherwise.
func stateOf(dir string) string {
	switch kind, _, _ := commitlog.ParseDirName(path.Base(dir)); kind {
	case commitlog.DirStray:
		return "stray"
	case commitlog.DirFuture:
		return "future"
	case commitlog.DirTruncated:
		return "truncated"
	case commitlog.DirKept:
		return "kept"
	case commitlog.DirErased:
		return "erased"
	}
	return ""
}
