package chaos

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// portableKeys are the prefixes of the generated broker settings that Apache Kafka has too.
var portableKeys = []string{
	"auto.create.topics.enable", "min.insync.replicas", "broker.session.", "broker.heartbeat.", "controller.quorum.fetch.", "controller.quorum.election.",
	"replica.lag.", "replica.fetch.", "replica.selector.", "log.cleaner.backoff.", "log.retention.check.", "max.incremental.fetch.",
	"group.initial.rebalance.", "group.consumer.heartbeat.", "group.consumer.min.heartbeat.", "transaction.abort.",
	"offsets.topic.num.", "offsets.topic.replication.", "transaction.state.log.num.", "transaction.state.log.replication.", "transaction.state.log.min.",
}

// A run on real processes is too slow to spend on a schedule with almost no faults.
const drivenFaultsMin, drivenAttemptsMax = 3, 100

// OnDriven adapts a generated plan to another broker implementation, whose nodes the run starts and
// can inject the given kinds of fault into. The clients are those of [Plan.OnForeign], with racks and
// profiles. f must have no prefix, and the plan's number of nodes.
func (p Plan) OnDriven(f Foreign, kinds []Kind) Plan {
	driven := p.OnForeign(f)
	c := &driven.Cluster
	c.Config, c.Racks, driven.Consumers = maps.Clone(p.Cluster.Config), p.Cluster.Racks, slices.Clone(p.Consumers)
	maps.DeleteFunc(c.Config, func(key, _ string) bool {
		return !slices.ContainsFunc(portableKeys, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
	})
	for _, t := range c.Topics {
		// Kafka's smallest segments would rarely fill, so nothing would be cleaned.
		t.Config["segment.ms"] = cmp.Or(t.Config["segment.ms"], "3000")
	}
	driven.Succession = p.Succession
	driven.Reassignments = slices.DeleteFunc(slices.Clone(p.Reassignments), func(r Reassignment) bool { return !c.HasTopic(r.Topic) })
	generateProfiles(&driven)
	for attempt := 0; attempt < drivenAttemptsMax && len(driven.Schedule) < drivenFaultsMin; attempt++ {
		schedule := generateSchedule(Stream(p.Seed, "driven-faults/"+strconv.Itoa(attempt)), &driven)
		driven.Schedule = slices.DeleteFunc(schedule, func(f Fault) bool { return !slices.Contains(kinds, f.Kind) })
	}
	if slices.Contains(kinds, LateRequests) {
		generateLateRequests(&driven)
	}
	return driven
}
