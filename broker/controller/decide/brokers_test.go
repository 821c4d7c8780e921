package decide

import (
	"slices"
	"testing"
)

func TestNodesThatLeaveInOneBatchAreAllEligible(t *testing.T) {
	for name, c := range map[string]struct {
		between func(*world, *Plan)
		want    []int32
	}{
		"intact":       {func(*world, *Plan) {}, []int32{1, 2, 3}},
		"power loss":   {func(w *world, p *Plan) { p.RegisterBroker(w.registration(3, unclean)) }, []int32{1, 2}},
		"lost replica": {func(w *world, p *Plan) { p.AssignReplicasToDirs(w.assignment(3, "t", "lose")) }, []int32{1, 2}},
	} {
		w := newWorld()
		w.up(t, 1, 2, 3)
		w.createOn(t, "t", 1, 2, 3)
		w.decide(t, func(p *Plan) {
			p.Fence(3)
			c.between(w, p)
			p.Fence(2)
			p.Fence(1)
		})
		if got := w.image.Topic("t").Partition(0).ELR; !slices.Equal(got, c.want) {
			t.Errorf("%s: got the ELR %v, want %v", name, got, c.want)
		}
	}
}
