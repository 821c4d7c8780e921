package campaign

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"odradek/broker/base/aging"
	"odradek/chaos"
	"odradek/chaos/result"
)

// Missed lists the required probes that no simulation reached. It is empty for a campaign of fewer
// than result.RequiredSeeds seeds.
func (t *Tally) Missed() []string {
	var missed []string
	for _, p := range result.Probes {
		if p.Required && t.Reached[p.Name] == 0 && t.Seeds() >= result.RequiredSeeds {
			missed = append(missed, p.Name)
		}
	}
	return missed
}

// Unused lists the kinds of fault, operation and client that no simulation had. It is empty for a campaign
// that is too short to have every kind of plan.
func (t *Tally) Unused() []string {
	if t.Seeds() < chaos.MixSeeds || len(t.Used) == 0 {
		return nil
	}
	return slices.DeleteFunc(chaos.Ingredients(), func(name string) bool { return t.Used[name] > 0 })
}

// PrintProbes writes how many seeds reached each probe, which probes none reached, and what none used.
func (t *Tally) PrintProbes(w io.Writer) {
	var names []string
	for _, p := range result.Probes {
		names = append(names, p.Name)
	}
	t.printReached(w, "", names)
	if aged := aging.Names(); slices.ContainsFunc(aged, func(name string) bool { return t.Reached[name] > 0 }) {
		t.printReached(w, "with age, ", aged)
	}
	if unused := t.Unused(); len(unused) > 0 {
		fmt.Fprintf(w, "never used: %s\n", strings.Join(unused, ", "))
	}
	if missed := t.Missed(); len(missed) > 0 {
		fmt.Fprintf(w, "required and never reached: %s\n", strings.Join(missed, ", "))
	}
}

func (t *Tally) printReached(w io.Writer, prefix string, names []string) {
	var reached, never []string
	for _, name := range names {
		if n := t.Reached[name]; n > 0 {
			reached = append(reached, fmt.Sprintf("%s %d", name, n))
		} else {
			never = append(never, name)
		}
	}
	if len(reached) > 0 {
		fmt.Fprintf(w, "%ssometimes: %s\n", prefix, strings.Join(reached, ", "))
	}
	if len(never) > 0 {
		fmt.Fprintf(w, "%snever: %s\n", prefix, strings.Join(never, ", "))
	}
}
