package incidents

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"odradek/internal/harness/apps/findings"
	"odradek/internal/harness/apps/traffic"
	"odradek/linearizability/verdict"
	"odradek/sim/result"
)

// A Status is how an incident has ended.
type Status string

// The statuses. NotReached covers every run that proves nothing.
const (
	Survived      Status = "survived"
	Failed        Status = "failed"
	NotApplicable Status = "not applicable"
	NotReached    Status = "not reached"
)

// Verdict returns the verdict that a status contributes to a checklist, or "" for none.
func (s Status) Verdict() verdict.Verdict {
	return map[Status]verdict.Verdict{Survived: verdict.Pass, Failed: verdict.Fail, NotReached: verdict.Unknown}[s]
}

// An Outcome is the result of one incident.
type Outcome struct {
	Incident
	Status  Status
	Reason  string // one line; empty if the services have survived
	Details string // the stories and warnings
	Advice  string // the remedy, if the incident may have caused the failure
	Command string // runs the incident alone
}

// Judge returns the outcome of a run, or of the error that left the incident without one.
func (in Incident) Judge(r *result.Result, err error) Outcome {
	o := Outcome{Incident: in, Status: NotReached}
	if err != nil {
		if o.Details = err.Error() + "\n"; errors.Is(err, ErrNotApplicable) {
			o.Status = NotApplicable
		}
		o.Reason, _, _ = strings.Cut(strings.TrimPrefix(o.Details, ErrNotApplicable.Error()+": "), "\n")
		return o
	}
	o.Details = explain(*r)
	switch {
	case r.Verdict == verdict.Fail && r.Traffic != nil && len(r.Traffic.Faults) == 0 && !r.Plan.App.StartsWithBacklog():
		o.Status, o.Reason = Failed, strings.Join(r.Kinds(), ", ")+", without any fault"
	case r.Verdict == verdict.Fail:
		o.Status, o.Reason, o.Advice = Failed, strings.Join(r.Kinds(), ", "), in.Remedy
	case IsInapplicable(r):
		o.Status, o.Reason = NotApplicable, r.Traffic.Skips[0].Reason
	case r.Verdict == verdict.Pass:
		o.Status = Survived
	default:
		o.Reason, _, _ = strings.Cut(strings.Join(r.Report.Unknown, "\n"), "\n")
	}
	return o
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

// Row returns the outcome's line in the table.
func (o Outcome) Row() string {
	return strings.TrimSpace(fmt.Sprintf("%-20s %-15s %s", o.Name, o.Status, o.Reason))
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

// Verdict passes only if every applicable incident was survived, and there was one.
func (c Checklist) Verdict() verdict.Verdict {
	switch {
	case c.count(Failed) > 0:
		return verdict.Fail
	case c.count(NotReached) > 0 || c.count(Survived) == 0:
		return verdict.Unknown
	}
	return verdict.Pass
}

// Summary returns the result for people.
func (c Checklist) Summary() string {
	return fmt.Sprintf("survives %d of %d applicable incidents", c.count(Survived), len(c)-c.count(NotApplicable))
}

// Line returns the result for scripts.
func (c Checklist) Line() string {
	return fmt.Sprintf("incidents=%d verdict=%s survived=%d failed=%d not_applicable=%d not_reached=%d",
		len(c), c.Verdict(), c.count(Survived), c.count(Failed), c.count(NotApplicable), c.count(NotReached))
}
