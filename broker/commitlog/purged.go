package commitlog

import "odradek/broker/env"

// PurgedFile stores Log.PurgedOffset in the format of the log start offset checkpoint. Only logs
// that have had such an offset have the file.
const PurgedFile = "purged-offset-checkpoint"

// PurgedOffset returns the offset before which compaction may have removed tombstones and
// transaction markers. The log only stores it: see package replica.
func (l *Log) PurgedOffset() int64 { return l.purged.Load() }

// AssumePurgedOffset sets the purged offset of a log that has none, until the log is closed.
func (l *Log) AssumePurgedOffset(offset int64) {
	l.purged.CompareAndSwap(0, max(offset, l.purgedFloor))
}

// SetPurgedOffset changes the purged offset durably. Calls must not overlap.
func (l *Log) SetPurgedOffset(offset int64) error {
	if offset == l.purged.Load() {
		return nil
	}
	err := env.WriteFileAtomic(l.disk, l.path(PurgedFile), encodeStart(offset))
	if err == nil {
		l.purged.Store(offset)
	}
	return err
}

// loadPurged reads the purged offset. If its file is damaged, every sealed segment counts as
// purged: that may make a follower fetch the log again, but can't revive a deleted key.
func (o *opener) loadPurged(names []string, bases []int64) error {
	offset, damaged, err := o.readOffset(PurgedFile, names)
	if err == nil && damaged {
		if len(bases) > 0 {
			offset = bases[len(bases)-1]
		}
		err = env.WriteFileAtomic(o.disk, o.path(PurgedFile), encodeStart(offset))
	}
	o.purged.Store(offset)
	return err
}

// restorePurged corrects a PurgedFile that is older than the segments, as one from a backup is. Such
// a file is valid, but would let a follower miss a tombstone. So DigestFile, which is written after
// each compaction, has a copy of the offset. purgedFloor is that copy, limited to the end of the last
// segment that it describes: the offset may have been lowered to the end of the log since.
func (o *opener) restorePurged() error {
	if o.PurgedOffset() == 0 {
		return nil // left to AssumePurgedOffset, because the copy may be outdated too
	}
	return o.SetPurgedOffset(max(o.PurgedOffset(), o.purgedFloor))
}
