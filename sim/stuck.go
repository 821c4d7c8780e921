package sim

import (
	"slices"
	"strings"

	"odradek/chaos/result"
	"odradek/sim/goroutines"
	"odradek/sim/host"
	"odradek/sim/internal/parts"
)

// stuckKinds are the kinds of violation in which a process does not finish something.
var stuckKinds = []string{"stop-hangs", "app-stop-hangs", "no-progress", "reader-stuck", "switch-stuck", "unanswered"}

// dumpsMax is the maximum number of machines whose goroutine stacks are included in a run's
// violations.
const dumpsMax = 3

// stuckStacks returns the goroutine stacks of the processes that a violation reports as stuck, on
// new indented lines. The stacks of a machine are included only once per run.
func (r *run) stuckStacks(v result.Violation) string {
	var lines []string
	for _, n := range r.stuckMachines(v) {
		if !n.Running() || len(r.dumped) == dumpsMax || slices.Contains(r.dumped, n) {
			continue
		}
		r.dumped = append(r.dumped, n)
		stacks, err := n.Goroutines()
		if err != nil {
			lines = append(lines, n.Name()+": stacks unavailable: "+err.Error())
			continue
		}
		lines = append(lines, "goroutines of "+n.Name()+":")
		for _, line := range goroutines.Summary(stacks) {
			lines = append(lines, "  "+line)
		}
	}
	return strings.Join(slices.Insert(lines, 0, ""), "\n    ")
}

// stuckMachines returns the machines on which a violation's process may be stuck.
func (r *run) stuckMachines(v result.Violation) []*host.Node {
	if !slices.Contains(stuckKinds, v.Kind) {
		return nil
	}
	subject, _, _ := strings.Cut(v.Words, " ")
	if v.Kind == "switch-stuck" {
		subject = parts.MigratorName
	}
	if n := r.simulation.Node(strings.TrimRight(subject, ",:")); n != nil {
		return []*host.Node{n}
	}
	return nil
}
