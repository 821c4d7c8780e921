package sim

import (
	"slices"
	"time"

	"odradek/chaos"
	"odradek/sim/clock"
)

// scheduleNetworkFault schedules a fault of the app's network.
func (r *run) scheduleNetworkFault(f chaos.NetworkFault) {
	step := func(at chaos.Duration, text string, act func(chaos.NetworkFault) error) {
		r.simulation.At(clock.Time(at), func() {
			r.simulation.Note("fault", text)
			r.log("fault", r.simulation.Now(), text)
			// A request that the fault holds up must not count against the broker.
			r.calm.Disturbed(clock.Time(f.End() + f.Delay))
			if err := act(f); err != nil {
				r.fail(err)
			}
		})
	}
	step(f.At, f.Effect(), r.target.BeginNetworkFault)
	if f.For > 0 {
		step(f.End(), "ends: "+f.Effect(), r.target.EndNetworkFault)
	}
}

// appReconnectTime is how long an instance may need to notice that a connection is dead, or to
// complete one that it opened during a fault. It covers TCP's keepalive probes and backoff, and the
// usual request timeout of 30 seconds.
const appReconnectTime = 30 * time.Second

// reconnectTime returns how much longer the run must last because of the app's own faults.
func reconnectTime(app *chaos.App) time.Duration {
	if len(app.NetworkFaults)+len(app.AimedFaults) > 0 || slices.ContainsFunc(app.Kills, func(k chaos.Kill) bool { return k.PowerLoss }) {
		return appReconnectTime
	}
	return 0
}
