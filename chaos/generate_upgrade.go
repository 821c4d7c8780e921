package chaos

import (
	"slices"
	"time"
)

// WithVersions returns the plan for a cluster that starts with an older build, which the run must
// be given. The nodes are upgraded one at a time in the fault phase. Afterwards, one or all of them
// are temporarily downgraded, which is allowed until the upgrade is finalized.
func WithVersions(p Plan) Plan {
	gen := &generator{r: Stream(p.Seed, "faults/versions"), cluster: &p.Cluster, end: p.Phases.FaultsEnd()}
	p.Schedule = slices.Clone(p.Schedule)
	p.Side.Renewers = slices.Clone(p.Side.Renewers)
	for i := range p.Side.Renewers {
		p.Side.Renewers[i].Appends = false // Release 0.8.0 holds no producers.
	}
	upgraded := p.Phases.Calm
	for _, number := range gen.r.Perm(p.Cluster.Nodes) {
		upgraded = min(upgraded+millis(between(gen.r, 200, 3000)), gen.end)
		p.Schedule = append(p.Schedule, Fault{For: upgraded, Kind: OldVersion, Target: Node(number + 1)})
	}
	back := family{kind: OldVersion, probability: 1, serial: true}
	p.Schedule = append(p.Schedule, gen.events(back, upgraded, 2*time.Second, 2*lengthMax)...)
	return p
}
