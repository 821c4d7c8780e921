package chaos

import "testing"

func TestConsecutiveSeedsPlayAllScriptedRequests(t *testing.T) {
	parts := map[int]bool{}
	for seed := range uint64(ConformanceParts) {
		p := Draw(seed)
		if err := p.Validate(); err != nil || p.Conformance == 0 {
			t.Fatalf("seed %d has part %d and the error %v, want a valid plan with a part", seed, p.Conformance, err)
		}
		parts[p.Conformance] = true
		if app := WithApp(p, 1, nil); app.Conformance != 0 || app.ValidRequests {
			t.Errorf("seed %d with a user's program has scripted requests, or assumes valid requests", seed)
		}
	}
	if len(parts) != ConformanceParts {
		t.Errorf("the seeds play %d parts, want %d", len(parts), ConformanceParts)
	}
}
