package disksim

import (
	"time"

	"odradek/sim/clock"
)

// Queue makes the syncs and writebacks of a disk compete. The disk serves them one after the other.
// While it has more than Depth of work left, writes to the page cache wait too, as they do for a locked
// page or for the journal. The zero value serves everything at once. A queue affects only latencies.
type Queue struct {
	Depth          time.Duration
	SyncLatency    time.Duration // of each sync, without the transfer
	BytesPerSecond int64
}

// Congested reports whether a write must wait for room in the queue.
func (d *Disk) Congested(now clock.Time) bool { return d.busyUntil.Sub(now) > d.params.Queue.Depth }

// StartWriteback queues the dirty blocks of a range, so that a sync need not transfer them. They are
// no more likely to survive a power loss than before.
func (f *File) StartWriteback(now clock.Time, off, length int64) { f.enqueue(now, off, length, 0) }

// enqueue queues a request for the dirty blocks of a range, and returns how long it takes to complete.
func (f *File) enqueue(now clock.Time, off, length int64, latency time.Duration) time.Duration {
	d, node := f.disk, f.node
	rate := d.params.Queue.BytesPerSecond
	if rate == 0 {
		return 0
	}
	for k := max(off, 0) / BlockSize; k*BlockSize < off+length && k < int64(len(node.pages)); k++ {
		if pg := &node.pages[k]; !pg.queued && pg.data != node.durable(int(k)) {
			pg.queued = true
			latency += time.Duration(BlockSize * int64(time.Second) / rate)
		}
	}
	d.busyUntil = max(d.busyUntil, now).Add(latency)
	return d.busyUntil.Sub(now)
}
