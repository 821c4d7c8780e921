package decide

import (
	"slices"

	"odradek/broker/metadata"
)

// UncleanElection is the election of a leader that may lack acknowledged records.
type UncleanElection struct {
	Topic                          string
	Partition, Leader, LeaderEpoch int32
}

// UncleanElections returns those in the plan's batch.
func (p *Plan) UncleanElections() []UncleanElection {
	return slices.DeleteFunc(slices.Clone(p.unclean), func(e UncleanElection) bool {
		partition := p.Image().Topic(e.Topic).Partition(e.Partition)
		return p.violation != nil || partition == nil || partition.LeaderEpoch < e.LeaderEpoch
	})
}

// mayLackRecords reports whether the result of elect is an UncleanElection. The return of the last leader
// with its log is none, although it is in neither the ISR nor the ELR after a crash.
func (c *partitionChange) mayLackRecords(leader, lastKnown int32, unclean bool) bool {
	if leader == metadata.NoLeader || leader == c.old.Leader && !unclean {
		return false
	}
	emptied := c.recovery != nil && slices.Contains(c.recovery.emptied, leader)
	return c.requested || unclean && (emptied || c.election == electUnclean && leader != lastKnown)
}
