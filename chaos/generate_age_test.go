package chaos

import (
	"slices"
	"testing"
)

func TestSeedsHaveAgedClustersAndRestores(t *testing.T) {
	t.Parallel()
	seeds := map[string][]uint64{}
	for seed := uint64(1); seed <= 400; seed++ {
		p := Draw(seed)
		if err := p.Validate(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if kindOf(seed) == "expiry" || kindOf(seed) == "restore" {
			if promises := p.Promises(); len(promises.MayLoseAcksAll) > 0 || !promises.Progress && p.Restore == nil {
				t.Errorf("seed %d promises %+v, want progress and no loss", seed, promises)
			}
		}
		aged := p.Cluster.Age != nil
		for feature, has := range map[string]bool{
			"age": aged, "expiry": len(p.Side.Idlers) > 0, "a restore": p.Restore != nil, "an aged tier": aged && p.Cluster.ObjectStore,
			"churn":              aged && p.Activity.Has(ActRecreate) && p.Activity.Has(ActJoin),
			"high offsets":       slices.ContainsFunc(p.Cluster.Topics, func(t Topic) bool { return t.FirstOffset > 0 }),
			"wrapping sequences": slices.ContainsFunc(p.Producers, func(p Producer) bool { return p.FirstSequence > 0 }),
		} {
			found := seeds[feature]
			if has {
				found = append(found, seed)
			}
			seeds[feature] = found
		}
	}
	for feature, found := range seeds {
		t.Log(feature, found)
		if len(found) < 4 || len(found) > 160 {
			t.Errorf("%d of 400 seeds have %s, want 4 to 160", len(found), feature)
		}
	}
}
