package result

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/supervision"
)

// AppActivity is what the instances of a user's program did, as observed from outside.
type AppActivity struct {
	Starts      int // processes of all instances
	ErrorExits  int // exits with an error after which the instance was restarted
	Hits        int // faults that hit the program while it worked
	Total       AppTraffic
	AfterFaults AppTraffic
}

// AppTraffic counts records on the network. A record counts again if it is retried or refetched.
type AppTraffic struct {
	Produced int // acknowledged by a broker, or sent with acks=0
	Fetched  int
}

// Add adds other's counts.
func (t *AppTraffic) Add(other AppTraffic) {
	t.Produced += other.Produced
	t.Fetched += other.Fetched
}

// AppFaults returns the number of faults of a plan's app, which are not part of the plan's schedule.
func AppFaults(plan *chaos.Plan) int {
	if plan.App == nil {
		return 0
	}
	return len(plan.App.Kills) + len(plan.App.NetworkFaults) + len(plan.App.AimedFaults)
}

// CheckRecords adds the findings about the records of the plan's app, from r.Traffic. Those that are
// not warnings are also violations.
func (r *Result) CheckRecords(plan *chaos.Plan) {
	outcome := findings.CheckPlan(r.Traffic, plan, len(r.Assertions) > 0)
	r.Findings, r.Coverage, r.Report.Unknown = outcome.Findings, outcome.Coverage, append(r.Report.Unknown, outcome.Unknown...)
	failed := false
	for _, f := range r.Findings {
		if !f.Warning {
			failed = true
			r.Violations = append(r.Violations, Violation{Kind: f.Kind, At: f.At.Round(time.Millisecond), Words: findings.Summary(f)})
		}
	}
	// If the traffic is incomplete, its own reason explains more, such as a failed login.
	if !failed && r.App != nil && r.App.Total == (AppTraffic{}) && len(r.Assertions) == 0 && (len(r.Traffic.Incomplete) == 0 || len(outcome.Unknown) == 0) {
		reason := "the program produced and fetched no records; --app-input gives it records to read"
		if inputs := plan.App.Inputs; len(inputs) > 0 {
			reason = "the program produced and fetched no records; check that it reads the topic " + inputs[0].Topic
		}
		r.Report.Unknown = append(r.Report.Unknown, reason)
	}
}

// AddExchanges records which services have lost responses of their dependencies, and keeps the run from
// passing if one was spared. The arguments are the results of aim.Director.Hits.
func (r *Result) AddExchanges(lines, spared []string) {
	r.Exchanges, r.Report.Unknown = lines, append(r.Report.Unknown, spared...)
}

// RequireHits keeps a run from passing if no fault has hit the program while it worked, or if a
// part of its incident did not occur.
func (r *Result) RequireHits() {
	if app := r.Plan.App; app != nil && app.Incident != nil {
		for _, s := range r.Traffic.Skips {
			if !s.Inapplicable || r.App.Hits == 0 {
				r.Report.Unknown = append(r.Report.Unknown, fmt.Sprintf("the fault %q did not occur, because %s", s.Fault, s.Reason))
			}
		}
		if app.StartsWithBacklog() {
			return
		}
	}
	if len(r.Violations)+len(r.Report.Unknown)+r.App.Hits == 0 {
		r.Report.Unknown = append(r.Report.Unknown, "no fault reached the program while it worked; use more inputs, a longer --for or another --seed")
	}
}

// SkipRecords replaces CheckRecords if the cluster ends unavailable because the plan leaves nodes
// down. It removes the violations that a correct program can have while it waits for the cluster.
func (r *Result) SkipRecords(plan *chaos.Plan) {
	r.Violations = slices.DeleteFunc(r.Violations, func(v Violation) bool {
		return v.At >= plan.Phases.FaultsEnd().D() && slices.Contains([]string{supervision.Died, supervision.StopHangs}, v.Kind)
	})
	var names []string
	for _, number := range plan.Left() {
		names = append(names, NodeName(number))
	}
	reason := "the cluster is unavailable at the end, because the plan leaves " + strings.Join(names, " and ") + " down"
	r.Traffic.Incomplete = append(r.Traffic.Incomplete, reason)
	r.Report.Unknown = append(r.Report.Unknown, "the program was not judged: "+reason)
}

// AppChecks states what a verdict means for a program without assertions, in two lines.
func AppChecks(pipelines []chaos.Pipeline) string {
	return describeChecks("panics, spinning", pipelines)
}

// ProcessChecks is AppChecks for a run on real processes, which cannot tell that a program spins.
func ProcessChecks(pipelines []chaos.Pipeline) string { return describeChecks("crashes", pipelines) }

func describeChecks(failures string, pipelines []chaos.Pipeline) string {
	text := "checked for: lost records, records skipped by a commit, stuck consumers, " + failures + ", crash loops, an ignored SIGTERM\n"
	if len(pipelines) == 0 {
		return text + "not checked: whether every input has its output; declare that with --expect FROM:TO:at-least-once"
	}
	text += "checked pipelines:"
	for _, p := range pipelines {
		text += " " + p.String()
	}
	return text
}

// String summarizes the activity in one line.
func (a *AppActivity) String() string {
	return fmt.Sprintf("app: %d starts, %d exits with an error; %d records produced (acknowledged, or sent with acks=0) and %d fetched, %d and %d of them after the faults",
		a.Starts, a.ErrorExits, a.Total.Produced, a.Total.Fetched, a.AfterFaults.Produced, a.AfterFaults.Fetched)
}
