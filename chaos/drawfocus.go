package chaos

import (
	"math/rand/v2"
	"slices"
	"time"
)

// A focus is a subsystem of the broker that a plan is about. A rare state takes the subsystem's clients, its buggify points and a fault that concerns it, and
// other plans have each of these with a chance of its own: all three seldom come together.
type focus struct {
	name     string
	add      func(*rand.Rand, *Plan) // its clients and settings
	points   []string                // its buggify points, of which each is on in most plans
	families []family                // its faults
	probes   []string                // its rare states, which faults follow
}

const (
	// focusEvery seeds, one has a focus. The foci take turns, so that a short campaign has all of them.
	focusEvery = 3
	// focusRate is the share of the usual records that such a plan has. Its cluster is well for most of the time, and each run should cost the same.
	focusRate = 0.5
	// focusApartMin and focusApartMax bound the mean time between the events of a focus's family.
	focusApartMin, focusApartMax = 3 * time.Second, 10 * time.Second
	// focusLengthMax bounds the mean length of its faults.
	focusLengthMax = 3 * time.Second
)

// disturbances may come with any focus. None ends a process: a restart would repair what the subsystem has broken for good.
var disturbances = []family{
	{kind: Isolate, on: 0.2}, {kind: OneWay, on: 0.1}, {kind: Reset, on: 0.2}, {kind: SlowLink, on: 0.1}, {kind: Pause, on: 0.2}, {kind: SlowDisk, on: 0.1},
}

// focusOf returns the focus of a seed, or nil.
func focusOf(seed uint64) *focus {
	if seed%focusEvery != 0 {
		return nil
	}
	all := foci()
	return &all[seed/focusEvery%uint64(len(all))]
}

// draw draws the plan of a seed with this focus.
func (f *focus) draw(seed uint64, total time.Duration) Plan {
	p := Plan{Version: PlanVersion, Seed: seed, Phases: phasesOf(max(total, RunMin))}
	r := Stream(seed, "focus/"+f.name)
	for p.Cluster.Nodes != voters || p.Cluster.Topics[0].ReplicationFactor != voters || p.Cluster.MinInsyncReplicas(p.Cluster.Topics[0]) == voters {
		p.Cluster = drawCluster(r) // one that goes on without a node
	}
	drawClients(r, &p)
	for i := range p.Producers {
		p.Producers[i].RecordsPerSecond *= focusRate
	}
	drawStorage(&p)
	drawListeners(r, &p)
	f.add(r, &p)
	if points := slices.DeleteFunc(slices.Clone(f.points), func(string) bool { return r.IntN(5) == 0 }); len(points) > 0 {
		p.Cluster.Buggify = &Buggify{Points: points, Share: weighted(r, []choiceOf[float64]{{0.05, 40}, {0.25, 60}})}
	}
	f.drawFaults(r, &p)
	p.fitRecords()
	return p
}

// drawFaults adds the faults, which cost no record that was acknowledged with acks=all.
func (f *focus) drawFaults(swarm *rand.Rand, p *Plan) {
	following := family{name: following.name, on: 0.8, draw: func(d *drawer) []Fault { return d.followWith(sparingKinds) }}
	families := f.families
	if swarm.IntN(2) == 0 { // some checks need seconds without any fault
		families = slices.Concat(families, disturbances, []family{following})
	}
	for _, fam := range families {
		on, interval, length := swarm.Float64() < fam.on, span(swarm, focusApartMin, focusApartMax), span(swarm, lengthMin, focusLengthMax)
		if !on {
			continue
		}
		d := p.drawer(Stream(p.Seed, "focus/faults/"+fam.title()))
		d.probes = f.probes
		with := *p
		with.Schedule = slices.Concat(p.Schedule, d.events(fam, p.Phases.Calm, interval, length))
		with.Schedule.sort()
		p.adopt(with)
	}
}
