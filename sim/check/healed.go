package check

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/linearizability/history"
	"odradek/sim/clock"
)

// PendingMetadata lists the unfinished work of the controller and of replication. Nodes that stay down
// are exempt.
func (c *Cluster) PendingMetadata() []oracle.Item {
	states := map[history.Partition]oracle.PartitionState{}
	for _, p := range c.View.order {
		line := c.View.partitions[p].line
		if c.View.isDeleted(p) {
			continue
		}
		state := oracle.PartitionState{Leader: line.Leader, Replicas: line.Replicas, ISR: line.ISR, Reassigning: len(line.Adding)+len(line.Removing) > 0, Progress: int64(line.PartitionEpoch)}
		for _, number := range line.Replicas {
			if !slices.Contains(line.ISR, number) {
				state.Progress += logEnd(c.localSegments(c.Brokers[number-1], p))
			}
		}
		states[p] = state
	}
	left := c.Plan.Left()
	items := slices.Concat(oracle.PendingPartitions(c.Plan, states), c.View.laggingBrokers(append(left, c.Plan.Removed()...)), c.emptyNodes())
	for i, n := range c.Brokers {
		if c.Faults.Stopping(n) && !slices.Contains(left, i+1) {
			items = append(items, oracle.Item{Check: "stop-hangs", Subject: n.Name(), Detail: n.Name() + " was asked to stop and never did"})
		}
	}
	return items
}

// storageScan collects the unfinished background work that the disks and the object store show.
type storageScan struct {
	*Cluster
	now clock.Time
	// horizon limits the scan to work that was due by this time. Retention would never finish otherwise.
	horizon time.Duration
	table   *history.Table
	// unstable marks the partitions with an open transaction, which blocks compaction and uploads.
	unstable map[history.Partition]bool
	items    []oracle.Item
}

func (c *Cluster) newScan(now clock.Time, horizon time.Duration, table *history.Table) *storageScan {
	return &storageScan{Cluster: c, now: now, horizon: horizon, table: table, unstable: map[history.Partition]bool{}}
}

// configured returns the plan with the settings that a topic has now, which decide about its cleanup and
// uploads. Requests can be delayed or rejected, so only the brokers' reports show which came last.
func (s *storageScan) configured(topic string) *chaos.Plan {
	if report, known := s.View.settings[topic]; known {
		return s.Plan.WithSettings(topic, report.Settings)
	}
	return s.Plan
}

func (s *storageScan) add(item oracle.Item, format string, args ...any) {
	item.Detail = fmt.Sprintf(format, args...)
	s.items = append(s.items, item)
}

// PendingStorage lists the background work that was due by horizon and is unfinished: transactions,
// voter changes, repairs, moves, deletion, compaction and uploads. All writes must have stopped.
func (c *Cluster) PendingStorage(now clock.Time, horizon time.Duration, table *history.Table) ([]oracle.Item, error) {
	s := c.newScan(now, horizon, table)
	s.scanTails()
	s.scanWatermarks()
	s.scanTiers()
	err := errors.Join(s.scanVoters(), s.scanDamage(), s.scanDirectories())
	return s.items, err
}

// Settled runs the safety checks that need a cluster without pending work, such as the comparison of
// replicas.
func (c *Cluster) Settled(now clock.Time) error {
	c.View.checkVanished(now)
	c.checkTiers(now)
	return errors.Join(c.checkQuorum(now), c.compareReplicas(), c.checkMirrors(now), c.checkPlacement())
}
