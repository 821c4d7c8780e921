package oracle

import (
	"testing"
	"time"

	"odradek/chaos"
)

func TestOldAddressesExcuseOnlySlowProducers(t *testing.T) {
	const second = chaos.Duration(time.Second)
	unwritten := Item{Check: "no-progress", Subject: "topic t"}
	for name, test := range map[string]struct {
		kind     chaos.Kind
		at       chaos.Duration
		backoffs []chaos.Duration
		item     Item
		want     bool
	}{
		"slow producer":   {chaos.Readdress, 34 * second, []chaos.Duration{2 * second}, unwritten, true},
		"early change":    {chaos.Readdress, 20 * second, []chaos.Duration{2 * second}, unwritten, false},
		"short backoff":   {chaos.Readdress, 34 * second, []chaos.Duration{second}, unwritten, false},
		"default backoff": {chaos.Readdress, 39 * second, []chaos.Duration{2 * second, 0}, unwritten, false},
		"same addresses":  {chaos.Crash, 34 * second, []chaos.Duration{2 * second}, unwritten, false},
		"stuck client":    {chaos.Readdress, 34 * second, []chaos.Duration{2 * second}, Item{Check: "no-progress", Subject: "consumer-1"}, false},
	} {
		plan := &chaos.Plan{
			Phases:   chaos.Phases{Calm: 5 * second, Faults: 35 * second, Heal: 10 * second},
			Cluster:  chaos.Cluster{Nodes: 6},
			Schedule: chaos.Schedule{{At: test.at, For: second, Kind: test.kind}},
		}
		for _, backoff := range test.backoffs {
			plan.Producers = append(plan.Producers, chaos.Producer{Topics: []string{"t"}, Backoff: backoff})
		}
		if got := SeeksOldAddresses(plan, test.item); got != test.want {
			t.Errorf("%s: excused: %t, want %t", name, got, test.want)
		}
	}
}
