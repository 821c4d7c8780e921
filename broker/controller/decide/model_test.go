package decide

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"odradek/broker/metadata"
	"odradek/broker/protocol/logreport"
)

// The test runs random events, including arbitrary log reports, with all assertions enabled. So every
// partition change is compared with partitionModel, and every response with its records.
func TestDecisionsAgreeWithTheModel(t *testing.T) {
	elections := map[string]int{}
	rapid.Check(t, func(t *rapid.T) {
		m := &modelWorld{world: newWorld(), logs: map[int32]*ReplicaLog{}}
		m.settings.Static = map[string]string{minInsync: fmt.Sprint(rapid.IntRange(1, 3).Draw(t, "min"))}
		m.settings.RecoveryTimeout, m.settings.UncleanRecoveryTimeout = time.Second, 3*time.Second
		m.settings.EmptyLeaderElection = rapid.Bool().Draw(t, "electsEmpty")
		m.settings.Logs = func(node int32, _ metadata.UUID, _ int32) *ReplicaLog { return m.logs[node] }
		for node := int32(1); node <= 4; node++ {
			m.restart(t, node, clean)
		}
		m.createOn(t, "t", 1, 2, 3)
		for range 150 {
			old := m.partition()
			m.event(t)
			switch leader := m.partition().Leader; {
			case leader == old.Leader || leader == metadata.NoLeader:
			case slices.Contains(old.ISR, leader):
				elections["from the ISR"]++
			case slices.Contains(old.ELR, leader):
				elections["from the ELR"]++
			case leader == old.LastKnownLeader:
				elections["of the last known leader"]++
			default:
				elections["of another replica"]++
			}
		}
	})
	if len(elections) < 4 {
		t.Errorf("elections = %v, want all four kinds", elections)
	}
}

// modelWorld is a world with one topic, t, whose replicas report their logs.
type modelWorld struct {
	*world
	logs map[int32]*ReplicaLog
}

func (m *modelWorld) partition() *metadata.Partition { return m.image.Topic("t").Partitions[0] }

func (m *modelWorld) request(t *rapid.T, req kmsg.Request) {
	m.decide(t, func(p *Plan) {
		if _, err := p.Decide(req); err != nil {
			t.Fatal(err)
		}
	})
}

// restart registers a new process of a node, and unfences it.
func (m *modelWorld) restart(t *rapid.T, node int32, how restart) {
	req := m.registration(node, how)
	if rapid.Bool().Draw(t, "crashed") {
		req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{Name: metadata.UnverifiedLogs})
	}
	m.request(t, req)
	m.request(t, m.heartbeat(node))
}

func (m *modelWorld) event(t *rapid.T) {
	node, topic := rapid.Int32Range(1, 4).Draw(t, "node"), m.image.Topic("t")
	resource := metadata.ConfigResource{Type: metadata.ResourceTopic, Name: "t"}
	events := []string{
		"report", "report", "report", "heartbeat", "heartbeat", "fence", "fence", "alter", "alter", "restart", "shutdown", "unregister",
		"lose", "find", "full", "room", "reassign", "cancel", "elect", "rebalance", "min", "unclean", "elr", "distrust",
	}
	// rapid favors small numbers, which the multiplication spreads over all events.
	switch what := events[rapid.Uint32().Draw(t, "event")*2654435761>>8%uint32(len(events))]; what {
	case "report":
		for _, replica := range m.partition().Replicas {
			if m.partition().Leader == metadata.NoLeader && rapid.IntRange(0, 3).Draw(t, "silent") < 3 {
				m.logs[replica] = drawReplicaLog(t, m.partition())
			}
		}
		m.decide(t, func(p *Plan) { p.Recover(topic.ID, 0) })
	case "heartbeat", "shutdown":
		req := m.heartbeat(node)
		req.WantShutdown = what == "shutdown"
		m.request(t, req)
	case "fence":
		m.decide(t, func(p *Plan) { p.Fence(node) })
	case "alter":
		if p := m.partition(); p.Leader != metadata.NoLeader {
			isr := slices.DeleteFunc(slices.Clone(p.Replicas), func(n int32) bool { return n != p.Leader && rapid.IntRange(0, 3).Draw(t, "lags") == 3 })
			m.request(t, m.alter(p.Leader, "t", isr...))
		}
	case "restart":
		m.restart(t, node, rapid.SampledFrom([]restart{clean, unclean, newDisk}).Draw(t, "how"))
	case "unregister":
		m.request(t, &kmsg.UnregisterBrokerRequest{BrokerID: node})
		if rapid.Bool().Draw(t, "returns") {
			m.restart(t, node, unclean)
		}
	case "lose", "find", "full":
		m.request(t, m.assignment(node, "t", what))
	case "room":
		clear(m.full)
	case "reassign":
		m.request(t, reassignment("t", rapid.Permutation([]int32{1, 2, 3, 4}).Draw(t, "target")[rapid.IntRange(1, 3).Draw(t, "omitted"):], true))
	case "cancel":
		m.request(t, reassignment("t", nil, true))
	case "elect":
		m.request(t, &kmsg.ElectLeadersRequest{ElectionType: rapid.Int8Range(0, 1).Draw(t, "type")})
	case "rebalance":
		m.decide(t, func(p *Plan) { p.Rebalance() })
	case "min":
		m.request(t, setConfig(resource, minInsync, fmt.Sprint(rapid.IntRange(1, 3).Draw(t, "min"))))
	case "unclean":
		m.request(t, setConfig(resource, "unclean.leader.election.enable", fmt.Sprint(rapid.IntRange(0, 2).Draw(t, "enable") == 2)))
	case "elr":
		if rapid.IntRange(0, 3).Draw(t, "disable") == 3 {
			m.request(t, featureUpdate(metadata.EligibleLeaderReplicas, 0, safeDowngrade))
		} else {
			m.request(t, featureUpdate(metadata.EligibleLeaderReplicas, 1, upgrade))
		}
	case "distrust":
		m.decide(t, (*Plan).DistrustISRs)
	}
}

// drawReplicaLog generates a report of a short log with up to two leader epochs.
func drawReplicaLog(t *rapid.T, p *metadata.Partition) *ReplicaLog {
	r := logreport.Report{
		LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, EndOffset: rapid.Int64Range(0, 4).Draw(t, "end"),
		Current: rapid.IntRange(0, 4).Draw(t, "current") == 4, Partial: rapid.IntRange(0, 6).Draw(t, "partial") == 6,
		Repairable: rapid.Bool().Draw(t, "repairable"), UnknownHistory: rapid.IntRange(0, 3).Draw(t, "unknown") == 3,
		Substitute: rapid.IntRange(0, 3).Draw(t, "substitute") == 3, Restarted: rapid.Bool().Draw(t, "restarted"),
	}
	r.HighWatermark = rapid.Int64Range(0, r.EndOffset).Draw(t, "highWatermark")
	r.LatestEpoch = rapid.SampledFrom([]int32{0, 1, 2, p.LeaderEpoch + 5}).Draw(t, "epoch")
	if r.EndOffset > 0 {
		r.Epochs = []logreport.Epoch{{Epoch: r.LatestEpoch, StartOffset: rapid.Int64Range(0, r.EndOffset-1).Draw(t, "epochStart")}, {}}
	}
	return &ReplicaLog{Report: r, Age: time.Duration(rapid.IntRange(0, 3).Draw(t, "age")) * time.Second}
}
