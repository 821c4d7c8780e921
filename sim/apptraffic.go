package sim

import (
	"slices"
	"time"

	"odradek/chaos"
	"odradek/internal/apps/traffic"
	"odradek/sim/result"
)

// appTraffic counts what an app's instances achieve, and knows their timeouts. Both come from their
// requests, so it works with any client library and needs nothing from the program.
type appTraffic struct {
	plan               *chaos.Plan
	machines           []string
	observer           *traffic.Observer // set by newTrafficTap
	total, afterFaults result.AppTraffic
}

func newAppTraffic(plan *chaos.Plan, machines []string) *appTraffic {
	return &appTraffic{plan: plan, machines: machines}
}

// recoveryTime returns how long a correct app may be blocked after the last fault.
func (t *appTraffic) recoveryTime() time.Duration { return t.observer.RecoveryTime() }

func (t *appTraffic) count(at time.Duration, client string, produced, fetched int) {
	if !slices.Contains(t.machines, client) {
		return
	}
	seen := result.AppTraffic{Produced: produced, Fetched: fetched}
	t.total.Add(seen)
	if at >= t.plan.Phases.FaultsEnd().D() {
		t.afterFaults.Add(seen)
	}
}
