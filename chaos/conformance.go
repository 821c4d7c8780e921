package chaos

import (
	"fmt"
	"strconv"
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

// uncleanRecoveryKey is how long a partition waits for its replicas before an unclean election.
// Simulated brokers default to 5000, which is also the default of leader.recovery.timeout.ms.
const uncleanRecoveryKey = "unclean.recovery.timeout.ms"

// generateConformance chooses a part of the scripted requests, and enables the stricter checks of
// responses. It also makes the two recovery timeouts differ, so that using the wrong one has an
// effect.
func generateConformance(p *Plan) {
	p.Conformance, p.ValidRequests = int((p.Seed+ConformanceParts-1)%ConformanceParts)+1, p.Migration == nil
	if p.Cluster.Config[uncleanRecoveryKey] == "" && hasExtremes(p.Seed) {
		p.Cluster.Config[uncleanRecoveryKey] = strconv.Itoa(between(Stream(p.Seed, "recovery-timeouts"), 5100, 5600))
	}
}
