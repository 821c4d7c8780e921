package explain

import (
	"cmp"
	"slices"
	"time"

	"odradek/sim/why"
)

// A Moment is a rise of the curve, with the events of the failing run around it. Only During was
// measured to matter. The other lists are context, chosen by time and machine.
type Moment struct {
	why.Rise
	During  []Event // between the rise's two points
	Active  []Event // faults that were in progress
	Earlier []Event
	Later   []Event // in the first failing branch of After
}

// Limits on the events of a moment.
const (
	duringMax   = 5
	activeMax   = 4
	contextMax  = 3 // on each side
	earlierTime = 2 * time.Second
	laterTime   = 10 * time.Second // enough for a session to expire
)

// momentOf selects the events for a rise, from those of the failing run and of a failing branch
// that starts after the rise.
func momentOf(rise why.Rise, events, branchEvents []Event) Moment {
	from, to := rise.Before.At, rise.After.At
	m := Moment{Rise: rise}
	during := between(events, from, to)
	faults := filter(during, func(e Event) bool { return e.kind == faultStart })
	// A fault's description already says that it kills a process.
	others := filter(during, func(e Event) bool { return e.kind != faultStart && (e.kind != processExit || !e.concerns(faults)) })
	m.During = mostImportant(append(slices.Clone(faults), firstOfEachKind(others)...), duringMax)

	m.Active = filter(between(events, 0, from), func(e Event) bool { return e.kind == faultStart && e.until >= to })
	m.Active = m.Active[max(0, len(m.Active)-activeMax):]

	related := func(e Event) bool {
		return e.kind != faultStart && (len(m.During) == 0 || e.concerns(m.During))
	}
	earlier := filter(between(events, from-earlierTime, from), related)
	slices.Reverse(earlier)
	m.Earlier = mostImportant(firstOfEachKind(earlier), contextMax)
	m.Later = mostImportant(firstOfEachKind(filter(between(branchEvents, to, to+laterTime), related)), contextMax)
	return m
}

// concerns reports whether the event shares a machine with one of the others.
func (e Event) concerns(others []Event) bool {
	return slices.ContainsFunc(others, func(other Event) bool {
		return slices.ContainsFunc(other.machines, func(name string) bool { return slices.Contains(e.machines, name) })
	})
}

// between returns the events from one time until just before another.
func between(events []Event, from, to time.Duration) []Event {
	return filter(events, func(e Event) bool { return from <= e.At && e.At < to })
}

func filter(events []Event, keep func(Event) bool) (kept []Event) {
	for _, e := range events {
		if keep(e) {
			kept = append(kept, e)
		}
	}
	return kept
}

func firstOfEachKind(events []Event) []Event {
	seen := map[eventKind]bool{}
	return filter(events, func(e Event) bool {
		first := !seen[e.kind]
		seen[e.kind] = true
		return first
	})
}

// mostImportant returns at most limit events, in time order. It reorders its argument.
func mostImportant(events []Event, limit int) []Event {
	slices.SortStableFunc(events, func(a, b Event) int { return cmp.Compare(a.kind, b.kind) })
	events = events[:min(len(events), limit)]
	sortByTime(events)
	return events
}
