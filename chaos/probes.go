package chaos

import (
	"slices"

	"odradek/broker/base/aging"
)

// A Probe is a rare state of the broker that simulations report. Package broker/env/sometimes
// describes each.
type Probe struct {
	Name string
	// Required makes a large campaign of seeds fail if none of them reaches this probe (see package
	// result).
	Required bool
}

// Probes lists the broker's probes, in the broker's order.
var Probes = []Probe{
	{"isr-of-one", true},
	{"append-outlived-isr", true},
	{"elr-election", true},
	{"last-leader-election", false},
	{"stale-decision", false},
	{"snapshot-restored", true},
	{"truncated", true},
	{"started-over", true},
	{"replica-lost", true},
	{"tail-cut", true},
	{"swap-completed", false},
	{"compaction-raced", false},
	{"retry-recognised", true},
	{"appended-together", true},
	{"coordinator-reloaded", true},
	{"transaction-timed-out", true},
	{"producer-fenced", false},
	{"markers-sent-again", true},
	{"member-timed-out", true},
	{"static-member-replaced", true},
	{"share-lock-ended", true},
	{"fetch-session-refused", false},
	{"fetch-session-evicted", false},
	{"read-at-follower", true},
	{"replica-moved", true},
	{"move-resumed", false},
	{"directory-failed", true},
	{"request-awaited-memory", true},
	{"mirror-elsewhere", true},
	{"client-throttled", false},
	{"leader-began", true},
	{"isr-change-sent", true},
	{"reassignment-under-way", true},
	{"reassignment-decided", true},
	{"log-start-moved", true},
	{"truncation-begun", true},
	{"segment-rolled", true},
	{"segments-half-replaced", true},
	{"replica-half-moved", true},
	{"replica-half-deleted", true},
	{"controller-began", true},
	{"node-fenced", true},
	{"node-leaving", true},
	{"snapshot-half-written", true},
	{"snapshot-half-sent", false},
	{"quorum-handing-over", false},
	{"metadata-cut", false},
	{"coordinator-appended", true},
	{"coordinator-replayed", true},
	{"group-rebalancing", true},
	{"group-awaits-assignment", true},
	{"partitions-revoked", true},
	{"transaction-decided", true},
	{"markers-half-written", true},
	{"transaction-unrecorded", true},
	{"manifest-saved", false},
	{"manifest-committed", false},
}

// reachable returns the names of all probes, except those of features that the plan does not use.
func (p *Plan) reachable() []string {
	moves, transactions := len(p.Reassignments)+len(p.Operations) > 0 || p.Activity.movesReplicas(), p.Transacts() || p.Activity.Has(ActTransact)
	groups, shares := len(p.Groups) > 0 || p.Activity.Has(ActJoin), len(p.Shares) > 0 || p.Activity.Has(ActShare)
	replicaMoves := len(p.ReplicaMoves) > 0 || p.Activity.Has(ActMove)
	unused := map[string]bool{
		"transaction-timed-out": !transactions, "producer-fenced": !transactions, "markers-sent-again": !transactions,
		"transaction-decided": !transactions, "markers-half-written": !transactions, "transaction-unrecorded": !transactions,
		"member-timed-out": !groups, "static-member-replaced": !groups, "group-rebalancing": !groups,
		"group-awaits-assignment": !groups, "partitions-revoked": !groups, "share-lock-ended": !shares,
		"reassignment-under-way": !moves, "reassignment-decided": !moves, "replica-half-deleted": !moves,
		"replica-moved": !replicaMoves, "replica-half-moved": !replicaMoves, "move-resumed": !replicaMoves,
		"directory-failed": p.Cluster.Dirs < 2, "mirror-elsewhere": len(p.Mirrors) == 0, "read-at-follower": p.Cluster.Racks == 0,
		"manifest-saved": !p.Cluster.ObjectStore, "manifest-committed": !p.Cluster.ObjectStore,
	}
	var reachable []string
	for _, probe := range Probes {
		if !unused[probe.Name] {
			reachable = append(reachable, probe.Name)
		}
	}
	return reachable
}

// AnyProbe can be used in a [Trigger] instead of a probe's name. It matches whenever a process
// reaches a probe that this process has not reached before.
const AnyProbe = "any"

func isProbe(name string) bool {
	return name == AnyProbe || slices.Contains(aging.Names(), name) || slices.ContainsFunc(Probes, func(p Probe) bool { return p.Name == name })
}
