package chaos

import (
	"math/rand/v2"
	"time"
)

// generateRestore generates a plan that ends with the loss of all nodes, and a restore from the store.
func generateRestore(seed uint64, total time.Duration) Plan {
	f := focus{
		name: "restore", add: focusRestore, points: tierBuggifyPoints, probes: []string{"manifest-saved", "manifest-committed"},
		families: longLivedFamilies(),
	}
	p, r := f.generate(seed, total), Stream(seed, "restore")
	p.generateStoreFaults()
	p.Phases.Heal, p.Phases.Read = p.Phases.Heal+p.Phases.Read, 0
	p.Restore = &ClusterRestore{
		BackupAt:      p.Phases.FaultsEnd() - millis(between(r, 0, 10_000)),
		Interruptions: between(r, 0, 3), LostPercent: weighted(r, []option[int]{{0, 50}, {15, 50}}),
	}
	return p
}

// focusRestore tiers all topics, and adds transactions and a group for the restore to bring back.
func focusRestore(r *rand.Rand, p *Plan) {
	for i := range p.Producers {
		p.Producers[i].RecordsPerSecond *= focusRate // The run has a second cluster.
	}
	addGroup(r, p)
	addTransactors(r, p)
	p.Cluster.ObjectStore = true
	p.Cluster.generateTierSettings(r)
	for i := range p.Cluster.Topics {
		p.tier(r, &p.Cluster.Topics[i])
	}
}
