// Package check checks the brokers of a simulation: the metadata that they report, what they log, how their processes
// end, and what is on their disks. Package linearizability checks what clients saw.
//
// Checks don't depend on how a simulation is run. They report violations to a [Reporter], and ask [Faults] what a fault
// excuses.
package check

import (
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/host"
	"odradek/sim/result"
)

// A Reporter takes the violations that checks find.
type Reporter interface {
	Violate(result.Violation)
}

// Faults is what checks have to know of the faults in force.
type Faults interface {
	// Foreign is true of a node that has another node's disk at present.
	Foreign(n *host.Node) bool
	// Stopping is true of a node that was asked to stop and has not stopped yet.
	Stopping(n *host.Node) bool
}

// A Cluster checks the logs and disks of the brokers of a run. Make one with [NewCluster].
type Cluster struct {
	Plan    *chaos.Plan
	Voters  int          // so many of the brokers, from the first on, may vote in the metadata quorum
	Brokers []*host.Node // number i+1
	View    *View
	Faults  Faults
	Report  Reporter
	// TransactionMax is the longest time-out that a transactional producer has asked for.
	TransactionMax func() time.Duration
	// LogStart is the highest log start that a broker has told of a partition. If it is nil, that is 0.
	LogStart func(history.Partition) int64

	copies copies
	quorum quorum
	// decayed are the batches that faults have damaged, with their new content.
	decayed []StoredBatch
	// durable are the topics with flush.messages=1; toldUnsynced is set when one of their records was reported.
	durable      map[string]bool
	toldUnsynced bool
}

// NewCluster makes the check, with the exported fields of c.
func NewCluster(c Cluster) *Cluster {
	c.copies.batches, c.quorum.entries = map[batchKey]original{}, map[entryKey]original{}
	if c.LogStart == nil {
		c.LogStart = func(history.Partition) int64 { return 0 }
	}
	c.durable = map[string]bool{}
	for _, t := range c.Plan.Cluster.Topics {
		c.durable[t.Name] = c.Plan.Cluster.Durable(t)
	}
	return &c
}

func (c *Cluster) violate(at clock.Time, kind, words string) {
	c.Report.Violate(result.Violation{Kind: kind, At: at.Sub(0), Words: words})
}
