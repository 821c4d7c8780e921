package chaos

import (
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// coreSeeds is the fraction of the eligible plans that get a core. That is a third of all plans.
	coreSeeds = 0.45
	// coreTimeMax excludes the plans whose extreme timeouts would make the run much longer.
	coreTimeMax = Duration(40 * time.Second)
)

// quorumCallProbes are reached while another member of the quorum waits for the rest of an exchange.
var quorumCallProbes = []string{"snapshot-half-sent", "quorum-handing-over"}

// generateCore extends the fault phase of some plans by a period in which only a core is healed. It
// spares the plans whose checks depend on the absence of such faults.
func generateCore(p *Plan) {
	r := Stream(p.Seed, "core")
	// Within this time, a new controller fences the outsiders, and elections stop waiting for them.
	length := p.Cluster.fencingTime() + Duration(p.Cluster.LeaderRecoveryTimeout()) + CoreServiceTime
	if r.Float64() >= coreSeeds || p.Cluster.Nodes < 2 || p.Gentle() || p.OnlyMaintains() || length > coreTimeMax {
		return
	}
	order := r.Perm(p.Cluster.Nodes)
	if p.Cluster.Quorum.Single { // Other clusters test the absence of a node that is no voter.
		slices.Sort(order)
	}
	for _, index := range order {
		outsiders := p.randomOutsiders(r, index+1)
		if !p.KeepsQuorum(outsiders) && (p.Cluster.InitialVoters() >= voters || len(p.VoterChanges) > 0) {
			continue // Only a cluster without a spare voter is tested without its quorum.
		}
		extended := *p
		extended.Core, extended.Phases.Faults = length, p.Phases.Faults+length
		last := Fault{At: extended.CoreStart(), For: length, Kind: pick(r, Crash, Stop, Pause, Pause, Isolate, Isolate), Target: Nodes(outsiders...)}
		last.Params.Clients = last.Kind == Isolate && r.IntN(2) == 0
		for _, faults := range [][]Fault{extended.earlyAbsence(r, last), {last}} {
			if candidate := extended; candidate.adoptFaults(faults) && p.adopt(candidate) {
				p.adoptFaults(p.interruptions(last))
				return
			}
		}
	}
}

// interruptions returns faults that start an absence as soon as an outsider is in the middle of an
// exchange within the quorum. Those are too rare for the single trigger of earlyAbsence.
func (p *Plan) interruptions(last Fault) (faults []Fault) {
	for _, probe := range quorumCallProbes {
		after := Trigger{Probe: probe, Within: last.At - p.Phases.Calm, FixedEnd: true}
		faults = append(faults, Fault{At: p.Phases.Calm, For: last.For, Kind: Pause, Target: last.Target, After: after})
	}
	return faults
}

// randomOutsiders returns a node and, in some large clusters, the rest of its zone or a second node.
func (p *Plan) randomOutsiders(r *rand.Rand, first int) []int {
	c := &p.Cluster
	second := between(r, 1, c.Nodes)
	several := slices.DeleteFunc(Everyone.numbers(c), func(number int) bool {
		if c.Racks > 0 {
			return c.RackOf(number) != c.RackOf(first)
		}
		return number != first && number != second
	})
	if r.IntN(2) == 0 && p.KeepsQuorum(several) {
		return several
	}
	return []int{first}
}

// earlyAbsence returns faults that start an absence during the other faults: before all of them, as for
// maintenance, at a random time, or when an outsider reaches a rare state.
func (p *Plan) earlyAbsence(r *rand.Rand, last Fault) []Fault {
	gen, early := p.generator(r), last
	early.At = gen.randomTime(p.Phases.Calm, last.At-millis(1))
	way := r.IntN(4)
	if way == 0 && p.KeepsQuorum(last.Target.numbers(&p.Cluster)) {
		early.At = p.Phases.Calm
	}
	early.For = last.End() - early.At
	if way == 1 {
		early.For = last.For
		early.After = Trigger{Probe: pick(r, AnyProbe, pick(r, gen.probes...)), Within: last.At - early.At, FixedEnd: true}
	}
	if early.After.waits() || early.Kind == Pause { // It may never fire, and a restart ends a pause.
		return []Fault{early, last}
	}
	return []Fault{early}
}
