package chaos

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"
)

// A family is a group of faults that a seed enables or disables together. Its events share one rate
// and one generator. An event is a single fault or a sequence of faults.
type family struct {
	kind        Kind    // kind of its single-fault events; unused if generate is set
	name        string  // name of its random stream; defaults to the kind
	probability float64 // probability that a seed enables it
	// serial prevents events from overlapping, which would disturb the order of the faults in a
	// sequence.
	serial bool
	// generate returns one event, which starts at the generator's time and has about its length.
	generate func(d *generator) []Fault
}

// title returns the family's name, or else its kind.
func (f *family) title() string { return cmp.Or(f.name, string(f.kind)) }

// event generates one event.
func (f *family) event(gen *generator) []Fault {
	if f.generate == nil {
		return gen.one(f.kind)
	}
	return f.generate(gen)
}

// families has a fixed order. Each family uses its own random stream, so adding one does not change
// the faults of the others.
var families = []family{
	{kind: Isolate, probability: familyOn}, {kind: Split, probability: familyOn}, {kind: OneWay, probability: familyOn}, {kind: Ring, probability: familyOn}, {kind: Bridge, probability: familyOn},
	{kind: Reset, probability: familyOn}, {kind: SlowLink, probability: familyOn}, {kind: Crash, probability: familyOn},
	{name: "crash-all", probability: familyOn, generate: func(d *generator) []Fault { return d.fault(Crash, Everyone, Params{}) }},
	{kind: CrashAtCall, probability: familyOn}, {kind: CrashAtPoint, probability: familyOn}, {kind: PowerLoss, probability: powerOn},
	{name: "power-loss-all", probability: powerOn, generate: func(d *generator) []Fault { return d.fault(PowerLoss, Everyone, Params{}) }},
	{name: "rolling-restart", probability: familyOn, serial: true, generate: (*generator).rollingRestart},
	{kind: SlowDisk, probability: familyOn}, {kind: StallDisk, probability: familyOn}, {kind: Pause, probability: familyOn},
}

// Probabilities and ranges of the fault families.
const (
	calmSeeds    = 0.045            // fraction of seeds without faults, which expose bugs that need none
	familyOn     = 0.33             // probability that a family is enabled at the highest fault density
	powerOn      = 0.5              // the same for power losses, which not every cluster can have
	intervalMin  = 4 * time.Second  // range of the mean time between a family's events
	intervalMax  = 25 * time.Second //
	lengthMin    = 300 * time.Millisecond
	lengthMax    = 6 * time.Second // upper end of the range of an event's mean length
	lengthCutoff = 12 * time.Second
	// armedMin is added to the length of a crash that waits for a system call, so that the call has
	// time to occur.
	armedMin = time.Second
)

// A generator generates the faults of one family.
type generator struct {
	r       *rand.Rand
	cluster *Cluster
	power   int      // the only node that may lose power; 0 if any may
	lost    int      // the only node that may lose its disk
	probes  []string // the probes that may trigger faults
	end     Duration
	at      Duration
	length  Duration
}

func generateSchedule(swarm *rand.Rand, p *Plan) Schedule {
	var s Schedule
	if swarm.Float64() < calmSeeds {
		return s
	}
	// A cluster under constant faults stores little that it could lose, so two seeds in three have
	// a lower fault density.
	density := weighted(swarm, []option[float64]{{0.25, 35}, {0.5, 35}, {1, 30}})
	power := 0
	if !p.Cluster.allDurable() {
		power = between(swarm, 1, p.Cluster.Nodes)
	}
	for i, fam := range slices.Concat(families, sequences) {
		chance := fam.probability
		if i < len(families) {
			chance *= density
		}
		// These values are consumed even if the family is disabled or does not fit the cluster, so
		// that later families get the same random numbers.
		on, interval, length := swarm.Float64() < chance, span(swarm, intervalMin, intervalMax), span(swarm, lengthMin, lengthMax)
		if !on {
			continue
		}
		gen := &generator{r: Stream(p.Seed, "faults/"+fam.title()), cluster: &p.Cluster, power: power, end: p.Phases.FaultsEnd()}
		for _, f := range gen.events(fam, p.Phases.Calm, interval, length) {
			if f.check(&p.Cluster) == nil {
				s = append(s, f)
			}
		}
	}
	s = withinLimits(swarm, s, p)
	s = generatePowerLossPoints(p, generateFailingDirs(p, generateDiskFaults(p, generateNodeFaults(p, s))))
	s = withinLimits(swarm, s, p)
	s.sort()
	return s
}

// events generates a family's events over the fault phase. Intervals and lengths are exponentially
// distributed.
func (gen *generator) events(fam family, from Duration, interval, length time.Duration) []Fault {
	var out []Fault
	gen.at = from
	for {
		gen.at += exponential(gen.r, interval, 4*interval)
		if gen.at >= gen.end {
			return out
		}
		gen.length = max(Duration(10*time.Millisecond), exponential(gen.r, length, lengthCutoff))
		for _, f := range fam.event(gen) {
			if f.At < gen.end {
				f.For = min(f.For, gen.end-f.At)
				out = append(out, f)
			}
			if fam.serial {
				gen.at = max(gen.at, f.End())
			}
		}
	}
}

// withinLimits removes the faults that could lose records acknowledged with acks=all. It always
// removes disk failures that occur while another node has lost its data. If a topic does not sync
// every write, it also removes:
//   - power losses of the whole cluster;
//   - either the power losses of a single node or the unclean shutdowns of the other nodes.
func withinLimits(swarm *rand.Rand, s Schedule, p *Plan) Schedule {
	keepPower := swarm.Float64() < 0.5
	s = keepingCopies(s)
	for _, t := range p.Cluster.Topics {
		if p.Cluster.flushesEach(t) {
			continue
		}
		s = slices.DeleteFunc(s, func(f Fault) bool { return f.Kind.has(losesUnsyncedData) && f.Target == Everyone })
		insync := p.Cluster.MinInsyncReplicas(t)
		if s.powerSurvivable(insync) {
			continue
		}
		s = slices.DeleteFunc(s, func(f Fault) bool {
			if keepPower && insync >= 2 {
				return f.Kind.unclean() && !f.Kind.has(losesUnsyncedData)
			}
			return f.Kind.has(losesUnsyncedData)
		})
	}
	return s
}

// one generates a single fault of the given kind, or none if the kind does not fit the cluster.
func (gen *generator) one(k Kind) []Fault {
	target, params := gen.targetAndParams(k)
	if target == "" {
		return nil
	}
	return gen.fault(k, target, params)
}

// fault returns a fault with the generator's current time and length.
func (gen *generator) fault(k Kind, target Selector, p Params) []Fault {
	f := Fault{At: gen.at, For: gen.length, Kind: k, Target: target, Params: p}
	if k.has(instant) {
		f.For = 0
	}
	if k.has(armed) {
		f.For += Duration(armedMin)
	}
	return []Fault{f}
}

func (gen *generator) coin() bool { return gen.r.IntN(2) == 0 }

// rollingRestart restarts the nodes one at a time, as an operator would: each is running again
// before the next is stopped.
func (gen *generator) rollingRestart() []Fault {
	var out []Fault
	at := gen.at
	for id := 1; id <= gen.cluster.Nodes; id++ {
		out = append(out, Fault{At: at, For: gen.length, Kind: Stop, Target: Node(id)})
		at += gen.length + Duration(2*time.Second)
	}
	return out
}

// generator returns a generator for adding faults to the plan's existing schedule. If that schedule
// already makes a node lose power or its disk, the generator aims further such faults at the same
// node.
func (p *Plan) generator(r *rand.Rand) *generator {
	durable, lost := p.Cluster.allDurable(), between(r, 1, p.Cluster.Nodes)
	for _, f := range p.Schedule {
		c, err := f.Target.parse()
		if err == nil && len(c.nodes) == 1 && (f.Kind.has(losesSyncedData) || f.Kind.has(losesUnsyncedData) && !durable) {
			lost = c.nodes[0]
		}
	}
	gen := &generator{r: r, cluster: &p.Cluster, lost: lost, end: p.Phases.FaultsEnd(), probes: p.reachable()}
	if !durable {
		gen.power = lost
	}
	return gen
}
