// Package check checks the brokers of a simulation: the metadata that they report, their log
// output, how their processes exit, and the content of their disks. Package linearizability checks
// what the clients observed.
//
// The checks do not depend on how a simulation is run. They report violations to a [Reporter]. They
// query [Faults] to learn whether an active fault explains what they found.
package check

import (
	"time"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/host"
)

// A Reporter receives the violations that checks find.
type Reporter interface {
	Violate(result.Violation)
}

// Faults describes the active faults, as far as the checks need to know them.
type Faults interface {
	// Foreign reports whether a node currently has another node's disk.
	Foreign(n *host.Node) bool
	// Stopping reports whether a node was asked to stop and is still running.
	Stopping(n *host.Node) bool
}

// A Cluster checks the logs and disks of a run's brokers. Create one with [NewCluster].
type Cluster struct {
	Plan    *chaos.Plan
	Voters  int          // the first Voters brokers may be voters of the metadata quorum
	Brokers []*host.Node // Brokers[i] is node i+1
	View    *View
	Faults  Faults
	Report  Reporter
	// TransactionMax returns the longest transaction timeout that any producer has requested.
	TransactionMax func() time.Duration
	// TransactionTimeouts holds the timeouts that are known, by producer ID.
	TransactionTimeouts map[int64]time.Duration
	// LogStart returns the highest log start offset that any broker has returned for a partition.
	// If it is nil, 0 is used.
	LogStart func(history.Partition) int64
	// Calm, if set, knows when the nodes' clocks were wrong.
	Calm *Calm

	promises history.Promises
	copies   logSampler
	quorum   quorum
	tiers    tiers
	// clusterID is known once a broker has reported a tier.
	clusterID string
	// decayed holds the batches that faults have corrupted, with their new content.
	decayed []StoredBatch
	cold    []coldBatch
	// losses holds the faults that may have cost a node data.
	losses []loss
	// durable marks the topics whose acknowledged batches must be synced. reportedUnsynced is set after the first
	// acknowledged-unsynced violation.
	durable          map[string]bool
	reportedUnsynced bool
}

// NewCluster returns a check that is configured by the exported fields of c.
func NewCluster(c Cluster) *Cluster {
	c.copies.batches, c.quorum.entries = map[batchKey]original{}, map[entryKey]original{}
	c.promises, c.tiers = c.Plan.Promises(), newTiers()
	if c.LogStart == nil {
		c.LogStart = func(history.Partition) int64 { return 0 }
	}
	c.durable = map[string]bool{}
	for _, t := range c.Plan.Cluster.Topics {
		c.durable[t.Name] = c.Plan.Durable(t)
	}
	return &c
}

func (c *Cluster) violate(at clock.Time, kind, detail string) {
	c.Report.Violate(result.Violation{Kind: kind, At: at.Sub(0), Words: detail})
}
