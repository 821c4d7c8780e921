// Package doctor diagnoses a cluster or a data directory, and suggests fixes.
//
// The caller collects a snapshot ([Cluster] or [Data]). Checks read only the snapshot, so each is
// easy to test. To add a check, write a function that returns findings, and list it in
// clusterChecks or dataChecks.
package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"odradek/broker/base/quote"
)

// Urgency is the severity of a finding.
type Urgency int

const (
	// Critical means that client requests fail, or that records are about to be lost.
	Critical Urgency = iota
	// Warning means that the problem becomes critical with the next failure, or over time.
	Warning
	// Advice means that nothing is wrong, but something could be improved.
	Advice
)

// String returns the name of the urgency.
func (u Urgency) String() string { return [...]string{"critical", "warning", "advice"}[u] }

// MarshalText encodes the urgency as its name.
func (u Urgency) MarshalText() ([]byte, error) { return []byte(u.String()), nil }

// Finding is a problem and its remedy.
type Finding struct {
	Urgency Urgency `json:"urgency"`
	What    string  `json:"finding"`
	Remedy  string  `json:"remedy"`
}

// String returns the finding as one line, with control characters escaped.
func (f Finding) String() string {
	return quote.Line(fmt.Sprintf("%s: %s. %s.", f.Urgency, f.What, f.Remedy))
}

// examine runs checks on a snapshot. Findings are sorted by urgency, and then by the order of the
// checks.
func examine[P any](snapshot *P, checks []func(*P) []Finding) []Finding {
	found := []Finding{}
	for _, check := range checks {
		found = append(found, check(snapshot)...)
	}
	slices.SortStableFunc(found, func(a, b Finding) int { return cmp.Compare(a.Urgency, b.Urgency) })
	return found
}

// namesMax is the maximum number of names that a finding lists.
const namesMax = 5

// list joins names, and abbreviates the result after namesMax of them.
func list(names []string) string {
	if len(names) > namesMax {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:namesMax], ", "), len(names)-namesMax)
	}
	return strings.Join(names, ", ")
}

// nodes formats node IDs, as in "node 2" or "nodes 2, 3".
func nodes(ids []int32) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = fmt.Sprint(id)
	}
	if len(ids) == 1 {
		return "node " + names[0]
	}
	return "nodes " + list(names)
}
