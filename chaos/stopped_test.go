package chaos

import "testing"

func TestSeedsChangeFilesOfStoppedNodes(t *testing.T) {
	for seed := range seedsOf("stopped", 100) {
		if p := Draw(seed); !p.Schedule.has(CopyTwice) || !p.Schedule.has(DecayActive) {
			t.Errorf("seed %d has the faults %v, want %s and %s among them", p.Seed, p.Schedule, CopyTwice, DecayActive)
		}
	}
}
