package vitals

import (
	"path"
	"sync/atomic"

	"odradek/broker/controller"
	"odradek/broker/env"
	"odradek/broker/env/room"
)

// callTicksMax is how long one disk call may take, even if the disk completes others.
const callTicksMax = 10 * patienceTicks

// disk detects that a directory's disk hangs. A long call does not show that, because a healthy disk may
// need many seconds to sync a segment. It only triggers a probe, which writes and syncs one byte.
type disk struct {
	dir        string
	reserve    *room.Reserve
	probing    atomic.Bool
	probeTicks int // the age of the probe in flight
}

// tick reports whether a call is taking long, and whether the disk counts as stalled.
func (d *disk) tick(files env.Disk) (busy, stalled bool) {
	age := d.reserve.Tick()
	if d.probing.Load() {
		d.probeTicks++
	} else if d.probeTicks = 0; age > 0 {
		d.probing.Store(true)
		go d.probe(files)
	}
	return age > 0, d.probeTicks >= patienceTicks || age >= callTicksMax
}

// probe uses the lock file, whose content has no meaning. An error is a response too, and the replicas
// handle those of their own calls.
func (d *disk) probe(files env.Disk) {
	defer d.probing.Store(false)
	if f, err := files.Open(path.Join(d.dir, controller.LockName), 0); err == nil {
		_, _ = f.WriteAt([]byte{'\n'}, 0)
		_ = f.Sync()
		_ = f.Close()
	}
}
