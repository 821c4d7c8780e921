package oracle

import (
	"slices"
	"strings"

	"odradek/chaos"
)

// SeeksOldAddresses reports whether [OldAddresses] excuses an item of [UnwrittenTopics]. A client tries
// one bootstrap server after all the addresses that it knows, and that server may still be starting.
func SeeksOldAddresses(plan *chaos.Plan, item Item) bool {
	topic, isTopic := strings.CutPrefix(item.Subject, "topic ")
	if item.Check != "no-progress" || !isTopic {
		return false
	}
	return slices.ContainsFunc(plan.Schedule, func(f chaos.Fault) bool {
		left := plan.Phases.HealEnd() - f.End() - chaos.Duration(StallMax)
		return f.Kind == chaos.Readdress && !slices.ContainsFunc(plan.Producers, func(p chaos.Producer) bool {
			return slices.Contains(p.Topics, topic) && chaos.Duration(plan.Cluster.Nodes+1)*p.Backoff <= max(left, 0)
		})
	})
}
