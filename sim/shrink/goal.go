package shrink

import (
	"errors"
	"slices"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// ErrNoViolation means that the run to reduce has no violation.
var ErrNoViolation = errors.New("the run has no violation")

// KindOf returns the kind of violation that must still occur in a reduced plan. It prefers the
// first violation in the clients' history, because users would see that one. If there is none, it
// uses the first violation that the simulation's own checks found.
func KindOf(r *result.Result) (string, error) {
	switch {
	case len(r.Report.Violations) > 0:
		return string(r.Report.Violations[0].Kind), nil
	case len(r.Violations) > 0:
		return r.Violations[0].Kind, nil
	}
	return "", ErrNoViolation
}

// A Goal is what the run of a reduced plan must still show.
type Goal struct {
	// Kind is a kind of violation. If it is empty, the goal is a permitted loss.
	Kind    string
	verdict verdict.Verdict
	acksAll bool // the loss must include a record with acks=all
}

// GoalOf returns the goal for a run: the violation of [KindOf], or else its permitted loss. ok is
// false if the run has neither.
func GoalOf(r *result.Result) (g Goal, ok bool) {
	kind, _ := KindOf(r)
	g = Goal{Kind: kind, verdict: r.Verdict, acksAll: losesAcksAll(r)}
	return g, g.reachedBy(r)
}

func losesAcksAll(r *result.Result) bool {
	return slices.ContainsFunc(r.Lost(), func(record verdict.LostRecord) bool { return record.Acks == history.AcksAll })
}

func (g Goal) reachedBy(r *result.Result) bool {
	switch {
	case r.Verdict != g.verdict:
		return false
	case g.Kind != "":
		return slices.Contains(r.Kinds(), g.Kind)
	case g.acksAll:
		return losesAcksAll(r)
	}
	return len(r.Lost()) > 0
}

// permits reports whether a plan may be reduced to another. For a loss, the nodes and their settings
// stay: a weaker cluster loses records to faults that the original one survives.
func (g Goal) permits(before, after *chaos.Plan) bool {
	return g.Kind != "" || after.Cluster.Nodes == before.Cluster.Nodes && len(after.Cluster.Own) == len(before.Cluster.Own)
}

// Symptom describes the goal as a verb phrase, such as "fails with lost-write".
func (g Goal) Symptom() string {
	switch {
	case g.Kind != "":
		return "fails with " + g.Kind
	case g.acksAll:
		return "loses records with acks=all"
	}
	return "loses records"
}

// Title names the plan that a search for the goal returns.
func (g Goal) Title() string {
	if g.Kind != "" {
		return "smallest failing plan"
	}
	return "smallest plan with a loss"
}
