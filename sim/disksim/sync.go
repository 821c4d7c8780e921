package disksim

import (
	"time"

	"odradek/sim/clock"
)

// Sync is a sync in progress. It covers the data that was written before it started; later writes
// need another sync.
type Sync struct {
	file   *File
	number uint64
	blocks []*block
	size   int64
	// Took is the sync's latency.
	Took time.Duration
}

// BeginSync starts a sync of a file's content or of a directory's entries.
func (f *File) BeginSync(now clock.Time) *Sync {
	d, node := f.disk, f.node
	d.syncs++
	s := &Sync{file: f, number: d.syncs, size: node.size}
	dirty := int64(0)
	if !node.dir {
		s.blocks = make([]*block, len(node.pages))
		for i := range node.pages {
			pg := &node.pages[i]
			pg.shared = true
			s.blocks[i] = pg.data
			if pg.data != node.durable(i) {
				dirty++
			}
		}
	}
	took := d.params.Sync.Sample(d.rng)
	if rate := d.params.BytesPerSecond; rate > 0 {
		took += time.Duration(dirty * BlockSize * int64(time.Second) / rate)
	}
	took += f.enqueue(now, 0, node.size, d.params.Queue.SyncLatency)
	s.Took = d.delayed(now, took, false) + d.faults.SyncDelay + d.faults.topicDelay(f.name)
	if dirty > 0 {
		s.Took += d.clogged(now, f.name)
	}
	return s
}

// Complete ends the sync. After an error, the data is no longer marked as dirty: a later sync
// succeeds without writing it (ext4 and XFS; known as fsyncgate).
func (s *Sync) Complete() error {
	d, node := s.file.disk, s.file.node
	switch {
	case d.inFailedDir(s.file.name):
		return ErrIO // the directory has failed, so nothing changes
	case d.fails(d.faults.SyncErrorPPM):
		node.abandoned = s.blocks
		return ErrIO
	case node.dir:
		d.syncDir(node)
	case s.number > node.durableSync: // a later sync may have overtaken this one
		for i, b := range s.blocks {
			if b != nil && node.wasAbandoned(i, b) {
				s.blocks[i] = node.durable(i)
			}
		}
		node.durableBlocks, node.durableSize, node.durableSync = s.blocks, s.size, s.number
		if d.params.SyncPath {
			d.syncDir(node)
		}
	}
	return nil
}

// durable returns the last synced content of the block at index.
func (i *inode) durable(index int) *block {
	if index < len(i.durableBlocks) {
		return i.durableBlocks[index]
	}
	return nil
}

// wasAbandoned reports whether b is a block that a failed sync did not write. Later syncs skip such
// a block.
func (i *inode) wasAbandoned(index int, b *block) bool {
	return index < len(i.abandoned) && i.abandoned[index] == b && b != i.durable(index)
}
