package sim

import (
	"fmt"
	"time"

	"odradek/chaos"
	"odradek/internal/harness/apps/aim"
	"odradek/sim/clock"
	"odradek/sim/netsim"
)

// startDirector starts releasing the inputs and playing the aimed faults.
func (r *run) startDirector() {
	director := r.apps.traffic.director
	director.Start(r.traffic.now(), aimTarget{r}, r.options.External.Config)
	var tick func()
	tick = func() {
		if director.Tick(r.traffic.now()); !director.Done() {
			r.simulation.After(aim.TickInterval, tick)
		}
	}
	r.simulation.After(0, tick)
}

// awaitDirector continues the run through the aimed faults, and the phases that follow them.
func (r *run) awaitDirector() error {
	director := r.apps.traffic.director
	return r.runWhile(func(now clock.Time) bool {
		healing := r.plan.App.Incident == nil && now < clock.Time(director.Phases().End()) // an incident has its deadline
		return r.progress.topicsCreated && (!r.apps.launched || !director.Done() || healing)
	})
}

// aimTarget implements aim.Target. It may be called during a host call of the instance, so it acts on
// processes only in later events.
type aimTarget struct{ run *run }

func (t aimTarget) Release(share float64) {
	if input := t.run.apps.input; input != nil {
		input.Say(fmt.Sprintln(share))
	}
	for _, s := range t.run.apps.senders {
		s.release(share)
	}
}

func (t aimTarget) Kill(k chaos.Kill) {
	if simulation := t.run.simulation; !k.Graceful {
		simulation.After(0, func() { simulation.Node(k.Target()).Pause(k.End().D() - t.run.traffic.now()) })
	}
	t.run.scheduleKill(k)
}

func (t aimTarget) Cut(f chaos.NetworkFault) { t.run.scheduleNetworkFault(f) }

func (t aimTarget) SetCut(f chaos.NetworkFault, active bool) {
	r, act := t.run, t.run.target.EndNetworkFault
	if active {
		act = r.target.BeginNetworkFault
	}
	r.calm.Disturbed(r.simulation.Now())
	r.simulation.After(0, func() {
		if err := act(f); err != nil {
			r.fail(err)
		}
	})
}

func (t aimTarget) Pause(instance string, length time.Duration) {
	t.run.calm.Disturbed(t.run.simulation.Now().Add(length))
	t.run.simulation.After(0, func() { t.run.simulation.Node(instance).Pause(length) })
}

func (t aimTarget) Notify(text string) { t.run.log("fault", t.run.simulation.Now(), text) }

// An appLink implements traffic.Link.
type appLink struct {
	run            *run
	client, broker netsim.End
}

func (l appLink) DropRequests()  { l.drop(l.client, l.broker) }
func (l appLink) DropResponses() { l.drop(l.broker, l.client) }

func (l appLink) drop(from, to netsim.End) {
	// A request that is lost must not count against the broker.
	for _, f := range l.run.traffic.observer.Log().AimedFaults() {
		l.run.calm.Disturbed(clock.Time(f.To))
	}
	l.run.simulation.Network().DropData(from, to)
}

func (l appLink) HoldResponses(until time.Duration) {
	l.run.calm.Disturbed(clock.Time(until))
	l.run.simulation.Network().HoldData(l.broker, l.client, clock.Time(until))
}

func (l appLink) Reset() {
	l.run.calm.Disturbed(l.run.simulation.Now())
	l.run.simulation.After(0, func() { l.run.simulation.Network().ResetConn(l.client, l.broker) })
}
