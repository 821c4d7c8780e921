package chaos

import (
	"fmt"
)

// ConformanceParts is the number of parts into which the scripted requests are divided (see
// Plan.Conformance). Any ConformanceParts consecutive seeds cover all parts.
const ConformanceParts = 28

func (p *Plan) checkConformance() error {
	if p.Conformance < 0 || p.Conformance > ConformanceParts {
		return fmt.Errorf("conformance must be between 0 and %d, got %d", ConformanceParts, p.Conformance)
	}
	return nil
}

// generateConformance chooses a part of the scripted requests, and enables the stricter checks of
// responses.
func generateConformance(p *Plan) {
	p.Conformance, p.ValidRequests = int((p.Seed+ConformanceParts-1)%ConformanceParts)+1, p.Migration == nil
}
