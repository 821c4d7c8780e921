package incidents

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
)

// A Status is how an incident has ended.
type Status string

// The statuses. NotReached covers every run that proves nothing.
const (
	Survived      Status = "survived"
	Failed        Status = "failed"
	NotApplicable Status = "not applicable"
	NotReached    Status = "not reached"
	Skipped       Status = "skipped"  // by the services file
	Accepted      Status = "accepted" // a failure that the services file accepts
)

// Verdict returns the verdict that a status contributes to a checklist, or "" for none.
func (s Status) Verdict() verdict.Verdict {
	return map[Status]verdict.Verdict{Survived: verdict.Pass, Failed: verdict.Fail, NotReached: verdict.Unknown}[s]
}

// An Outcome is the result of one incident.
type Outcome struct {
	Incident
	Status  Status
	Reason  string // one line; empty if the services have survived without a qualification
	Details string // the stories and warnings
	Advice  string // the remedy, if the incident may have caused the failure
	Command string // runs the incident alone
	// Warnings lists, in one line each, what a reader should know although the services have survived.
	Warnings []string
	Timeline string // the HTML page of a failed run; may be empty
}

// StaleAcceptance is the warning for an accepted failure that did not occur.
const StaleAcceptance = "the accepted failure did not occur; if it is fixed, remove the incident from checklist.accept"

// unconfirmedPass is the reason of an incident that was survived although its faults may have missed.
const unconfirmedPass = "unconfirmed, because the machine was overloaded"

// Judge returns the outcome of a run, or of the error that left the incident without one.
func (in Incident) Judge(r *result.Result, err error, s Settings) Outcome {
	o := in.judge(r, err)
	switch reason := s.Accept[in.Name]; {
	case reason == "":
	case o.Status == Failed && !hadNoFault(r):
		o.Status, o.Reason = Accepted, fmt.Sprintf("%s (%s)", reason, o.Reason)
	case o.Status == Survived:
		o.Warnings = append(o.Warnings, StaleAcceptance)
	}
	return o
}

func (in Incident) judge(r *result.Result, err error) Outcome {
	o := Outcome{Incident: in, Status: NotReached}
	if err != nil {
		o.Details = err.Error() + "\n"
		o.Reason, _, _ = strings.Cut(o.Details, "\n")
		for cause, status := range map[error]Status{ErrNotApplicable: NotApplicable, ErrSkipped: Skipped} {
			if errors.Is(err, cause) {
				o.Status, o.Reason = status, strings.TrimPrefix(o.Reason, cause.Error()+": ")
			}
		}
		return o
	}
	o.Details = explain(*r)
	switch {
	case r.Verdict == verdict.Fail && hadNoFault(r):
		o.Status, o.Reason = Failed, strings.Join(r.Kinds(), ", ")+", without any fault"
	case r.Verdict == verdict.Fail:
		o.Status, o.Reason, o.Advice = Failed, strings.Join(r.Kinds(), ", "), in.remedies.forRun(r)
	case IsInapplicable(r):
		o.Status, o.Reason = NotApplicable, r.Traffic.Skips[0].Reason
	case r.Verdict == verdict.Pass:
		o.Status, o.Warnings = Survived, warningsOf(r)
		if r.Overloaded {
			o.Reason = unconfirmedPass
		}
	default:
		o.Reason, _, _ = strings.Cut(strings.Join(r.Report.Unknown, "\n"), "\n")
	}
	return o
}

// hadNoFault reports whether a run ended before its incident, which then did not cause a failure.
func hadNoFault(r *result.Result) bool {
	return r.Traffic != nil && len(r.Traffic.Faults) == 0 && !r.Plan.App.StartsWithBacklog()
}

func warningsOf(r *result.Result) (warnings []string) {
	for _, f := range r.Findings {
		warnings = append(warnings, f.Kind+": "+findings.Summary(f))
	}
	for _, c := range r.Coverage {
		if c.Weak() {
			warnings = append(warnings, c.String())
		}
	}
	return warnings
}

// explain returns the findings of a run. Only the first failure has its story, because the others
// usually have the same cause.
func explain(r result.Result) string {
	r.Findings = slices.Clone(r.Findings)
	hasFailure := false
	for i, f := range r.Findings {
		if hasFailure && !f.Warning {
			r.Findings[i].Story, r.Findings[i].Advice = nil, ""
		}
		hasFailure = hasFailure || !f.Warning
	}
	var text strings.Builder
	r.Explain(&text)
	return text.String()
}

// IsInapplicable reports whether a run has shown that the services do nothing that its faults can hit.
func IsInapplicable(r *result.Result) bool {
	log := r.Traffic
	return r.Verdict != verdict.Fail && log != nil && len(log.Faults) == 0 && len(log.Skips) > 0 &&
		!slices.ContainsFunc(log.Skips, func(s traffic.Skip) bool { return !s.Inapplicable })
}

// Ran reports whether the outcome has details that are worth showing.
func (o Outcome) Ran() bool { return o.Status != NotApplicable && o.Status != Skipped }

// Row returns the outcome's line in the table, and a further line for each warning.
func (o Outcome) Row() string {
	row := strings.TrimSpace(fmt.Sprintf("%-20s %-15s %s", o.Name, o.Status, o.Reason))
	return strings.Join(append([]string{row}, o.Warnings...), "\n    warning: ")
}

// Explanation returns what happened, the stories, the remedy and the command.
func (o Outcome) Explanation() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s\n%s", o.Name, o.Event, o.Details)
	findings.PrintWrapped(&b, "usual remedy:", o.Advice)
	fmt.Fprintf(&b, "run it alone: %s\n", o.Command)
	return b.String()
}

// A Checklist holds the outcomes of all incidents.
type Checklist []Outcome

func (c Checklist) count(s Status) (n int) {
	for _, o := range c {
		if o.Status == s {
			n++
		}
	}
	return n
}

// Verdict passes only if every incident that ran was survived or accepted, and there was one.
func (c Checklist) Verdict() verdict.Verdict {
	switch {
	case c.count(Failed) > 0:
		return verdict.Fail
	case c.count(NotReached) > 0 || c.count(Survived)+c.count(Accepted) == 0:
		return verdict.Unknown
	}
	return verdict.Pass
}

// Summary returns the result for people.
func (c Checklist) Summary() string {
	text := fmt.Sprintf("survives %d of %d applicable incidents", c.count(Survived), len(c)-c.count(NotApplicable))
	unconfirmed := slices.DeleteFunc(slices.Clone(c), func(o Outcome) bool { return o.Reason != unconfirmedPass })
	if len(unconfirmed) > 0 {
		text += fmt.Sprintf(" (%d %s)", len(unconfirmed), unconfirmedPass)
	}
	return text + c.exceptions(", %[2]d %[1]s")
}

// Line returns the result for scripts.
func (c Checklist) Line() string {
	return fmt.Sprintf("incidents=%d verdict=%s survived=%d failed=%d not_applicable=%d not_reached=%d",
		len(c), c.Verdict(), c.count(Survived), c.count(Failed), c.count(NotApplicable), c.count(NotReached)) + c.exceptions(" %s=%d")
}

// exceptions formats the name and the count of each status that the services file has caused.
func (c Checklist) exceptions(format string) (text string) {
	for _, s := range []Status{Skipped, Accepted} {
		if n := c.count(s); n > 0 {
			text += fmt.Sprintf(format, s, n)
		}
	}
	return text
}
