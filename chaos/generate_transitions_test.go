package chaos

import (
	"testing"
	"time"
)

func TestTransitionFociStayWithinTheFaultModel(t *testing.T) {
	t.Parallel()
	plans := map[string]int{}
	for seed := range uint64(300) {
		f := transitionFocusOf(seed)
		if f == nil || disasterOf(seed) != nil || hasMigration(seed, RunDefault) {
			continue
		}
		plans[f.name]++
		for _, total := range []time.Duration{RunMin, RunDefault} {
			p := DrawFor(seed, total)
			if err := p.Validate(); err != nil || !p.Promises().Progress || len(lossyTopics(p)) > 0 {
				t.Fatalf("seed %d for %s: got error %v and the promises %+v, want progress and no loss", seed, total, err, p.Promises())
			}
			if len(p.Side.Transactors) == 0 || p.Side.Transactors[0].LateEnds == 0 {
				t.Errorf("seed %d for %s has the transactors %+v, want some with delayed requests", seed, total, p.Side.Transactors)
			}
			if f.name == "cleaned-logs" && (!p.Trims("t0") || !p.Compacts(txnTopic) || len(p.Schedule) == 0) {
				t.Errorf("seed %d for %s has the topics %v and %d faults, want retention, compaction and faults", seed, total, p.Cluster.Topics, len(p.Schedule))
			}
		}
	}
	if plans["cleaned-logs"] < 20 || plans["late-requests"] < 10 {
		t.Errorf("300 seeds have the foci %v, want at least 20 with cleaned logs and 10 with late requests", plans)
	}
}
