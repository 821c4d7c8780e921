package simulator

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/result"
	"odradek/linearizability"
	"odradek/linearizability/verdict"
	"odradek/reports"
)

// seriousKinds orders the violations that harm data, the worst first. The others are often their
// consequences.
var seriousKinds = []verdict.Kind{
	verdict.LostWrite, verdict.TornTransaction, verdict.AbortedRead, verdict.CopySkipped, verdict.Unseen, verdict.LostCommit,
	verdict.InconsistentOffsets, verdict.Phantom, verdict.Duplicate, verdict.CopiedTwice, verdict.Reordered,
}

// The limits of a violation's story.
const (
	storyEventsMax = 8
	storyFaultsMax = 3
	storyRunesMax  = 160
)

func sortBySeverity(violations []reports.Violation) {
	rank := func(v reports.Violation) int {
		if i := slices.Index(seriousKinds, verdict.Kind(v.Kind)); i >= 0 {
			return i
		}
		return len(seriousKinds)
	}
	slices.SortStableFunc(violations, func(a, b reports.Violation) int { return rank(a) - rank(b) })
}

// explainBriefly prints the story of the first violation on a page, and a line for each other kind.
func explainBriefly(out io.Writer, run reports.Run, r *result.Result) {
	counts := map[string]int{}
	for _, v := range run.Violations {
		counts[v.Kind]++
	}
	for i, v := range run.Violations {
		if counts[v.Kind] == 0 {
			continue
		}
		fmt.Fprintf(out, "%s: %s", v.Kind, strings.TrimPrefix(v.Where+": "+v.Words, ": "))
		if count := max(counts[v.Kind], r.Report.Counts[verdict.Kind(v.Kind)]); count > 1 {
			fmt.Fprintf(out, " (the first of %d)", count)
		}
		fmt.Fprintln(out)
		if delete(counts, v.Kind); i == 0 {
			findings.PrintStory(out, storyOf(v, run.Faults))
		}
	}
	fmt.Fprint(out, linearizability.Report{Report: verdict.Report{Allowed: r.Report.Allowed, Unknown: r.Report.Unknown, Notes: r.Report.Notes}})
}

// storyOf returns the events of a violation, and the first faults that were active among them. If
// there are none, it has the last earlier fault.
func storyOf(v reports.Violation, faults []reports.Fault) (story []traffic.Step) {
	events := v.Evidence
	if len(events) == 0 {
		return nil
	}
	add := func(at reports.Time, who, text string) {
		if runes := []rune(text); len(runes) > storyRunesMax {
			text = string(runes[:storyRunesMax]) + "…"
		}
		story = append(story, traffic.Step{At: time.Duration(at) * time.Microsecond, Machine: who, Text: text})
	}
	faults = slices.DeleteFunc(slices.Clone(faults), func(f reports.Fault) bool { return len(f.Nodes) == 0 || f.From > v.At })
	for i, f := range faults {
		if f.To >= events[0].At && len(story) < storyFaultsMax || i == len(faults)-1 && len(story) == 0 {
			add(f.From, "fault", fmt.Sprintf("%s, struck %v", f.Words, f.Nodes))
		}
	}
	for i, e := range events {
		if i < storyEventsMax/2 || i >= len(events)-storyEventsMax/2 {
			add(e.At, e.Who, e.Words)
		} else if i == storyEventsMax/2 {
			add(e.At, "", "… "+english.Plural(len(events)-storyEventsMax, "more event", ""))
		}
	}
	slices.SortStableFunc(story, func(a, b traffic.Step) int { return cmp.Compare(a.At, b.At) })
	return story
}
