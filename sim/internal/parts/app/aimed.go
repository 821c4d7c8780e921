package app

import (
	"fmt"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/aim"
	"odradek/sim/clock"
	"odradek/sim/netsim"
)

// startDirector starts releasing the inputs and playing the aimed faults.
func (a *apps) startDirector() {
	director := a.traffic.director
	director.Start(a.tap.now(), aimTarget{a}, a.options.External.Config)
	var tick func()
	tick = func() {
		if director.Tick(a.tap.now()); !director.Done() {
			a.Simulation.After(aim.TickInterval, tick)
		}
	}
	a.Simulation.After(0, tick)
}

// awaitDirector continues the run through the aimed faults, and the phases that follow them.
func (a *apps) awaitDirector() error {
	director := a.traffic.director
	return a.runWhile(func(now clock.Time) bool {
		healing := a.Plan.App.Incident == nil && now < clock.Time(director.Phases().End()) // an incident has its deadline
		return a.Progress.TopicsCreated && (!a.launched || !director.Done() || healing)
	})
}

// aimTarget implements aim.Target. It may be called during a host call of the instance, so it acts on
// processes only in later events.
type aimTarget struct{ apps *apps }

func (t aimTarget) Release(share float64) {
	if input := t.apps.input; input != nil {
		input.Say(fmt.Sprintln(share))
	}
	for _, s := range t.apps.senders {
		s.release(share)
	}
}

func (t aimTarget) Kill(k chaos.Kill) {
	if simulation := t.apps.Simulation; !k.Graceful {
		simulation.After(0, func() { simulation.Node(k.Target()).Pause(k.End().D() - t.apps.tap.now()) })
	}
	t.apps.scheduleKill(k)
}

func (t aimTarget) Cut(f chaos.NetworkFault) { t.apps.scheduleNetworkFault(f) }

func (t aimTarget) SetCut(f chaos.NetworkFault, active bool) {
	a, act := t.apps, t.apps.Faults.EndNetworkFault
	if active {
		act = a.Faults.BeginNetworkFault
	}
	a.Calm.Disturbed(a.Simulation.Now())
	a.Simulation.After(0, func() {
		if err := act(f); err != nil {
			a.Fail(err)
		}
	})
}

func (t aimTarget) Pause(instance string, length time.Duration) {
	t.apps.Calm.Disturbed(t.apps.Simulation.Now().Add(length))
	t.apps.Simulation.After(0, func() { t.apps.Simulation.Node(instance).Pause(length) })
}

func (t aimTarget) Notify(text string) { t.apps.Log("fault", t.apps.Simulation.Now(), text) }

// An appLink implements traffic.Link.
type appLink struct {
	apps           *apps
	client, broker netsim.End
}

func (l appLink) DropRequests()  { l.drop(l.client, l.broker) }
func (l appLink) DropResponses() { l.drop(l.broker, l.client) }

func (l appLink) drop(from, to netsim.End) {
	// A request that is lost must not count against the broker.
	for _, f := range l.apps.tap.observer.Log().AimedFaults() {
		l.apps.Calm.Disturbed(clock.Time(f.To))
	}
	l.apps.Simulation.Network().DropData(from, to)
}

func (l appLink) HoldResponses(until time.Duration) {
	l.apps.Calm.Disturbed(clock.Time(until))
	l.apps.Simulation.Network().HoldData(l.broker, l.client, clock.Time(until))
}

func (l appLink) Reset() {
	l.apps.Calm.Disturbed(l.apps.Simulation.Now())
	l.apps.Simulation.After(0, func() { l.apps.Simulation.Network().ResetConn(l.client, l.broker) })
}
