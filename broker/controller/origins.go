package controller

import (
	"path"

	"odradek/broker/env"
)

// fileOrigins holds the env.FileOrigin of some files, by their paths within a data directory. A
// difference proves that the directory was restored or copied. Equality proves nothing, because a
// snapshot, or a program that overwrites files, keeps their origins.
type fileOrigins map[string]string

// readOrigins returns the origins of the lock file, which any new copy replaces, and of the metadata
// log's segments, which rsync replaces if the metadata has changed since its backup.
func readOrigins(disk env.Disk, dir string) fileOrigins {
	origins, files := fileOrigins{}, []string{LockName}
	segments, _ := disk.List(path.Join(dir, quorumDir, logDir)) // a new node has none
	for _, name := range segments {
		files = append(files, path.Join(quorumDir, logDir, name))
	}
	for _, name := range files {
		if origin := env.FileOrigin(disk, path.Join(dir, name)); origin != "" {
			origins[name] = origin
		}
	}
	return origins
}

// anyReplaced reports whether another file has taken the place of one of these.
func (o fileOrigins) anyReplaced(disk env.Disk, dir string) bool {
	for name, origin := range readOrigins(disk, dir) {
		if before, known := o[name]; known && before != origin {
			return true
		}
	}
	return false
}
