package check

import (
	"testing"

	"odradek/chaos"
	"odradek/sim/clock"
	"odradek/sim/host"
)

// With automatic balancing, a new node that gets no replicas is reported.
func TestNodesLeftEmpty(t *testing.T) {
	simulation := host.New(host.Config{})
	t.Cleanup(func() { simulation.Close() })
	var brokers []*host.Node
	for _, name := range []string{"node-1", "node-2", "node-3", "node-4"} {
		n, err := simulation.AddNode(host.NodeConfig{Name: name, IP: "10.0.0." + name[len("node-"):]})
		if err != nil {
			t.Fatal(err)
		}
		brokers = append(brokers, n)
	}
	delay := map[string]string{"replica.rebalance.delay.ms": "1000"}
	for _, test := range []struct {
		name   string
		config map[string]string
		gone   []chaos.NodeOperation
		manual []chaos.Reassignment
		wrong  int
	}{
		{"it balances itself", delay, nil, nil, 1},
		{"it doesn't", nil, nil, nil, 0},
		{"the empty one was removed", delay, []chaos.NodeOperation{{Do: chaos.DecommissionNode, Node: 4}}, nil, 0},
		{"an operator placed the replicas", delay, nil, []chaos.Reassignment{{Topic: "t", Replicas: []int{1, 2, 3}}}, 0},
	} {
		var found reported
		view := NewView(4, &found)
		for index := range int32(2) {
			view.Take("node-1", clock.Time(index), []byte(said(index, 0, 1, 0, 1, 2, 3)))
		}
		c := NewCluster(Cluster{Plan: &chaos.Plan{Cluster: chaos.Cluster{Nodes: 4, Config: test.config}, Operations: test.gone, Reassignments: test.manual}, Brokers: brokers, View: view, Report: &found})
		if found := c.emptyNodes(); len(found) != test.wrong {
			t.Errorf("%s: got violations %v, want %d", test.name, found, test.wrong)
		}
	}
}
