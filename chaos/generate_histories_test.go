package chaos

import (
	"slices"
	"testing"
	"time"
)

// Each replication focus occurs in the first 100 seeds, is valid at any length, and has its faults.
func TestReplicationFociHaveTheirFaults(t *testing.T) {
	t.Parallel()
	early := map[string]bool{}
	for seed, turn := range seedsOf("replication", 600) {
		name := variant(replicationFoci(), turn).name
		if seed <= MixSeeds {
			early[name] = true
		}
		for _, total := range []time.Duration{RunMin, RunDefault, 3 * time.Minute} {
			p := DrawFor(seed, total)
			if err := p.Validate(); err != nil || !p.Promises().Progress || len(lossyTopics(p)) > 0 {
				t.Fatalf("seed %d for %s: got error %v and the promises %+v, want progress and no loss", seed, total, err, p.Promises())
			}
			p.Schedule = slices.DeleteFunc(p.Schedule, func(f Fault) bool { return f.End() > p.CoreStart() })
			p.Phases.Faults -= p.Core
			elections, lengths := 0, map[Kind]Duration{}
			for _, f := range p.Schedule {
				lengths[f.Kind] += f.For
				if f.Kind == HandOver || f.Kind.TakesProcess() {
					elections++
				}
			}
			if !map[string]bool{
				"elections":     elections >= int(p.Phases.Faults.D().Seconds())/2,
				"one-way":       lengths[OneWay] >= p.Phases.Faults*2/3-millis(10),
				"slow-replicas": lengths[SlowLink]+lengths[SlowDisk]+lengths[Pause] >= p.Phases.Faults/2,
			}[name] {
				t.Errorf("seed %d for %s focuses on %s, but has %d elections and faults that last %v", seed, total, name, elections, lengths)
			}
		}
	}
	if len(early) != 3 {
		t.Errorf("the first 100 seeds have the foci %v, want all 3", early)
	}
}
