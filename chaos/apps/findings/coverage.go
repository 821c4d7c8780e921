package findings

import (
	"fmt"
	"slices"

	"odradek/chaos"
)

// A Coverage states for how many records a check could tell whether the program had handled them.
type Coverage struct {
	Subject       string // for example "inputs of pipeline orders:payments:at-least-once"
	Judged, Total int
	// Late counts the records that were first fetched after the last fault, and Unaccepted the HTTP
	// requests without a status of 2xx. Both are 0 unless the checks pass.
	Late, Unaccepted int
}

// String returns the coverage as one line.
func (c Coverage) String() string {
	text := fmt.Sprintf("judged %d of %d %s", c.Judged, c.Total, c.Subject)
	if 2*c.Late > c.Total {
		text += fmt.Sprintf("; %d were fetched only after the faults, so a pass is weak: use more seeds, a longer --for, or a shorter session timeout", c.Late)
	}
	if 2*c.Unaccepted > c.Total {
		text += fmt.Sprintf("; %d were not accepted, so a pass is weak: use more seeds, or more instances", c.Unaccepted)
	}
	return text
}

// Weak reports whether most records have missed the faults or were not accepted.
func (c Coverage) Weak() bool { return 2*max(c.Late, c.Unaccepted) > c.Total }

func pipelineCoverage(p chaos.Pipeline, judged, total int) Coverage {
	return Coverage{Subject: "inputs of pipeline " + p.String(), Judged: judged, Total: total}
}

// countLate returns the number of records that were first fetched after the last fault had ended.
func (x *index) countLate(records []*stored) (late int) {
	for _, r := range records {
		if len(x.log.Faults) > 0 && len(r.fetches) > 0 && !x.faultsAfter(r.fetches[0].Answered) {
			late++
		}
	}
	return late
}

// countJudged returns the number of inputs that have an output or were reported as missing. It also
// returns a reason if some inputs cannot be matched to an output.
func (x *index) countJudged(f *flow) (judged int, unknown string) {
	ambiguous := 0
	for _, it := range f.items {
		if it.missing {
			judged += len(it.inputs)
		} else if len(it.outputs) > 0 {
			n := x.countAmbiguous(f, it)
			judged, ambiguous = judged+len(it.inputs)-n, ambiguous+n
		}
	}
	switch field, anonymous := nameID(f.Source()), len(f.inputs)-len(f.itemOf); {
	case anonymous > 0:
		unknown = fmt.Sprintf("there is no %s in %d of the %d inputs; %s", field, anonymous, len(f.inputs), f.adviseOnIDs())
	case ambiguous > 0:
		unknown = fmt.Sprintf("the %s is not unique in %d of the %d inputs; %s", field, ambiguous, len(f.inputs), f.adviseOnIDs())
	}
	return judged, unknown
}

// countAmbiguous returns how many inputs share their ID with another, and have no output with their
// own value. One output would hide the loss of all others, and a program may also merge them on
// purpose, so they can neither pass nor fail. A pattern that gives several inputs one ID is a mistake,
// whatever their values are.
func (x *index) countAmbiguous(f *flow, it *item) (ambiguous int) {
	originals := slices.CompactFunc(slices.Clone(it.inputs), x.isCopy)
	if len(originals) <= 1 {
		return 0
	}
	if f.FromMatch != "" {
		return len(originals)
	}
	copied, seen := map[string]int{}, map[*content]bool{}
	for _, r := range it.outputs {
		copied[string(r.content.value)]++
	}
	for _, r := range originals {
		if seen[r.content] && !r.content.deliberate {
			continue
		}
		seen[r.content] = true
		if copied[string(r.content.value)]--; copied[string(r.content.value)] < 0 {
			ambiguous++
		}
	}
	return ambiguous
}

// isCopy reports whether a retry, a restart or a rebalance of an upstream service explains why two
// records have the same ID. Their values may differ, for example in a timestamp.
func (x *index) isCopy(a, b *stored) bool {
	if a.origin == nil || b.origin == nil {
		return false
	}
	from, to := min(a.producedAt(), b.producedAt()), max(a.producedAt(), b.producedAt())
	return a.origin.first == b.origin.first || a.origin.process != b.origin.process && a.origin.process != nil && b.origin.process != nil ||
		x.rebalanced(a.origin.Client, from, to)
}
