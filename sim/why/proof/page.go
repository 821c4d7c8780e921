package main

import (
	"fmt"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/sim/why"
)

const introduction = `# Does --why name the true cause?

Generated on %s. The section of each bug names the commit at which it was measured.

    make mutants-why PUBLISH=why.md

Each row is a known bug (sim/mutants). The failing run is the first seed that finds it with ` + "`--for %v`" + `. ` +
	"[`--why`](../../docs/development.md#find-the-moment-that-caused-a-failure)" + ` then ran with its default limit of %d branches. The column "runs" counts them; each moment takes one more run, for its events.

The true cause is defined in two ways that do not use --why:

- **Expected cause**: what the bug's code needs in order to fail. It was written down before the bug was measured.
- **Damage**: the earliest time at which the bug can be removed from the running brokers while the run still fails, found by bisection to %v.

The bugs were chosen before they were measured. Two of the first ten, aborted-forgotten-on-restart and directory-not-synced, were not found by seeds 1 to %d at this length of run, so there was no failure to explain. prepared-forgotten-on-election and unknown-logs-deleted replace them.

The judgements are model-labelled. *Yes* means that the named moment is of the expected kind and accounts for the time of the damage, or that "no single moment" is true.

`

// markdown returns the page.
func (t *table) markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, introduction, t.Date, chaos.RunMin, why.RunsDefault, damagePrecision, seedsMax)
	if len(t.Rows) < len(subjects) {
		fmt.Fprintf(&b, "**Incomplete: only %d of the %d bugs were tried.** ", len(t.Rows), len(subjects))
	}
	b.WriteString(t.summary())
	b.WriteString("| bug | violation | damage | named by --why | true cause? | runs |\n|---|---|---:|---|---|---:|\n")
	for _, r := range t.Rows {
		if r.Seed == 0 {
			fmt.Fprintf(&b, "| %s | not found by seeds 1 to %d | | | | |\n", r.Mutant, seedsMax)
			continue
		}
		fmt.Fprintf(&b, "| [%s](#%[1]s) | %s | %v | %s | %s | %d |\n", r.Mutant, r.Kind, r.Damage, strings.Join(r.Moments, "; "), r.label().verdict, r.Runs)
	}
	for _, s := range subjects {
		if !t.has(s.mutant) {
			fmt.Fprintf(&b, "| %s | not measured: the measurement was stopped | | | | |\n", s.mutant)
		}
	}
	for _, r := range t.Rows {
		if r.Seed != 0 {
			r.writeDetails(&b)
		}
	}
	return b.String()
}

func (t *table) summary() string {
	verdicts := map[string]int{}
	var runs []int
	withoutFault := 0
	for _, r := range t.Rows {
		if r.Seed != 0 {
			verdicts[r.label().verdict]++
			runs = append(runs, r.Runs)
			if slices.Contains(r.Moments, noFaultNeeded) {
				withoutFault++
			}
		}
	}
	if runs == nil {
		return ""
	}
	return fmt.Sprintf("Of %d failures, --why named the true cause of %d, a part of it for %d, and missed %d. It took %d to %d runs. "+
		"In %d of the failures, its result is only that no fault is needed.\n\n",
		len(runs), verdicts[right], verdicts[partly], verdicts[wrong], slices.Min(runs), slices.Max(runs), withoutFault)
}

func (r row) label() label {
	if l, known := labels[r.Hash]; known {
		return l
	}
	return label{"not labelled", "sim/why/proof/labels.go has no judgement for this hash."}
}

func (r row) writeDetails(b *strings.Builder) {
	expected := subjects[slices.IndexFunc(subjects, func(s subject) bool { return s.mutant == r.Mutant })].cause
	fmt.Fprintf(b, "\n## %s\n- Bug: %s.\n- Expected cause: %s.\n- Run: commit %s, seed %d, %d faults, hash %s.\n- True cause? **%s**. %s\n\n```\n%s\n",
		r.Mutant, r.Title, expected, r.Commit, r.Seed, len(r.Faults), r.Hash, r.label().verdict, r.label().reason, r.Violation)
	for line := range strings.Lines(r.Output) {
		if !strings.Contains(line, " --branch ") { // the guest with the mutants is not kept
			b.WriteString(line)
		}
	}
	b.WriteString("```\n")
}
