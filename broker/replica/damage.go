package replica

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/invariant"
	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/protocol/problem"
	"odradek/broker/replica/internal/lifecycle"
	"odradek/broker/wire"
)

// DamagedDirectory is a reserved directory ID. A node assigns a replica to it in
// AssignReplicasToDirs to report that the replica has damaged records.
var DamagedDirectory = metadata.UUID{15: 3}

// damageReportInterval is how often damaged replicas are reported again, because the controller
// does not store the reports.
const damageReportInterval = 2 * time.Second

// onDamage is the log's callback for new or suspected damage. It acquires no partition lock.
func (rp *repairer) onDamage() {
	rp.audit.damaged.Store(true)
	rp.schedule()
	select {
	case rp.manager.damageFound <- struct{}{}:
	default:
	}
}

// damage returns the known damage of the replica's log. p.mu is held.
func (p *replicaState) damage() []commitlog.Damage {
	if p.log == nil || p.life.State() == lifecycle.Deleted {
		return nil
	}
	return p.log.Damage()
}

// damagedPartitions returns the replicas with known damage, sorted by name.
func (m *Manager) damagedPartitions() []*Partition {
	damaged := slices.DeleteFunc(m.Partitions(), func(p *Partition) bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return len(p.damage()) == 0
	})
	slices.SortFunc(damaged, byName)
	return damaged
}

// reportDamage reports damaged replicas to the controller, which then prefers other replicas as
// leaders. It runs until the manager closes. Followers are reported too, because leadership could
// otherwise move to another damaged replica.
func (m *Manager) reportDamage() {
	var again <-chan time.Time
	for {
		select {
		case <-m.damageFound:
		case <-again:
		case <-m.ctx.Done():
			return
		}
		again = nil
		damaged := slices.DeleteFunc(m.damagedPartitions(), func(p *Partition) bool { return !p.hasCompleteLog() })
		if len(damaged) == 0 {
			continue
		}
		if err := m.reportAs(DamagedDirectory, damaged...); err != nil {
			m.cfg.Logger.Debug("reporting damaged replicas to the controller failed", "error", err)
		}
		again = time.After(damageReportInterval)
	}
}

// hasCompleteLog reports whether the log is open and not partial (missing.go). A partial log is
// already reported as lost, and a report of its damage would outlast its replacement.
func (p *Partition) hasCompleteLog() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.life.Online() && !p.partialLog()
}

// YieldLeadership asks the controller to elect another in-sync replica, and returns immediately. It
// sends one damage report, so the replica stays in the ISR, and keeps leading if no other can.
func (p *Partition) YieldLeadership() {
	m := p.manager
	m.spawn(func() {
		if err := m.reportAs(DamagedDirectory, p); err != nil {
			m.cfg.Logger.Warn("asking the controller for another leader failed", "partition", p.String(), "error", err)
		}
	})
}

// problems describes the known damage to operators. rp.mu is held.
func (rp *repairer) problems() (found []problem.Problem) {
	for _, d := range rp.damage() {
		if d.StartOffset < d.EndOffset && d.EndOffset <= rp.log.StartOffset() {
			continue // these records are deleted
		}
		outcome, where := rp.outcomes[d], "in "+d.File()
		if d.Outdated {
			where += ", which is from before a compaction; to use it although deleted keys may return, stop the node and delete " + commitlog.DigestFile
		}
		for _, lost := range outcome.lost {
			found = append(found, rp.problem(problem.RecordsLost, lost.start, lost.end, where))
		}
		if len(outcome.lost) == 0 {
			status := "repair in progress"
			if outcome.err != nil {
				status = outcome.err.Error()
			}
			found = append(found, rp.problem(problem.SegmentDamaged, d.StartOffset, d.EndOffset, where+": "+status))
		}
	}
	return found
}

// damagedFetch returns the result of a fetch at a damaged offset. If the partition has other
// replicas, the error makes clients refresh their metadata and retry.
func (rp *repairer) damagedFetch() FetchResult {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	if len(rp.registration.Replicas) > 1 {
		return failedFetch(kerr.KafkaStorageError)
	}
	return failedFetch(kerr.CorruptMessage)
}

// serve serves a replica that is repairing its own log; see wire.MarkRepair. Any online
// replica serves any offset that it has. The requester uses leader epochs to check that the records
// match its own log.
func (rp *repairer) serve(req *FetchRequest) FetchResult {
	rp.mu.Lock()
	result, log, unusable := emptyFetchResult, rp.log, rp.checkOnline()
	if unusable == nil && rp.hidesMissing(req.Offset) {
		// The missing records would be mistaken for a compaction gap.
		unusable = kerr.KafkaStorageError
	}
	if unusable == nil {
		result = rp.withOffsets(result)
	}
	rp.mu.Unlock()
	if unusable != nil {
		return failedFetch(unusable)
	}
	var slice commitlog.Slice
	err := log.Verify(req.Offset, req.MaxBytes)
	if err == nil {
		slice, err = log.Read(req.Offset, commitlog.ReadLimits{MaxBytes: req.MaxBytes, EndOffset: log.EndOffset(), AtLeastOne: true, SkipCheck: true})
	}
	if errors.Is(err, commitlog.ErrDamaged) {
		damage := log.Damage()
		for _, d := range damage {
			if d.StartOffset <= req.Offset && req.Offset < d.EndOffset {
				result.DivergingEpoch = &wire.EpochEndOffset{EndOffset: d.EndOffset}
			}
		}
		rp.failOnViolation(log, rp.verifyRepairFetch(damage, req.Offset, &result))
	}
	switch {
	case err != nil:
		rp.failOnViolation(log, err)
		result.Err = toReadError(err)
	case slice.Len() > 0:
		result.Slice, result.NextOffset, result.Traffic = slice, slice.NextOffset(), rp.traffic
	default:
		slice.Release()
	}
	return result
}

// verifyRepairFetch verifies that a repairing replica is told where the damage at offset ends.
func (rp *repairer) verifyRepairFetch(known []commitlog.Damage, offset int64, result *FetchResult) error {
	if !invariant.Expensive() {
		return nil
	}
	covering := slices.DeleteFunc(slices.Clone(known), func(d commitlog.Damage) bool { return offset < d.StartOffset || offset >= d.EndOffset })
	if end := result.DivergingEpoch; (end != nil) != (len(covering) > 0) ||
		end != nil && !slices.ContainsFunc(covering, func(d commitlog.Damage) bool { return d.EndOffset == end.EndOffset }) {
		return invariant.Violated("replica/repair-response", "%s: the damage at offset %d is %v, but the response has %+v", rp, offset, covering, end)
	}
	return nil
}
