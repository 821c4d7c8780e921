package sometimes_test

import (
	"testing"

	"odradek/broker/env/sometimes"
	"odradek/chaos/result"
)

// The broker and the campaign results list the same probes. An unlisted probe could never be
// reported as unreached.
func TestCampaignsKnowEveryProbe(t *testing.T) {
	probes := sometimes.Probes()
	if len(probes) != len(result.Probes) {
		t.Fatalf("%d probes in the broker, %d in campaigns", len(probes), len(result.Probes))
	}
	for i, p := range probes {
		if string(p) != result.Probes[i].Name {
			t.Errorf("probe %s is named %s in campaigns", p, result.Probes[i].Name)
		}
	}
}

// In native builds, Reached does not allocate.
func TestProbeDoesNotAllocateInNativeBuild(t *testing.T) {
	if n := testing.AllocsPerRun(100, func() { sometimes.Reached(sometimes.Truncated) }); n != 0 {
		t.Errorf("%v allocations, want 0", n)
	}
}
