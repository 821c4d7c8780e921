package explore

import (
	"regexp"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/sim"
)

// Summary returns the sorted features of a simulation. They are derived from what a run records
// anyway, and each kind captures something that bugs depend on:
//
//	probe truncated x4                   rare states reached, and in how many processes
//	probe truncated after end of isolate the last step of the schedule before it
//	probe truncated beside transactions  other broker features in use at the time
//	log index is rebuilt                 brokers' log messages, which mark unusual events
//	node exited with code 1 x2           how processes ended
//	partition isr 3>1 without leader     transitions between partition epochs
//	partition epochs x4                  the most leader epochs of any partition
//	send info REQUEST_TIMED_OUT x64      outcomes and errors of client operations
//	crash during sends x16               operations in flight when a process died
//	transactions aborted x4              outcomes of transactions, groups and share groups
//
// Counts are rounded to powers of four, and log lines are not counted; otherwise hardly any two
// simulations would be alike. Features are not combined any further, because most pairs are
// unrelated, and every simulation would have some new pair.
func Summary(result *result.Result, seen *sim.Recording) []string {
	f := features{}
	f.probes(&result.Plan, seen)
	f.logs(seen.Lines)
	f.ends(seen.Lives)
	f.partitions(seen.Accounts)
	if seen.Table != nil {
		f.clients(seen.Table)
		f.crashes(seen.Steps, seen.Table)
	}
	return f.sorted()
}

func (f features) probes(plan *chaos.Plan, seen *sim.Recording) {
	beside := subsystems(plan)
	times := map[string]int{}
	for _, a := range seen.Probes {
		name := a.Line.Point
		times[name]++
		f.add("probe %s after %s", name, stepBefore(seen.Steps, a.At))
		for _, what := range beside {
			f.add("probe %s beside %s", name, what)
		}
	}
	for name, n := range times {
		f.count(n, "probe %s", name)
	}
}

// stepBefore names the last effective step of the schedule up to the given time.
func stepBefore(steps []chaos.Outcome, at time.Duration) string {
	words := "no fault"
	for _, s := range steps {
		switch {
		case s.At.D() > at:
			return words
		case len(s.Nodes) == 0:
		case s.Undo:
			words = "end of " + string(s.Fault.Kind)
		default:
			words = string(s.Fault.Kind)
		}
	}
	return words
}

// subsystems lists the optional broker features that a plan uses.
func subsystems(plan *chaos.Plan) (names []string) {
	for _, part := range []struct {
		name string
		is   bool
	}{
		{"transactions", len(plan.Copiers) > 0},
		{"groups", len(plan.Groups) > 0},
		{"share groups", len(plan.Shares) > 0},
		{"mirrors", len(plan.Mirrors) > 0},
		{"several directories", plan.Cluster.Dirs > 1},
		{"reassignments", len(plan.Reassignments) > 0},
	} {
		if part.is {
			names = append(names, part.name)
		}
	}
	for _, t := range plan.Cluster.Topics {
		if policy, ok := t.Config["cleanup.policy"]; ok {
			names = append(names, "cleanup by "+policy)
		}
	}
	return names
}

// message extracts the message of a broker's log line, without its attributes.
var message = regexp.MustCompile(` msg=("(?:[^"\\]|\\.)*"|\S+)`)

func (f features) logs(lines []sim.LogLine) {
	for _, line := range lines {
		if found := message.FindStringSubmatch(line.Text); found != nil && isBroker(line.Who) {
			f.add("log %s", strings.Trim(found[1], `"`))
		}
	}
}

func (f features) ends(lives []sim.Life) {
	times := map[string]int{}
	for _, life := range lives {
		if life.Ended && isBroker(life.Node) {
			how, _, _ := strings.Cut(life.End, ":")
			times[how]++
		}
	}
	for how, n := range times {
		f.count(n, "node %s", how)
	}
}

func isBroker(name string) bool { return strings.HasPrefix(name, "node-") }
