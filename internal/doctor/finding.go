// Package doctor says what is wrong with a cluster or a data directory, and what mends it.
//
// A picture ([Cluster], [Data]) is gathered elsewhere. The checks look at nothing else, so that each has a small test. To add one, write a function
// that returns findings, and name it in the table of its kind of picture.
package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Urgency says how soon a finding has to be dealt with.
type Urgency int

const (
	// Critical: clients are refused something, or records are about to be lost.
	Critical Urgency = iota
	// Warning: the next failure makes it critical, or time does.
	Warning
	// Advice: nothing is wrong, and something could be better.
	Advice
)

// String returns the word for an urgency.
func (u Urgency) String() string { return [...]string{"critical", "warning", "advice"}[u] }

// MarshalText writes the word for an urgency.
func (u Urgency) MarshalText() ([]byte, error) { return []byte(u.String()), nil }

// Finding is something that is wrong, with its remedy.
type Finding struct {
	Urgency Urgency `json:"urgency"`
	What    string  `json:"finding"`
	Remedy  string  `json:"remedy"`
}

// String returns the finding as one line.
func (f Finding) String() string { return fmt.Sprintf("%s: %s. %s.", f.Urgency, f.What, f.Remedy) }

// examine runs checks on a picture. The most urgent findings come first, and otherwise those of earlier checks.
func examine[P any](picture *P, checks []func(*P) []Finding) []Finding {
	found := []Finding{}
	for _, check := range checks {
		found = append(found, check(picture)...)
	}
	slices.SortStableFunc(found, func(a, b Finding) int { return cmp.Compare(a.Urgency, b.Urgency) })
	return found
}

// namesMax bounds how many names a finding lists.
const namesMax = 5

// list joins names, the first few of them if there are many.
func list(names []string) string {
	if len(names) > namesMax {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:namesMax], ", "), len(names)-namesMax)
	}
	return strings.Join(names, ", ")
}

// nodes names nodes: "node 2", "nodes 2, 3".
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

// one chooses between the words for one thing and for several.
func one(n int, single, several string) string {
	if n == 1 {
		return single
	}
	return several
}
