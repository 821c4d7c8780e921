package commitlog

import "odradek/broker/env"

// PurgedFile stores Log.PurgedOffset in the format of the log start offset checkpoint. Only logs
// that have had such an offset have the file.
const PurgedFile = "purged-offset-checkpoint"

// PurgedOffset returns the offset before which compaction may have removed tombstones and
// transaction markers. The log only stores it: see package replica.
func (l *Log) PurgedOffset() int64 { return l.purged.Load() }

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

// loadPurged reads the purged offset if names, the entries of the log's directory, include its file.
func (l *segmentList) loadPurged(names []string) error {
	return env.Settle(func() ([]byte, bool, error) {
		content, listed, err := l.readListed(PurgedFile, names)
		if !listed {
			return nil, true, err
		}
		offset, err := decodeStart(content)
		if err != nil {
			l.logger.Warn("purged offset checkpoint unusable", "dir", l.dir, "error", err)
		}
		l.purged.Store(offset)
		return content, err == nil, nil
	})
}
