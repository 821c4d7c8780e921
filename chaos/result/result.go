package result

import (
	"fmt"
	"io"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/oracle"
	"odradek/linearizability"
	"odradek/linearizability/verdict"
)

// Violation is a broken guarantee found by one of the simulation's checks. Violations in the
// clients' history are in Result.Report.
type Violation struct {
	Kind  string
	At    time.Duration // simulated time; 0 if there is no particular time
	Words string
}

// String formats the violation as one line.
func (v Violation) String() string {
	if v.At == 0 {
		return fmt.Sprintf("%s: %s", v.Kind, v.Words)
	}
	return fmt.Sprintf("%s: at %v: %s", v.Kind, v.At, v.Words)
}

// An Assertion is an assertion of a user's program (package app), and how often it was true and
// false.
type Assertion struct {
	Kind  string // app.Always, app.Sometimes or app.Eventually
	Name  string
	True  int // how often it was true
	False int // how often it was false; harmless for an Eventually that became true later
}

// String formats the assertion as one line.
func (a Assertion) String() string {
	return fmt.Sprintf("%s: %s: true %d, false %d", a.Kind, a.Name, a.True, a.False)
}

// Result is the result of a simulation.
type Result struct {
	Seed       uint64
	Plan       chaos.Plan
	Verdict    verdict.Verdict
	Hash       uint64 // hash of the whole trace
	Virtual    time.Duration
	Wall       time.Duration
	Calls      uint64 // host calls
	Operations int    // operations started by clients
	Acked      int    // acknowledged sends
	Faults     []chaos.Outcome
	Violations []Violation // violations found by the simulation's own checks
	Report     verdict.Report
	Checks     *oracle.Report  // the outcome of every check; nil if the run ended early
	Reached    []string        // probes that the brokers reached, in the order of Probes
	Changed    map[string]bool // mutants whose changed functions ran; only for guests with mutants
	Assertions []Assertion
	App        *AppActivity // nil without an app, or if the run ended early
	Served     []Served     // by phase
	// Traffic is the timeline of the records. It is nil unless the plan has an app or Options.Traffic
	// is set. It can be large, so it should not be kept for every seed of a campaign.
	Traffic *traffic.Log `json:"-"`
	// Findings describe what happened to an app's records. Each one that is not a warning is also in
	// Violations.
	Findings []traffic.Finding
	// Coverage reports, for each pipeline and group, how many of an app's records could be checked.
	Coverage []findings.Coverage
	// Exchanges has a line for each service and dependency whose responses an incident loses.
	Exchanges []string `json:",omitempty"`
	// Overloaded is set if an incident on real processes has passed on an overloaded machine.
	Overloaded bool `json:",omitempty"`
}

// FaultCount returns the number of faults in a simulation, including those of the app's instances.
func (r *Result) FaultCount() int {
	count := len(r.Faults)
	if app := r.Plan.App; app != nil {
		count += len(app.Kills) + len(app.NetworkFaults) + len(r.Traffic.AimedFaults())
	}
	return count
}

// Count returns the number of violations, including those in the history.
func (r *Result) Count() int { return len(r.Violations) + r.Report.Total() }

// Kinds lists the distinct kinds of violation: first the simulation's, then the history's.
func (r *Result) Kinds() []string {
	var kinds []string
	seen := map[string]bool{}
	add := func(kind string) {
		if !seen[kind] {
			seen[kind] = true
			kinds = append(kinds, kind)
		}
	}
	for _, v := range r.Violations {
		add(v.Kind)
	}
	for _, v := range r.Report.Violations {
		add(string(v.Kind))
	}
	return kinds
}

// Line returns the last line that `odradek sim --seed` prints.
func (r *Result) Line() string {
	line := fmt.Sprintf("seed=%d verdict=%s hash=%016x virtual=%.4gs wall=%.1fs operations=%d faults=%d violations=%d",
		r.Seed, r.Verdict, r.Hash, r.Virtual.Seconds(), r.Wall.Seconds(), r.Operations, r.FaultCount(), r.Count())
	if r.App != nil {
		line += fmt.Sprintf(" hits=%d", r.App.Hits)
	}
	return line + verdict.LostField(len(r.Lost()))
}

// Explain writes the coverage, the findings, the violations with their evidence, the permitted losses,
// the exceptions that were granted, and the reasons for an unknown verdict.
func (r *Result) Explain(w io.Writer) {
	counts := map[string]int{}
	for _, line := range r.Exchanges {
		fmt.Fprintln(w, line)
	}
	for _, c := range r.Coverage {
		fmt.Fprintln(w, c)
	}
	findings.Print(w, r.Findings)
	for _, v := range r.Violations {
		if slices.ContainsFunc(r.Findings, func(f traffic.Finding) bool { return f.Kind == v.Kind && !f.Warning }) {
			continue
		}
		if counts[v.Kind]++; counts[v.Kind] <= verdict.PerKindMax {
			fmt.Fprintln(w, v)
		}
	}
	for _, kind := range r.Kinds() {
		if more := counts[kind] - verdict.PerKindMax; more > 0 {
			fmt.Fprintf(w, "%s: and %d more\n", kind, more)
		}
	}
	r.ExplainLosses(w, false)
	fmt.Fprint(w, linearizability.Report{Report: r.Report})
}
