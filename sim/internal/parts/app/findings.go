package app

import (
	"slices"

	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/traffic"
	"odradek/linearizability/history"
	"odradek/sim/clock"
)

// appContinues reports whether the app gets more time after its faults and inputs.
func (a *apps) appContinues(now, recovering clock.Time) bool {
	log := a.tap.observer.Log()
	if log.Ending == nil {
		return !a.appSettled(now) && a.appNeedsTime(now, recovering)
	}
	if now >= a.nextSettledCheck {
		left := findings.IncidentWait(a.decodeRecords(log), a.Plan.App.Pipelines, a.traffic.recoveryTime(), now.Sub(0))
		a.nextSettledCheck = now.Add(min(left, findings.QuietTime))
	}
	return now < a.nextSettledCheck
}

// appSettled reports whether the run need not wait for the app's timeouts, because its pipelines are
// complete and its Eventually assertions are true. An app with neither gives no such sign.
func (a *apps) appSettled(now clock.Time) bool {
	if len(a.Plan.App.Pipelines) == 0 {
		return a.assertions.settled(now)
	}
	if now < a.nextSettledCheck || len(a.assertions.pending) > 0 || a.assertions.lastTrue > 0 && !a.assertions.settled(now) {
		return false
	}
	a.nextSettledCheck = now.Add(findings.QuietTime)
	return findings.Settled(a.decodeRecords(a.tap.observer.Log()), a.Plan.App.Pipelines, now.Sub(0))
}

// appNeedsTime reports whether the app's timeouts, which count from recovering, have yet to expire,
// or it is still making progress on a pipeline. Together, both get at most traffic.RecoveryMax.
func (a *apps) appNeedsTime(now, recovering clock.Time) bool {
	deadline := recovering.Add(a.traffic.recoveryTime())
	if now < max(deadline, a.extendedDeadline) {
		return true
	}
	extended := findings.ExtendDeadline(a.decodeRecords(a.tap.observer.Log()), a.Plan.App.Pipelines, deadline.Sub(0))
	a.extendedDeadline = min(clock.Time(extended), recovering.Add(traffic.RecoveryMax))
	return now < a.extendedDeadline
}

// endsUnavailable reports whether the cluster waits for a node that the plan leaves down, and is right
// to do so.
func (a *apps) endsUnavailable() bool {
	left := a.Plan.Left()
	if len(left) == 0 || a.Plan.Promises().Progress {
		return len(a.Progress.Outages) > 0
	}
	return a.input != nil && !a.inputDone || slices.ContainsFunc(a.View.AllPartitions(), func(p history.Partition) bool {
		line, _ := a.View.Partition(p.Topic, int(p.Index))
		return line.Leader < 1 || slices.Contains(left, int(line.Leader))
	})
}
