package chaos

import (
	"slices"
	"testing"
)

func TestAQuarterOfThePlansUseTheDefaults(t *testing.T) {
	const seeds = 400
	defaults, planned := 0, 0
	for seed := range uint64(seeds) {
		p := Draw(seed + 1)
		if !p.setsTimeouts() && p.Cluster.Age == nil && !slices.ContainsFunc(p.Cluster.Topics, func(t Topic) bool {
			return t.ReplicationFactor != 3 || p.Cluster.MinInsyncReplicas(t) != 2 || p.ElectsUncleanly(t.Name)
		}) {
			defaults++
		}
		if p.OnlyMaintains() && len(p.Operations) > 0 {
			planned++
		}
	}
	t.Logf("%d of %d plans use the defaults, and %d have only planned maintenance", defaults, seeds, planned)
	if defaults < seeds/4 || planned == 0 {
		t.Error("want at least a quarter with the defaults, and some with planned maintenance")
	}
}
