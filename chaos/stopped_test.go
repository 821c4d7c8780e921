package chaos

import "testing"

func TestSeedsChangeFilesOfStoppedNodes(t *testing.T) {
	for i := range uint64(4) {
		if p := Draw(stoppedRemainder + i*stoppedEvery); !p.Schedule.has(CopyTwice) || !p.Schedule.has(DecayActive) {
			t.Errorf("seed %d has the faults %v, want %s and %s among them", p.Seed, p.Schedule, CopyTwice, DecayActive)
		}
	}
}
