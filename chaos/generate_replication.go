package chaos

import (
	"cmp"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"time"
)

// The fraction of seeds that have reassignments, and the maximum time between two of them.
const (
	reassigningSeeds    = 0.35
	reassignIntervalMax = 8 * time.Second
)

// generateReassignments adds reassignments to some plans. They may raise or lower the replication
// factor, but never below what the durability limits assume.
func generateReassignments(r *rand.Rand, p *Plan) {
	if r.Float64() < reassigningSeeds {
		addReassignments(r, p)
	}
}

// reassignAfterFaults moves half of the reassignments to just after a fault, when replicas are
// offline.
func reassignAfterFaults(r *rand.Rand, p *Plan) {
	for i := range p.Reassignments {
		if len(p.Schedule) == 0 || r.IntN(2) == 0 {
			continue
		}
		fault := p.Schedule[r.IntN(len(p.Schedule))]
		p.Reassignments[i].At = min(fault.At+millis(between(r, 100, 2500)), p.Phases.FaultsEnd())
	}
	slices.SortStableFunc(p.Reassignments, func(a, b Reassignment) int { return cmp.Compare(a.At, b.At) })
}

func addReassignments(r *rand.Rand, p *Plan) { reassign(r, p, p.Cluster.Topics) }

// reassignInternal also reassigns internal topics, so that new coordinators must finish the work of
// the old ones.
func reassignInternal(r *rand.Rand, p *Plan) {
	if internal := p.Cluster.Internal(); len(p.Reassignments) > 0 && len(internal) > 0 {
		reassign(r, p, internal)
	}
}

// reassign adds reassignments of the given topics throughout the fault phase.
func reassign(r *rand.Rand, p *Plan, topics []Topic) {
	if p.Cluster.Nodes < 2 {
		return
	}
	at := p.Phases.Calm
	for {
		at += millis(between(r, 200, int(reassignIntervalMax/time.Millisecond)))
		if at > p.Phases.FaultsEnd() || len(p.Reassignments) >= reassignmentsMax {
			return
		}
		t := topics[r.IntN(len(topics))]
		move := Reassignment{At: at, Topic: t.Name, Partition: r.IntN(t.Partitions)}
		least := max(2, p.Cluster.MinInsyncReplicas(t))
		nodes, factor, cancel := r.Perm(p.Cluster.Nodes), between(r, min(least, p.Cluster.Nodes), p.Cluster.Nodes), r.IntN(6) == 0
		if t.ReplicationFactor < 2 {
			// Do not move a partition's only replica: the schedule protects only its original node from
			// data loss.
			continue
		}
		if !cancel {
			for _, node := range nodes[:factor] {
				move.Replicas = append(move.Replicas, node+1)
			}
		}
		p.Reassignments = append(p.Reassignments, move)
	}
}

const (
	// uncleanSeeds is the fraction of seeds that try to add uncleanTopic. It is added only if the
	// faults that come with it cannot lose records of other topics.
	uncleanSeeds = 0.2
	// uncleanTopic loses records rather than waiting for a replica that has them
	// (unclean.leader.election.enable).
	uncleanTopic = "u0"
)

// generateUnclean adds to some plans a topic that allows unclean elections, with its own clients
// and with faults that cause such elections. Consumers must then detect that records they have read
// were truncated and replaced (KIP-320).
func generateUnclean(p *Plan) {
	r := Stream(p.Seed, "unclean")
	if r.Float64() >= uncleanSeeds || p.Cluster.Nodes < 3 || len(p.Schedule) == 0 {
		return
	}
	candidate := *p
	addUncleanTopic(r, &candidate)
	gen := &generator{r: r, cluster: &candidate.Cluster, end: p.Phases.FaultsEnd()}
	faults := gen.events(staleReplicaOnly(uncleanTopic), p.Phases.Calm, 3*time.Second, time.Second)
	candidate.Schedule = append(slices.Clone(p.Schedule), faults...)
	candidate.Schedule.sort()
	if slices.Equal(candidate.Promises().MayLoseAcksAll, []string{uncleanTopic}) && candidate.Validate() == nil {
		*p = candidate
	}
}

// addUncleanTopic adds uncleanTopic and its clients. It does not modify the plan's slices in place.
func addUncleanTopic(r *rand.Rand, p *Plan) {
	p.Cluster.Topics = append(slices.Clone(p.Cluster.Topics), Topic{
		Name: uncleanTopic, Partitions: 1, ReplicationFactor: 2,
		Config: map[string]string{"unclean.leader.election.enable": "true", "min.insync.replicas": "1"},
	})
	topics := []string{uncleanTopic}
	p.Producers = append(slices.Clone(p.Producers), Producer{
		Topics: topics, Acks: "all", Idempotent: true, BatchBytes: 1 << 14, RecordsPerSecond: 15, ValueBytes: 100, MaxInFlight: 5,
	})
	p.Consumers = slices.Clone(p.Consumers)
	for range 2 { // between two rare polls, the log can be truncated and grow past the consumer's position
		p.Consumers = append(p.Consumers, Consumer{Topics: topics, MaxBytes: 1 << 20, MaxWait: millis(300), Pause: millis(between(r, 2000, 4000))})
	}
}

// staleReplicaOnly returns a fault family that leaves only a stale replica running for partition 0
// of a two-replica topic. The leader stops, and the other replica takes over and accepts writes
// alone. That replica crashes just before the former leader returns.
func staleReplicaOnly(topic string) family {
	return family{name: "abandoned", probability: 1, serial: true, generate: func(gen *generator) []Fault {
		leader := LeaderOf(topic, 0)
		away := Fault{At: gen.at, For: millis(between(gen.r, 500, 1500)), Kind: Stop, Target: leader}
		return []Fault{away, {At: away.End() - millis(between(gen.r, 1, 100)), For: millis(between(gen.r, 4000, 7000)), Kind: Crash, Target: leader}}
	}}
}

const (
	// settingsSeeds is the fraction of seeds whose nodes have different settings.
	settingsSeeds = 0.2
	// settingsTopic does not set min.insync.replicas, so the nodes' settings apply.
	settingsTopic = "own0"
)

// generateNodeSettings gives the nodes of some plans different values of min.insync.replicas, and
// changes them node by node. It adds a topic that inherits the setting, a producer for it, and
// faults that leave only a stale replica of it running. No acknowledged record may be lost.
func generateNodeSettings(p *Plan) {
	r := Stream(p.Seed, "settings")
	if r.Float64() >= settingsSeeds || p.Cluster.Nodes < 3 || len(p.Schedule) == 0 {
		return
	}
	candidate := *p
	c := &candidate.Cluster
	c.Topics = append(slices.Clone(c.Topics), Topic{Name: settingsTopic, Partitions: 1, ReplicationFactor: 2})
	first, next := r.IntN(2), between(r, 1, 2)
	for i := range c.Nodes {
		insync := func(value int) map[string]string {
			return map[string]string{"min.insync.replicas": strconv.Itoa(value)}
		}
		c.Own = append(c.Own, OwnSettings{Node: i + 1, Config: insync(1 + (first+i)%2)})
		if r.IntN(3) > 0 {
			from := p.Phases.Calm + Duration(r.Int64N(int64(p.Phases.Faults)))
			c.Own = append(c.Own, OwnSettings{Node: i + 1, From: from, Config: insync(next)})
		}
	}
	candidate.Producers = append(slices.Clone(p.Producers), Producer{
		Topics: []string{settingsTopic}, Acks: "all", Idempotent: true, BatchBytes: 1 << 14, RecordsPerSecond: 15, ValueBytes: 100, MaxInFlight: 5,
	})
	gen := &generator{r: r, cluster: c, end: p.Phases.FaultsEnd()}
	candidate.Schedule = append(slices.Clone(p.Schedule), gen.events(staleReplicaOnly(settingsTopic), p.Phases.Calm, 3*time.Second, time.Second)...)
	candidate.Schedule.sort()
	if reflect.DeepEqual(candidate.Promises().MayLoseAcksAll, p.Promises().MayLoseAcksAll) && candidate.Validate() == nil {
		*p = candidate
	}
}
