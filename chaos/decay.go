package chaos

import (
	"fmt"
	"slices"
	"strconv"
	"time"
)

// Decay is the fault that flips stored bits in old segments of several replicas. It leaves one
// intact copy of each batch. The broker must therefore lose no record, and must repair all replicas
// by the end of the run. This can be required only if no other fault in the plan destroys copies:
// see [Plan.checkDecay].
const Decay Kind = "decay"

// DecaySnapshot is the fault that flips a stored bit in a running node's latest metadata snapshot. The
// node must replace the snapshot once it reads it. A node that finds such damage at its start needs an
// operator instead, so no restart may follow: see [Plan.checkSnapshotDecay].
const DecaySnapshot Kind = "decay-snapshot"

// Media is implemented by targets that can corrupt bytes on a disk while no process writes them.
type Media interface {
	Decay(Act) error
	DecaySnapshot(Act) error
}

const (
	// scrubIntervalKey sets how often the broker's scrubber verifies old segments. The scrubber
	// finds decay before a run ends if the interval is at most scrubIntervalMax.
	scrubIntervalKey = "log.scrub.interval.ms"
	scrubIntervalMax = 4 * time.Second
)

// checkDecay rejects plans in which decay may destroy the last copy of a batch or go unnoticed.
func (p *Plan) checkDecay() error {
	kind := Decay
	if p.Schedule.has(DecayActive) {
		kind = DecayActive
	}
	if !p.Schedule.has(kind) {
		return nil
	}
	value := p.Cluster.Config[scrubIntervalKey]
	if ms, err := strconv.ParseInt(value, 10, 64); err != nil || ms > scrubIntervalMax.Milliseconds() {
		return fmt.Errorf("%s: cluster.config must set %s to at most %d, got %q", kind, scrubIntervalKey, scrubIntervalMax.Milliseconds(), value)
	}
	for _, f := range p.Schedule {
		// An index can only be rebuilt from intact batches, so the two kinds exclude each other.
		if kind == DecayActive && f.Kind == Decay || f.Kind.has(losesSyncedData|discardsReplicas|byOperator) {
			return fmt.Errorf("%s cannot be combined with %s, which may destroy the last intact copy of a batch", kind, f.Kind)
		}
	}
	if p.mayAddReplicas() || len(p.Operations) > 0 || len(p.Left()) > 0 && (kind != Decay || !p.isMaintenance()) {
		return fmt.Errorf("%s cannot be combined with reassignments that may add replicas, operations or nodes that stay down, which may destroy the last intact copy of a batch", kind)
	}
	return nil
}

// checkSnapshotDecay rejects plans in which a node may have to start from a damaged snapshot.
func (p *Plan) checkSnapshotDecay() error {
	for _, f := range p.Schedule {
		if f.Kind != DecaySnapshot {
			continue
		}
		if _, rollback := p.MetadataRollback(); rollback || p.Migration != nil || p.Restore != nil {
			return fmt.Errorf("%s cannot be combined with a migration, a restore, or faults that may roll back metadata", f.Kind)
		}
		if from := p.Schedule.lastInterruption(); f.At < from {
			return fmt.Errorf("%s must not start before %s, until when other faults may restart or copy a running node, got %s", f.Kind, from, f.At)
		}
	}
	return nil
}

// lastInterruption returns the time after which no fault ends a running process or copies its files.
func (s Schedule) lastInterruption() (last Duration) {
	for _, f := range s {
		switch k := f.Kind; {
		case k == Crash || k == Stop:
			last = max(last, f.End()-f.For)
		case k.TakesProcess() || k.MayKill() || k.LosesSynced() || k.acts(onBackup):
			last = max(last, f.End())
		}
	}
	return last
}

// mayAddReplicas reports whether a reassignment may add a replica. The first one of a partition
// can't if every node has a replica.
func (p *Plan) mayAddReplicas() bool {
	for i, r := range p.Reassignments {
		again := slices.ContainsFunc(p.Reassignments[:i], func(o Reassignment) bool { return o.Topic == r.Topic && o.Partition == r.Partition })
		if t := p.Cluster.movable(r.Topic); again || t == nil || t.ReplicationFactor < p.Cluster.Nodes {
			return true
		}
	}
	return p.Activity.movesReplicas()
}
