package chaos

import (
	"slices"
	"strings"
	"testing"
)

func TestAThirdOfThePlansHealOnlyACore(t *testing.T) {
	t.Parallel()
	const seeds = 300
	cores, seen := 0, map[string]bool{}
	for seed := range uint64(seeds) {
		p := Draw(seed)
		if p.Core == 0 {
			continue
		}
		cores++
		absences := slices.DeleteFunc(p.Absences(), func(f Fault) bool { return slices.Contains(quorumCallProbes, f.After.Probe) })
		if err := p.Validate(); err != nil || len(absences) == 0 {
			t.Fatalf("seed %d: got the absences %v and error %v, want a valid plan with an outsider", seed, absences, err)
		}
		first := absences[0]
		outsiders := first.Target.numbers(&p.Cluster)
		seen[string(first.Kind)], seen[kindOf(seed)] = true, true
		for name, has := range map[string]bool{
			"two outsiders": len(outsiders) > 1, "no quorum": !p.KeepsQuorum(outsiders), "a trigger": first.After.waits(), "maintenance": first.At == p.Phases.Calm,
			"a damaged snapshot": p.Schedule.has(DecaySnapshot), "interruptions": len(absences) < len(p.Absences()),
		} {
			seen[name] = seen[name] || has
		}
	}
	if cores < seeds*28/100 || cores > seeds*39/100 {
		t.Errorf("%d of %d plans have a core, want about a third", cores, seeds)
	}
	for _, name := range []string{"crash", "stop", "pause", "isolate", "activity", "mixed", "focus", "corpus", "two outsiders", "no quorum", "a trigger", "maintenance", "a damaged snapshot", "interruptions"} {
		if !seen[name] {
			t.Errorf("no plan with a core has %s", name)
		}
	}
}

func TestCoreKeepsQuorumOnlyWithAMajorityOfCertainVoters(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*Plan)
		outsider int
		want     bool
	}{
		"one of three voters":   {func(*Plan) {}, 1, true},
		"the only voter":        {func(p *Plan) { p.Cluster.Quorum.Single = true }, 1, false},
		"not the only voter":    {func(p *Plan) { p.Cluster.Quorum.Single = true }, 2, true},
		"one of two nodes":      {func(p *Plan) { p.Cluster.Nodes = 2 }, 2, false},
		"another voter wiped":   {func(p *Plan) { p.Schedule = Schedule{{Kind: WipeDisk, Target: Node(2)}} }, 1, false},
		"the wiped voter":       {func(p *Plan) { p.Schedule = Schedule{{Kind: WipeDisk, Target: Node(2)}} }, 2, true},
		"another voter removed": {func(p *Plan) { p.VoterChanges = []VoterChange{{Node: 2, Remove: true}} }, 1, false},
		"the added voter":       {func(p *Plan) { p.VoterChanges = []VoterChange{{Node: 4}} }, 4, true},
	} {
		p := basePlan()
		p.Cluster.Nodes = 4
		if c.change(&p); p.KeepsQuorum([]int{c.outsider}) != c.want {
			t.Errorf("%s: KeepsQuorum is %t, want %t", name, !c.want, c.want)
		}
	}
}

func TestOnlyAbsencesMayLastIntoTheCorePeriod(t *testing.T) {
	p := basePlan()
	p.Core = seconds(10)
	start := p.CoreStart()
	valid := Fault{At: start - seconds(1), For: seconds(11), Kind: Pause, Target: Node(2)}
	if p.Schedule = (Schedule{valid}); p.Validate() != nil || !slices.Equal(p.Absences(), p.Schedule) {
		t.Errorf("got the absences %v and error %v, want the pause", p.Absences(), p.Validate())
	}
	for name, change := range map[string]func(*Fault){
		"another kind": func(f *Fault) { f.Kind = StallDisk },
		"a role":       func(f *Fault) { f.Target = ActiveController },
		"an early end": func(f *Fault) { f.For -= seconds(1) },
		"a late start": func(f *Fault) { f.At, f.For = start+seconds(1), seconds(9) },
		"an open end":  func(f *Fault) { f.For, f.After = p.Core, Trigger{Probe: AnyProbe, Within: seconds(1)} },
	} {
		p.Schedule = Schedule{valid}
		change(&p.Schedule[0])
		if err := p.Validate(); err == nil || !strings.HasPrefix(err.Error(), "core:") {
			t.Errorf("%s: got error %v, want one about the core", name, err)
		}
	}
}
