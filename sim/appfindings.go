package sim

import (
	"slices"

	"odradek/internal/harness/apps/findings"
	"odradek/internal/harness/apps/traffic"
	"odradek/linearizability/history"
	"odradek/sim/clock"
)

// appContinues reports whether the app gets more time after its faults and inputs.
func (r *run) appContinues(now, recovering clock.Time) bool {
	a, log := &r.apps, r.traffic.observer.Log()
	if log.Ending == nil {
		return !r.appSettled(now) && r.appNeedsTime(now, recovering)
	}
	if now >= a.nextSettledCheck {
		left := findings.IncidentWait(r.decodeRecords(log), r.plan.App.Pipelines, a.traffic.recoveryTime(), now.Sub(0))
		a.nextSettledCheck = now.Add(min(left, findings.QuietTime))
	}
	return now < a.nextSettledCheck
}

// appSettled reports whether the run need not wait for the app's timeouts, because its pipelines are
// complete and its Eventually assertions are true. An app with neither gives no such sign.
func (r *run) appSettled(now clock.Time) bool {
	a := &r.apps
	if len(r.plan.App.Pipelines) == 0 {
		return a.assertions.settled(now)
	}
	if now < a.nextSettledCheck || len(a.assertions.pending) > 0 || a.assertions.lastTrue > 0 && !a.assertions.settled(now) {
		return false
	}
	a.nextSettledCheck = now.Add(findings.QuietTime)
	return findings.Settled(r.decodeRecords(r.traffic.observer.Log()), r.plan.App.Pipelines, now.Sub(0))
}

// appNeedsTime reports whether the app's timeouts, which count from recovering, have yet to expire,
// or it is still making progress on a pipeline. Together, both get at most traffic.RecoveryMax.
func (r *run) appNeedsTime(now, recovering clock.Time) bool {
	a := &r.apps
	deadline := recovering.Add(a.traffic.recoveryTime())
	if now < max(deadline, a.extendedDeadline) {
		return true
	}
	extended := findings.ExtendDeadline(r.decodeRecords(r.traffic.observer.Log()), r.plan.App.Pipelines, deadline.Sub(0))
	a.extendedDeadline = min(clock.Time(extended), recovering.Add(traffic.RecoveryMax))
	return now < a.extendedDeadline
}

// endsUnavailable reports whether the cluster waits for a node that the plan leaves down, and is right
// to do so.
func (r *run) endsUnavailable() bool {
	left := r.plan.Left()
	if len(left) == 0 || r.plan.Promises().Progress {
		return len(r.settling.outages) > 0
	}
	return r.apps.input != nil && !r.apps.inputDone || slices.ContainsFunc(r.view.AllPartitions(), func(p history.Partition) bool {
		line, _ := r.view.Partition(p.Topic, int(p.Index))
		return line.Leader < 1 || slices.Contains(left, int(line.Leader))
	})
}
