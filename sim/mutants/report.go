package mutants

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/broker/base/binomial"
	"odradek/sim/mutants/internal/mutate"
)

// Outcome is the result for a random mutant.
type Outcome struct {
	ID       string // FILE:LINE:COLUMN:OPERATOR
	Operator string
	Change   string // in Markdown
	Class    Class
	// Reached counts the seeds that execute the mutant's code. Differed counts those that were run
	// because that code behaves differently in them, and Changed those whose trace then changed.
	Reached, Differed, Changed int
	// Simulation describes how the simulation of Seed failed, and Detail is its first violation. Both
	// are empty if no simulation detected the mutant.
	Simulation, Detail string
	Seed               uint64
	// Test is the unit test that failed, or how the tests failed. It is empty if they passed.
	Test string
}

// isReal reports whether the mutant is known to be a bug: it is classified as real, or it is
// unclassified and fails a simulation. A failing unit test is not enough, because it may assert
// irrelevant details.
func (o Outcome) isReal() bool {
	return o.Class.Name == classReal || o.Class.Name == "" && o.Simulation != ""
}

func (o Outcome) needsClass() bool { return o.Class.Name == "" && o.Simulation == "" }

func (o Outcome) simulations() string {
	if o.Simulation != "" {
		return fmt.Sprintf("seed %d: %s", o.Seed, o.Simulation)
	}
	return fmt.Sprintf("missed (reached %d, differed %d, changed %d)", o.Reached, o.Differed, o.Changed)
}

func (o Outcome) tests() string { return cmp.Or(o.Test, "missed") }

// String describes the mutant and what detected it, in two lines.
func (o Outcome) String() string {
	return fmt.Sprintf("%s %s\n      simulations: %s; unit tests: %s", o.ID, o.Change, o.simulations(), o.tests())
}

// Report has the results of a [Sample].
type Report struct {
	Size         int       // of the sample; the report is partial if there are fewer outcomes
	Sites        int       // number of possible mutants, including those that do not compile
	Unreached    int       // mutants that were passed over because no simulation reaches them
	Seeds        int       // number of seeds that pass without a mutant
	FailingSeeds []uint64  // the others
	Outcomes     []Outcome // in no particular order
	CPU          time.Duration
}

// share is a number of detected mutants out of a total.
type share struct{ detected, total int }

// interval returns the share's 95 % Wilson score interval.
func (s share) interval() (low, high float64) { return binomial.Interval(s.detected, s.total) }

func (s share) String() string {
	if s.total == 0 {
		return "none"
	}
	low, high := s.interval()
	return fmt.Sprintf("%d of %d, %.0f %% (%.0f to %.0f)", s.detected, s.total, 100*float64(s.detected)/float64(s.total), 100*low, 100*high)
}

// shares holds the shares that unit tests, simulations, and either of them detect.
type shares struct{ tests, simulations, either share }

func (r *Report) count(matches func(Outcome) bool) (n int) {
	for _, o := range r.Outcomes {
		if matches(o) {
			n++
		}
	}
	return n
}

func (r *Report) shares(among func(Outcome) bool) shares {
	of := func(detected func(Outcome) bool) share {
		return share{r.count(func(o Outcome) bool { return among(o) && detected(o) }), r.count(among)}
	}
	return shares{
		tests:       of(func(o Outcome) bool { return o.Test != "" }),
		simulations: of(func(o Outcome) bool { return o.Simulation != "" }),
		either:      of(func(o Outcome) bool { return o.Test != "" || o.Simulation != "" }),
	}
}

func anyOutcome(Outcome) bool { return true }

// Line returns the last line that `odradek mutants --random` prints. It has the counts of real bugs
// only if every mutant that simulations missed has a class.
func (r *Report) Line() string {
	all, unclassified := r.shares(anyOutcome), r.count(Outcome.needsClass)
	line := fmt.Sprintf("mutants=%d measured=%d tests=%d simulations=%d either=%d unclassified=%d",
		r.Size, len(r.Outcomes), all.tests.detected, all.simulations.detected, all.either.detected, unclassified)
	if unclassified > 0 {
		return line
	}
	bugs := r.shares(Outcome.isReal)
	return fmt.Sprintf("%s real=%d real_tests=%d real_simulations=%d real_either=%d",
		line, bugs.either.total, bugs.tests.detected, bugs.simulations.detected, bugs.either.detected)
}

// Table returns the detected shares with their confidence intervals, in Markdown.
func (r *Report) Table() string {
	var b strings.Builder
	b.WriteString("| mutants | unit tests | simulations | either |\n|---|---|---|---|\n")
	row := func(name string, s shares) {
		b.WriteString(tableRow(name, s.tests.String(), s.simulations.String(), s.either.String()))
	}
	if r.count(Outcome.needsClass) == 0 {
		row("**real bugs**", r.shares(Outcome.isReal))
	}
	row("all", r.shares(anyOutcome))
	for _, operator := range mutate.Operators {
		row(string(operator), r.shares(func(o Outcome) bool { return o.Operator == string(operator) }))
	}
	return b.String()
}

// SampleMarkdown returns the page for a sample of random mutants.
func (p Page) SampleMarkdown(r *Report) string {
	var b strings.Builder
	p.head(&b, "Random bugs that tests and simulations detect")
	if len(r.Outcomes) < r.Size {
		fmt.Fprintf(&b, "**Partial result: %d of %d mutants have been measured.**\n\n", len(r.Outcomes), r.Size)
	}
	fmt.Fprintf(&b, "Each mutant is one mechanical change to the log, replication, the controller or a coordinator. "+
		"%d were chosen at random from %d sites; %d others were passed over because no simulation reaches them. "+
		"Each ran with the short unit tests of its package and its parent package, and with up to %d seeds. "+
		"These runs took %.0f CPU-minutes, not counting the builds.", r.Size, r.Sites, r.Unreached, r.Seeds, r.CPU.Minutes())
	if len(r.FailingSeeds) > 0 {
		fmt.Fprintf(&b, " The seeds %v fail without a mutant, and were left out.", r.FailingSeeds)
	}
	fmt.Fprintf(&b, "\n\n## Detected\nThe ranges are 95 %% Wilson confidence intervals.\n\n%s\n", r.Table())
	if n := r.count(Outcome.needsClass); n > 0 {
		fmt.Fprintf(&b, "The shares of real bugs are unknown: %d mutants that simulations missed have no class (`--classes`).\n\n", n)
	}
	if r.count(func(o Outcome) bool { return o.Class.Name != "" }) > 0 {
		b.WriteString("The classes are model-labelled, from reading the code. An *equivalent* mutant behaves like the original, and a *harmless* one breaks no guarantee. " +
			"*Real* bugs are the others, including every unclassified mutant that a simulation detected.\n\n")
	}
	b.WriteString("A run that hangs, takes more than five times the original's CPU time plus 10 s, or exhausts its memory is *cut off*, and counts as a detection. " +
		"So does an *incomplete* simulation, in which a client or a check could not continue.\n\n")
	r.writeCauses(&b)
	r.writeOutcomes(&b)
	return b.String()
}

// writeCauses separates the detections by a check from those by a run that did not finish.
func (r *Report) writeCauses(b *strings.Builder) {
	b.WriteString("| detected by | unit tests | simulations |\n|---|---|---|\n")
	row := func(name string, matches func(failure string) bool) {
		of := func(failure func(Outcome) string) string {
			return share{r.count(func(o Outcome) bool { return matches(failure(o)) }), len(r.Outcomes)}.String()
		}
		b.WriteString(tableRow(name, of(func(o Outcome) string { return o.Test }), of(func(o Outcome) string { return o.Simulation })))
	}
	row("a failed check or a panic", func(failure string) bool { return failure != "" && failure != cutOff && failure != incomplete })
	row("a run that was cut off", func(failure string) bool { return failure == cutOff })
	row("an incomplete run", func(failure string) bool { return failure == incomplete })
}

func (r *Report) writeOutcomes(b *strings.Builder) {
	var missed, detected strings.Builder
	for _, o := range slices.SortedFunc(slices.Values(r.Outcomes), func(a, b Outcome) int { return strings.Compare(a.ID, b.ID) }) {
		table, class := &detected, ""
		if o.Simulation == "" {
			table = &missed
		}
		if o.Class.Name != "" {
			class = o.Class.Name + ": " + o.Class.Reason
		}
		table.WriteString(tableRow(o.ID, o.Change, o.simulations(), o.tests(), class))
	}
	const header = "| mutant | change | simulations | unit tests | class |\n|---|---|---|---|---|\n"
	fmt.Fprintf(b, "\n## Mutants that simulations missed\nThe counts are the seeds that *reached* the code, "+
		"those in which its result *differed* from the original's, and those whose trace then *changed*.\n\n%s%s", header, &missed)
	fmt.Fprintf(b, "\n## Mutants that simulations detected\n%s%s", header, &detected)
}
