package replica

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math"
	"path"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/wire"
)

// A log that was set aside to be fetched again (setAsideRejected) may have the only intact copy of a
// range, because the leader may find its own damage only later. Such a replaced log therefore
// remains a source for repairs, after the current logs. It is a source of its own, and never fills
// in for the current log: a resurrectionCheck must compare with the log that supplied the copy.

// errUnconfirmed means that a replaced log has intact batches that may not be the partition's.
var errUnconfirmed = errors.New("it has intact batches at these offsets, but could not be opened, so they may be another topic's: " +
	"restore the segment from it, or delete it")

// replacedLog is a copySource that reads a replaced log on this node.
type replacedLog struct {
	manager *Manager
	dir     string
	end     int64
	owner   string // the partition's commitlog.Options.Owner
	// confirmed is set if the log was open as this partition's. Otherwise it may have been rejected
	// because it has files of an earlier topic with the same name, so each file must prove its owner.
	confirmed bool
}

// replacedLogs returns this node's replaced logs of the partition. It reads the disk.
func (p *identity) replacedLogs() (logs []*replacedLog) {
	for _, d := range p.manager.dirs {
		d.truncations.each(func(dir string, kept truncation) {
			opened := kept.EndOffset > 0
			if kept.Topic != p.topic || kept.Partition != p.index || opened && !kept.Refetched || d.failed() != nil {
				return
			}
			owner, _, err := readOwner(p.manager.cfg.Disk, dir, p.topicID)
			if errors.Is(err, fs.ErrNotExist) || err == nil && owner != p.topicID {
				return
			}
			log := &replacedLog{manager: p.manager, dir: dir, end: math.MaxInt64, owner: LogOwner(p.topicID, p.index), confirmed: opened && err == nil}
			if opened {
				log.end = kept.EndOffset
			}
			logs = append(logs, log)
		})
	}
	return logs
}

func (l *replacedLog) String() string { return path.Base(l.dir) }

// read implements copySource.
func (l *replacedLog) read(_ context.Context, offset int64) (batches []byte, resume int64, err error) {
	batches, resume, err = l.manager.asideReader.Read(l.manager.cfg.Disk, l.dir, offset, l.end, l.manager.copyBytes())
	if len(batches) > 0 && !l.confirmed {
		if own, err := commitlog.IsOwnSegment(l.manager.cfg.Disk, l.dir, l.owner, offset); err != nil || !own {
			return nil, 0, cmp.Or(err, errUnconfirmed)
		}
	}
	return batches, resume, err
}

// serveRepair serves a repair fetch from the log that it names; see wire.MarkRepair.
func (rp *repairer) serveRepair(req *FetchRequest) FetchResult {
	if req.ReplacedLog == "" {
		// The list comes second, so that a log that is being replaced is not missed by both.
		result := rp.serve(req)
		for _, log := range rp.replacedLogs() {
			result.ReplacedLogs += log.String() + "/"
		}
		return result
	}
	result := emptyFetchResult // the response if the directory was deleted
	for _, log := range rp.replacedLogs() {
		if log.String() != req.ReplacedLog {
			continue
		}
		switch batches, resume, err := log.read(rp.manager.ctx, req.Offset); {
		case errors.Is(err, errUnconfirmed):
			result.Err = kerr.InconsistentTopicID
		case err != nil:
			result.Err = kerr.KafkaStorageError
		case len(batches) > 0:
			result.Slice, result.Traffic = wire.Bytes(batches), rp.traffic
		default:
			result.Err, result.DivergingEpoch = kerr.CorruptMessage, &wire.EpochEndOffset{EndOffset: resume}
		}
	}
	return result
}

// whenLeaderIsIntact reads the leader's log in the background, and calls then if it has no damage.
// A replaced log needs this before it yields its space to a copy that is still incomplete.
func (d *logDir) whenLeaderIsIntact(dir string, leader *peer, then func()) {
	m := d.manager
	last := d.truncations.swapCheck(dir, asideCheck{running: true})
	if last.running {
		return
	}
	m.spawn(func() {
		defer leader.close()
		// Damage that persists must not cost another transfer of the records before it.
		stoppedAt, err := leader.readToEnd(m.ctx, last.stoppedAt)
		if err == nil && last.stoppedAt > 0 {
			stoppedAt, err = leader.readToEnd(m.ctx, 0)
		}
		if err != nil {
			m.cfg.Logger.Warn("keeping a log that was set aside, because the leader may lack its records", "dir", dir, "fromOffset", stoppedAt, "error", err)
			d.truncations.swapCheck(dir, asideCheck{stoppedAt: stoppedAt})
			return
		}
		d.truncations.swapCheck(dir, asideCheck{})
		then()
	})
}
