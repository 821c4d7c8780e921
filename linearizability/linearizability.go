// Package linearizability checks a history, which is a record of the operations that a cluster's
// clients performed and of their results (see package history).
//
// It combines two checkers. Package validate checks Kafka's guarantees in linear time. Package
// model uses the porcupine checker to search for a single log per partition that is consistent with
// the history. Neither depends on the broker, so a history can come from a simulation, from real
// processes, or from another Kafka-compatible cluster.
package linearizability

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"odradek/linearizability/history"
	"odradek/linearizability/model"
	"odradek/linearizability/validate"
	"odradek/linearizability/verdict"
)

// Aliases for the types that callers of Check need.
type (
	Promises  = history.Promises
	Violation = verdict.Violation
	Verdict   = verdict.Verdict
)

// The verdicts. Unknown means that a check gave up, and never counts as a pass.
const (
	Pass    = verdict.Pass
	Fail    = verdict.Fail
	Unknown = verdict.Unknown
)

// A Report is the combined result of all checkers.
type Report struct {
	Verdict    Verdict
	Operations int // number of operations invoked
	// Acknowledged is the number of sends that the leader or all in-sync replicas confirmed.
	Acknowledged int
	verdict.Report
}

// Check checks a history against the given promises, which may differ from those in its header.
func Check(t *history.Table, p Promises) Report {
	found := validate.Check(t, p)
	found.Merge(model.Check(t, p, model.Limits{}))
	countLostRecordsOnce(&found)
	acknowledged := 0
	for i := range t.Sends {
		if t.Sends[i].Acknowledged() {
			acknowledged++
		}
	}
	return Report{Verdict: found.Verdict(), Operations: t.Operations, Acknowledged: acknowledged, Report: found}
}

// countLostRecordsOnce makes Allowed count the records of a permitted loss, and not the checks that have
// excused them.
func countLostRecordsOnce(r *verdict.Report) {
	delete(r.Allowed, validate.LostAcksOne)
	delete(r.Allowed, validate.LostAcksAll)
	for _, lost := range r.Lost {
		if lost.Acks == history.AcksAll {
			r.Allow(validate.LostAcksAll)
		} else {
			r.Allow(validate.LostAcksOne)
		}
	}
}

// Page writes porcupine's HTML visualization of the first group of operations that is not
// linearizable (a window, see package model). If there is none, it writes nothing and returns
// false.
func Page(w io.Writer, t *history.Table, p Promises) (written bool, err error) {
	return model.Page(w, t, p, model.Limits{})
}

// Line returns the last line of `odradek check`, such as "verdict=pass operations=1200
// violations=0".
func (r Report) Line() string {
	return fmt.Sprintf("verdict=%s operations=%d violations=%d", r.Verdict, r.Operations, r.Total()) + verdict.LostField(len(r.Lost))
}

// String returns the report as text, without the summary that Line returns. It lists each violation
// with its events, the number of further violations of each kind, the exceptions that excused
// apparent violations, and the checks that could not be completed.
func (r Report) String() string {
	var b strings.Builder
	for _, v := range r.Violations {
		fmt.Fprintln(&b, v)
	}
	for _, kind := range slices.Sorted(maps.Keys(r.Counts)) {
		if more := r.Counts[kind] - verdict.PerKindMax; more > 0 {
			fmt.Fprintf(&b, "%s: and %d more\n", kind, more)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.Allowed)) {
		fmt.Fprintf(&b, "allowed: %s %d\n", name, r.Allowed[name])
	}
	for _, words := range r.Unknown {
		fmt.Fprintf(&b, "unknown: %s\n", words)
	}
	for _, words := range r.Notes {
		fmt.Fprintf(&b, "note: %s\n", words)
	}
	return b.String()
}
