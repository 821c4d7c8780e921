package oracle

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"odradek/linearizability/validate"
	"odradek/linearizability/verdict"
)

// Totals counts the outcomes of each check in a campaign. The zero value is empty.
type Totals struct {
	runs    int
	byCheck map[string]*total
	// These count the runs in which records were missing for each permitted reason.
	cleanedUp, lostAcksOne, lostAcksAll int
}

// total counts runs.
type total struct {
	passed, failed, excused int
	excuses                 map[Excuse]int
}

// Add counts the report of a run. It ignores nil, which stands for an incomplete run.
func (t *Totals) Add(r *Report) {
	if r == nil {
		return
	}
	t.runs++
	lost := r.Excused[string(verdict.LostWrite)]
	t.cleanedUp += min(len(r.CleanedUp), 1)
	t.lostAcksOne += min(lost[validate.LostAcksOne], 1)
	t.lostAcksAll += min(lost[validate.LostAcksAll]+lost[validate.Forgotten], 1)
	for _, check := range r.Passed {
		t.of(check).passed++
	}
	for _, check := range r.Failed {
		t.of(check).failed++
	}
	for check, excuses := range r.Excused {
		t.of(check).excused++
		for excuse := range excuses {
			t.of(check).excuses[excuse]++
		}
	}
}

func (t *Totals) of(check string) *total {
	if t.byCheck == nil {
		t.byCheck = map[string]*total{}
	}
	if t.byCheck[check] == nil {
		t.byCheck[check] = &total{excuses: map[Excuse]int{}}
	}
	return t.byCheck[check]
}

// Counts condenses Totals to a few numbers.
type Counts struct {
	Runs                          int
	Applied, Failed, NeverApplied int // checks; Applied includes Failed
	LostAcksOne, LostAcksAll      int // runs with a permitted loss
}

// Counts returns the numbers for a summary.
func (t *Totals) Counts() Counts {
	counts := Counts{Runs: t.runs, LostAcksOne: t.lostAcksOne, LostAcksAll: t.lostAcksAll}
	for _, c := range Checks() {
		if n := t.byCheck[c.Name]; n == nil {
			counts.NeverApplied++
		} else {
			counts.Applied++
			counts.Failed += min(n.failed, 1)
		}
	}
	return counts
}

// Print writes a row for each check that failed or was excused, the number of runs that passed each
// other check, and the checks that never applied.
func (t *Totals) Print(w io.Writer) {
	if t.runs == 0 {
		return
	}
	var rows, passed, never []string
	for _, c := range Checks() {
		switch n := t.byCheck[c.Name]; {
		case n == nil:
			never = append(never, c.Name)
		case n.failed+n.excused == 0:
			passed = append(passed, fmt.Sprint(c.Name, " ", n.passed))
		default:
			rows = append(rows, fmt.Sprintf("%s\t%d\t%d\t%d\t%d\t%s\n", c.Name, n.passed, n.failed, n.excused, t.runs-n.passed-n.failed-n.excused, formatExcuses(n.excuses)))
		}
	}
	if len(rows) > 0 {
		table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
		fmt.Fprint(table, "CHECK\tPASSED\tFAILED\tEXCUSED\tDID NOT APPLY\tSEEDS BY EXCUSE\n", strings.Join(rows, ""))
		table.Flush()
	}
	if t.cleanedUp+t.lostAcksOne+t.lostAcksAll > 0 {
		fmt.Fprintf(w, "seeds with a permitted loss: %d with acks=all, %d with acks=1; with records removed as configured: %d\n", t.lostAcksAll, t.lostAcksOne, t.cleanedUp)
	}
	fmt.Fprintf(w, "checks that passed whenever they applied: %s\n", strings.Join(passed, ", "))
	if len(never) > 0 {
		fmt.Fprintf(w, "checks that never applied: %s\n", strings.Join(never, ", "))
	}
}
