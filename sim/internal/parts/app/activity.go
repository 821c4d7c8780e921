package app

import (
	"slices"
	"time"

	"odradek/chaos/apps/aim"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/result"
)

// appTraffic counts what an app's instances achieve, and knows their timeouts. Both come from their
// requests, so it works with any client library and needs nothing from the program.
type appTraffic struct {
	machines           []string
	observer           *traffic.Observer
	director           *aim.Director
	total, afterFaults result.AppTraffic
}

// recoveryTime returns how long a correct app may be blocked after the last fault.
func (t *appTraffic) recoveryTime() time.Duration { return t.observer.RecoveryTime() }

func (t *appTraffic) count(at time.Duration, client string, produced, fetched int) {
	if !slices.Contains(t.machines, client) {
		return
	}
	seen := result.AppTraffic{Produced: produced, Fetched: fetched}
	t.total.Add(seen)
	if t.director.Healed(at) {
		t.afterFaults.Add(seen)
	}
}
