package chaos

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
)

// A plan with an app is valid, survives a round trip through its file, keeps the original
// guarantees, and kills every instance in most seeds.
func TestWithAppKeepsPlansValid(t *testing.T) {
	kills := 0
	for seed := range uint64(100) {
		p := WithApp(Draw(seed), 3, []string{"fixed"})
		if err := p.Validate(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if p.Cluster.Mechanism != "" {
			t.Errorf("seed %d: the program would have to authenticate", seed)
		}
		var file bytes.Buffer
		if err := WritePlan(&file, p); err != nil {
			t.Fatal(err)
		}
		if back, err := ReadPlan(&file); err != nil || !reflect.DeepEqual(back.App, p.App) {
			t.Fatalf("seed %d: the app changed in a round trip (error %v): got %+v", seed, err, back.App)
		}
		if before := Draw(seed); !p.Promises().Progress && before.Promises().Progress {
			t.Errorf("seed %d lost the progress guarantee", seed)
		}
		down := map[int]Duration{}
		for _, k := range p.App.Kills {
			if k.At < down[k.Instance] {
				t.Fatalf("seed %d: %s hits an instance that is already down", seed, k)
			}
			down[k.Instance] = k.End()
		}
		kills += len(p.App.Kills)
	}
	if kills < 500 {
		t.Errorf("got %d kills in 100 seeds, want at least 500", kills)
	}
	p := WithApp(Draw(1), 2, nil)
	p.App.Kills = []Kill{{At: p.Phases.Calm, For: seconds(1), Instance: 3}}
	if p.Validate() == nil {
		t.Error("a kill of an unknown instance was accepted")
	}
}

// A correct program must not fail because of what was generated for the built-in clients.
func TestAppPlansHaveNoClientsOrUnusualLimits(t *testing.T) {
	graceful := 0
	for seed := range uint64(100) {
		p := WithAppOf(DrawForApp(seed, RunDefault), App{Instances: 2, Unmodified: true})
		if err := p.Validate(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if c := p.Cluster; p.members()+len(c.Quotas) > 0 || c.Config[requestMaxKey]+c.Config["transactional.id.expiration.ms"] != "" {
			t.Errorf("seed %d: got %d members and the cluster %+v, want no members, quotas or small limits", seed, p.members(), c)
		}
		if p.mayLoseAcksAll(AppTopic{Name: "orders", Partitions: 1}.On(&p.Cluster)) {
			t.Errorf("seed %d: the faults may lose the app's acknowledged records", seed)
		}
		for _, f := range p.Schedule {
			if f.Kind == BitRot || f.Kind == Decay {
				t.Errorf("seed %d: the fault %s can corrupt what the app fetches", seed, f)
			}
		}
		for _, k := range p.App.Kills {
			if k.Graceful {
				graceful++
			}
		}
	}
	if graceful < 50 {
		t.Errorf("got %d graceful stops in 100 seeds, want at least 50", graceful)
	}
}

func TestPlansOfServicesTargetOnlyTheirTopicsAndInstances(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(100) {
		base := DrawUnfocused(seed, RunDefault)
		p := WithAppOf(base, App{
			Services: []Service{{Name: "billing", Instances: 2, Unmodified: true}, {Name: "ledger", Instances: 1}},
			Topics:   []AppTopic{{Name: "payments", Partitions: 2, Config: map[string]string{"min.insync.replicas": "2"}}},
			Inputs:   []Input{DefaultInput("orders")},
		})
		if err := p.Validate(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if len(p.Cluster.Topics) > 0 || len(p.App.Topics) != 2 || len(p.Schedule) != len(base.Schedule) {
			t.Fatalf("seed %d: got the topics %v and %v with %d faults, want only the app's two, with %d faults",
				seed, p.Cluster.Topics, p.App.Topics, len(p.Schedule), len(base.Schedule))
		}
		if promises := p.Promises(); len(promises.MayLoseAcksAll) > 0 || base.Promises().Progress && !promises.Progress {
			t.Errorf("seed %d: got the promises %+v, want progress and no loss", seed, promises)
		}
		for _, f := range p.Schedule {
			seen[string(f.Target)] = true
		}
		for _, f := range p.App.NetworkFaults {
			seen[string(f.Kind)], seen[f.Peer] = true, true
		}
		for _, k := range p.App.Kills {
			seen[k.Kind()+" "+k.Target()] = true
		}
	}
	for _, want := range []string{
		"leader/orders/2", "leader/payments/0", "partition", "cut-in", "cut-out", "delay", "reset", "all", "brokers", "node-2", "ledger", "billing-2",
		"kill ledger-1", "stop billing-2", "power-loss billing-1",
	} {
		if !seen[want] {
			t.Errorf("no fault in 100 seeds has %q", want)
		}
	}
}

func TestNetworkFaultsAffectOnlyTheirLinks(t *testing.T) {
	machines := []string{"a-1", "a-2", "b-1", "b-2", "node-1", "node-2"}
	for _, c := range []struct {
		kind       NetworkFaultKind
		peer, want string
	}{
		{NetworkPartition, "b-2", "a-1>b-2 b-2>a-1"},
		{NetworkDelay, "a", "a-1>a-2 a-2>a-1"},
		{NetworkCutOut, "b", "a-1>b-1 a-1>b-2"},
		{NetworkCutIn, PeerBrokers, "node-1>a-1 node-2>a-1"},
		{NetworkReset, "node-2", "a-1>node-2 node-2>a-1"},
		{NetworkCutOut, PeerAll, "a-1>a-2 a-1>b-1 a-1>b-2 a-1>node-1 a-1>node-2"},
	} {
		f := NetworkFault{Kind: c.kind, Instance: "a-1", Peer: c.peer}
		var links []string
		for _, from := range machines {
			for _, to := range machines {
				if f.Affects(from, to) {
					links = append(links, from+">"+to)
				}
			}
		}
		if got := strings.Join(links, " "); got != c.want {
			t.Errorf("%s: got the links %s, want %s", f.Effect(), got, c.want)
		}
	}
}

func TestAppKeepsTheRolesThatAPlanNames(t *testing.T) {
	p := basePlan()
	for _, target := range []Selector{"leader/t0/1", "first-leader/t0/1"} {
		p.Schedule = append(p.Schedule, Fault{At: seconds(6), Kind: Reset, Target: target})
	}
	for p.Seed = range uint64(5) {
		if got := retargetLeaders(&p, []AppTopic{{Name: "t0", Partitions: 6}}); got[0].Target != "leader/t0/1" || got[1].Target != "first-leader/t0/1" {
			t.Errorf("got %v for an app with the topic t0, want the same targets", got)
		}
		if got := retargetLeaders(&p, []AppTopic{{Name: "orders", Partitions: 6}}); got[1].Target != firstPrefix+got[0].Target {
			t.Errorf("got %v for an app with another topic, want the leader and the first leader of one partition", got)
		}
	}
}
