package decide

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
)

func TestNodeInMaintenanceLeadsOnlyAsALastResort(t *testing.T) {
	w := newWorld()
	w.up(t, 1, 2, 3)
	w.createOn(t, "t", 1, 2, 3)
	for _, step := range []struct {
		what   string
		decide func(p *Plan)
		leader int32
	}{
		{"the start", func(p *Plan) { p.setNodes(config.MaintenanceNodes, []int32{1}); p.Vacate() }, 2},
		{"the leader balance", func(p *Plan) { p.Rebalance() }, 2},
		{"a preferred election", func(p *Plan) { p.ElectLeaders(kmsg.NewPtrElectLeadersRequest()) }, 2},
		{"one failure", func(p *Plan) { p.Fence(2) }, 3},
		{"two failures", func(p *Plan) { p.Fence(3); p.Vacate() }, 1},
	} {
		w.decide(t, step.decide)
		if got := w.image.Topic("t").Partition(0); got.Leader != step.leader || !slices.Contains(got.ISR, 1) {
			t.Fatalf("after %s: got %s, want leader %d and node 1 in sync", step.what, describe(got), step.leader)
		}
	}
}

func TestNewPartitionsAvoidNodesInMaintenanceUnlessAllAre(t *testing.T) {
	for _, resting := range [][]int32{{1}, {1, 2}} {
		w := newWorld()
		w.up(t, 1, 2)
		w.decide(t, func(p *Plan) {
			p.setNodes(config.MaintenanceNodes, resting)
			p.CreateTopics(createRequest("t", 4, 1))
		})
		replicas, total := countReplicas(w.image)
		if want := 2 * (len(resting) - 1); replicas[1] != want || total != 4 {
			t.Errorf("with the nodes %v in maintenance, node 1 has %d of %d replicas, want %d of 4", resting, replicas[1], total, want)
		}
	}
}
