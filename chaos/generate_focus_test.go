package chaos

import (
	"reflect"
	"slices"
	"testing"
	"time"
)

// A focused plan is valid at any length, has all guarantees, and stops no process before the end of
// the fault phase.
func TestFocusedPlansAreValid(t *testing.T) {
	for _, total := range []time.Duration{RunMin, RunDefault, 5 * time.Minute} {
		for seed := range seedsOf("focus", 600) {
			p := DrawFor(seed, total)
			if !reflect.DeepEqual(p, DrawFor(seed, total)) {
				t.Fatalf("seed %d yields different plans", seed)
			}
			if err := p.Validate(); err != nil || (p.Phases.End()-p.Core).D() != total {
				t.Fatalf("seed %d for %s lasts %s (error %v), want a valid plan of that length", seed, total, p.Phases.End(), err)
			}
			if promises := p.Promises(); !promises.Progress || len(promises.MayLoseAcksAll) > 0 {
				t.Errorf("seed %d for %s promises %+v, want progress and no loss", seed, total, promises)
			}
			if i := slices.IndexFunc(p.Schedule, func(f Fault) bool {
				return f.Kind.TakesProcess() && f.Kind != LateStart && f.End() < p.CoreStart()
			}); i >= 0 {
				t.Errorf("seed %d for %s stops a process early: %v", seed, total, p.Schedule[i])
			}
		}
	}
}

// The foci rotate, and each has its clients, buggify points, faults and triggered faults.
func TestEachFocusExercisesItsSubsystem(t *testing.T) {
	about := map[string]func(*Plan) bool{
		"transactions": func(p *Plan) bool { return len(p.Copiers) > 0 && len(p.Side.Transactors) > 0 },
		"groups":       func(p *Plan) bool { return p.Groups[0].Hang > 0 },
		"syncs":        func(p *Plan) bool { return p.Cluster.allDurable() && p.Succession },
		"shares":       func(p *Plan) bool { return p.Shares[0].Release > 0 },
		"compaction":   func(p *Plan) bool { return p.Compacts("t0") && p.Cluster.Dirs > 1 },
		"disks":        func(p *Plan) bool { return p.Cluster.Dirs < 2 },
		"metadata":     func(p *Plan) bool { return len(p.Rights) > 0 && len(p.Reassignments) > 0 },
		"growth":       func(p *Plan) bool { return p.Balances() && p.Schedule.has(LateStart) },
		"limits":       func(p *Plan) bool { return len(p.Cluster.Quotas) > 0 },
	}
	const turns = 40
	all := foci()
	for i, f := range all {
		seen, kinds := map[string]bool{}, map[Kind]int{}
		for seed := range uint64(turns) {
			p := generateFocused(seed, uint64(i), RunDefault)
			if !about[f.name](&p) {
				t.Fatalf("seed %d does not focus on %s:\n%s", seed, f.name, text(t, p))
			}
			for _, fault := range p.Schedule {
				seen[fault.After.Probe] = true
				kinds[fault.Kind]++
			}
			if p.Cluster.Buggify != nil {
				for _, point := range p.Cluster.Buggify.Points {
					seen[point] = true
				}
			}
		}
		for _, name := range slices.Concat(f.points, f.probes) {
			if !seen[name] {
				t.Errorf("%s: no plan has %s", f.name, name)
			}
		}
		for _, fam := range f.families {
			if fam.kind != "" && kinds[fam.kind] < turns/4 {
				t.Errorf("%s: %s is generated only %d times", f.name, fam.kind, kinds[fam.kind])
			}
		}
	}
}
