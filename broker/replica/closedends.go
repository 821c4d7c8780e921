package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"odradek/broker/commitlog"
	"odradek/broker/env"
)

// closedEndsFile describes where the logs of a data directory ended when the node last stopped. If a
// partition's directory is restored alone, the high watermark may not reveal that: a follower's lags, and
// a backup may be longer because it has records that were truncated later.
//
// The file has the format of a checkpoint, with two entries for each log that has records: its end offset,
// and the leader epoch of its last record under epochName.
const closedEndsFile = "closed-log-ends"

func epochName(name partitionName) partitionName { return partitionName{"#" + name.topic, name.index} }

// checkClosedEnd returns errLost if a log ends earlier than when it was closed.
func (d *logDir) checkClosedEnd(name partitionName, log *commitlog.Log) error {
	end, closedEnd := log.EndOffset(), d.closedEnds[name]
	epoch, closedEpoch := int64(log.EpochAt(end-1)), d.closedEnds[epochName(name)]
	if end < closedEnd || 0 <= epoch && epoch < closedEpoch {
		return fmt.Errorf("the log ends at offset %d in leader epoch %d, but was closed at offset %d in epoch %d: %w", end, epoch, closedEnd, closedEpoch, errLost)
	}
	return nil
}

// writeClosedEnds is called when the node stops. It deletes the file if no log needs an entry, or if
// it can't be written.
func (d *logDir) writeClosedEnds() error {
	ends := map[partitionName]int64{}
	for _, name := range d.checkpoint.unopened() {
		if end, ok := d.closedEnds[name]; ok {
			ends[name], ends[epochName(name)] = end, d.closedEnds[epochName(name)]
		}
	}
	for _, p := range d.manager.Partitions() {
		p.mu.Lock()
		if p.log != nil && p.dataDir == d && p.log.EndOffset() > 0 {
			end := p.log.EndOffset()
			ends[p.name()], ends[epochName(p.name())] = end, int64(max(p.log.EpochAt(end-1), 0))
		}
		p.mu.Unlock()
	}
	disk, name := d.manager.cfg.Disk, d.path+"/"+closedEndsFile
	if len(ends) > 0 && env.WriteFileAtomic(disk, name, formatCheckpoint(ends)) == nil {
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
