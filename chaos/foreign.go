package chaos

import (
	"slices"
	"strconv"
	"time"
)

// Foreign describes an external cluster: one that the run did not start.
type Foreign struct {
	// Prefix is the prefix of every name that the run creates there.
	Prefix string
	// Nodes is the number of brokers.
	Nodes int
	// SessionMin is the minimum session timeout of a classic group's member.
	SessionMin time.Duration
	// ConsumerGroups, StreamsGroups and ShareGroups report which group types the cluster supports
	// in addition to classic groups.
	ConsumerGroups, StreamsGroups, ShareGroups bool
}

// foreignDefaults lists the topic settings on which guarantees depend, each with its broker key and
// Kafka's default. An external broker has its own defaults, so the topics set these explicitly.
var foreignDefaults = []struct{ key, brokerKey, otherwise string }{
	{"min.insync.replicas", "min.insync.replicas", "1"},
	{"unclean.leader.election.enable", "unclean.leader.election.enable", "false"},
	{"cleanup.policy", "log.cleanup.policy", "delete"},
	{"retention.ms", "log.retention.ms", "604800000"},
	{"retention.bytes", "log.retention.bytes", "-1"},
	{"min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", "0"},
	{"delete.retention.ms", "log.cleaner.delete.retention.ms", "86400000"},
}

// segmentBytesMin is the smallest segment.bytes that Kafka accepts.
const segmentBytesMin = 1 << 20

// Offer states what a run on the external cluster can do.
func (f Foreign) Offer() Offer {
	offer := Offer{Runner: "a run on an external cluster", Has: CanRunClients, Replaces: CanConfigure | CanInject | CanOperate}
	if f.ShareGroups {
		offer.Has |= CanShare
	}
	return offer
}

// OnForeign adapts the plan to an external cluster. It keeps the clients, and drops the faults and
// partition moves. Topic and group names get f.Prefix, and replication factors are limited to the
// number of nodes. Producers use acks=all, because the cluster's operator may inject faults that
// lose other records. Group members always leave explicitly, because the time to detect a vanished
// member depends on that cluster's settings.
func (p Plan) OnForeign(f Foreign) Plan {
	rename := func(name *string) { *name = f.Prefix + *name }
	renameAll := func(names *[]string) {
		*names = slices.Clone(*names)
		for i := range *names {
			rename(&(*names)[i])
		}
	}
	topics := slices.Clone(p.Cluster.Topics)
	for i := range topics {
		topics[i] = p.Cluster.foreignTopic(topics[i], f.Nodes)
		rename(&topics[i].Name)
	}
	p.Cluster.Nodes, p.Cluster.Topics = f.Nodes, topics
	p = f.Offer().Fit(p)
	p.Producers, p.Consumers, p.Deleters = slices.Clone(p.Producers), slices.Clone(p.Consumers), slices.Clone(p.Deleters)
	for i := range p.Producers {
		renameAll(&p.Producers[i].Topics)
		p.Producers[i].Acks, p.Producers[i].FirstSequence = "all", 0
	}
	for i := range p.Consumers {
		renameAll(&p.Consumers[i].Topics)
		p.Consumers[i].Rack = 0
	}
	for i := range p.Deleters {
		renameAll(&p.Deleters[i].Topics)
	}
	p.Copiers = slices.Clone(p.Copiers)
	for i := range p.Copiers {
		c := &p.Copiers[i]
		rename(&c.From)
		rename(&c.To)
		c.Rack, c.Overtaken, c.Protocol = 0, 0, ""
	}
	p.Groups = slices.Clone(p.Groups)
	for i := range p.Groups {
		g := &p.Groups[i]
		rename(&g.Name)
		renameAll(&g.Topics)
		g.foreign(f)
	}
	p.Side = p.Side.foreign(f.Prefix)
	p.Shares = slices.Clone(p.Shares)
	for i := range p.Shares {
		s := &p.Shares[i]
		rename(&s.Name)
		renameAll(&s.Topics)
		s.Stay, s.Vanish, s.Forget, s.Poison = 0, 0, 0, 0 // the cluster controls the locks and the delivery limit
		s.DeadLetters = nil
	}
	return p
}

// foreignTopic adapts a topic to a cluster with the given number of nodes and unknown broker
// settings.
func (c *Cluster) foreignTopic(t Topic, nodes int) Topic {
	config := map[string]string{}
	for key, value := range t.Config {
		if !slices.Contains([]string{tieredKey, localAgeKey, localBytesKey}, key) { // the cluster may have no object store
			config[key] = value
		}
	}
	if _, set := config["internal.segment.bytes"]; set { // Kafka reserves this key for its tests
		delete(config, "internal.segment.bytes")
		config["segment.bytes"] = strconv.Itoa(segmentBytesMin)
	}
	for _, d := range foreignDefaults {
		config[d.key] = c.setting(t, d.key, d.brokerKey, d.otherwise)
	}
	t.ReplicationFactor = min(t.ReplicationFactor, nodes)
	config["min.insync.replicas"] = strconv.Itoa(min(c.MinInsyncReplicas(t), t.ReplicationFactor))
	t.Config = config
	return t
}

// foreign adapts the group to what the external cluster supports.
func (g *Group) foreign(f Foreign) {
	if g.Protocol == ConsumerProtocol && !f.ConsumerGroups || g.Protocol == StreamsProtocol && !f.StreamsGroups {
		g.Protocol, g.Balancer = "", "cooperative-sticky"
	}
	g.Session = max(g.Session, Duration(f.SessionMin))
	g.Vanish, g.Zombie, g.Hang, g.Static = 0, 0, 0, false
}
