package vitals

import (
	"sync/atomic"

	"odradek/broker/controller"
	"odradek/broker/env"
	"odradek/broker/env/room"
)

// callTicksMax is how long one disk call may take, even if the disk completes others.
const callTicksMax = 10 * patienceTicks

// disk detects that a directory's disk hangs. A long call does not show that, because a healthy disk may
// need many seconds to sync a segment. It only triggers a probe, which writes and syncs one byte.
//
// A slow probe does not show that any work is stuck either: by default, records are acknowledged from
// the page cache. So while a probe is in flight, the replicas are checked too.
type disk struct {
	dir     string
	reserve *room.Reserve

	probing, writing, awaited lasting
	checking                  atomic.Bool // a check of the replicas is in flight
}

// lasting is a condition that any goroutine can change, with the number of ticks for which it has held.
type lasting struct {
	atomic.Bool
	ticks int
}

// tick reports whether the condition has held for the given number of ticks.
func (l *lasting) tick(limit int) bool {
	l.ticks++
	if !l.Load() {
		l.ticks = 0
	}
	return l.ticks >= limit
}

// diskState is the condition of a disk. Each one includes those before it.
type diskState int

const (
	diskResponds    diskState = iota
	diskBusy                  // a call has been in progress for a complete tick
	diskSyncsSlowly           // the probe is overdue
	diskDelaysWork            // replicas are waiting for it
	diskHangs                 // even work that needs no fsync is stuck
)

func (d *disk) tick(cfg *Config) diskState {
	age := d.reserve.Tick()
	slow, hangs, awaited := d.probing.tick(patienceTicks), d.writing.tick(patienceTicks), d.awaited.tick(patienceTicks/2)
	if age > 0 && !d.probing.Swap(true) {
		go d.probe(cfg.Disk)
	}
	if d.probing.Load() && !d.checking.Swap(true) {
		go d.checkReplicas(cfg.AwaitsDisk)
	}
	switch {
	case hangs || age >= callTicksMax:
		return diskHangs
	case slow && awaited:
		return diskDelaysWork
	case slow:
		return diskSyncsSlowly
	case age > 0:
		return diskBusy
	}
	return diskResponds
}

func (d *disk) probe(files env.Disk) {
	defer d.probing.Store(false)
	d.writing.Store(true)
	controller.ProbeDisk(files, d.dir, func() { d.writing.Store(false) })
}

func (d *disk) checkReplicas(awaitsDisk func(dir string) bool) {
	defer d.checking.Store(false)
	d.awaited.Store(true) // for as long as the check itself has to wait
	d.awaited.Store(awaitsDisk(d.dir))
}
