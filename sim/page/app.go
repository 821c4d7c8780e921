package page

import (
	"fmt"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/internal/apps/report"
	"odradek/reports"
	"odradek/sim"
)

// addApp makes the page of a run with an app about that program.
func addApp(run *reports.Run, result *sim.Result, seen *sim.Recording) {
	report.Add(run, result.Traffic, result.Findings)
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

// extendLastPhase adapts the last phase to an app. It has no final read, and lasts as long as the
// app's timeouts require.
func extendLastPhase(run *reports.Run) {
	last := &run.Phases[len(run.Phases)-1]
	last.Name, last.To = "finish", max(last.From, run.Length)
}

// describeApp summarizes a plan with an app.
func describeApp(plan *chaos.Plan, result *sim.Result) []reports.Fact {
	app, p := plan.App, plan.Phases
	facts := []reports.Fact{
		{Name: "Services", Words: each(app.AllServices(), describeService)},
		{Name: "Topics", Words: each(plan.Cluster.Topics, describeTopic)},
		{Name: "Input", Words: each(app.Inputs, func(_ int, in chaos.Input) string { return count(in.Len(), "record") + " to " + in.Topic })},
		{Name: "Expected", Words: each(app.Pipelines, func(_ int, p chaos.Pipeline) string { return p.String() })},
		{Name: "Assertions", Words: each(result.Assertions, func(_ int, a sim.Assertion) string { return a.String() })},
		{Name: "Cluster", Words: describeCluster(&plan.Cluster)},
		{Name: "Extreme settings", Words: plan.DescribeExtremes()},
		{Name: "Faults", Words: []string{
			fmt.Sprintf("instances: %s, %s", count(len(app.Kills), "restart"), count(len(app.NetworkFaults), "network fault")),
			"cluster: " + describeSchedule(plan.Schedule),
		}},
		{Name: "Time", Words: []string{fmt.Sprintf(
			"calm until %s, faults until %s, healing until %s, and then time for the program to finish", p.Calm, p.FaultsEnd(), p.HealEnd())}},
	}
	return slices.DeleteFunc(facts, func(f reports.Fact) bool { return len(f.Words) == 0 })
}

// describeService leaves out the environment, because pages are shared and it may hold secrets.
func describeService(_ int, s chaos.Service) string {
	text := s.Name + ": " + count(s.Instances, "instance")
	if len(s.Args) > 0 {
		text += ", with the arguments " + strings.Join(s.Args, " ")
	}
	return text
}
