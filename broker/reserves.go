package broker

import (
	"log/slog"
	"path"
	"slices"
	"sync"

	"odradek/broker/commitlog"
	"odradek/broker/env"
	"odradek/broker/env/room"
	"odradek/broker/metadata"
)

// reserves set aside disk space in each data directory for the node's own files. They exist from
// before the first file is opened until the last is closed.
type reserves struct {
	byDir   map[string]*room.Reserve
	stop    chan struct{}
	running sync.WaitGroup
}

// openReserves creates a reserve of the given size in each directory, and returns a disk that uses
// them.
func openReserves(disk env.Disk, dirs []string, bytes int64) (*reserves, *room.Disk) {
	r := &reserves{byDir: map[string]*room.Reserve{}, stop: make(chan struct{})}
	var all []*room.Reserve
	for _, dir := range dirs {
		reserve := room.NewReserve(disk, dir, bytes)
		r.byDir[dir] = reserve
		all = append(all, reserve)
	}
	reserved := room.NewDisk(disk, all...)
	reserved.LendTo(func(name string) bool {
		kind, topic, _ := commitlog.ParseDirName(path.Base(path.Dir(name)))
		return kind == commitlog.DirCurrent && metadata.HoldsGroupState(topic)
	})
	reserved.Limit(func(name string) bool {
		dir := path.Dir(name)
		kind, _, _ := commitlog.ParseDirName(path.Base(dir))
		// A data directory may have a name like a partition's.
		return kind != commitlog.DirOther && !slices.ContainsFunc(dirs, func(d string) bool { return path.Clean(d) == dir })
	})
	return r, reserved
}

// maintain keeps a directory's reserve allocated in the background. The caller holds the
// directory's lock.
func (r *reserves) maintain(dir string, logger *slog.Logger) {
	r.running.Go(func() {
		r.byDir[dir].Run(r.stop, func(err error) {
			logger.Warn("reserving disk space for the node's own files failed", "dir", dir, "error", err)
		})
	})
}

func (r *reserves) close() {
	close(r.stop)
	r.running.Wait()
	for _, reserve := range r.byDir {
		_ = reserve.Close() // the file holds no data
	}
}
