package chaos

import (
	"maps"
	"slices"
	"strconv"
)

// Short timeouts fit many failovers into a run, but they are not what users have. Some seeds therefore
// keep the brokers' default timeouts and election rules, and replicate as docs/production.md recommends.

const (
	// clusterTimingKeys matches the keys that those plans leave unset.
	clusterTimingKeys patterns = "broker.*.ms controller.quorum.*.ms replica.lag.time.max.ms replica.fetch.*.ms replica.socket.timeout.ms *.recovery.timeout.ms empty.leader.election.enable"
	// uncleanRecoverySeeds is the fraction of the other plans that limit unclean.recovery.timeout.ms.
	uncleanRecoverySeeds = 0.15
)

// hasDefaults holds for five seeds in nine. It applies to activities, and to mixed and focused plans.
func hasDefaults(seed uint64) bool { return seed%9 < 5 }

// useDefaults removes a new cluster's timeouts, and gives it the recommended replication.
func (c *Cluster) useDefaults() {
	maps.DeleteFunc(c.Config, func(key, _ string) bool { return clusterTimingKeys.match(key) })
	c.Nodes = max(c.Nodes, 3)
	for i := range c.Topics {
		c.Topics[i].ReplicationFactor, c.Topics[i].Config["min.insync.replicas"] = 3, "2"
	}
}

// needsKafkaReplication reports whether the nodes are given Kafka's defaults for replication, which a
// plan assumes where it sets nothing. Clusters as useDefaults makes them run with odradek's own.
func (c *Cluster) needsKafkaReplication() bool {
	return c.Nodes > 1 && (slices.ContainsFunc(slices.Collect(maps.Keys(c.Config)), clusterTimingKeys.match) ||
		slices.ContainsFunc(c.Topics, func(t Topic) bool { return t.Config["min.insync.replicas"] == "" }))
}

// setsTimeouts reports whether a plan differs from the default timeouts or election rules.
func (p *Plan) setsTimeouts() bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(p.Cluster.Config)), clusterTimingKeys.match)
}

// generateUncleanRecovery limits the wait for lost replicas in some plans. The limit differs from
// leader.recovery.timeout.ms, so that using the wrong one has an effect.
func generateUncleanRecovery(p *Plan) {
	r := Stream(p.Seed, "recovery-timeouts")
	if r.Float64() < uncleanRecoverySeeds && p.setsTimeouts() {
		p.Cluster.Config[uncleanRecoveryKey] = strconv.Itoa(between(r, 5100, 5600))
	}
}
