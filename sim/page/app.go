package page

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"odradek/chaos"
	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/report"
	"odradek/chaos/result"
	"odradek/reports"
	"odradek/sim"
)

// addApp makes the page of a run with an app about that program.
func addApp(run *reports.Run, result *result.Result, seen *sim.Recording) {
	report.Add(run, result.Traffic, result.Findings)
	run.Figures = appFigures(result, result.FaultCount())
	// The app may have created topics of its own.
	plan := result.Plan
	plan.Cluster = plan.ClusterWithAppTopics()
	for _, used := range run.App.Topics {
		if !slices.ContainsFunc(plan.Cluster.Topics, func(t chaos.Topic) bool { return t.Name == used.Name }) {
			plan.Cluster.Topics = append(plan.Cluster.Topics, chaos.AppTopic{Name: used.Name, Partitions: used.Partitions}.On(&plan.Cluster))
		}
	}
	run.Partitions = partitions(&plan, seen)
	run.Plan = describeApp(&plan, result)
	extendLastPhase(run)
	run.Lines = slices.DeleteFunc(run.Lines, func(l reports.Line) bool {
		return l.Who == "setup" || l.Who == "exit" && strings.HasPrefix(l.Text, "setup ") // it only creates the topics
	})
}

// appFigures returns the counts of a run with an app, from the same sources as the terminal.
func appFigures(r *result.Result, faults int) (all []reports.Figure) {
	add := func(name string, n int) {
		all = append(all, reports.Figure{Name: name, Value: humanize.Comma(int64(n))})
	}
	add("violations", r.Count())
	add("instances", len(r.Plan.App.AllInstances()))
	inputs := 0
	for _, in := range r.Plan.App.Inputs {
		inputs += in.Len()
	}
	if inputs > 0 {
		add("input records", inputs)
	}
	if r.App != nil {
		add("starts", r.App.Starts)
		add("records fetched", r.App.Total.Fetched)
		add("records acknowledged or sent with acks=0", r.App.Total.Produced)
	}
	add("faults", faults)
	return all
}

// extendLastPhase adapts the last phase to an app. It has no final read, and lasts as long as the
// app's timeouts require.
func extendLastPhase(run *reports.Run) {
	last := &run.Phases[len(run.Phases)-1]
	last.Name, last.To = "finish", max(last.From, run.Length)
}

// describeApp summarizes a plan with an app.
func describeApp(plan *chaos.Plan, r *result.Result) []reports.Fact {
	app, p := plan.App, plan.Phases
	facts := []reports.Fact{
		{Name: "Services", Words: each(app.AllServices(), describeService)},
		{Name: "Topics", Words: each(plan.Cluster.Topics, describeTopic)},
		{Name: "Input", Words: each(app.Inputs, func(_ int, in chaos.Input) string { return english.Plural(in.Len(), "record", "") + " to " + in.Topic })},
		{Name: "HTTP requests", Words: findings.SummarizeCalls(r.Traffic)},
		{Name: "Expected", Words: each(app.Pipelines, func(_ int, p chaos.Pipeline) string { return p.String() })},
		{Name: "Coverage", Words: each(r.Coverage, func(_ int, c findings.Coverage) string { return c.String() })},
		{Name: "Assertions", Words: each(r.Assertions, func(_ int, a result.Assertion) string { return a.String() })},
		{Name: "Cluster", Words: describeCluster(&plan.Cluster)},
		{Name: "Extreme settings", Words: plan.DescribeExtremes()},
		{Name: "Faults", Words: []string{
			fmt.Sprintf("instances: %s, %s", english.Plural(len(app.Kills), "restart", ""), english.Plural(len(app.NetworkFaults), "network fault", "")),
			"aimed at requests: " + english.Plural(len(r.Traffic.AimedFaults()), "fault", ""),
			"cluster: " + describeSchedule(plan.Schedule),
		}},
		{Name: "Time", Words: []string{fmt.Sprintf(
			"calm until %s, faults until %s, healing until %s, and then time for the program to finish", p.Calm, p.FaultsEnd(), p.HealEnd())}},
	}
	return slices.DeleteFunc(facts, func(f reports.Fact) bool { return len(f.Words) == 0 })
}

// describeService leaves out the environment, because pages are shared and it may hold secrets.
func describeService(_ int, s chaos.Service) string {
	text := s.Name + ": " + english.Plural(s.Instances, "instance", "")
	if len(s.Args) > 0 {
		text += ", with the arguments " + strings.Join(s.Args, " ")
	}
	return text
}
