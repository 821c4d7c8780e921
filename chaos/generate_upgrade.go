package chaos

import (
	"slices"
	"time"
)

// WithVersions returns the plan for a cluster that starts with the previous release, which the run must
// be given. The nodes are upgraded one at a time in the fault phase. Afterwards, one or all of them
// are temporarily downgraded, which is allowed until the upgrade is finalized.
func WithVersions(p Plan) Plan {
	p = p.clone()
	p.ResumeWithin, p.DiskBounds = 0, DiskBounds{} // They do not allow for restarts.
	for i := range p.Side.Renewers {
		p.Side.Renewers[i].Appends = false // Release 0.8.0 holds no producers.
	}
	p.Schedule = slices.DeleteFunc(p.Schedule, func(f Fault) bool { return f.Kind == DecaySnapshot }) // It allows no restarts either.
	gen := &generator{r: Stream(p.Seed, "faults/versions"), cluster: &p.Cluster, end: p.CoreStart()}
	upgraded := p.Phases.Calm
	for _, number := range gen.r.Perm(p.Cluster.Nodes) {
		upgraded = min(upgraded+millis(between(gen.r, 200, 3000)), gen.end)
		p.Schedule = append(p.Schedule, Fault{For: upgraded, Kind: OldVersion, Target: Node(number + 1)})
	}
	p.Schedule = slices.DeleteFunc(p.Schedule, func(f Fault) bool { return f.Kind.has(exclusive) && f.At < upgraded+quietTime })
	back := family{kind: OldVersion, probability: 1, serial: true}
	for _, f := range gen.events(back, upgraded, 2*time.Second, 2*lengthMax) {
		p.adoptFaults([]Fault{f})
	}
	return p
}
