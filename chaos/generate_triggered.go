package chaos

import (
	"reflect"
	"slices"
	"time"
)

// triggered is the family of faults that wait for a broker to reach a rare state and then hit that
// node. A fault at a random time almost never coincides with such a state, because most last only
// milliseconds.
var triggered = family{name: "following", probability: 0.35, generate: (*generator).triggeredFault}

const (
	// triggerInterval is the mean time between the starts of triggered faults. Most never fire.
	triggerInterval = 2 * time.Second
	// addedMax is roughly the maximum number of faults that a generator adds to a plan one at a
	// time. It keeps long plans cheap to generate, because each addition validates the whole plan.
	addedMax = 30
	// waitMin is the minimum time for which a triggered fault waits.
	waitMin = Duration(time.Second)
)

// triggeredKinds are the kinds of triggered faults, with their weights.
var triggeredKinds = []option[Kind]{
	{Crash, 22}, {CrashAtPoint, 6}, {PowerLoss, 12}, {PowerAtPoint, 12}, {Isolate, 14}, {OneWay, 10}, {Pause, 10}, {HandOver, 14},
}

// nonFatalKinds are the triggeredKinds that stop no process.
var nonFatalKinds = []option[Kind]{{Isolate, 14}, {OneWay, 10}, {Pause, 10}, {HandOver, 14}}

// generateTriggered adds triggered faults to some plans, where they weaken no guarantee.
func generateTriggered(p *Plan) {
	swarm := Stream(p.Seed, triggered.title())
	if swarm.Float64() >= triggered.probability || len(p.Schedule) == 0 || p.hasLongFullDisk() || p.Gentle() {
		return
	}
	gen := p.generator(Stream(p.Seed, "faults/"+triggered.title()))
	separation := max(triggerInterval, p.Phases.Faults.D()/addedMax)
	for _, f := range gen.events(triggered, p.Phases.Calm, separation, span(swarm, lengthMin, lengthMax)) {
		// In some clusters only one node may lose power, so fall back to that node.
		for _, target := range []Selector{f.Target, Node(gen.lost)} {
			f.Target = target
			candidate := *p
			candidate.Schedule = append(slices.Clone(p.Schedule), f)
			candidate.Schedule.sort()
			if candidate.Validate() == nil && reflect.DeepEqual(candidate.Promises(), p.Promises()) {
				*p = candidate
				break
			}
		}
	}
}

// triggeredFault generates a fault that waits for a rare state on one node or on any node.
func (gen *generator) triggeredFault() []Fault { return gen.triggeredFaultOf(triggeredKinds) }

// triggeredFaultOf is like triggeredFault, with the given kinds.
func (gen *generator) triggeredFaultOf(kinds []option[Kind]) []Fault {
	kind := weighted(gen.r, kinds)
	target, params := gen.targetAndParams(kind)
	if params.Nth > 0 {
		params.Nth = int64(between(gen.r, 1, 4)) // fire before the state has passed
	}
	if gen.r.IntN(5) > 0 {
		target = Everyone
	}
	if gen.power != 0 && kind.has(losesUnsyncedData) {
		target = Node(gen.power)
	}
	f := gen.fault(kind, target, params)[0]
	if (kind.Partitions() || kind == Pause) && gen.coin() {
		f.For = gen.cluster.session() + millis(between(gen.r, 500, 4000)) // long enough to elect another leader
	}
	f.After = Trigger{Probe: AnyProbe, Times: weighted(gen.r, []option[int]{{1, 60}, {2, 25}, {3, 15}})}
	if gen.r.IntN(6) > 0 {
		f.After.Probe = gen.probes[gen.r.IntN(len(gen.probes))]
	}
	switch gen.r.IntN(5) {
	case 0:
		f.After.Delay = millis(between(gen.r, 300, 5000))
	case 1, 2:
		f.After.Delay = millis(between(gen.r, 1, 300))
	}
	room := gen.end - f.End()
	if room < waitMin {
		return nil
	}
	f.After.Within = waitMin + millis(gen.r.IntN(1+int((room-waitMin).D().Milliseconds())))
	return []Fault{f}
}
