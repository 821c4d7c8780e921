package aim

import (
	"time"

	"odradek/chaos"
)

// AddFaults generates the aimed faults of a plan's app. Every seed has each moment. A program that
// uses package sim/app gets none, because it is promised that no fault follows the fault phase.
func AddFaults(plan *chaos.Plan) {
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
	switch variant {
	case 1:
		add(chaos.WhileProducing, chaos.AimedKill, 100, 1000)
	case 2: // long enough for short timeouts to expire
		add(chaos.WhileProducing, chaos.AimedLostResponses, 11_000, 14_000)
	case 3:
		add(chaos.AfterFetch, chaos.AimedPartition, 4000, 6000)
	case 4:
		add(chaos.WhileProducing, chaos.AimedLostRequests, 11_000, 14_000)
	}
	add(chaos.AfterCommit, chaos.AimedKill, 100, 1000)
	add(chaos.BeforeCommit, chaos.AimedKill, 100, 1000)

	// Without kills in the fault phase, a group keeps working, and so meets the faults of the brokers.
	if len(app.Inputs) > 0 && plan.Seed%2 == 1 {
		app.Kills = nil
	}
	plan.App = &app
}
