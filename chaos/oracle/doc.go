// Package oracle decides whether a cluster has recovered from its faults, and reports what a run has
// checked. Simulations and runs on real processes share it. It does no I/O and reads no clock.
//
// After the faults, a run continues until no work is pending, as in TigerBeetle's simulator. Each
// progress check is a function that lists the pending work in an observed state, as [Item] values. A
// [Tracker] compares successive lists, and returns the items that have stopped advancing. Only then
// does the run check for an [Excuse]. A [Ledger] counts the excuses, and yields the [Report] on all
// [Checks].
package oracle
