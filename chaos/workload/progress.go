package workload

import (
	"slices"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/linearizability/history"
)

// The functions in this file check a complete history whose clients stopped at the planned times.

// MemberMargin is how long group members are planned to run after the producers have stopped.
const MemberMargin = chaos.Duration(3e9)

// Undone returns one description for each partition in which a group has not caught up, according to
// the last lookup of its offsets.
func Undone(plan *chaos.Plan, table *history.Table) []string {
	return oracle.Details(oracle.FinalReading(plan, table).UnfinishedGroups())
}

// Starved returns one description for each partition in which a consumer has not caught up, and has
// read nothing since the faults ended.
func Starved(plan *chaos.Plan, table *history.Table) []string {
	return oracle.Details(slices.DeleteFunc(oracle.FinalReading(plan, table).PendingConsumers(), func(item oracle.Item) bool {
		return slices.ContainsFunc(table.Reads, func(s history.ReadStep) bool {
			return s.Process == item.Subject && s.Partition == item.Partition && !s.Assign && s.After > s.Offset && s.Done > int64(plan.Phases.FaultsEnd())
		})
	}))
}

// Unwritten returns one description for each topic that did not accept writes in the second half of
// the heal phase.
func Unwritten(plan *chaos.Plan, table *history.Table) []string {
	return oracle.Details(oracle.UnwrittenTopics(plan, table))
}

// Late returns one description for each partition in which a long poll of a [chaos.Waiter] kept
// waiting long after a record had been acknowledged, although the cluster had healed.
func Late(plan *chaos.Plan, table *history.Table) []string {
	return oracle.Details(oracle.LatePolls(plan, table))
}
