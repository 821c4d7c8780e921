package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/proc"
)

const plansIntroduction = `# Plans

A *plan* specifies a cluster, its clients and a schedule of faults. A [simulation](development.md#simulations) generates one from its seed, or reads it from a file. [Faults](faults.md) shows how to write one, and §chaos/doc.go§ describes the whole format. This page is generated from §chaos/mix.go§ and §chaos/parts.go§ by §make docs§. Its shares are those of the %d seeds from %d on, with the default duration.

## Kinds of plan
The seed decides the kind of its plan, and §odradek sim --seed N§ prints it. Odd seeds have an activity, and the other kinds take turns on the even ones. Plans of most kinds may also [heal only a core](development.md#how-a-simulation-works) of the nodes first.

| kind | seeds | what it tests |
|---|--:|---|
`

const partsIntroduction = `
## Parts of a plan
A *part* is a field of a plan file. A simulation runs all parts, but other runs lack some:

- *rejected*: a plan file with that part is rejected, and the error names the part.
- *replaced*: your cluster, your faults or your program take its place, so the part is also dropped from a plan file.

A generated plan drops both, and a run on real processes prints their names. [§--control§](development.md#another-broker) accepts the same parts as §odradek chaos§.

| part | seeds | §chaos§ | §chaos --target§ | §sim --app§ | §chaos --app§ |
|---|--:|---|---|---|---|
`

func plansPage() string {
	const first, seeds = 1_000_000, 1000
	kinds, present := map[string]int{}, map[string]int{}
	for seed := uint64(first); seed < first+seeds; seed++ {
		kinds[chaos.PlanKindOf(seed, chaos.RunDefault).Name]++
		plan := chaos.Draw(seed)
		for _, part := range chaos.Parts() {
			if plan.Has(part) {
				present[part.Name]++
			}
		}
	}
	share := func(count int) string { return fmt.Sprintf("%.0f %%", 100*float64(count)/seeds) }
	var page strings.Builder
	fmt.Fprintf(&page, plansIntroduction, seeds, first)
	for _, kind := range chaos.PlanKinds() {
		fmt.Fprintf(&page, "| §%s§ | %s | %s |\n", kind.Name, share(kinds[kind.Name]), kind.Description)
	}
	page.WriteString(partsIntroduction)
	appOnProcesses := proc.Offer(true)
	appOnProcesses.Replaces = chaos.AppOffer().Replaces
	for _, part := range chaos.Parts() {
		if part.Needs == 0 {
			continue
		}
		fmt.Fprintf(&page, "| §%s§ | %s |", part.Name, share(present[part.Name]))
		for _, offer := range []chaos.Offer{proc.Offer(false), chaos.Foreign{ShareGroups: true}.Offer(), chaos.AppOffer(), appOnProcesses} {
			switch {
			case offer.Runs(part):
				page.WriteString(" runs |")
			case offer.Rejects(part):
				page.WriteString(" rejected |")
			default:
				page.WriteString(" replaced |")
			}
		}
		page.WriteString("\n")
	}
	return strings.ReplaceAll(page.String(), "§", "`")
}

func TestChaosRejectsPlanFileWithSimulatedParts(t *testing.T) {
	t.Parallel()
	plan := chaos.Standard(1, chaos.RunMin)
	plan.Schedule, plan.Cluster.Mechanism = nil, "PLAIN"
	plan.Mirrors = []chaos.Mirror{{From: "t0", To: "copy", Copiers: 1, PartBytes: 4096}}
	plan.VoterChanges = []chaos.VoterChange{{At: plan.Phases.Calm, Node: 3, Remove: true}}
	var text strings.Builder
	testutil.Must(t, chaos.WritePlan(&text, plan))
	name := filepath.Join(t.TempDir(), "plan.json")
	testutil.Must(t, os.WriteFile(name, []byte(text.String()), 0o644))
	const want = "cluster.mechanism, voter_changes, mirrors"
	if r := odradek(t, "", "chaos", "--plan", name); r.code != 2 || !strings.Contains(r.stderr, want) {
		t.Errorf("got %+v, want exit code 2 and an error that names %s", r, want)
	}
}
