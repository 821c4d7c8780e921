// Package preflight finds the obstacles to a move from Kafka, before any odradek node exists. It examines
// a running cluster, a broker's server.properties, or both, and changes nothing.
//
// The rules belong to the packages that enforce them later: config loads a node's settings, mirror copies
// topics and ACLs, and doctor examines the result. This package applies them early, and continues after
// a failure, so that one run lists everything.
package preflight

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"odradek/broker/base/quote"
)

// Kind classifies a finding.
type Kind string

// The kinds, in the order in which they are reported.
const (
	// Obstacle means that a node would not start, a switch would fail, or access would be granted that
	// Kafka denies.
	Obstacle Kind = "obstacle"
	// Unchecked means that a check could not run, for example because a permission is missing.
	Unchecked Kind = "unchecked"
	// Task is something that the operator has to carry over.
	Task Kind = "task"
	// Note is a difference that may need no action.
	Note Kind = "note"
	// Unseen is something that no check can find with the given inputs.
	Unseen Kind = "unseen"
)

var kinds = []Kind{Obstacle, Unchecked, Task, Note, Unseen}

// Finding is one result of the checks.
type Finding struct {
	Kind Kind   `json:"kind"`
	What string `json:"finding"`
	// Subjects are the lines, brokers, topics, users or ACLs that the finding applies to.
	Subjects []string `json:"subjects,omitempty"`
	Remedy   string   `json:"remedy,omitempty"`
	// Lines are the lines that the remedy adds to a properties file.
	Lines []string `json:"lines,omitempty"`
}

// subjectsMax is the number of subjects that the text of a finding lists.
const subjectsMax = 10

// String returns the finding with its subjects and remedy on indented lines. Control characters are escaped.
func (f Finding) String() string {
	lines := []string{fmt.Sprintf("%s: %s", f.Kind, f.What)}
	for _, subject := range f.Subjects[:min(len(f.Subjects), subjectsMax)] {
		lines = append(lines, "  - "+subject)
	}
	if more := len(f.Subjects) - subjectsMax; more > 0 {
		lines = append(lines, fmt.Sprintf("  - and %d more, which --output json lists", more))
	}
	if f.Remedy != "" {
		lines = append(lines, "  "+f.Remedy+".")
	}
	for _, line := range f.Lines {
		lines = append(lines, "    "+line)
	}
	for i := range lines {
		lines[i] = quote.Line(lines[i])
	}
	return strings.Join(lines, "\n")
}

// Report holds the findings of a run.
type Report struct{ Findings []Finding }

// Count returns the number of findings of a kind.
func (r *Report) Count(kind Kind) (count int) {
	for _, f := range r.Findings {
		if f.Kind == kind {
			count++
		}
	}
	return count
}

// add adds a finding, or adds the subjects to an earlier one with the same text.
func (r *Report) add(kind Kind, what, remedy string, subjects ...string) {
	at := slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Kind == kind && f.What == what })
	if at < 0 {
		at, r.Findings = len(r.Findings), append(r.Findings, Finding{Kind: kind, What: what, Remedy: remedy})
	}
	r.Findings[at].Subjects = append(r.Findings[at].Subjects, subjects...)
}

// sort orders the findings by kind, and removes repeated subjects.
func (r *Report) sort() {
	slices.SortStableFunc(r.Findings, func(a, b Finding) int {
		return cmp.Compare(slices.Index(kinds, a.Kind), slices.Index(kinds, b.Kind))
	})
	for i := range r.Findings {
		seen := map[string]bool{}
		r.Findings[i].Subjects = slices.DeleteFunc(r.Findings[i].Subjects, func(subject string) bool {
			isRepeated := seen[subject]
			seen[subject] = true
			return isRepeated
		})
	}
}

func capitalize(text string) string { return strings.ToUpper(text[:1]) + text[1:] }
