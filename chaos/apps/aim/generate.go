package aim

import (
	"time"

	"odradek/chaos"
)

// AddFaults generates the aimed faults of a plan's app. A program that
// uses package sim/app gets none, because it is promised that no fault follows the fault phase.
// unseenWrites is set if a sink may be written without a link that can stall, as a file is.
func AddFaults(plan *chaos.Plan, unseenWrites bool) {
	app := *plan.App
	if !app.AllUnmodified() || plan.Phases.Faults == 0 {
		return
	}
	r := chaos.Stream(plan.Seed, "app-aimed")
	add := func(moment chaos.Moment, kind chaos.AimedKind, shortestMs, longestMs int) {
		length := time.Duration(shortestMs+r.IntN(longestMs-shortestMs+1)) * time.Millisecond
		app.AimedFaults = append(app.AimedFaults, chaos.AimedFault{Moment: moment, Kind: kind, For: chaos.Duration(length)})
	}
	// Kills come last, because each may block a group for its session timeout.
	add(chaos.WhileProducing, chaos.AimedRejection, 1000, 2000)
	add(chaos.WhileProducing, chaos.AimedISRShrink, 5500, 6500) // outlasts the usual deadlines of callers
	add(chaos.WhileProducing, chaos.AimedLostRequests, 1000, 4000)
	add(chaos.WhileProducing, chaos.AimedLostResponses, 1000, 4000)
	add(chaos.AfterCommit, chaos.AimedLostResponses, 300, 2000)
	add(chaos.AfterFetch, chaos.AimedStop, 3000, 3000) // causes the rebalance
	const variants = 5
	variant := plan.Seed % variants
	if variant == 0 {
		add(chaos.DuringRebalance, chaos.AimedKill, 100, 1000)
	} else {
		add(chaos.DuringRebalance, chaos.AimedLostResponses, 300, 2000)
	}
	add(chaos.WhileProducing, chaos.AimedRejection, 500, 1000) // again, now that the brokers are healthy
	switch variant {                                           // these are long enough for short timeouts to expire
	case 1:
		add(chaos.WhileProducing, chaos.AimedISRShrink, 11_000, 14_000)
	case 2:
		add(chaos.WhileProducing, chaos.AimedLostResponses, 11_000, 14_000)
	case 3:
		add(chaos.AfterFetch, chaos.AimedPartition, 4000, 6000)
	case 4:
		add(chaos.WhileProducing, chaos.AimedLostRequests, 11_000, 14_000)
	}
	add(chaos.AfterFetch, chaos.AimedStall, 500, 1000)
	if variant == 1 || unseenWrites || len(app.Pipelines) == 0 { // otherwise the stall shows an early commit
		add(chaos.AfterCommit, chaos.AimedKill, 100, 1000)
	}
	add(chaos.WhileResuming, chaos.AimedLostResponses, 1000, 3000)
	add(chaos.BeforeCommit, chaos.AimedKill, 100, 1000)

	// Without kills in the fault phase, a group keeps working, and so meets the faults of the brokers.
	if len(app.Inputs) > 0 && plan.Seed%2 == 1 {
		app.Kills = nil
	}
	plan.App = &app
}
