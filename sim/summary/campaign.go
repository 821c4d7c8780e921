package summary

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"odradek/broker/base/aging"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim/campaign"
)

const lostWrite = string(verdict.LostWrite)

// Campaign explains the result of many simulations. replay returns the command for one seed.
func Campaign(w io.Writer, t *campaign.Tally, replay func(seed uint64) string) {
	inconclusive := t.Unknown + t.Broken
	fmt.Fprintf(w, "%s of %s passed, and %s failed%s.\n", number(t.Passed), english.Plural(t.Seeds(), "seed", ""), number(t.Failed), ifAny(inconclusive, "; %s proved nothing", number(inconclusive)))
	for _, kind := range t.Kinds() {
		Item(w, "FAILED", fmt.Sprintf("%s, in %s.", kind, english.Plural(len(t.ByKind[kind]), "seed", "")), failureOf(kind))
		Row(w, "", replay(t.ByKind[kind][0]))
	}
	if len(t.Differ) > 0 {
		Item(w, "FAILED", fmt.Sprintf("A replay must be identical, but it differed for %d of the %s that ran twice.", len(t.Differ), english.Plural(t.Reran, "seed", "")))
	} else if t.Reran > 0 {
		Item(w, "Replay", english.Plural(t.Reran, "seed", "")+" ran twice, with identical results.")
	}
	c := t.Checks.Counts()
	if c.Runs == 0 {
		return
	}
	losing := cmp.Or(ifAny(len(t.ByKind[lostWrite]), "%s", english.Plural(len(t.ByKind[lostWrite]), "seed", "")), "No seed")
	Item(w, "Durability", losing+" lost a record that the cluster had to keep.",
		ifAny(c.LostAcksOne, "%s lost records with acks=1, which permits that.", english.Plural(c.LostAcksOne, "seed", "")),
		ifAny(c.LostAcksAll, "%s lost records to faults or settings that the guarantees exclude.", english.Plural(c.LostAcksAll, "seed", "")))
	Item(w, "Checks", fmt.Sprintf("%d passed in every seed that used them, and %d failed.", c.Applied-c.Failed, c.Failed),
		ifAny(c.NeverApplied, "Another %d cover features that no seed used.", c.NeverApplied))
}

// RareStates reports how many of the broker's rare states and aged limits a campaign has reached.
func RareStates(w io.Writer, t *campaign.Tally) {
	var probes []string
	for _, p := range result.Probes {
		probes = append(probes, p.Name)
	}
	writeReached(w, t, "Rare states", "unusual states that are marked in the broker's code", probes)
	if aged := aging.Names(); slices.ContainsFunc(aged, func(name string) bool { return t.Reached[name] > 0 }) {
		writeReached(w, t, "Aged limits", "timers, limits and counters that only an old cluster reaches", aged)
	}
	if unused := t.Unused(); len(unused) > 0 {
		Item(w, "Not used", "No seed had these faults, operations and clients:", strings.Join(unused, ", ")+".")
	}
	if missed := t.Missed(); len(missed) > 0 {
		Item(w, "FAILED", "A campaign of this size must reach these rare states:", strings.Join(missed, ", ")+".")
	}
}

// writeReached names the unreached states only for a long campaign, because a short one misses many by chance.
func writeReached(w io.Writer, t *campaign.Tally, label, meaning string, names []string) {
	never := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return t.Reached[name] > 0 })
	list := ""
	if t.Seeds() >= result.RequiredSeeds {
		list = ifAny(len(never), "Not reached: %s.", strings.Join(never, ", "))
	}
	Item(w, label, fmt.Sprintf("The seeds covered %d of the %d %s.", len(names)-len(never), len(names), meaning), list)
}
