package chaos

import (
	"fmt"
	"slices"
)

// # The core
//
// Undoing every fault frees whatever was stuck, so a cluster that recovers only then has proved
// little. In a plan with [Plan.Core], the fault phase therefore ends with a period in which only some
// nodes, the core, are healed, as in TigerBeetle's simulator. The other nodes, the outsiders, stay down,
// paused or cut off, and no node is restarted. The outsiders are the targets of the faults that last to
// the end of the fault phase. The heal phase then brings them back, so all other checks still apply.
//
// The core must serve as far as its members allow (see check.Cluster.CoreDuties):
//
//   - With a majority of the voters, it changes metadata, and each partition gets a leader unless it
//     needs the log of an outsider.
//   - A partition with a leader in the core accepts writes with acks=1, even without that majority.
//   - With that majority and min.insync.replicas replicas, it also serves acks=all and reads.

// absences lists the kinds of fault that make a node an outsider.
var absences = []Kind{Crash, Stop, Pause, Isolate}

// CoreServiceTime is the last part of [Plan.Core], in which a new client must be served.
const CoreServiceTime = Duration(6e9)

// CoreStart returns the time at which the faults of the core end. Without outsiders, that is the end of
// the fault phase.
func (p *Plan) CoreStart() Duration { return p.Phases.FaultsEnd() - p.Core }

// Absences returns the faults that keep nodes outside the core.
func (p *Plan) Absences() Schedule {
	return slices.DeleteFunc(slices.Clone(p.Schedule), func(f Fault) bool { return f.End() <= p.CoreStart() || f.Kind == DecaySnapshot })
}

// DescribeCore returns a sentence about the core, or "" if the plan has none.
func (p *Plan) DescribeCore() string {
	if p.Core == 0 {
		return ""
	}
	var outsiders []int
	for _, f := range p.Absences() {
		outsiders = append(outsiders, f.Target.numbers(&p.Cluster)...)
	}
	core := slices.DeleteFunc(Everyone.numbers(&p.Cluster), func(number int) bool { return slices.Contains(outsiders, number) })
	return fmt.Sprintf("From %.0f s to %.0f s, only the nodes %v are healed. They must serve.", p.CoreStart().D().Seconds(), p.Phases.FaultsEnd().D().Seconds(), core)
}

// KeepsQuorum reports whether the other nodes are sure to include a majority of the voters, however
// far the voter changes have come. A voter whose disk is replaced does not count, because its
// successor needs a majority to join.
func (p *Plan) KeepsQuorum(outsiders []int) bool {
	all, absent := p.votersAfter(0), slices.Clone(outsiders)
	for _, change := range p.VoterChanges {
		if change.Remove || change.Node > p.Cluster.InitialVoters() {
			absent = append(absent, change.Node)
		}
		if !slices.Contains(all, change.Node) {
			all = append(all, change.Node)
		}
	}
	for _, f := range p.Schedule {
		if replacesDisk(f.Kind) {
			absent = append(absent, f.Target.numbers(&p.Cluster)...)
		}
	}
	voters := len(all)
	return 2*len(slices.DeleteFunc(all, func(number int) bool { return slices.Contains(absent, number) })) > voters
}

func (p *Plan) checkCore() error {
	if p.Core == 0 {
		return nil
	}
	if p.Core < CoreServiceTime || p.Core > p.Phases.Faults {
		return fmt.Errorf("core must be between %s and the fault phase of %s, got %s", CoreServiceTime, p.Phases.Faults, p.Core)
	}
	if _, rollback := p.MetadataRollback(); rollback || p.ResumeWithin > 0 || p.Migration != nil || len(p.Operations)+len(p.Left()) > 0 {
		return fmt.Errorf("core cannot be combined with resume_within, a migration, operations, faults that stay, or faults that may roll back metadata")
	}
	for _, f := range p.Absences() {
		target, _ := f.Target.parse() // The schedule is valid.
		if !slices.Contains(absences, f.Kind) || target.nodes == nil || f.End() != p.Phases.FaultsEnd() || f.For < p.Core || f.After.waits() && !f.After.FixedEnd {
			return fmt.Errorf("core: a fault must end by %s, or be one of %s on nodes selected by number, and last from then to %s; got %s",
				p.CoreStart(), joinKinds(absences), p.Phases.FaultsEnd(), f)
		}
	}
	return nil
}
