package chaos

import (
	"reflect"
	"slices"
	"time"
)

// gentleSeeds is the fraction of seeds that have only gentle faults, which neither stop a node nor
// cut it off from the others.
const gentleSeeds = 0.08

// gentleFamilies are the two sets of faults of a gentle plan: disk faults or connection faults.
var gentleFamilies = [][]family{
	{{kind: SlowDisk}, {name: "clogged-quorum", serial: true, generate: (*generator).cloggedQuorum}},
	{{kind: Reset}, {kind: ShortIO}, {name: "no-connects", generate: (*generator).noConnects}},
}

// generateGentle replaces the faults of some plans with gentle ones. ACLs change throughout the
// run, so that the quorum always has entries to store.
func generateGentle(p *Plan) {
	r := Stream(p.Seed, "gentle")
	if r.Float64() >= gentleSeeds || p.Cluster.Nodes < voters {
		return
	}
	if len(p.Rights) == 0 {
		addACLChanges(r, p)
	}
	p.Schedule, p.Reassignments, p.ReplicaMoves, p.Operations, p.VoterChanges, p.Cluster.Buggify = nil, nil, nil, nil, nil, nil
	for _, fam := range gentleFamilies[r.IntN(len(gentleFamilies))] {
		gen := &generator{r: Stream(p.Seed, "gentle/"+fam.title()), cluster: &p.Cluster, end: p.Phases.FaultsEnd()}
		p.Schedule = append(p.Schedule, gen.events(fam, p.Phases.Calm, 8*time.Second, 2*time.Second)...)
	}
	p.Schedule.sort()
}

// cloggedQuorum makes two of three controllers take longer to sync than the leader waits for
// responses.
func (gen *generator) cloggedQuorum() []Fault {
	healthy := between(gen.r, 1, voters)
	others := slices.DeleteFunc([]int{1, 2, 3}, func(n int) bool { return n == healthy })
	return []Fault{{At: gen.at, For: millis(between(gen.r, 1000, 6000)), Kind: CloggedDir, Target: Nodes(others...), Params: Params{Dir: 1}}}
}

const (
	// sparseSeeds is the fraction of unfocused plans whose faults all start within one short
	// window.
	sparseSeeds = 0.2
	// sparseWindow is the period within which all faults of a sparse plan start. It is long enough
	// to keep related faults together.
	sparseWindow = Duration(4 * time.Second)
	// sparseRate scales the record rate of a sparse plan. Its cluster is mostly healthy and would
	// otherwise do twice the work, but all runs should cost about the same.
	sparseRate = 0.6
)

// generateSparse removes from some plans all faults except those of one short window and those
// during cluster formation. With more faults, the next restart or election would hide corrupted
// state and stuck operations. For the same reason, these plans do not replace the leaders at the
// end.
func generateSparse(p *Plan) {
	r := Stream(p.Seed, "sparse-faults")
	if r.Float64() >= sparseSeeds || len(p.Schedule) == 0 || p.Gentle() {
		return
	}
	from := p.Schedule[r.IntN(len(p.Schedule))].At
	candidate := p.clone()
	candidate.Succession = false
	for i := range candidate.Producers {
		candidate.Producers[i].RecordsPerSecond *= sparseRate
	}
	candidate.Schedule = slices.DeleteFunc(candidate.Schedule, func(f Fault) bool { return f.At >= p.Phases.Calm && (f.At < from || f.At >= from+sparseWindow) })
	alone := candidate
	alone.Schedule = slices.DeleteFunc(slices.Clone(candidate.Schedule), func(f Fault) bool { return f.After.waits() })
	if !reflect.DeepEqual(candidate.Promises(), alone.Promises()) { // triggered faults must not weaken a guarantee
		candidate = alone
	}
	p.adopt(candidate)
}
