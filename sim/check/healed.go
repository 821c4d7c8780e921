package check

import (
	"slices"
	"time"

	"odradek/chaos/workload"
	"odradek/linearizability/history"
	"odradek/sim/clock"
)

// Healed checks what a cluster owes after all faults have ended: clients have finished, every partition has a leader and
// its full ISR, all brokers know the newest metadata, new writes are acknowledged, brokers that were asked to stop have
// stopped, no node of a cluster that balances itself is empty, and replicas are equal byte for byte. Nodes that the plan leaves broken owe nothing, and are not expected in
// an ISR. stuck says why clients have not finished, and is empty if they have.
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
	for _, words := range workload.Unwritten(c.Plan, table) {
		c.violate(now, "no-progress", words)
	}
	for _, words := range workload.Undone(c.Plan, table) {
		c.violate(now, "group-stuck", words)
	}
	for _, words := range workload.Late(c.Plan, table) {
		c.violate(now, "told-late", words)
	}
	for _, words := range workload.Starved(c.Plan, table) {
		c.violate(now, "reader-stuck", words)
	}
	for _, words := range c.View.unhealed(c.Plan) {
		c.violate(now, "isr-not-full", words)
	}
	end := c.Plan.Phases.End()
	for _, words := range c.View.unended(time.Duration(end) - moveTime) {
		c.violate(now, "reassignment-not-ended", words)
	}
	for _, words := range c.View.behind(time.Duration(end)-settleTime, append(left, c.Plan.Removed()...)) {
		c.violate(now, "metadata-behind", words)
	}
	c.View.checkVanished(now)
	c.empty(now)
	if err := c.judgeQuorum(now); err != nil {
		return err
	}
	if err := c.unrepaired(now); err != nil {
		return err
	}
	if err := c.differences(time.Duration(end) - c.TransactionMax() - endingTime); err != nil {
		return err
	}
	if err := c.leftovers(now, table); err != nil {
		return err
	}
	if err := c.unmirrored(now, table); err != nil {
		return err
	}
	return c.misplaced()
}

// endingTime is how long after its time-out a transaction may still be open.
const endingTime = 6 * time.Second

// moveTime is how long before the end of a run a partition's move must have gone on.
const moveTime = 8 * time.Second

// settleTime is how long before the end of a run a change of metadata must be known to every broker.
const settleTime = 3 * time.Second
