// Package durability is the checklist for a user's own cluster: it finds out whether a configuration
// loses records in the standard incidents, and which settings prevent that.
//
// An incident is an ordinary plan. It has one topic and one producer for each class of the user's
// topics, so the number of simulations does not depend on the number of topics or classes. The plan
// moves all replicas to the brokers that the faults hit. A second plan, with the advised settings,
// proves the advice.
package durability

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"odradek/chaos"
)

// Files names what describes a cluster. Only Server is required.
type Files struct {
	Server, Topics, Producer string
	Brokers                  int  // 0 selects the fewest that the files need
	OdradekDefaults          bool // unset keys have odradek's defaults instead of Kafka's
}

// A Cluster is the part of a user's configuration that decides whether records are lost.
type Cluster struct {
	Brokers int
	// Voters is 1, 3 or 5, or 2 if there are two nodes. They are the first brokers, unless Dedicated is set.
	Voters    int
	Dedicated bool
	// LacksELR is set for a Kafka that is known to have no eligible leader replicas.
	LacksELR bool
	Settings map[string]string // of the brokers; those that a topic can override are in Classes
	Classes  []Class
	// Notes state what is simulated, and every setting that was left out, assumed or changed.
	Notes []Note
}

// A Note is a paragraph of the output.
type Note struct{ Label, Text string }

// A Class stands for all topics that have the same settings.
type Class struct {
	Name string // also that of its simulated topic
	Settings
}

// Never is the value that disables a flush setting.
const Never = math.MaxInt64

// Settings are those of a topic and its producer.
type Settings struct {
	ReplicationFactor      int
	MinInsyncReplicas      int // may exceed ReplicationFactor, which then applies
	UncleanElection        bool
	FlushMessages, FlushMs int64
	SyncsSingleReplica     bool // the topic has one replica, which odradek syncs by default
	Producer               Producer
}

// Producer holds the settings of a producer.
type Producer struct {
	Acks, Compression       string
	Idempotent              bool
	MaxInFlight, BatchBytes int
	Linger                  time.Duration
}

// topicConfig returns the topic's keys. It sets all for which the defaults of plans, odradek and Kafka
// differ.
func (s Settings) topicConfig() map[string]string {
	config := map[string]string{
		"min.insync.replicas":            strconv.Itoa(min(s.MinInsyncReplicas, s.ReplicationFactor)),
		"unclean.leader.election.enable": strconv.FormatBool(s.UncleanElection),
	}
	if s.FlushMessages != Never {
		config["flush.messages"] = strconv.FormatInt(s.FlushMessages, 10)
	}
	if s.FlushMs != Never || s.ReplicationFactor == 1 && !s.SyncsSingleReplica {
		config["flush.ms"] = strconv.FormatInt(s.FlushMs, 10)
	}
	return config
}

// String lists the settings of the topic.
func (s Settings) String() string {
	text := fmt.Sprintf("replication.factor=%d min.insync.replicas=%d", s.ReplicationFactor, s.MinInsyncReplicas)
	if s.MinInsyncReplicas > s.ReplicationFactor {
		text += fmt.Sprintf(" (counts as %d, as in Kafka since 3.7)", s.ReplicationFactor)
	}
	if s.UncleanElection {
		text += " unclean.leader.election.enable=true"
	}
	if s.FlushMessages != Never {
		text += fmt.Sprint(" flush.messages=", s.FlushMessages)
	}
	if s.FlushMs != Never {
		text += fmt.Sprint(" flush.ms=", s.FlushMs)
	}
	return text
}

// A producer sends partitionRate records per second to each partition, so that it is practically certain
// to send some during the shortest step of an incident.
const (
	partitionRate = 10
	keys          = 200
	valueBytes    = 256 // the smallest that lets the client accept every batch size
)

func (c *Cluster) nodes() int {
	if c.Dedicated {
		return c.Voters + c.Brokers
	}
	return c.Brokers
}

// replicas returns the nodes of a partition with n replicas, starting with its leader. They are the last
// brokers, so that the quorum survives their faults if the cluster's shape allows that: a cluster loses
// more if it can still shrink ISRs and elect leaders.
func (c *Cluster) replicas(n int) (nodes []int) {
	for i := range n {
		nodes = append(nodes, c.nodes()-i)
	}
	return nodes
}

// planWithoutFaults returns a plan that lacks its schedule and the lengths of its later phases.
func (c *Cluster) planWithoutFaults(seed uint64) chaos.Plan {
	plan := chaos.Plan{
		Version: chaos.PlanVersion, Seed: seed, Phases: chaos.Phases{Calm: 5 * second},
		Cluster: chaos.Cluster{
			Nodes: c.nodes(), Config: c.Settings,
			Quorum: chaos.Quorum{Single: c.Voters == 1 && c.nodes() > 1, Five: c.Voters == 5, Dedicated: c.Dedicated},
		},
	}
	for _, class := range c.Classes {
		// A leader keeps its role in a reassignment if it remains a replica. With as many partitions as
		// replicas, each on another leader, at least one ends up with the first replica as its leader.
		n, p := class.ReplicationFactor, class.Producer
		plan.Cluster.Topics = append(plan.Cluster.Topics, chaos.Topic{Name: class.Name, Partitions: n, ReplicationFactor: n, Config: class.topicConfig()})
		for partition := 0; partition < n && n < c.Brokers; partition++ {
			plan.Reassignments = append(plan.Reassignments, chaos.Reassignment{At: plan.Phases.Calm, Topic: class.Name, Partition: partition, Replicas: c.replicas(n)})
		}
		plan.Producers = append(plan.Producers, chaos.Producer{
			Topics: []string{class.Name}, Acks: p.Acks, Idempotent: p.Idempotent, Linger: chaos.Duration(p.Linger), BatchBytes: p.BatchBytes,
			MaxInFlight: p.MaxInFlight, Compression: p.Compression, RecordsPerSecond: float64(n * partitionRate), ValueBytes: valueBytes, Keys: keys,
		})
	}
	return plan
}

// with returns the cluster with other classes, and with more brokers if they need them.
func (c Cluster) with(classes []Class) *Cluster {
	c.Classes = classes
	if c.Brokers < safeReplicas && slices.ContainsFunc(classes, func(class Class) bool { return class.ReplicationFactor > c.Brokers }) {
		c.Brokers = safeReplicas
		if !c.Dedicated {
			c.Voters = safeReplicas
		}
	}
	return &c
}
