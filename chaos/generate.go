package chaos

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// RunDefault is the default virtual duration of a generated plan, and RunMin the minimum.
const (
	RunDefault = 60 * time.Second
	RunMin     = 30 * time.Second
)

// Draw generates the plan for a seed, with a duration of RunDefault. A seed yields the same plan on
// every machine.
func Draw(seed uint64) Plan { return DrawFor(seed, RunDefault) }

// DrawFor generates the plan for a seed with the given duration, but at least RunMin. Up to half a
// minute is spent on forming the cluster, healing and reading; the rest is the fault phase.
//
// Faults are chosen as in swarm testing: each seed disables many of the fault families and
// picks sizes and rates for the others, because a little of everything finds fewer bugs. Some
// families are sequences of related faults. The plan stays within the durability limits: records
// acknowledged with acks=all must not be lost, except in a topic that allows unclean elections.
//
// [PlanKinds] lists the kinds of plan, and their seeds. Some plans of most kinds also have tiered
// topics, client profiles, an aged cluster or a small page cache. A third have a core, which makes
// the run longer by [Plan.Core].
func DrawFor(seed uint64, total time.Duration) Plan {
	p := generateBySeed(seed, total)
	if p.ResumeWithin > 0 || p.BoundsDisk() {
		generateConformance(&p)
		return p
	}
	generateTiering(&p)
	generateConformance(&p)
	generateUncleanRecovery(&p)
	generateCommittedConsumer(&p)
	generateProfiles(&p)
	generateDeadLetters(&p)
	generateAge(&p)
	generateSmallCache(&p)
	generateUndo(&p)
	p.useDefaultSync()
	generateCore(&p)
	generateSnapshotDecay(&p)
	return p
}

func generateMixed(seed uint64, total time.Duration) Plan {
	p := generatePlan(seed, total, hasDefaults(seed))
	generateMixedDisaster(&p)
	generateTenant(&p)
	generateExtremes(&p)
	generateMisconfigurations(&p)
	generateStaticThreads(&p)
	return p
}

// DrawUnfocused is like DrawFor, but never generates a focused plan, operator faults or extreme
// settings. It suits users' programs, real processes and exploration, because a focused plan relies
// on the broker's buggify points and probes, and rarely kills a process.
func DrawUnfocused(seed uint64, total time.Duration) Plan {
	return generatePlan(seed, total, false)
}

func generatePlan(seed uint64, total time.Duration, defaults bool) Plan {
	p := Plan{Version: PlanVersion, Seed: seed}
	p.Phases = phasesOf(max(total, RunMin))
	p.Cluster = randomCluster(Stream(seed, "cluster"))
	if defaults {
		p.Cluster.useDefaults()
	}
	generateClients(Stream(seed, "clients"), &p)
	generateCleanup(Stream(seed, "keeping"), &p)
	generateLibraries(Stream(seed, "libraries"), &p)
	generateStorage(&p)
	generateCopiers(Stream(seed, "copies"), &p)
	generateBuggify(Stream(seed, "buggify"), &p)
	generateGroups(Stream(seed, "groups"), &p)
	generateProtocols(Stream(seed, "group-protocols"), &p)
	generateShares(Stream(seed, "shares"), &p)
	generateSnapshots(Stream(seed, "snapshots"), &p)
	generateFetchSessions(Stream(seed, "sessions"), &p)
	generateRacks(Stream(seed, "racks"), &p)
	generateLogDirs(Stream(seed, "dirs"), &p)
	generateListeners(Stream(seed, "listeners"), &p)
	generateAuthentication(Stream(seed, "authentication"), &p)
	generateReassignments(Stream(seed, "reassignments"), &p)
	p.Schedule = generateSchedule(Stream(seed, "faults"), &p)
	generateMovesOfIsolatedLeaders(Stream(seed, "moves-of-overthrown"), &p)
	generateUnclean(&p)
	reassignInternal(Stream(seed, "internal-reassignments"), &p)
	reassignAfterFaults(Stream(seed, "hurried-reassignments"), &p)
	generateCopierProtocol(&p)
	generateLeavingMembers(&p)
	generateContentFaults(&p)
	generateRemounts(&p)
	generateFormationFaults(&p)
	generateLongFullDisk(&p)
	generateNodeSettings(&p)
	generateACLChanges(Stream(seed, "rights"), &p)
	generateLimits(&p)
	generateOperations(&p)
	generateVoterChanges(&p)
	generateQuorum(&p)
	generateGentle(&p)
	generateMirrors(Stream(seed, "mirrors"), &p)
	p.addSome("side/", sideBehaviors)
	generateFlicker(&p)
	generateTriggered(&p)
	generateSparse(&p)
	generateDecay(&p)
	p.fitMirrors()
	p.fitRecords()
	return p
}

func phasesOf(total time.Duration) Phases {
	edge := min(total/4, 10*time.Second)
	return Phases{Calm: Duration(edge / 2), Heal: Duration(edge), Read: Duration(edge), Faults: Duration(total - edge/2 - 2*edge)}
}

// An addition is an optional part of a plan. share is the fraction of the seeds that try it.
type addition struct {
	name  string
	share float64
	add   func(*rand.Rand, *Plan)
}

// addSome makes some of the additions, where they weaken no guarantee. Each has its own random stream.
func (p *Plan) addSome(stream string, additions []addition) {
	for _, a := range additions {
		if r := Stream(p.Seed, stream+a.name); r.Float64() < a.share {
			candidate := p.clone()
			a.add(r, &candidate)
			candidate.Schedule.sort()
			p.adopt(candidate)
		}
	}
}

// adopt replaces p with candidate, and reports whether it did. It rejects a candidate that is
// invalid, that promises less progress, or that may lose acks=all records where p guarantees them.
func (p *Plan) adopt(candidate Plan) bool {
	if candidate.Validate() != nil || candidate.Schedule.mixesDisks() || candidate.promisesLessThan(p) {
		return false
	}
	*p = candidate
	return true
}

func (p *Plan) promisesLessThan(other *Plan) bool {
	own, others := p.Promises(), other.Promises()
	return others.Progress && !own.Progress || slices.ContainsFunc(own.MayLoseAcksAll, func(t string) bool { return !slices.Contains(others.MayLoseAcksAll, t) })
}

// adoptFaults adds faults to the schedule if the plan stays valid and keeps its guarantees.
func (p *Plan) adoptFaults(faults []Fault) bool {
	candidate := *p
	candidate.Schedule = slices.Concat(p.Schedule, faults)
	candidate.Schedule.sort()
	return p.adopt(candidate)
}

// clone makes a deep copy of the plan through JSON, which covers all of its fields.
func (p *Plan) clone() (copied Plan) {
	text, err := json.Marshal(p)
	if err == nil {
		err = json.Unmarshal(text, &copied)
	}
	if err != nil {
		// unreachable: a plan has only strings and numbers
		panic(fmt.Sprintf("chaos: cannot copy a plan through JSON: %v", err))
	}
	return copied
}
