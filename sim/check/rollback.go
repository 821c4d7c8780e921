package check

import (
	"slices"

	"odradek/linearizability/history"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// rollback tracks the period in which faults may make the quorum lose committed metadata
// (chaos.Plan.MetadataRollback). During that period an epoch, version or term may be used twice
// with different contents, so reports of different processes are not compared. The period ends
// shortly after the faults. By then no node may serve the lost metadata: the current states of all
// nodes must agree, and all checks apply again.
type rollback struct {
	rollingBack bool
	current     map[string]*nodeState // by node
}

// nodeState is the latest state that a node's current process has reported.
type nodeState struct {
	partitions map[history.Partition]nodeReport
	order      []history.Partition // the keys of partitions, sorted
	digest     *nodeReport
}

// RollbackTime is how long after the faults a node may still serve metadata that the quorum lost.
const RollbackTime = recoveryTime

// remember keeps a report as part of its node's current state.
func (r *rollback) remember(a nodeReport) {
	state := r.current[a.node]
	if state == nil || a.line.Event == guest.EventServing {
		state = &nodeState{partitions: map[history.Partition]nodeReport{}}
		r.current[a.node] = state
	}
	switch a.line.Event {
	case guest.EventPartition:
		p := history.Partition{Topic: a.line.Topic, Index: a.line.Partition}
		if at, known := slices.BinarySearchFunc(state.order, p, comparePartitions); !known {
			state.order = slices.Insert(state.order, at, p)
		}
		state.partitions[p] = a
	case guest.EventMetadata:
		state.digest = &a
	}
}

// Exited forgets the state of a node whose process has ended.
func (v *View) Exited(node string) {
	delete(v.current, node)
	delete(v.readyAt, node)
}

// BeginRollback suspends the checks that compare the metadata of different processes.
func (c *Cluster) BeginRollback() { c.View.rollingBack = true }

// EndRollback forgets the history of the metadata, compares the current states of the nodes,
// and resumes all checks.
func (c *Cluster) EndRollback() {
	v := c.View
	v.rollingBack, v.vanished, v.order = false, nil, nil
	clear(v.deletedAt) // the deletions may have been rolled back
	clear(v.deletions)
	clear(c.quorum.entries)
	clear(v.partitions)
	clear(v.byEpoch)
	clear(v.leaders)
	clear(v.digests)
	clear(v.byTerm)
	clear(v.learned)
	clear(v.last)
	// These samples refer to ISRs that have just been forgotten.
	c.copies.samples = nil
	for _, n := range c.Brokers {
		state := v.current[n.Name()]
		if state == nil {
			continue
		}
		for _, p := range state.order {
			v.checkPartition(state.partitions[p])
		}
		if state.digest != nil {
			v.checkDigest(*state.digest)
		}
	}
}

// Superseded reports whether a broker exited because the quorum had lost metadata that the broker
// had already applied. It returns true only during a rollback period, when such an exit is
// legitimate.
func (c *Cluster) Superseded(exit host.Exit) bool {
	return c.View.rollingBack && exit.Reason == host.Exited && exit.Code == guest.ExitSuperseded
}
