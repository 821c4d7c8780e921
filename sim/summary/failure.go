package summary

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/chaos/result"
)

// The story of a failure has this many of the latest faults, in addition to those that are still
// active, and at most this many lines of evidence.
const storyFaultsMax, evidenceLinesMax = 4, 8

// A breach is a violation of either kind of check.
type breach struct {
	kind string
	at   time.Duration // 0 if unknown
	text string
}

// writeFailure tells the story of the earliest violation: the guarantee, the faults before it, and the
// evidence. Later violations are often its consequences.
func writeFailure(w io.Writer, r *result.Result) {
	first := earliestBreach(r)
	fmt.Fprintf(w, "Seed %d FAILED the check %s.\n\n", r.Seed, first.kind)
	if failure := failureOf(first.kind); failure != "" {
		Item(w, "Meaning", failure)
	}
	faults := slices.DeleteFunc(slices.Clone(r.Faults), func(o chaos.Outcome) bool {
		return len(o.Nodes) == 0 || first.at > 0 && o.At.D() > first.at
	})
	label := "Before it"
	for i, o := range faults {
		active := o.Fault.Stays || first.at > 0 && (o.At+o.Fault.For).D() >= first.at
		if active || i >= len(faults)-storyFaultsMax {
			Row(w, label, describeFault(o))
			label = ""
		}
	}
	lines := strings.Split(first.text, "\n")
	Item(w, "Evidence", lines[0])
	for _, line := range lines[1:min(len(lines), evidenceLinesMax)] {
		Row(w, "", strings.TrimSpace(line))
	}
	if more := r.Count() - 1; more > 0 {
		Item(w, "Also", fmt.Sprintf("%s of these checks: %s.", english.Plural(more, "more violation", ""), strings.Join(r.Kinds(), ", ")))
	}
}

// earliestBreach returns the first violation of a failed run. One without a time counts as the last.
func earliestBreach(r *result.Result) (first breach) {
	consider := func(b breach) {
		if first.kind == "" || b.at > 0 && (first.at == 0 || b.at < first.at) {
			first = b
		}
	}
	for _, v := range r.Violations {
		consider(breach{v.Kind, v.At, ifAny(int(v.At), "At %s: ", duration(v.At)) + v.Words})
	}
	for _, v := range r.Report.Violations {
		b := breach{kind: string(v.Kind), text: strings.TrimPrefix(v.String(), string(v.Kind)+": ")}
		for _, e := range v.Events {
			b.at = max(b.at, time.Duration(e.Time))
		}
		consider(b)
	}
	return first
}

func failureOf(kind string) string {
	for _, c := range oracle.Checks() {
		if c.Name == kind {
			return c.Failure
		}
	}
	return ""
}

func describeFault(o chaos.Outcome) string {
	text := fmt.Sprintf("at %s: %s on node %s", duration(o.At.D()), o.Fault.Kind, strings.ReplaceAll(strings.Trim(fmt.Sprint(o.Nodes), "[]"), " ", ", "))
	text += ifAny(int(o.Fault.For), ", for %s", duration(o.Fault.For.D()))
	if o.Note != "" {
		text += " (" + o.Note + ")"
	}
	return text
}
