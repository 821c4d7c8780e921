package check

import (
	"slices"
	"time"

	"odradek/chaos/workload"
	"odradek/linearizability/history"
	"odradek/sim/clock"
)

// Healed checks the cluster after all faults have ended. Clients must have finished, every
// partition must have a leader and a full ISR, all brokers must have the latest metadata, new
// writes must be acknowledged, brokers that were asked to stop must have stopped, automatic
// balancing must have left no node empty, and replicas must be equal byte for byte.
//
// Nodes that stay down are exempt, and are not expected in any ISR. stuck describes why the clients
// have not finished, and is empty if they have.
func (c *Cluster) Healed(now clock.Time, table *history.Table, stuck string) error {
	if stuck != "" {
		c.violate(now, "no-progress", stuck)
	}
	left := c.Plan.Left()
	for i, n := range c.Brokers {
		if c.Faults.Stopping(n) && !slices.Contains(left, i+1) {
			c.violate(now, "stop-hangs", n.Name()+" was asked to stop and never did")
		}
	}
	for _, detail := range workload.Unwritten(c.Plan, table) {
		c.violate(now, "no-progress", detail)
	}
	for _, detail := range workload.Undone(c.Plan, table) {
		c.violate(now, "group-stuck", detail)
	}
	for _, detail := range workload.Late(c.Plan, table) {
		c.violate(now, "told-late", detail)
	}
	for _, detail := range workload.Starved(c.Plan, table) {
		c.violate(now, "reader-stuck", detail)
	}
	for _, detail := range c.View.unhealthyPartitions(c.Plan) {
		c.violate(now, "isr-not-full", detail)
	}
	end := c.Plan.Phases.End()
	for _, detail := range c.View.stalledMoves(time.Duration(end) - moveTime) {
		c.violate(now, "reassignment-not-ended", detail)
	}
	for _, detail := range c.View.laggingBrokers(time.Duration(end)-settleTime, append(left, c.Plan.Removed()...)) {
		c.violate(now, "metadata-behind", detail)
	}
	c.View.checkVanished(now)
	c.checkBalanced(now)
	if err := c.checkQuorum(now); err != nil {
		return err
	}
	if err := c.checkRepaired(now); err != nil {
		return err
	}
	if err := c.compareReplicas(time.Duration(end) - c.TransactionMax() - transactionAbortTime); err != nil {
		return err
	}
	if err := c.checkDeleted(now, table); err != nil {
		return err
	}
	c.checkTiers(now)
	if err := c.checkMirrors(now, table); err != nil {
		return err
	}
	return c.checkPlacement()
}

// transactionAbortTime is how long a transaction may stay open after its timeout.
const transactionAbortTime = 6 * time.Second

// moveTime is how long a reassignment may be without progress at the end of a run.
const moveTime = 8 * time.Second

// settleTime is how long a metadata change may take to reach every broker at the end of a run.
const settleTime = 3 * time.Second
