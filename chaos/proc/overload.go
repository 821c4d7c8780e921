package proc

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"odradek/broker/base/pause"
	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/supervision"
	"odradek/chaos/apps/traffic"
	"odradek/linearizability/verdict"
)

// loadInterval is the time between two samples of the load.
const loadInterval = 3 * time.Second

// measureLoad fills a.load until the returned function is called. It aborts the run if a cluster that
// was serving stays silent for Patience.
func (a *appRun) measureLoad(ctx context.Context, abort func(error)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		var before map[int]cpuTimes
		last, excused := time.Now(), time.Now()
		for pause.For(ctx, loadInterval); ctx.Err() == nil; pause.For(ctx, loadInterval) {
			now, times := time.Now(), a.readCPUTimes()
			if at, p := a.tap.now(), a.plan.Phases; !a.serving.Load() || len(a.plan.Schedule) > 0 && at >= p.Calm.D() && at < p.HealEnd().D() {
				excused = now
			}
			s := supervision.Sample{Length: now.Sub(last)}
			// If this process is late itself, so are its relays.
			s.Stall = max(min(now.Sub(excused), now.Sub(a.watch.lastResponse())), s.Length-loadInterval)
			for pid, t := range times {
				s.Starved = s.Starved || supervision.IsStarved(t.ran-before[pid].ran, t.waited-before[pid].waited, s.Length)
			}
			a.tap.with(func(o *traffic.Observer, _ time.Duration) { s.Stopping = o.Log().Stopped > 0 })
			a.load.Add(s)
			if s.Stall > Patience {
				abort(supervision.ErrOverloaded)
			}
			last, before = now, times
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// cpuTimes holds how long the threads of a process have run, and have waited for a CPU.
type cpuTimes struct{ ran, waited time.Duration }

// readCPUTimes returns the times of the nodes, instances and dependencies by process ID. They are zero
// if the kernel keeps no scheduler statistics.
func (a *appRun) readCPUTimes() map[int]cpuTimes {
	var pids []int
	add := func(m *machine) {
		if process := m.process.Load(); process != nil {
			pids = append(pids, process.knownMembers()...)
		}
	}
	for _, n := range a.cluster.children.all {
		pids = append(pids, n.pid())
	}
	for _, in := range a.instances {
		add(&in.machine)
	}
	for _, d := range a.dependencies {
		add(&d.machine)
	}
	times := map[int]cpuTimes{}
	for _, pid := range pids {
		threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid)) // fails if it has exited
		for _, thread := range threads {
			text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/schedstat", pid, thread.Name()))
			var t cpuTimes
			if _, err := fmt.Sscan(string(text), &t.ran, &t.waited); err == nil {
				times[pid] = cpuTimes{times[pid].ran + t.ran, times[pid].waited + t.waited}
			}
		}
	}
	return times
}

// excuseOverload returns the error of a finished run, which is err unless the machine was overloaded.
// Such a run can only pass, with a warning, or show that a broker has died. Its other failures are
// listed in the error, as unconfirmed.
func (a *appRun) excuseOverload(err error) error {
	switch reason := a.load.Overload(); {
	case reason == "" || slices.Contains(a.outcome.Kinds(), "broker-died"):
		return err
	case a.outcome.Verdict == verdict.Pass:
		a.outcome.Overloaded = true
		a.outcome.Findings = append(a.outcome.Findings, traffic.Finding{Kind: findings.WeakPass, Warning: true, Text: "the machine was overloaded: " + reason + ", so faults may have missed their moments"})
		return nil
	case a.outcome.Verdict == verdict.Fail:
		var explanation strings.Builder
		a.outcome.Explain(&explanation)
		// The indentation keeps scripts from taking these lines for confirmed findings.
		indented := strings.ReplaceAll(strings.TrimSpace(explanation.String()), "\n", "\n    ")
		return fmt.Errorf("%w: %s; unconfirmed: %s\n    %s\nto confirm these findings, repeat the incident on an idle machine",
			supervision.ErrOverloaded, reason, strings.Join(a.outcome.Kinds(), ", "), indented)
	default:
		return fmt.Errorf("%w: %s", supervision.ErrOverloaded, reason)
	}
}
