package chaos

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"time"
)

// diskFamilies are the disk faults other than slowness. They are enabled independently of the main
// families, because a broker whose disks fail constantly does little else.
var diskFamilies = []family{
	{kind: DiskError, probability: diskOn},
	{kind: FailedLog, probability: diskOn, serial: true},
	{name: "failing-sync", probability: diskOn, serial: true, generate: (*generator).failingSync},
	{kind: FullDisk, probability: diskOn},
	{kind: BitRot, probability: diskOn},
	{name: "rotten-restart", probability: diskOn, serial: true, generate: (*generator).corruptRestart},
	// This family must precede the others that wipe a disk. Only a wipe repairs its damage, and a
	// plan keeps only the first wipe that is generated.
	{name: "lying-disk", probability: 0.9, serial: true, generate: (*generator).misdirectingDisk},
	{kind: WipeDisk, probability: 0.6, serial: true},
	{kind: OldDisk, probability: 0.9, serial: true},
	{kind: SwapDisks, probability: diskOn, serial: true},
	{name: "amnesia", probability: 0.6, serial: true, generate: (*generator).amnesia},
}

const (
	diskSeeds = 0.35 // fraction of seeds that use these families
	diskOn    = 0.3  // probability that such a seed enables a family
)

// generateDiskFaults adds disk faults within the durability limits: at most one node loses its
// disk, only once, and no other node then loses power.
func generateDiskFaults(p *Plan, s Schedule) Schedule {
	swarm := Stream(p.Seed, "disks")
	on := swarm.Float64() < diskSeeds
	lost := between(swarm, 1, p.Cluster.Nodes)
	if p.Cluster.Nodes > voters {
		lost = between(swarm, voters+1, p.Cluster.Nodes) // a non-voter, whose disk may suffer any fault
	}
	for _, fam := range diskFamilies {
		chance, interval, length := swarm.Float64(), span(swarm, intervalMin, intervalMax), span(swarm, lengthMin, lengthMax)
		if !on || chance >= fam.probability {
			continue
		}
		gen := &generator{r: Stream(p.Seed, "faults/"+fam.title()), cluster: &p.Cluster, lost: lost, end: p.Phases.FaultsEnd()}
		for _, f := range gen.events(fam, p.Phases.Calm, interval, length) {
			if f.check(&p.Cluster) == nil {
				s = append(s, f)
			}
		}
	}
	return disksWithinLimits(swarm, s, p)
}

// disksWithinLimits removes the faults that could lose records acknowledged with acks=all.
func disksWithinLimits(swarm *rand.Rand, s Schedule, p *Plan) Schedule {
	keepDisks := swarm.Float64() < 0.5
	wiped := false
	s = slices.DeleteFunc(s, func(f Fault) bool {
		again := wiped && f.Kind == WipeDisk
		wiped = wiped || f.Kind == WipeDisk
		return again
	})
	s = keepingCopies(s)
	for _, t := range p.Cluster.Topics {
		insync := p.Cluster.MinInsyncReplicas(t)
		if s.disksSurvivable(insync) {
			continue
		}
		s = slices.DeleteFunc(s, func(f Fault) bool {
			if keepDisks || insync < 2 {
				return f.Kind.has(losesSyncedData)
			}
			return f.Kind.has(losesUnsyncedData)
		})
		if !s.disksSurvivable(insync) {
			s = slices.DeleteFunc(s, func(f Fault) bool { return f.Kind.has(losesSyncedData) })
		}
	}
	return slices.DeleteFunc(s, slices.Clone(s).beyondRepair)
}

// keepingCopies removes the faults that could make a node discard its replicas while another node
// has lost its data, because no copy might remain.
func keepingCopies(s Schedule) Schedule { return slices.DeleteFunc(s, slices.Clone(s).leavesNoCopy) }

// failingSync fails a node's syncs briefly, and kills its process soon after. The data of the
// failed syncs is then only in the page cache, not on the disk.
func (gen *generator) failingSync() []Fault {
	victim := Node(between(gen.r, 1, gen.cluster.Nodes))
	failing := Fault{At: gen.at, For: millis(between(gen.r, 50, 1000)), Kind: DiskError, Target: victim, Params: Params{Op: "sync", Share: 1}}
	outage := Fault{At: failing.End() + millis(between(gen.r, 500, 5000)), For: millis(between(gen.r, 100, 1000)), Kind: Crash, Target: victim}
	if gen.cluster.allDurable() {
		outage.Kind = PowerLoss
	}
	return []Fault{failing, outage}
}

// corruptRestart makes a node recover its logs from a disk that sometimes returns corrupt data.
func (gen *generator) corruptRestart() []Fault {
	victim := Node(between(gen.r, 1, gen.cluster.Nodes))
	down := Fault{At: gen.at, For: millis(between(gen.r, 100, 1000)), Kind: Crash, Target: victim}
	rot := Fault{At: down.At, For: down.For + millis(between(gen.r, 500, 3000)), Kind: BitRot, Target: victim, Params: Params{Share: gen.fraction(1, 5)}}
	return []Fault{down, rot}
}

// amnesia tests that a voter with a wiped disk does not vote. It isolates voter A, so that only B
// and C have the newest metadata, and then wipes B's disk. When B restarts, C is isolated instead
// of A. If B voted without its log and its earlier vote, it would elect A, which lacks committed
// entries.
func (gen *generator) amnesia() []Fault {
	if gen.cluster.Nodes != voters {
		return nil
	}
	var others []int
	for _, i := range gen.r.Perm(voters) {
		if i+1 != gen.lost {
			others = append(others, i+1)
		}
	}
	wipe := Fault{
		At: gen.at + gen.cluster.session() + millis(between(gen.r, 500, 1500)), For: millis(between(gen.r, 100, 500)), Kind: WipeDisk, Target: Node(gen.lost),
	}
	behind := Fault{At: gen.at, For: wipe.End() - gen.at, Kind: Isolate, Target: Node(others[0])}
	knowing := Fault{At: wipe.End() - millis(50), For: millis(between(gen.r, 3000, 8000)), Kind: Isolate, Target: Node(others[1])}
	return []Fault{behind, wipe, knowing}
}

// misdirectingDisk makes the disk of a non-voter misdirect writes, until it is replaced by an empty
// one.
func (gen *generator) misdirectingDisk() []Fault {
	victim := Node(max(gen.lost, voters+1))
	lying := Fault{At: gen.at, For: gen.length, Kind: Misdirected, Target: victim, Params: Params{Share: gen.fraction(0, 4)}}
	replaced := Fault{At: lying.End() + millis(between(gen.r, 0, 3000)), For: millis(between(gen.r, 100, 1000)), Kind: WipeDisk, Target: victim}
	return []Fault{lying, replaced}
}

const (
	// fullSeeds is the fraction of seeds in which a disk stays full for a long time.
	fullSeeds = 0.15
	// fullMin is the minimum time for which the disk stays full in those seeds.
	fullMin = Duration(24 * time.Second)
)

// hasLongFullDisk reports whether a disk stays full for at least fullMin.
func (p *Plan) hasLongFullDisk() bool {
	return slices.ContainsFunc(p.Schedule, func(f Fault) bool { return f.Kind == FullDisk && f.For >= fullMin })
}

// generateLongFullDisk fills the disk of one or all nodes for the last two thirds of the fault
// phase, in some plans. It removes the other faults of that period. The disk is full for seconds in
// a one-minute run, and for minutes in a longer one. In half of these plans a process is also
// killed, and must start on the full disk.
func generateLongFullDisk(p *Plan) {
	r := Stream(p.Seed, "long-full")
	length := max(p.Phases.Faults*2/3, fullMin)
	if r.Float64() >= fullSeeds || length > p.Phases.Faults {
		return
	}
	gen := &generator{r: r, cluster: &p.Cluster}
	full := Fault{
		// The disk keeps at most 8 KiB of free space, which is quickly used up.
		At: p.Phases.FaultsEnd() - length, For: length, Kind: FullDisk, Target: gen.victimOrAll(), Params: Params{Bytes: int64(between(r, 0, 2)) << 12},
	}
	alone := *p
	alone.Schedule = slices.DeleteFunc(slices.Clone(p.Schedule), func(f Fault) bool { return f.End() > full.At })
	candidate := alone
	candidate.Schedule = append(slices.Clone(alone.Schedule), full)
	if gen.coin() {
		target := Node(between(r, 1, p.Cluster.Nodes))
		candidate.Schedule = append(candidate.Schedule, Fault{At: full.At + millis(between(r, 1000, 5000)), For: millis(between(r, 100, 2000)), Kind: Crash, Target: target})
	}
	candidate.Schedule.sort()
	if reflect.DeepEqual(candidate.Promises(), alone.Promises()) && candidate.Validate() == nil {
		*p = candidate
	}
}

// scrubSeeds is the fraction of plans with a short scrub interval. These plans also get Decay
// faults if their other faults allow it.
const scrubSeeds = 0.5

// generateDecay gives some plans a short scrub interval, so that the scrubber runs under all of
// their faults, and adds decay where possible.
func generateDecay(p *Plan) {
	r := Stream(p.Seed, "decay")
	if r.Float64() >= scrubSeeds {
		return
	}
	p.Cluster.Config[scrubIntervalKey] = strconv.Itoa(between(r, 1500, int(scrubIntervalMax.Milliseconds())))
	if len(p.Schedule) == 0 || p.Gentle() || len(p.ReplicaMoves) > 0 || len(p.Promises().MayLoseAcksAll) > 0 {
		return
	}
	candidate := *p
	candidate.Schedule = slices.Clone(p.Schedule)
	for range between(r, 1, 3) { // not too early, so that logs have old segments
		at := p.Phases.Calm + p.Phases.Faults/100*Duration(between(r, 25, 90))
		candidate.Schedule = append(candidate.Schedule, Fault{At: at, Kind: Decay, Target: Everyone})
	}
	candidate.Schedule.sort()
	p.adopt(candidate)
}

// snapshotDecaySeeds is the fraction of the plans with frequent snapshots that try to damage one.
const snapshotDecaySeeds = 0.5

// generateSnapshotDecay damages one metadata snapshot in some plans, after their last restart.
func generateSnapshotDecay(p *Plan) {
	r := Stream(p.Seed, "snapshot-decay")
	from, end := max(p.Schedule.lastInterruption(), p.Phases.Calm), p.Phases.FaultsEnd()-millis(1)
	if r.Float64() >= snapshotDecaySeeds || p.Cluster.Config[snapshotEntriesKey] == "" || from >= end || p.Gentle() || p.OnlyMaintains() {
		return
	}
	target := pick(r, ActiveController, ActiveController, Node(between(r, 1, p.Cluster.Nodes))) // Only the controller sends its snapshot.
	p.adoptFaults([]Fault{{At: p.generator(r).randomTime(from, end), Kind: DecaySnapshot, Target: target}})
}
