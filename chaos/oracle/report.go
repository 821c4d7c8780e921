package oracle

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"odradek/linearizability/validate"
	"odradek/linearizability/verdict"
)

// A Ledger records which checks have examined a subject, and which subjects were excused. The zero
// value is empty.
type Ledger struct {
	examined map[string]bool
	excused  []excusedSubject
}

type excusedSubject struct {
	check, subject string
	excuse         Excuse
}

// Examined records that a check has had a subject that could have failed it. l may be nil.
func (l *Ledger) Examined(check string) {
	if l == nil {
		return
	}
	if l.examined == nil {
		l.examined = map[string]bool{}
	}
	l.examined[check] = true
}

// Excuse records that a subject would have failed a check without the excuse. Repetitions count once.
func (l *Ledger) Excuse(check string, excuse Excuse, subject string) {
	if entry := (excusedSubject{check, subject, excuse}); l != nil && !slices.Contains(l.excused, entry) {
		l.excused = append(l.excused, entry)
	}
}

// Excused reports whether a subject was excused from a check.
func (l *Ledger) Excused(check, subject string) bool {
	return slices.ContainsFunc(l.excused, func(e excusedSubject) bool { return e.check == check && e.subject == subject })
}

// A Report has the outcome of every check in one run. Each check is in exactly one field.
type Report struct {
	Passed []string `json:"passed,omitempty"`
	Failed []string `json:"failed,omitempty"`
	// Excused counts, for each check that passed only with excuses, the subjects of each excuse.
	Excused       map[string]map[Excuse]int `json:"excused,omitempty"`
	NotApplicable []string                  `json:"not_applicable,omitempty"`
	// CleanedUp counts the records that DeleteRecords, retention or compaction removed before the final
	// read, by cause. That is what the topic's settings request, so it is no excuse.
	CleanedUp map[Excuse]int `json:"cleaned_up,omitempty"`
}

// Report returns the outcome of every check in a complete run. failed lists the kinds of violation.
func (l *Ledger) Report(run *Run, failed []string) *Report {
	report := &Report{Failed: failed, Excused: map[string]map[Excuse]int{}, CleanedUp: map[Excuse]int{}}
	ofClients := slices.Concat(historyChecks(), appChecks())
	for _, c := range Checks() {
		evaluated := !run.RealProcesses || slices.ContainsFunc(ofClients, func(o Check) bool { return o.Name == c.Name })
		excuses := map[Excuse]int{}
		for name, count := range run.Exceptions[verdict.Kind(c.Name)] {
			if !slices.Contains([]string{validate.Deleted, validate.Retained, validate.Compacted}, name) {
				excuses[Excuse(name)] = count
			} else if c.Name == string(verdict.LostWrite) {
				report.CleanedUp[Excuse(name)] = count
			}
		}
		for _, entry := range l.excused {
			if entry.check == c.Name {
				excuses[entry.excuse]++
			}
		}
		switch {
		case slices.Contains(failed, c.Name):
		case len(excuses) > 0:
			report.Excused[c.Name] = excuses
		case l.examined[c.Name] || evaluated && c.applies != nil && c.applies(run):
			report.Passed = append(report.Passed, c.Name)
		default:
			report.NotApplicable = append(report.NotApplicable, c.Name)
		}
	}
	return report
}

// Outcome describes the outcome of one check.
func (r *Report) Outcome(check string) string {
	switch {
	case slices.Contains(r.Failed, check):
		return "failed"
	case slices.Contains(r.Passed, check):
		return "passed"
	case r.Excused[check] != nil:
		return "excused: " + formatExcuses(r.Excused[check])
	}
	return "did not apply"
}

// Print writes the checks with each outcome, and their numbers.
func (r *Report) Print(w io.Writer) {
	list := func(outcome string, checks []string) {
		if len(checks) > 0 {
			fmt.Fprintf(w, "checks that %s: %s\n", outcome, strings.Join(checks, ", "))
		}
	}
	list("did not apply", r.NotApplicable)
	list("passed", r.Passed)
	list("failed", r.Failed)
	for _, check := range slices.Sorted(maps.Keys(r.Excused)) {
		fmt.Fprintln(w, "check", check, r.Outcome(check))
	}
	if len(r.CleanedUp) > 0 {
		fmt.Fprintln(w, "records removed as configured:", formatExcuses(r.CleanedUp))
	}
	fmt.Fprintf(w, "checks: passed %d, failed %d, excused %d, did not apply %d\n", len(r.Passed), len(r.Failed), len(r.Excused), len(r.NotApplicable))
}

func formatExcuses(counts map[Excuse]int) string {
	var parts []string
	for _, excuse := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprint(excuse, " ", counts[excuse]))
	}
	return strings.Join(parts, ", ")
}
