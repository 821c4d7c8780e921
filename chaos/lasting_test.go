package chaos

import "testing"

func TestSeedsHaveEveryLastingFault(t *testing.T) {
	seen := map[Kind]bool{}
	for seed := uint64(lastingRemainder); seed < 4000; seed += lastingEvery {
		p := Draw(seed)
		from, ok := p.LastingFrom()
		if !ok {
			continue
		}
		f := p.Schedule[0]
		if err := p.Validate(); err != nil || f.End() != p.Phases.FaultsEnd() || from+p.ResumeWithin >= f.End() {
			t.Errorf("seed %d: got %s and error %v, want a valid fault that outlasts resume_within", seed, f, err)
		}
		seen[f.Kind] = true
	}
	for _, f := range lastingFaults() {
		if !seen[f.Kind] {
			t.Errorf("no seed has a lasting %s", f.Kind)
		}
	}
}
