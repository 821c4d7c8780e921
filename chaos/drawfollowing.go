package chaos

import (
	"reflect"
	"slices"
	"time"
)

// following are faults that wait for a rare state of a broker and then hit the node that is in it. A fault at a drawn time
// hardly ever meets such a state: most last for milliseconds.
var following = family{name: "following", on: 0.35, draw: (*drawer).follow}

const (
	// followingApart is the mean time between the moments from which such faults wait. Most wait in vain.
	followingApart = 2 * time.Second
	// addedMax is about how many faults of a family are added one by one to a long plan: each has the whole plan checked.
	addedMax = 30
	// waitMin is the shortest time for which one waits.
	waitMin = Duration(time.Second)
)

// followingKinds are the kinds that follow a state, with their weights.
var followingKinds = []choiceOf[Kind]{
	{Crash, 22}, {CrashAtPoint, 6}, {PowerLoss, 12}, {PowerAtPoint, 12}, {Isolate, 14}, {OneWay, 10}, {Pause, 10}, {HandOver, 14},
}

// sparingKinds are those of them that end no process.
var sparingKinds = []choiceOf[Kind]{{Isolate, 14}, {OneWay, 10}, {Pause, 10}, {HandOver, 14}}

// drawFollowing adds such faults to some of the seeds, each where it leaves every promise as it was.
func drawFollowing(p *Plan) {
	swarm := Stream(p.Seed, following.title())
	if swarm.Float64() >= following.on || len(p.Schedule) == 0 || p.hasLongFull() || p.Gentle() {
		return
	}
	d := p.drawer(Stream(p.Seed, "faults/"+following.title()))
	apart := max(followingApart, p.Phases.Faults.D()/addedMax)
	for _, f := range d.events(following, p.Phases.Calm, apart, span(swarm, lengthMin, lengthMax)) {
		for _, target := range []Selector{f.Target, Node(d.lost)} { // only one node may lose its power in some clusters
			f.Target = target
			with := *p
			with.Schedule = append(slices.Clone(p.Schedule), f)
			with.Schedule.sort()
			if with.Validate() == nil && reflect.DeepEqual(with.Promises(), p.Promises()) {
				*p = with
				break
			}
		}
	}
}

// follow draws a fault that waits for a state, of any node or of one.
func (d *drawer) follow() []Fault { return d.followWith(followingKinds) }

// followWith is follow with one of some kinds.
func (d *drawer) followWith(kinds []choiceOf[Kind]) []Fault {
	kind := weighted(d.r, kinds)
	target, params := kind.row().draw(d)
	if params.Nth > 0 {
		params.Nth = int64(between(d.r, 1, 4)) // soon, or the state is over
	}
	if d.r.IntN(5) > 0 {
		target = Everyone
	}
	if d.power != 0 && kind.has(losesUnsynced) {
		target = Node(d.power)
	}
	f := d.fault(kind, target, params)[0]
	if kind.Partitions() && d.coin() {
		f.For = d.cluster.session() + millis(between(d.r, 500, 4000)) // long enough for another leader
	}
	f.After = Trigger{Probe: AnyProbe, Times: weighted(d.r, []choiceOf[int]{{1, 60}, {2, 25}, {3, 15}})}
	if d.r.IntN(6) > 0 {
		f.After.Probe = d.probes[d.r.IntN(len(d.probes))]
	}
	switch d.r.IntN(5) {
	case 0:
		f.After.Delay = millis(between(d.r, 300, 5000))
	case 1, 2:
		f.After.Delay = millis(between(d.r, 1, 300))
	}
	room := d.end - f.End()
	if room < waitMin {
		return nil
	}
	f.After.Within = waitMin + millis(d.r.IntN(1+int((room-waitMin).D().Milliseconds())))
	return []Fault{f}
}
