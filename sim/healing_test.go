package sim

import (
	"strings"
	"testing"

	"odradek/chaos"
)

func TestUnopenableLogIsFetchedAgain(t *testing.T) {
	plan := smallPlan(fault(chaos.Crash, 1, chaos.Node(2), chaos.Params{}))
	plan.Phases.Faults = seconds(12)
	o := observe(t, plan)
	o.at(struck+0.5, func() {
		if err := o.brokers[1].Disk().Mkdir("/data/t0-0/00000000000000099999.log"); err != nil {
			t.Error(err)
		}
	})
	o.pass()
	if !strings.Contains(o.log.String(), "fetching it again from the leader") {
		t.Error("the node did not replace its log")
	}
}
