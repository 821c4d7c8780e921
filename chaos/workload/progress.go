package workload

import (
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

// Unwritten returns one description for each topic that did not accept writes in the second half of
// the heal phase.
func Unwritten(plan *chaos.Plan, table *history.Table) []string {
	return oracle.Details(oracle.UnwrittenTopics(plan, table))
}
