package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/linearizability/history"
	"odradek/sim/check"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
	"odradek/sim/internal/parts"
)

// After the heal phase, a run waits for pending work in stages. Each stage depends only on earlier
// ones, so an item that stalls is not waiting for another.

// settling is the state of a run after its heal phase.
type settling struct {
	tracker oracle.Tracker
	offsets bytes.Buffer // the observer's history
	// horizon is the time at which the last client finished.
	horizon time.Duration
}

// finalClientTime is how long the succession and the final read may each take in a tight plan, unless
// its read phase is longer.
const finalClientTime = 10 * time.Second

// finishClients runs from the end of the heal phase until the final read has finished.
func (r *run) finishClients() {
	if !r.plan.Promises().Progress {
		r.attemptFinalRead()
		return
	}
	if !r.progress.TopicsCreated {
		r.advanceTo(r.simulation.Now().Add(parts.FinalMargin.D())) // The client reports its last error.
		r.violate("no-progress", r.progress.setupFailure())
		return
	}
	if len(r.clients) > 0 || r.plan.App == nil { // The faults that are aimed at an app may continue.
		r.await(r.checks.PendingMetadata)
	}
	r.awaitExit(slices.DeleteFunc(slices.Clone(r.clients), func(n *host.Node) bool { return slices.Contains(r.readers, n) }))
	r.awaitReaders()
	r.reportMissed()
	limit := max(finalClientTime, r.plan.Phases.Read.D()) + r.transactionWait()
	if !r.settling.tracker.Tight {
		limit *= 3
	}
	r.readFinally(func() chaos.Duration { return chaos.Duration(r.simulation.Now().Add(limit)) })
	for _, item := range r.progress.missed {
		r.violate(item.Check, item.Detail)
	}
	if r.plan.App == nil {
		r.awaitStorage()
	}
}

// attemptFinalRead reads what it can until the planned end, in a plan that promises no progress.
func (r *run) attemptFinalRead() {
	deadline := r.plan.Phases.End() - parts.FinalMargin
	inTime := func() bool { return r.simulation.Now() < clock.Time(deadline) }
	r.advanceWhile(func() bool { return inTime() && slices.ContainsFunc(r.clients, (*host.Node).Running) })
	if inTime() && r.progress.TopicsCreated {
		r.readFinally(func() chaos.Duration { return deadline })
	}
}

// readFinally runs the succession, if the plan has one, and the final read.
func (r *run) readFinally(deadline func() chaos.Duration) {
	if r.plan.App != nil && len(r.tasks.plan.Cluster.Topics) == 0 {
		return // there are no topics other than the app's
	}
	if r.plan.Succession {
		r.runClient("10.0.1.252", r.tasks.clients().Succession(deadline()))
	}
	r.runClient("10.0.1.251", r.tasks.clients().FinalReader(deadline()))
}

// runClient runs one more client until it exits or has missed its deadline.
func (r *run) runClient(ip string, task guest.Task) {
	n, err := r.addLate(ip, task, parts.Handlers{})
	if r.start(n, err); err != nil {
		return
	}
	r.advanceWhile(func() bool {
		return n.Running() && r.simulation.Now() < clock.Time(task.UntilNs).Add(parts.FinalMargin.D())
	})
	r.progress.missed = append(r.progress.missed, r.runningClients([]*host.Node{n})...)
}

// awaitReaders waits until consumers, groups and mirrors have caught up, and then stops them.
func (r *run) awaitReaders() {
	observed := false
	r.await(func() []oracle.Item {
		reading := oracle.Reading{
			Plan: &r.options.Plan, History: r.collect(&r.history), Offsets: r.collect(&r.settling.offsets),
			Before: math.MaxInt64, TransactionMax: r.transactionWait(), Outages: r.progress.Outages, Ledger: &r.view.Ledger,
		}
		items := slices.Concat(reading.PendingConsumers(), reading.PendingGroups())
		if len(items) > 0 && !observed {
			observed = true
			observer, err := r.addLate("10.0.1.248", r.tasks.clients().Observer(), parts.Handlers{
				Stdout: func(_ clock.Time, line []byte) { writeLine(&r.settling.offsets, line) },
			})
			if r.start(observer, err); err == nil {
				r.readers = append(r.readers, observer)
			}
		}
		return append(items, r.checks.PendingMirrors(reading.History)...)
	})
	for _, n := range r.readers {
		n.CloseStdin()
	}
	r.awaitExit(r.readers)
}

func (r *run) transactionWait() time.Duration {
	return min(r.answers.TransactionMax(), check.TransactionWaitMax)
}

// awaitExit waits for clients to exit. It stops those that stall, so that they report their last error.
func (r *run) awaitExit(clients []*host.Node) {
	r.await(func() []oracle.Item { return r.runningClients(clients) })
	for _, n := range clients {
		if n.Running() {
			n.CloseStdin()
		}
	}
}

// awaitStorage waits for the brokers' background work.
func (r *run) awaitStorage() {
	r.settling.horizon = cmp.Or(r.settling.horizon, r.simulation.Now().Sub(0))
	table := r.collect(&r.history)
	r.await(func() []oracle.Item {
		items, err := r.checks.PendingStorage(r.simulation.Now(), r.settling.horizon, table)
		if err != nil {
			r.Fail(err)
		}
		return append(items, r.checks.PendingMetadata()...)
	})
}

// await continues the run until each pending item has finished or stalled. A stalled item is a violation,
// unless it waits for an operator: then it must finish after the operator's command.
func (r *run) await(pending func() []oracle.Item) {
	r.advanceWhile(func() bool {
		stalled, settled := r.settling.tracker.Observe(r.simulation.Now().Sub(0), pending())
		known := len(r.progress.Outages)
		for _, item := range stalled {
			excuse := r.checks.PermittedOutage(item.Partition)
			if excuse == "" || slices.Contains(r.progress.Outages[:known], item.Partition) {
				r.violate(item.Check, item.Detail)
				continue
			}
			r.view.Ledger.Excuse(item.Check, excuse, item.Partition.String())
			r.settling.tracker.Resume(item)
			r.progress.Outages, settled = append(r.progress.Outages, item.Partition), false
		}
		if len(r.progress.Outages) > known {
			r.electUncleanly(r.progress.Outages[known:])
		}
		return !settled
	})
}

// electUncleanly starts the command that docs/recovery.md gives for a partition without a leader.
func (r *run) electUncleanly(partitions []history.Partition) {
	now, number := r.simulation.Now(), len(r.simulation.Nodes())
	r.Log("operator", now, fmt.Sprint("requests an unclean election of ", partitions))
	r.calm.Disturbed(now.Add(r.plan.Cluster.LeaderRecoveryTimeout()))
	task := r.tasks.clients().Client(guest.RoleElect, fmt.Sprint("elect-leaders-", number), chaos.Duration(now.Add(oracle.PendingMax)))
	task.Leaderless = partitions
	r.start(r.addLate(fmt.Sprint("10.0.250.", number), task, parts.Handlers{}))
}

// reportMissed reports the clients that have missed their deadlines so far.
func (r *run) reportMissed() {
	r.reportOverdue(r.progress.missed)
	r.progress.missed = nil
}

// reportOverdue reports work that missed a deadline in the heal phase, unless an outage that needed an
// operator, or a producer's own backoff, has delayed it. A producer's topics share its buffer, so one
// partition can block them all.
func (r *run) reportOverdue(items []oracle.Item) {
	for _, item := range items {
		switch {
		case slices.ContainsFunc(r.progress.Outages, func(p history.Partition) bool { return item.Partition.Topic == "" || item.Partition == p }):
			r.view.Ledger.Excuse(item.Check, oracle.BlockedByOutage, item.Subject)
		case oracle.SeeksOldAddresses(&r.plan, item):
			r.view.Ledger.Excuse(item.Check, oracle.OldAddresses, item.Subject)
		default:
			r.violate(item.Check, item.Detail)
		}
	}
}

// advanceWhile continues the run for as long as a condition holds and the harness has not failed.
func (r *run) advanceWhile(condition func() bool) {
	for r.failure == nil && condition() {
		r.advanceTo(r.simulation.Now().Add(oracle.PollInterval))
	}
}

// advanceTo continues the run until the given time, unless that has passed or the harness has failed.
func (r *run) advanceTo(until clock.Time) {
	if r.failure == nil && until >= r.simulation.Now() {
		if err := r.simulation.Run(until); err != nil {
			r.failure = err
		}
	}
}
