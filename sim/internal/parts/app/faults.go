package app

import (
	"slices"
	"time"

	"odradek/chaos"
	"odradek/sim/clock"
	"odradek/sim/simstate"
)

// scheduleNetworkFault schedules a fault of the app's network.
func (a *apps) scheduleNetworkFault(f chaos.NetworkFault) {
	step := func(at chaos.Duration, text string, act func(chaos.NetworkFault) error) {
		a.Simulation.At(clock.Time(at), func() {
			a.Simulation.Note("fault", text)
			a.Log("fault", a.Simulation.Now(), text)
			// A request that the fault holds up must not count against the broker.
			a.Calm.Disturbed(clock.Time(f.End() + f.Delay))
			if err := act(f); err != nil {
				a.Fail(err)
			}
		})
	}
	step(f.At, f.Effect(), a.Faults.BeginNetworkFault)
	if f.For > 0 {
		step(f.End(), "ends: "+f.Effect(), a.Faults.EndNetworkFault)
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

// activeFaults returns the app's faults that have started and not yet ended.
func (a *apps) activeFaults(now chaos.Duration) (active []simstate.Fault) {
	for _, k := range a.Plan.App.Kills {
		if k.At <= now && now < k.End() {
			active = append(active, simstate.Fault{
				Kind: "app-kill", Since: k.At, Description: k.String(), Machines: []string{k.Target()},
			})
		}
	}
	for _, f := range a.tap.observer.Log().AimedFaults() {
		if now.D() < f.To {
			active = append(active, simstate.Fault{Kind: "app-" + f.Kind, Since: chaos.Duration(f.From), Description: f.String(), Machines: f.Machines})
		}
	}
	for _, f := range a.Plan.App.NetworkFaults {
		if f.At <= now && now < f.End() {
			active = append(active, simstate.Fault{Kind: "app-" + string(f.Kind), Since: f.At, Description: f.String(), Machines: f.Machines(a.Plan.App)})
		}
	}
	return active
}
