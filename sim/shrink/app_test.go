package shrink

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"odradek/chaos"
)

func TestShrinkKeepsTheServicesAndOnlyTheirNecessaryFaults(t *testing.T) {
	breaks := func(p chaos.Plan) bool {
		return p.App.Inputs[0].Count >= 20 && slices.ContainsFunc(p.App.Kills, func(k chaos.Kill) bool { return k.Service == "billing" && k.PowerLoss }) &&
			slices.ContainsFunc(p.App.NetworkFaults, func(f chaos.NetworkFault) bool { return f.Peer == "ledger" })
	}
	var plan chaos.Plan
	for seed := uint64(1); plan.App == nil || !breaks(plan); seed++ {
		plan = chaos.WithAppOf(chaos.DrawUnfocused(seed, chaos.RunDefault), chaos.App{
			Services: []chaos.Service{{Name: "billing", Instances: 2, Unmodified: true}, {Name: "ledger", Instances: 1, Unmodified: true}},
			Inputs:   []chaos.Input{chaos.DefaultInput("orders")},
		})
	}
	outcome := search(t, &world{breaks: breaks}, plan, 2)
	if words := strings.Join(outcome.Words(&plan), "\n"); !strings.Contains(words, " to 2 faults, ") || strings.Contains(words, "without a fault") {
		t.Errorf("got the summary\n%s\nwant one that counts the two faults of the app", words)
	}
	got := outcome.Plan
	if app := got.App; len(got.Schedule) != 0 || len(app.Kills) != 1 || len(app.NetworkFaults) != 1 || app.Inputs[0].Count != 25 || len(app.AllInstances()) != 3 {
		t.Errorf("got the faults %v and the app %+v, want one power loss, one network fault, 25 records and all instances", got.Schedule, app)
	}
	if plan.App.Inputs[0].Count != 100 {
		t.Error("the search changed the original plan")
	}
}

func TestFewerNodesKeepTheSettingsOfAnApp(t *testing.T) {
	config := map[string]string{"min.insync.replicas": "1", "offsets.topic.replication.factor": "3"}
	got := fewerNodes(chaos.Plan{App: &chaos.App{}, Cluster: chaos.Cluster{Nodes: 3, Config: config}})[1].Cluster.Config
	if want := map[string]string{"min.insync.replicas": "1", "offsets.topic.replication.factor": "2"}; !maps.Equal(got, want) {
		t.Errorf("got %v for two nodes, want %v", got, want)
	}
}
