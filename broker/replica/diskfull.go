package replica

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/env"
	"odradek/broker/metadata"
)

const (
	// fullCheckInterval is how often retention is checked in a full directory.
	fullCheckInterval = 5 * time.Second
	// fullReportInterval is how often replicas without disk space are reported to the controller.
	// The first report is sent when the directory has been full for that long.
	fullReportInterval = 2 * time.Second
)

// errFull rejects writes to a full data directory.
var errFull = fmt.Errorf("the data directory is full: %w", env.ErrNoSpace)

// A full disk is a temporary condition, not a failure. logDir.reserve reports whether a data
// directory is full; see package room. While the directory is full:
//
//   - Records from producers and from leaders are rejected. Reads continue, and the node still
//     writes its own files.
//   - Retention is checked frequently, to free space as soon as possible.
//   - No log is created in the directory. Logs are opened without a checkpoint, and closed without one
//     unless the reserve is large enough for those of all logs.
//   - The topics that hold the state of groups are exempt while the reserve can lend them space.
//   - The node reports the replicas that it leads to the controller, so that leadership moves to
//     in-sync replicas with free space. It also reports its followers that could not append or have
//     no log, so that their leaders stop waiting for them.

// checkSpace returns errFull if the directory is full, and otherwise nil.
func (d *logDir) checkSpace() error {
	if d.reserve.Full() {
		return errFull
	}
	return nil
}

// checkSpaceFor is checkSpace for creating a log of a topic, or appending to it.
func (d *logDir) checkSpaceFor(topic string) error {
	err := d.checkSpace()
	if err != nil && metadata.HoldsGroupState(topic) && d.reserve.CanLend() {
		return nil
	}
	return err
}

// checkpointBytes is about the disk space that the first checkpoint of a small log takes.
const checkpointBytes = 32 << 10

// closeWithinReserve closes the log. If the reserve can't spare the space for the checkpoints of all
// logs, it only syncs the log and returns errFull.
func (o *opener) closeWithinReserve() error {
	o.manager.mu.RLock()
	logs := len(o.manager.dirOwners) // unlike hosted, this includes those of deleted topics
	o.manager.mu.RUnlock()
	if o.dataDir.reserve.CanSpare(int64(logs) * checkpointBytes) {
		return o.log.Close()
	}
	return cmp.Or(o.log.CloseWithoutCheckpoint(), errFull)
}

// recordWrite records the result of an append to a log in the directory, to detect a full disk.
func (d *logDir) recordWrite(err error) {
	if err != nil && errors.Is(err, env.ErrNoSpace) {
		d.rejectedAppends.Add(1)
		d.reserve.Lacked()
	}
}

// watchSpace handles each period in which the directory is full, until the manager closes.
func (d *logDir) watchSpace() {
	for d.manager.ctx.Err() == nil {
		changed := d.reserve.Changed()
		if d.reserve.Full() {
			d.whileFull(changed)
			continue
		}
		select {
		case <-changed:
		case <-d.manager.ctx.Done():
		}
	}
}

// whileFull runs the periodic tasks of a full directory until changed is closed.
func (d *logDir) whileFull(changed <-chan struct{}) {
	m := d.manager
	warn, retention, report := time.NewTicker(aging.WarningInterval.Value()), time.NewTicker(fullCheckInterval), time.NewTicker(fullReportInterval)
	defer warn.Stop()
	defer retention.Stop()
	defer report.Stop()
	m.cfg.Logger.Warn("data directory full: refusing appends", "dir", d.path)
	for {
		select {
		case <-warn.C:
			aging.WarningInterval.Reached()
			m.cfg.Logger.Warn("data directory full: refusing appends", "dir", d.path, "refused", d.rejectedAppends.Load())
		case <-retention.C:
			d.expireTruncated(time.Now(), true)
			m.applyRetentionWhere(func(p *Partition) bool { return p.currentDataDir() == d })
		case <-report.C:
			d.reportFull()
		case <-changed:
			m.cfg.Logger.Info("data directory has free space again", "dir", d.path, "refused", d.rejectedAppends.Swap(0))
			d.reopenAfterFull()
			return
		case <-m.ctx.Done():
			return
		}
	}
}

// reportFull reports the directory's replicas that need disk space to the controller.
func (d *logDir) reportFull() {
	m := d.manager
	full := slices.DeleteFunc(slices.Clone(m.sortedPartitions()), func(p *Partition) bool { return !p.needsSpace(d) })
	if err := m.reportAs(FullDirectory, full...); err != nil {
		m.cfg.Logger.Debug("reporting a full directory to the controller failed", "dir", d.path, "error", err)
	}
}

// needsSpace reports whether this replica must be reported to the controller because the directory
// d is full. That is the case if the replica is in d, the partition has other replicas, and this
// one is the leader, could not append fetched records, or could not open its log.
func (p *Partition) needsSpace(d *logDir) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dataDir == d && p.registration != nil && len(p.registration.Replicas) > 1 &&
		(p.lead != nil || p.outOfSpace && p.life.Online() || p.opener.failedWith(env.ErrNoSpace))
}

// reopenAfterFull reopens the logs that could not be opened because the disk was full.
func (d *logDir) reopenAfterFull() {
	for _, p := range d.manager.Partitions() {
		p.mu.Lock()
		if p.dataDir == d {
			p.opener.retryAfter(env.ErrNoSpace)
		}
		p.mu.Unlock()
	}
}
