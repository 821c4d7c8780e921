package operate

import (
	"slices"

	"odradek/broker/protocol/permission"
)

// NeedsToPlan returns the permissions without which the plan is incomplete. A cluster omits the topics
// that a user may not describe, so a node would seem drained while it still has their replicas.
func (p *Plan) NeedsToPlan() []permission.Need {
	if p.replan == nil {
		return nil
	}
	return slices.Concat(permission.OnCluster(permission.DescribeConfigs), permission.OnTopic(permission.AllTopics, permission.Describe, permission.DescribeConfigs))
}

// NeedsToExecute returns the permissions for the plan's changes, with or without a throttle.
func (p *Plan) NeedsToExecute(throttled bool) (needs []permission.Need) {
	if len(p.Moves) > 0 || p.NewVoter != nil || p.Unregister {
		needs = permission.OnCluster(permission.Alter)
	}
	moves := slices.Concat(p.Moves, p.InProgress)
	if p.Cordon || p.Pin || p.Uncordon || len(p.Throttles) > 0 || throttled && len(moves) > 0 {
		needs = append(needs, permission.OnCluster(permission.AlterConfigs)...)
	}
	for _, move := range moves {
		if throttled && len(move.Added()) > 0 {
			needs = append(needs, permission.OnTopic(move.Topic, permission.AlterConfigs)...)
		}
	}
	for _, t := range p.Throttles {
		if t.EntityType == "topics" {
			needs = append(needs, permission.OnTopic(t.EntityName, permission.AlterConfigs)...)
		}
	}
	return needs
}
