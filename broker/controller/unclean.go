package controller

import "odradek/broker/controller/decide"

// UncleanElections returns how often this process has elected a leader that may lack acknowledged records.
func (c *Controller) UncleanElections() uint64 { return c.uncleanElections.Load() }

// reportUnclean counts and logs elections that are committed.
func (c *Controller) reportUnclean(elections []decide.UncleanElection) {
	for _, e := range elections {
		c.uncleanElections.Add(1)
		c.cfg.Logger.Warn("unclean leader election: acknowledged records may be lost",
			"topic", e.Topic, "partition", e.Partition, "leader", e.Leader, "leaderEpoch", e.LeaderEpoch)
	}
}
