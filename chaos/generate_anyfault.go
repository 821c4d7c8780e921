package chaos

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

// rareFamilies returns the families that only some clusters can have, or that other plans seldom have.
func rareFamilies() []family {
	all := slices.Concat(nodeFamilies, diskFamilies, []family{
		failingDirs, powerLossPoints, {kind: Ring},
		{serial: true, generate: (*generator).electionBurst},
		{serial: true, generate: (*generator).heldConnections},
		{serial: true, generate: (*generator).decay},
		{serial: true, generate: (*generator).cloneNode},
		{serial: true, generate: (*generator).readdress},
		{serial: true, generate: (*generator).changeLogDirs},
		{serial: true, generate: (*generator).deleteSegments},
		{serial: true, generate: (*generator).replaceHung},
		{serial: true, generate: func(gen *generator) []Fault { return gen.disasterFaults((*generator).restoreOne, gen.at-millis(500)) }},
	})
	for _, kind := range []Kind{HungDisk, SlowSync, BlockPort, Reject, NameServer, Remount, ForeignFiles, LostLog, FlippedBit, MissingDir, CloggedDir, CopyCluster} {
		all = append(all, family{kind: kind, serial: true})
	}
	return all
}

// addRandomFamilies tries to add a few more families of faults to a plan.
func addRandomFamilies(r *rand.Rand, p *Plan) {
	common := slices.Concat(families, sequences, []family{{kind: HandOver}, {kind: Stop}, {serial: true, generate: (*generator).handOverWithLag}})
	for range pick(r, 0, 1, 1, 2, 2, 4) {
		p.tryFamily(r, pick(r, pick(r, common, common, common, rareFamilies())...))
	}
	if r.Float64() < interruptedStartSeeds {
		p.tryFamily(r, family{serial: true, generate: (*generator).interruptedStarts})
	}
}

// tryFamily adds the events of a family to a plan, or else only the first, unless they would weaken its
// guarantees. It reports whether it added any.
func (p *Plan) tryFamily(r *rand.Rand, f family) bool {
	candidate := *p
	candidate.Cluster.Config = maps.Clone(p.Cluster.Config) // Some families change settings.
	gen := candidate.generator(r)
	var first []Fault
	varied := family{serial: f.serial, generate: func(gen *generator) []Fault {
		event := gen.duringRecovery(gen.inZone(f.event(gen)))
		if first == nil {
			first = Schedule(event).until(gen.end)
		}
		return event
	}}
	all := gen.events(varied, p.Phases.Calm, span(r, intervalMin, intervalMax*2/3), span(r, lengthMin, lengthMax))
	for _, faults := range [][]Fault{all, first} {
		if len(faults) > 0 && candidate.adoptFaults(faults) {
			*p = candidate
			return true
		}
	}
	return false
}

// inZone makes half of the single faults hit a whole zone instead, if the cluster has zones.
func (gen *generator) inZone(event []Fault) []Fault {
	c := gen.cluster
	if len(event) != 1 || c.Racks == 0 || c.Racks == c.Nodes || event[0].Target == Everyone || gen.coin() {
		return event
	}
	f, rack := event[0], RackName(between(gen.r, 1, c.Racks))
	f.Target = Nodes(slices.DeleteFunc(Everyone.numbers(c), func(number int) bool { return c.RackOf(number) != rack })...)
	if f.Kind == Isolate { // The nodes of a zone still reach each other.
		f.Kind = Split
	}
	if f.check(c) != nil || f.Kind.Doubtful() {
		return event
	}
	return []Fault{f}
}

// duringRecovery adds another fault for a third of the nodes that an event restarts. It strikes while they
// open their logs or catch up.
func (gen *generator) duringRecovery(event []Fault) []Fault {
	if len(event) != 1 || !event[0].Kind.KeepsDown() || gen.r.IntN(3) > 0 {
		return event
	}
	down, kind := event[0], pick(gen.r, event[0].Kind, CrashAtCall, CrashAtPoint, Isolate, Pause, StallDisk)
	_, params := gen.targetAndParams(kind)
	if kind == down.Kind {
		params = down.Params
	}
	at := down.End() + millis(1) + exponential(gen.r, 200*time.Millisecond, 2*time.Second)
	if kind.has(armed) { // It counts the calls of the new process.
		at = down.End() + millis(1)
	}
	return append(event, Fault{At: at, For: millis(between(gen.r, 300, 3000)), Kind: kind, Target: down.Target, Params: params})
}

const (
	// interruptedStartSeeds is the fraction of plans that try to add interruptedStarts.
	interruptedStartSeeds = 0.25
	// startCallsBits is the binary logarithm of about the most disk changes that a start makes.
	startCallsBits = 9
)

// interruptedStarts takes a node down, and then ends each of its next starts at a random change to its
// disk, which is sometimes full. A start must not consume evidence that the next one needs.
func (gen *generator) interruptedStarts() []Fault {
	victim := Node(cmp.Or(gen.power, gen.lost))
	down, interruption := []Kind{Crash, Stop}, []Kind{CrashAtPoint}
	if gen.r.IntN(4) > 0 { // Not every plan allows a power loss.
		down, interruption = append(down, PowerLoss, PowerLoss, PowerLoss), append(interruption, PowerAtPoint)
	}
	last := Fault{At: gen.at, For: millis(between(gen.r, 100, 1000)), Kind: pick(gen.r, down...), Target: victim}
	event := []Fault{last}
	for range between(gen.r, 1, 5) {
		call := Params{Point: AnyPoint, Nth: 1 + gen.r.Int64N(1<<between(gen.r, startCallsBits-4, startCallsBits))}
		last = Fault{At: last.End(), For: millis(between(gen.r, 800, 2000)), Kind: pick(gen.r, interruption...), Target: victim, Params: call}
		event = append(event, last)
	}
	if gen.r.IntN(3) == 0 {
		_, space := gen.targetAndParams(FullDisk)
		event = append(event, Fault{At: gen.at, For: last.End() + millis(between(gen.r, 0, 2000)) - gen.at, Kind: FullDisk, Target: victim, Params: space})
	}
	return event
}

// decay damages old segments, and makes the scrub fast enough to find that.
func (gen *generator) decay() []Fault {
	gen.cluster.Config[scrubIntervalKey] = strconv.FormatInt(scrubIntervalMax.Milliseconds(), 10)
	return gen.fault(Decay, Everyone, Params{})
}
