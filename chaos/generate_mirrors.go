package chaos

import (
	"math/rand/v2"
	"slices"
)

// mirrorSeeds is the fraction of seeds with a mirror.
const mirrorSeeds = 0.2

func generateMirrors(r *rand.Rand, p *Plan) {
	if r.Float64() < mirrorSeeds {
		addMirror(r, p)
	}
}

// addMirror mirrors a random topic, unless that topic may lose records: the mirror would then hold
// records that its source lacks.
func addMirror(r *rand.Rand, p *Plan) {
	from := p.Cluster.Topics[r.IntN(len(p.Cluster.Topics))].Name
	if slices.Contains(p.Promises().MayLoseAcksAll, from) {
		return
	}
	p.Mirrors = append(p.Mirrors, Mirror{
		From: from, To: from + "-mirror", Copiers: between(r, 1, 2), PartBytes: 1 << between(r, 8, 16),
		Stay: millis(weighted(r, []option[int]{{0, 30}, {4000, 40}, {12000, 30}})), Away: millis(between(r, 0, 2000)),
	})
}

// mirrorBytesMin is the minimum fetch size of a mirror's copier if clients have quotas, because
// each request may be throttled.
const mirrorBytesMin = 1 << 13

// fitMirrors keeps the mirrors' fetch size large enough to make progress under quotas. It also raises
// the quotas by the mirrors' writes, because all clients of a user share that user's quota.
func (p *Plan) fitMirrors() {
	if len(p.Cluster.Quotas) > 0 {
		for i := range p.Mirrors {
			p.Mirrors[i].PartBytes = max(p.Mirrors[i].PartBytes, mirrorBytesMin)
		}
	}
	for _, quota := range p.Cluster.Quotas {
		for key := range quota.Limits {
			quota.Limits[key] *= float64(1 + len(p.Mirrors))
		}
	}
}
