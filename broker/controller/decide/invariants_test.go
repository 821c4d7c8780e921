package decide

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
	"odradek/broker/config"
	"odradek/broker/metadata"
)

// The test applies random events, and checks the partition invariants after each. For each
// partition, a model tracks the replicas that have every record below the high watermark. A replica
// leaves that set only if a record is committed without it, or it loses its log. The ISR and the
// ELR must always be subsets of that set. That is the guarantee of KIP-966: a clean election never
// loses a committed record.
//
// Each node, including the active controller, has a different min.insync.replicas in its
// configuration file, and leaders may act on outdated metadata.
func TestPartitionInvariantsHoldUnderRandomEvents(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &invariants{world: newWorld(), complete: map[string][]int32{}, heard: map[string]*metadata.Image{}}
		m.settings.Static = fileOf(4)
		m.decide(t, (*Plan).SettleOneValues)
		m.up(t, 1, 2, 3, 4)
		m.createOn(t, "a", 1, 2, 3)
		m.createOn(t, "b", 3, 1)
		m.createOn(t, "c", 2)
		for topic := range m.image.AllTopics() {
			name := topic.Name
			m.complete[name] = slices.Clone(topic.Partitions[0].ISR)
		}
		for range rapid.IntRange(1, 40).Draw(t, "events") {
			m.event(t)
		}
	})
}

type invariants struct {
	*world
	complete map[string][]int32 // up-to-date replicas of each topic's only partition
	// heard holds the metadata that each topic's leader has seen.
	heard map[string]*metadata.Image
}

// fileOf returns a node's static configuration.
func fileOf(node int32) map[string]string {
	return map[string]string{"min.insync.replicas": fmt.Sprint(node%3 + 1)}
}

func (m *invariants) event(t *rapid.T) {
	node := rapid.Int32Range(1, 4).Draw(t, "node")
	topic := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "topic")
	uncleanAsked := false
	before := m.image
	var what string
	switch what = rapid.SampledFrom([]string{"register", "heartbeat", "heartbeat", "fence", "shutdown", "lose", "find", "full", "room", "alter", "alter", "commit", "reassign", "cancel", "elect", "rebalance", "min", "cluster-min", "unclean", "succeed", "hear"}).Draw(t, "event"); what {
	case "register":
		how := rapid.SampledFrom([]restart{clean, unclean, newDisk}).Draw(t, "how")
		var code int16
		m.decide(t, func(p *Plan) { code = p.RegisterBroker(m.registration(node, how)).ErrorCode })
		if code == 0 && how != clean {
			for name := range m.complete {
				m.complete[name] = without(m.complete[name], []int32{node})
			}
		}
	case "heartbeat":
		m.decide(t, func(p *Plan) { p.Heartbeat(m.heartbeat(node)) })
	case "shutdown":
		req := m.heartbeat(node)
		req.WantShutdown = true
		m.decide(t, func(p *Plan) { p.Heartbeat(req) })
	case "room":
		delete(m.full, node)
	case "lose", "find", "full":
		var code int16
		m.decide(t, func(p *Plan) { code = p.AssignReplicasToDirs(m.assignment(node, topic, what)).ErrorCode })
		if p := m.image.Topic(topic).Partitions[0]; what == "lose" && code == 0 && slices.Contains(p.Replicas, node) {
			m.complete[topic] = without(m.complete[topic], []int32{node})
			if p.Leader == node {
				t.Fatalf("node %d still leads %s after its disk failed: %s", node, topic, describe(p))
			}
		}
	case "fence":
		m.decide(t, func(p *Plan) { p.Fence(node) })
	case "alter":
		m.alterISR(t, topic)
	case "commit":
		m.commitRecord(topic)
	case "reassign":
		m.reassign(t, topic, rapid.Permutation([]int32{1, 2, 3, 4}).Draw(t, "target")[:rapid.IntRange(1, 3).Draw(t, "factor")])
	case "cancel":
		m.reassign(t, topic, nil)
	case "elect":
		req := kmsg.NewPtrElectLeadersRequest()
		req.ElectionType = rapid.Int8Range(0, 1).Draw(t, "type")
		uncleanAsked = req.ElectionType == electionUnclean
		m.decide(t, func(p *Plan) { p.ElectLeaders(req) })
	case "rebalance":
		m.decide(t, func(p *Plan) { p.Rebalance() })
	case "min":
		value := fmt.Sprint(rapid.IntRange(1, 3).Draw(t, "min"))
		m.set(t, metadata.ConfigResource{Type: metadata.ResourceTopic, Name: topic}, "min.insync.replicas", value)
	case "cluster-min":
		m.set(t, metadata.ConfigResource{Type: metadata.ResourceBroker}, "min.insync.replicas", fmt.Sprint(rapid.IntRange(1, 3).Draw(t, "min")))
	case "succeed":
		m.settings.Static = fileOf(node)
	case "hear":
		m.heard[topic] = m.image
	case "unclean":
		m.set(t, metadata.ConfigResource{Type: metadata.ResourceTopic, Name: topic}, "unclean.leader.election.enable", fmt.Sprint(rapid.Bool().Draw(t, "enable")))
	}
	for topic := range m.image.AllTopics() {
		name := topic.Name
		m.complete[name] = slices.DeleteFunc(m.complete[name], func(node int32) bool {
			return !slices.Contains(topic.Partitions[0].Replicas, node) // its log is deleted
		})
		m.checkCopies(t, what, name, before.Topic(name).Partitions[0], topic.Partitions[0])
		m.check(t, what, name, before.Topic(name).Partitions[0], topic.Partitions[0], uncleanAsked)
	}
}

// reassign moves a partition. If unclean elections are enabled, a cancellation may lose records.
func (m *invariants) reassign(t *rapid.T, topic string, target []int32) {
	m.decide(t, func(p *Plan) { p.AlterPartitionReassignments(reassignment(topic, target, true)) })
}

func (m *invariants) set(t *rapid.T, resource metadata.ConfigResource, key, value string) {
	m.decide(t, func(p *Plan) {
		if r := p.IncrementalAlterConfigs(setConfig(resource, key, value)).Resources[0]; r.ErrorCode != 0 {
			t.Fatalf("IncrementalAlterConfigs = %+v, want success", r)
		}
	})
}

// alterISR acts as the leader: it drops random followers, and adds others as having caught up.
func (m *invariants) alterISR(t *rapid.T, topic string) {
	partition := m.image.Topic(topic).Partitions[0]
	if partition.Leader == metadata.NoLeader {
		return
	}
	isr := []int32{partition.Leader}
	for _, node := range partition.Replicas {
		if node != partition.Leader && rapid.Bool().Draw(t, "member") {
			isr = append(isr, node)
		}
	}
	var code int16
	m.decide(t, func(p *Plan) {
		code = p.AlterPartition(m.alter(partition.Leader, topic, isr...)).Topics[0].Partitions[0].ErrorCode
	})
	// NEW_LEADER_ELECTED means that the change completed a reassignment that removed the leader.
	if code == 0 || code == kerr.NewLeaderElected.Code {
		for _, node := range isr {
			m.complete[topic] = append(without(m.complete[topic], []int32{node}), node)
		}
	}
}

// commitRecord advances the high watermark if the leader's view of the configs allows it. Replicas
// outside the ISR then lack the record. Even a lagging leader knows the partition's current state,
// or its requests and those of its followers would be rejected.
func (m *invariants) commitRecord(topic string) {
	partition := m.image.Topic(topic).Partitions[0]
	heard := m.heard[topic]
	if heard == nil || !heard.Topic(topic).Partitions[0].Equal(partition) {
		heard = m.image
		m.heard[topic] = heard
	}
	layers := config.Layers{Cluster: heard.Config(metadata.ConfigResource{Type: metadata.ResourceBroker}), Static: fileOf(partition.Leader)}
	minISR := int(layers.Topic(heard.TopicConfig(topic)).MinInsyncReplicas)
	if partition.Leader != metadata.NoLeader && len(partition.ISR) >= min(minISR, len(partition.Replicas)) {
		m.complete[topic] = slices.Clone(partition.ISR)
	}
}

// checkCopies verifies that a change keeps min.insync.replicas copies of the committed records, or
// as many as there were before.
func (m *invariants) checkCopies(t *rapid.T, what, name string, old, p *metadata.Partition) {
	before := slices.Concat(old.ISR, old.ELR)
	if what == "register" || what == "lose" || p.Leader != metadata.NoLeader && !slices.Contains(m.complete[name], p.Leader) {
		return // a log was lost, or an unclean election discarded records
	}
	want := min(len(before), int(NewPlan(m.image, m.settings, m.random).topicConfig(name).MinInsyncReplicas), len(p.Replicas))
	if len(m.complete[name]) < want {
		t.Fatalf("after %s, %s: %d complete copies of %d, wanted %d: %s", what, name, len(m.complete[name]), len(before), want, describe(p))
	}
}

func (m *invariants) check(t *rapid.T, what, name string, old, p *metadata.Partition, uncleanAsked bool) {
	settings := NewPlan(m.image, m.settings, m.random).topicConfig(name)
	fail := func(why string) {
		t.Fatalf("after %s, %s: %s\nwas %s\nis  %s\ncomplete %v", what, name, why, describe(old), describe(p), m.complete[name])
	}
	if p.Leader != old.Leader && p.Leader != metadata.NoLeader && !slices.Contains(old.ISR, p.Leader) && !slices.Contains(old.ELR, p.Leader) {
		// these events may have emptied the ELR
		lastKnown := old.LastKnownLeader == p.Leader && len(old.ISR) == 0 && (len(old.ELR) == 0 || what == "register" || what == "lose")
		ended := what == "alter" && old.Reassigning() && slices.Contains(m.complete[name], p.Leader)
		if !ended && !uncleanAsked && !settings.UncleanLeaderElection && !lastKnown {
			fail("an unclean election happened without being enabled or requested")
		}
		if !ended {
			m.complete[name] = []int32{p.Leader} // records are knowingly lost
		}
	}
	switch {
	case !isDistinctSubset(p.ISR, p.Replicas) || !isDistinctSubset(p.ELR, p.Replicas):
		fail("the ISR or ELR is not a subset of the replicas")
	case !isDistinctSubset(p.Adding, p.Replicas) || !isDistinctSubset(p.Removing, p.Replicas) || slices.ContainsFunc(p.Adding, func(n int32) bool { return slices.Contains(p.Removing, n) }):
		fail("Adding and Removing are not disjoint subsets of the replicas")
	case !isDistinctSubset(p.Replicas, p.Replicas):
		fail("a replica is listed twice")
	case p.Reassigning() && len(without(p.ISR, p.Removing)) >= min(int(settings.MinInsyncReplicas), len(p.Replicas)-len(p.Removing)) && !lacks(p.ISR, p.Adding):
		fail("the reassignment could have completed, but has not")
	case slices.ContainsFunc(p.ELR, func(n int32) bool { return slices.Contains(p.ISR, n) }):
		fail("ISR and ELR overlap")
	case p.Leader != metadata.NoLeader && !slices.Contains(p.ISR, p.Leader):
		fail("the leader is not in the ISR")
	case p.Leader != metadata.NoLeader && !m.image.Active(p.Leader):
		fail("the leader is not active")
	case slices.ContainsFunc(p.ISR, func(n int32) bool { return !m.image.Alive(n) }):
		fail("a fenced node is in the ISR")
	case len(p.ELR) > 0 && len(p.ISR) >= min(int(settings.MinInsyncReplicas), len(p.Replicas)):
		fail("the ELR is not empty although the ISR has min.insync.replicas members")
	case p.LastKnownLeader != metadata.NoLeader && (p.Leader != metadata.NoLeader || len(p.ISR) > 0):
		fail("a last known leader is set although there is a leader or an ISR")
	case p.LeaderEpoch < old.LeaderEpoch || p.PartitionEpoch < old.PartitionEpoch:
		fail("an epoch decreased")
	case p.Leader != old.Leader && p.LeaderEpoch == old.LeaderEpoch:
		fail("the leader changed without a new leader epoch")
	case !p.Equal(old) && p.PartitionEpoch == old.PartitionEpoch:
		fail("the state changed without a new partition epoch")
	case slices.ContainsFunc(slices.Concat(p.ISR, p.ELR), func(n int32) bool { return !slices.Contains(m.complete[name], n) }):
		fail("a member of ISR or ELR lacks committed records")
	}
	if p.Leader == metadata.NoLeader && slices.ContainsFunc(slices.Concat(p.ISR, p.ELR), m.image.Active) {
		fail("there is no leader although an ISR or ELR member is active")
	}
}

// Replicas must be distinct, leaders must be active and evenly spread, and every rack must be used
// before one is repeated.
func TestPlacementSpreadsLeadersAndRacks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		image := metadata.NewImage()
		racks := rapid.IntRange(1, 4).Draw(t, "racks")
		for id := range int32(rapid.IntRange(1, 8).Draw(t, "nodes")) {
			image.Brokers[id] = &metadata.Broker{ID: id, Rack: fmt.Sprint(rapid.IntRange(0, racks-1).Draw(t, "rack")), Fenced: rapid.IntRange(0, 4).Draw(t, "fenced") == 0, Cordoned: rapid.IntRange(0, 4).Draw(t, "cordoned") == 0}
		}
		count, factor := rapid.IntRange(1, 30).Draw(t, "partitions"), rapid.IntRange(1, 9).Draw(t, "factor")
		assignments, f := place(image, count, factor, newWorld().random)
		var active []int32
		// cordoned nodes must not be used
		maps.DeleteFunc(image.Brokers, func(_ int32, b *metadata.Broker) bool { return b.Cordoned })
		for id := range image.Brokers {
			if image.Active(id) {
				active = append(active, id)
			}
		}
		if (f != nil) != (len(active) == 0 || factor > len(image.Brokers)) {
			t.Fatalf("place returned failure %v, want one exactly if there are too few usable nodes", f)
		}
		led := map[int32]int{}
		for _, replicas := range assignments {
			checkReplicas(t, image, replicas, active, factor)
			led[replicas[0]]++
		}
		if f == nil {
			counts := slices.Collect(maps.Values(led))
			if slices.Max(counts)-slices.Min(counts) > 1 || len(led) < min(count, len(active)) {
				t.Fatalf("leaderships per node = %v, want an even spread", led)
			}
		}
	})
}

func checkReplicas(t *rapid.T, image *metadata.Image, replicas, active []int32, factor int) {
	if len(replicas) != factor || !isDistinctSubset(replicas, slices.Collect(maps.Keys(image.Brokers))) || !image.Active(replicas[0]) {
		t.Fatalf("replicas = %v, want %d distinct nodes with an active leader", replicas, factor)
	}
	usedActive, racksUsed, racksActive := 0, map[string]bool{}, map[string]bool{}
	for _, id := range replicas {
		if image.Active(id) {
			usedActive++
			racksUsed[image.Brokers[id].Rack] = true
		}
	}
	for _, id := range active {
		racksActive[image.Brokers[id].Rack] = true
	}
	if usedActive < min(factor, len(active)) || len(racksUsed) < min(factor, len(racksActive)) {
		t.Fatalf("%v uses %d active nodes of %v on %d racks of %d", replicas, usedActive, active, len(racksUsed), len(racksActive))
	}
}
