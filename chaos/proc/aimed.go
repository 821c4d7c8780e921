package proc

import (
	"context"
	"time"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/chaos/apps/aim"
	"odradek/chaos/apps/traffic"
)

// direct releases the inputs and plays the aimed faults.
func (a *appRun) direct(ctx context.Context) error {
	director := a.tap.director
	a.tap.with(func(_ *traffic.Observer, now time.Duration) {
		director.Start(now, aimTarget{a}, a.external)
	})
	for done := false; !done && ctx.Err() == nil; pause.For(ctx, aim.TickInterval) {
		a.tap.with(func(_ *traffic.Observer, now time.Duration) {
			director.Tick(now)
			done = director.Done()
		})
	}
	return ctx.Err()
}

// phases returns the plan's phases, extended by the aimed faults so far.
func (t *tap) phases() chaos.Phases {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.director.Phases()
}

// aimTarget implements aim.Target.
type aimTarget struct{ run *appRun }

func (t aimTarget) Release(share float64) {
	t.run.watch.slow.Store(t.run.plan.App.Incident != nil)
	t.run.pace.Release(share)
}

func (t aimTarget) Notify(text string) { t.run.notify(text) }

func (t aimTarget) Kill(k chaos.Kill) {
	for _, in := range t.run.instances {
		if in.Name == k.Target() {
			in.aimedKills <- k
		}
	}
}

func (t aimTarget) Cut(f chaos.NetworkFault) {
	links := t.run.cluster.links
	if f.Kind == chaos.NetworkReset {
		time.AfterFunc(f.At.D()-t.run.tap.now(), func() { links.beginAppFault(f) })
		return
	}
	links.beginAppFault(f)
	time.AfterFunc(f.For.D(), func() { links.endAppFault(f) })
}

// refusalDelay limits the cost of a program that reconnects without a pause.
const refusalDelay = 50 * time.Millisecond

func (t aimTarget) SetCut(f chaos.NetworkFault, active bool) {
	if active {
		t.run.cluster.links.beginAppFault(f)
	} else {
		t.run.cluster.links.endAppFault(f)
	}
}

func (t aimTarget) Pause(instance string, length time.Duration) {
	for _, in := range t.run.instances {
		if process := in.process.Load(); in.Name == instance && process != nil {
			process.pause(length, func(err error) {
				t.run.tap.with(func(o *traffic.Observer, _ time.Duration) {
					o.MarkIncomplete("the pause of " + instance + " failed: " + err.Error())
				})
			})
		}
	}
}

// playAimedKills keeps the instance running and plays its aimed kills, until ctx is done or the
// instance has finished.
func (in *instance) playAimedKills(ctx context.Context) error {
	for {
		running, interrupt := context.WithCancel(ctx)
		stopped := make(chan error)
		go func() { stopped <- in.keepRunning(running) }()
		select {
		case err := <-stopped:
			interrupt()
			return err
		case k := <-in.aimedKills:
			if process := in.process.Load(); process != nil && !k.Graceful {
				process.freeze()
			}
			interrupt()
			if err := <-stopped; err != nil {
				return err
			}
			pause.For(ctx, k.At.D()-in.run.tap.now())
			in.play(ctx, k)
		}
	}
}

// DropRequests implements traffic.Link.
func (c *tappedConn) DropRequests() { c.dropsRequests.Store(true) }

// DropResponses implements traffic.Link.
func (c *tappedConn) DropResponses() { c.dropsResponses.Store(true) }

// HoldResponses implements traffic.Link.
func (c *tappedConn) HoldResponses(until time.Duration) { c.heldUntil.Store(int64(until)) }

// Reset implements traffic.Link.
func (c *tappedConn) Reset() {
	abort(c.relayed.near)
	abort(c.relayed.far)
}
