package replica

import (
	"errors"
	"fmt"

	"odradek/broker/commitlog"
)

// A segment file may have been replaced with another log's. If that is certain, its records count as
// missing (missing.go).
//
// A compacted file can't be recognized with certainty (commitlog.Log.UnknownSegment), so it stays in
// place until the partition has a leader. The replica reports a loss and a partial log, so that any
// other complete replica is elected instead. If one is, the file counts as another log's after all.
// If this replica is elected, it accepts the file.

// openOwnSegments is commitlog.Open. If other replicas may have the records that another log's segment
// file has replaced, it renames that file, so that they count as missing (missing.go).
func (l *location) openOwnSegments(cfg commitlog.Config, s standing, opts commitlog.Options) (*commitlog.Log, error) {
	for disk := l.manager.cfg.Disk; ; {
		log, err := commitlog.Open(disk, l.dir, cfg, opts)
		foreign, ok := errors.AsType[*commitlog.ForeignSegmentError](err)
		switch {
		case !ok || !s.replicated:
			return log, err
		case !s.lossReported:
			return nil, errors.Join(err, errLost)
		}
		file := l.dir + "/" + foreign.File
		if err := errors.Join(disk.Rename(file, file+".foreign"), disk.SyncDir(l.dir)); err != nil {
			return nil, err
		}
		l.manager.cfg.Logger.Warn("renamed a segment file of another log", "partition", l.String(), "file", file+".foreign")
	}
}

func unknownSegmentError(log *commitlog.Log) error {
	return fmt.Errorf("%s is from an unrecorded compaction, or from another log", log.UnknownSegment())
}

// hasUnknownSegment reports whether a segment file may be another log's. p.mu is held and the log is
// open.
func (p *replicaState) hasUnknownSegment() bool { return p.log.UnknownSegment() != "" }

// acceptUnknownSegments is for a replica that was elected. p.mu is held.
func (p *replicaState) acceptUnknownSegments() {
	logger := p.manager.cfg.Logger
	logger.Warn("leading with a segment that can't be verified", "partition", p.String(), "error", unknownSegmentError(p.log))
	if err := p.log.AcceptUnknownSegments(); err != nil {
		logger.Warn("recording a segment's first batch failed", "partition", p.String(), "error", err)
	}
}
