package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/wire"
	"odradek/internal/protocol/problem"
)

// DamagedDirectory is a reserved directory ID. A node assigns a replica to it in
// AssignReplicasToDirs to report that the replica has damaged records.
var DamagedDirectory = metadata.UUID{15: 3}

// damageReportInterval is how often damaged replicas are reported again, because the controller
// does not store the reports.
const damageReportInterval = 2 * time.Second

// onDamage is the log's callback for new or suspected damage. It acquires no partition lock.
func (p *Partition) onDamage() {
	p.audit.damaged.Store(true)
	p.scheduleRepair()
	select {
	case p.manager.damageFound <- struct{}{}:
	default:
	}
}

// damage returns the known damage of the replica's log. p.mu is held.
func (p *Partition) damage() []commitlog.Damage {
	if p.log == nil || p.deleting {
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
		req := m.newAssignRequest()
		for _, p := range m.damagedPartitions() {
			if p.Log() != nil {
				assign(req, p, DamagedDirectory)
			}
		}
		if len(req.Directories) == 0 {
			continue
		}
		ctx, cancel := context.WithTimeout(m.ctx, alterTimeout)
		if _, err := m.cfg.Controller.Request(ctx, req); err != nil {
			m.cfg.Logger.Debug("reporting damaged replicas to the controller failed", "error", err)
		}
		cancel()
		again = time.After(damageReportInterval)
	}
}

// YieldLeadership asks the controller to elect another in-sync replica, and returns immediately. It
// sends one damage report, so the replica stays in the ISR, and keeps leading if no other can.
func (p *Partition) YieldLeadership() {
	m := p.manager
	m.spawn(func() {
		req := m.newAssignRequest()
		assign(req, p, DamagedDirectory)
		ctx, cancel := context.WithTimeout(m.ctx, alterTimeout)
		defer cancel()
		if _, err := m.cfg.Controller.Request(ctx, req); err != nil {
			m.cfg.Logger.Warn("asking the controller for another leader failed", "partition", p.String(), "error", err)
		}
	})
}

// damageProblems describes the known damage to operators. p.mu is held.
func (p *Partition) damageProblems() (found []problem.Problem) {
	for _, d := range p.damage() {
		if d.StartOffset < d.EndOffset && d.EndOffset <= p.log.StartOffset() {
			continue // these records are deleted
		}
		outcome := p.repair.outcomes[d]
		for _, lost := range outcome.lost {
			found = append(found, p.problem(problem.RecordsLost, lost.start, lost.end, "in "+d.File()))
		}
		if len(outcome.lost) == 0 {
			status := "repair in progress"
			if outcome.err != nil {
				status = outcome.err.Error()
			}
			found = append(found, p.problem(problem.SegmentDamaged, d.StartOffset, d.EndOffset, fmt.Sprintf("in %s: %s", d.File(), status)))
		}
	}
	return found
}

// damagedFetch returns the result of a fetch at a damaged offset. If the partition has other
// replicas, the error makes clients refresh their metadata and retry.
func (p *Partition) damagedFetch() FetchResult {
	p.mu.Lock()
	defer p.mu.Unlock()
	result := emptyFetchResult
	result.Err = kerr.CorruptMessage
	if p.registration != nil && len(p.registration.Replicas) > 1 {
		result.Err = kerr.KafkaStorageError
	}
	return result
}

// fetchForRepair serves a replica that is repairing its own log; see wire.MarkRepair. Any online
// replica serves any offset that it has. The requester uses leader epochs to check that the records
// match its own log.
func (p *Partition) fetchForRepair(req *FetchRequest) FetchResult {
	p.mu.Lock()
	result, log, unusable := emptyFetchResult, p.log, p.checkOnline()
	if unusable == nil && p.partialLog() {
		// The missing records would be mistaken for a compaction gap.
		unusable = kerr.KafkaStorageError
	}
	if unusable == nil {
		result = p.withOffsets(result)
	}
	p.mu.Unlock()
	if unusable != nil {
		result.Err = unusable
		return result
	}
	var slice commitlog.Slice
	err := log.Verify(req.Offset, req.MaxBytes)
	if err == nil {
		slice, err = log.Read(req.Offset, commitlog.ReadLimits{MaxBytes: req.MaxBytes, EndOffset: log.EndOffset(), AtLeastOne: true})
	}
	if errors.Is(err, commitlog.ErrDamaged) {
		damage := log.Damage()
		for _, d := range damage {
			if d.StartOffset <= req.Offset && req.Offset < d.EndOffset {
				result.DivergingEpoch = &wire.EpochEndOffset{EndOffset: d.EndOffset}
			}
		}
		p.failOnViolation(log, p.verifyRepairFetch(damage, req.Offset, &result))
	}
	switch {
	case err != nil:
		p.failOnViolation(log, err)
		result.Err, _ = toKafkaError(err)
	case slice.Len() > 0:
		result.Slice, result.NextOffset, result.Traffic = slice, slice.NextOffset(), p.traffic
	default:
		slice.Release()
	}
	return result
}
