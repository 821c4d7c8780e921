package replica

import (
	"errors"
	"io/fs"
	"slices"

	"odradek/broker/env"
)

// closedEndsFile has the end offsets of the logs that extended beyond their high watermarks when the
// node last stopped, in the format of a checkpoint. Such records may be committed, because a follower
// learns of that late. If a partition's directory is restored alone, only this file shows that they are gone.
const closedEndsFile = "closed-log-ends"

// writeClosedEnds is called when the node stops. It deletes the file if no log needs an entry, or if
// it can't be written.
func (d *logDir) writeClosedEnds() error {
	var entries []checkpointEntry
	for _, p := range d.manager.sortedPartitions() {
		p.mu.Lock()
		if p.log != nil && p.dataDir == d && p.log.EndOffset() > p.highWatermark {
			entries = append(entries, checkpointEntry{p.name(), p.log.EndOffset()})
		}
		p.mu.Unlock()
	}
	disk, name := d.manager.cfg.Disk, d.path+"/"+closedEndsFile
	if len(entries) > 0 && env.WriteFileAtomic(disk, name, formatEntries(entries)) == nil {
		return nil
	}
	if err := disk.Remove(name); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return d.root.sync()
}

// loadClosedEnds reads the file. Without it, logs are checked only against their high watermarks.
func (d *logDir) loadClosedEnds(names []string) (err error) {
	if cfg := &d.manager.cfg; cfg.StoppedCleanly && slices.Contains(names, closedEndsFile) {
		d.closedEnds, err = readCheckpoint(cfg.Disk, d.path+"/"+closedEndsFile)
	}
	return err
}
