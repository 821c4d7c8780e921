package workload_test

import (
	"testing"

	"odradek/chaos"
	"odradek/chaos/workload"
	"odradek/linearizability/history"
)

func TestUnwrittenFindsTopicsWithoutAcknowledgements(t *testing.T) {
	seconds := func(s float64) chaos.Duration { return chaos.Duration(s * 1e9) }
	// The heal phase lasts from 5s to 8s, so sends count from 6.5s on. The second topic has no
	// producer.
	plan := chaos.Plan{
		Phases:    chaos.Phases{Calm: seconds(2), Faults: seconds(3), Heal: seconds(3), Read: seconds(2)},
		Cluster:   chaos.Cluster{Nodes: 1, Topics: []chaos.Topic{{Name: "t0", Partitions: 1, ReplicationFactor: 1}, {Name: "quiet", Partitions: 1, ReplicationFactor: 1}}},
		Producers: []chaos.Producer{{Topics: []string{"t0"}, Acks: "all"}},
	}
	send := func(at float64, outcome history.Type, acks history.Acks) history.SendOp {
		return history.SendOp{Process: "producer-1", Done: int64(seconds(at)), Asked: history.Partition{Topic: "t0"}, Invoked: int64(seconds(at)), Outcome: outcome, Ended: true, Acks: acks}
	}
	open := send(7.1, history.Info, history.AcksAll)
	open.Ended = false
	for _, c := range []struct {
		name  string
		sends []history.SendOp
		rate  float64
		found bool
	}{
		{"acknowledged", []history.SendOp{send(7, history.Info, -1), send(7.5, history.OK, -1)}, 30, false},
		{"acknowledged by the leader", []history.SendOp{send(7.5, history.OK, 1)}, 30, false},
		{"too early to count", []history.SendOp{send(6, history.OK, -1)}, 30, true},
		{"unknown only", []history.SendOp{send(7, history.Info, -1)}, 30, true},
		{"only acks=0", []history.SendOp{send(7, history.OK, 0)}, 30, true},
		{"one never completes", []history.SendOp{send(7, history.OK, -1), open}, 30, true},
		{"nothing sent", nil, 30, true},
		{"nothing expected", nil, 0.1, false},
	} {
		plan.Producers[0].RecordsPerSecond = c.rate
		if found := workload.Unwritten(&plan, &history.Table{Sends: c.sends}); (found != nil) != c.found {
			t.Errorf("%s: got %q, want a violation: %v", c.name, found, c.found)
		}
	}
	plan.Producers[0].RecordsPerSecond = 30
	plan.Cluster.Quotas = []chaos.Quota{{Limits: map[string]float64{"producer_byte_rate": 100}}}
	for done, want := range map[float64]bool{7: false, 6: true} {
		backlog := send(4, history.OK, -1)
		backlog.Done = int64(seconds(done))
		if found := workload.Unwritten(&plan, &history.Table{Sends: []history.SendOp{backlog, open}}); (found != nil) != want {
			t.Errorf("a throttled backlog that last advanced at %gs: got %q, want a violation: %v", done, found, want)
		}
	}
	plan.Producers[0].Acks, plan.Producers[0].RecordsPerSecond = "0", 30
	if found := workload.Unwritten(&plan, &history.Table{}); found != nil {
		t.Errorf("got %q, want no violation with only acks=0", found)
	}
}
