package chaos

import "testing"

func TestSeedsHaveEveryLastingFault(t *testing.T) {
	seen := map[Kind]bool{}
	for seed := range seedsOf("lasting", 1100) {
		p := Draw(seed)
		from, ok := p.LastingFrom()
		f := p.Schedule[0]
		if err := p.Validate(); err != nil || !ok || f.End() != p.Phases.FaultsEnd() || from+p.ResumeWithin >= f.End() {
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
