package disksim

import (
	"slices"
	"strings"
	"time"

	"odradek/sim/clock"
)

// Faults describes the active faults of a disk. The zero value is a healthy disk.
type Faults struct {
	// The rates, in parts per million, at which reads, writes and syncs fail with ErrIO. Writes
	// include truncations and directory changes.
	ReadErrorPPM, WriteErrorPPM, SyncErrorPPM uint32
	// RotPPM is the rate at which reads return a garbled sector, although the medium is intact. It
	// applies to files whose names end in one of RotSuffixes.
	RotPPM      uint32
	RotSuffixes []string
	// MisdirectPPM is the rate at which writes silently go to another block of the same file.
	MisdirectPPM uint32
	// Gone lists directories that have failed, as if each were a separate disk: every call on them
	// or below them fails with ErrIO. Their content is preserved.
	Gone []string
	// Clogged lists directories in which syncs of files with a given suffix block until a given
	// time.
	Clogged []Clogged
	// Capacity is like Params.Capacity while the fault lasts. The smaller of the two applies.
	Capacity int64
	// Slow multiplies all latencies; 0 and 1 mean normal speed.
	Slow int
	// StallUntil blocks syncs and directory changes until that time.
	StallUntil clock.Time
	// StallAll extends a stall to reads and writes of the page cache.
	StallAll bool
	// Hung makes the host return EAGAIN for writes and syncs. The guest repeats them, so that they block
	// only the calling goroutine.
	Hung bool
	// SyncDelay is added to every sync.
	SyncDelay time.Duration
	// TopicDelays are added to the syncs and cache misses in the partition directories of some topics.
	TopicDelays map[string]time.Duration
}

// topicDelay returns the delay for a path that includes a directory named TOPIC-PARTITION.
func (f *Faults) topicDelay(name string) (delay time.Duration) {
	if len(f.TopicDelays) == 0 {
		return 0
	}
	for _, part := range split(name) {
		if topic, ok := strings.CutSuffix(strings.TrimRight(part, "0123456789"), "-"); ok {
			delay = max(delay, f.TopicDelays[topic])
		}
	}
	return delay
}

// Clogged is a directory in which syncs block until a given time.
type Clogged struct {
	Dir, Suffix string
	Until       clock.Time
}

// SetFaults replaces the active faults.
func (d *Disk) SetFaults(f Faults) { d.faults = f }

// Faults returns the active faults.
func (d *Disk) Faults() Faults { return d.faults }

// Struck returns the number of calls that have failed or returned corrupt data because of a fault.
func (d *Disk) Struck() uint64 { return d.failures }

// Full returns the number of calls that failed because the disk was full. They are included in
// Struck.
func (d *Disk) Full() uint64 { return d.full }

// Misdirected returns the number of writes that went to another block. They are included in Struck.
func (d *Disk) Misdirected() uint64 { return d.silent }

// Damaged reports whether the disk has a damaged file (see [FileState.Damaged]).
func (d *Disk) Damaged() bool { return slices.ContainsFunc(d.Files(), FileState.Damaged) }

const million = 1_000_000

func (d *Disk) roll(ppm uint32) bool { return ppm > 0 && d.rng.Uint32N(million) < ppm }

// fails decides whether a call fails with ErrIO.
func (d *Disk) fails(ppm uint32) bool { return d.countFailure(d.roll(ppm)) }

func (d *Disk) countFailure(is bool) bool {
	if is {
		d.failures++
	}
	return is
}

// inFailedDir reports whether a path is in a failed directory, and counts the failure.
func (d *Disk) inFailedDir(name string) bool {
	if d.faults.Gone == nil {
		return false
	}
	return d.countFailure(slices.ContainsFunc(d.faults.Gone, func(dir string) bool { return within(name, dir) }))
}

// within reports whether name is dir or a path below it.
func within(name, dir string) bool {
	parts, above := split(name), split(dir)
	return len(parts) >= len(above) && slices.Equal(parts[:len(above)], above)
}

// clogged returns how long a sync of the file blocks.
func (d *Disk) clogged(now clock.Time, name string) (wait time.Duration) {
	for _, c := range d.faults.Clogged {
		if within(name, c.Dir) && strings.HasSuffix(name, c.Suffix) {
			wait = max(wait, c.Until.Sub(now))
		}
	}
	return wait
}

// freeSpace returns how many more bytes can be allocated; limited is false if there is no limit.
func (d *Disk) freeSpace() (bytes int64, limited bool) {
	capacity := d.params.Capacity
	if f := d.faults.Capacity; f > 0 && (capacity == 0 || f < capacity) {
		capacity = f
	}
	return max(0, capacity-d.used), capacity > 0
}

// unprotected is the length of a record batch's prefix that no checksum covers: base offset,
// length, leader epoch and magic.
const unprotected = 17

// rot occasionally garbles one sector of the data that was read from f at off.
func (d *Disk) rot(f *File, p []byte, off int64) {
	rots := func(suffix string) bool { return strings.HasSuffix(f.name, suffix) }
	if len(p) == 0 || d.faults.RotPPM == 0 || !slices.ContainsFunc(d.faults.RotSuffixes, rots) || !d.fails(d.faults.RotPPM) {
		return
	}
	first := off / sectorSize
	sector := first + d.rng.Int64N((off+int64(len(p))-1)/sectorSize-first+1)
	end := off + int64(len(p))
	from, to := max(sector*sectorSize, off), min((sector+1)*sectorSize, end)
	if from == off && to-from <= unprotected { // no reader could detect that, so garble the next sector, if any
		from, to = to, min(to+sectorSize, end)
	}
	for at := from; at < to; at++ {
		p[at-off] ^= byte(1 + d.rng.IntN(255))
	}
}

// misdirected returns the offset at which a write lands, which is occasionally in another block of
// the file.
func (d *Disk) misdirected(f *File, off int64) int64 {
	blocks := f.node.size / BlockSize
	if blocks < 2 || !d.roll(d.faults.MisdirectPPM) {
		return off
	}
	other := d.rng.Int64N(blocks)
	if other == off/BlockSize {
		other = (other + 1) % blocks
	}
	d.failures++
	d.silent++
	f.node.damaged = true
	return other*BlockSize + off%BlockSize
}

// delayed applies the active faults to a healthy disk's latency.
func (d *Disk) delayed(now clock.Time, took time.Duration, cached bool) time.Duration {
	f := &d.faults
	if f.Slow > 1 {
		took *= time.Duration(f.Slow)
	}
	if now < f.StallUntil && (f.StallAll || !cached) {
		took += f.StallUntil.Sub(now)
	}
	return took
}

// Took samples the latency of a page cache access or, if metadata is set, of a directory change.
func (d *Disk) Took(now clock.Time, metadata bool) time.Duration {
	if metadata {
		return d.delayed(now, d.params.Metadata.Sample(d.rng), false)
	}
	return d.delayed(now, d.params.Cached.Sample(d.rng), true)
}
