package proc

import (
	"fmt"
	"io"
	"time"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/linearizability"
	"odradek/linearizability/verdict"
)

// Result is the result of a run.
type Result struct {
	Seed       uint64
	Verdict    verdict.Verdict
	Wall       time.Duration
	Faults     []chaos.Outcome
	Violations []string // found by the harness, each as "kind: description"
	Report     linearizability.Report
	Checks     *oracle.Report // the outcome of every check
	// Left describes what could not be deleted on an external cluster, and why; nil if nothing is
	// left.
	Left error
}

// Line returns the last line that `odradek chaos` prints. It is that of a simulation, without the
// hash.
func (r *Result) Line() string {
	return fmt.Sprintf("seed=%d verdict=%s wall=%.1fs operations=%d faults=%d violations=%d",
		r.Seed, r.Verdict, r.Wall.Seconds(), r.Report.Operations, r.struck(), len(r.Violations)+r.Report.Total()) + verdict.LostField(len(r.Report.Lost))
}

// struck returns the number of faults that found a node.
func (r *Result) struck() (count int) {
	for _, f := range r.Faults {
		if len(f.Nodes) > 0 {
			count++
		}
	}
	return count
}

// requireEffect keeps a run from passing if all of its faults have missed.
func (r *Result) requireEffect() {
	if r.Verdict == verdict.Pass && len(r.Faults) > 0 && r.struck() == 0 {
		r.Verdict, r.Report.Unknown = verdict.Unknown, append(r.Report.Unknown, "no fault took effect, because no node had the role that it selects")
	}
}

// Explain writes the violations with their events, the exceptions that were applied, and what could
// not be checked.
func (r *Result) Explain(w io.Writer) {
	for _, description := range r.Violations {
		fmt.Fprintln(w, description)
	}
	fmt.Fprint(w, r.Report)
	if r.Left != nil {
		fmt.Fprintf(w, "could not be deleted:\n%v\n", r.Left)
	}
}
