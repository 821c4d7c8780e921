package inspect

import (
	"path"
	"slices"

	"odradek/broker/commitlog"
	"odradek/broker/env"
)

// lostAndFound is made by the file system in the directory that it is mounted on. Only root can read it.
const lostAndFound = "lost+found"

// list returns the entries of a directory that is no partition's, without what a broker passes over too: logs whose deletion was interrupted,
// which are not whole and don't have to be, and the file system's own.
func list(disk env.Disk, dir string) ([]string, error) {
	names, err := disk.List(dir)
	return slices.DeleteFunc(names, func(name string) bool {
		kind, _, _ := commitlog.ParseDirName(name)
		return kind == commitlog.DirDeleted || name == lostAndFound
	}), err
}

// stateOf says of a partition's directory that its log is not in use as it is: "stray", "future" or "truncated". It is empty for the others.
func stateOf(dir string) string {
	switch kind, _, _ := commitlog.ParseDirName(path.Base(dir)); kind {
	case commitlog.DirStray:
		return "stray"
	case commitlog.DirFuture:
		return "future"
	case commitlog.DirTruncated:
		return "truncated"
	}
	return ""
}
