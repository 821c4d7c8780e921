// Package findings reports what went wrong with the records of a user's program, and tells the story
// of a single record. It works only on a [traffic.Log], so it serves simulations and real clusters
// alike. docs/services.md defines each check.
//
// A false alarm is worse than a missing check. What a correct program may do is at most a warning,
// and what the log cannot prove is not reported.
package findings

import (
	"fmt"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// The kinds of finding that fail a run.
const (
	AcknowledgedLost  = "acknowledged-lost"
	CommitSkipped     = "commit-skipped"
	ConsumerStuck     = "consumer-stuck"
	ConsumerDead      = "consumer-dead"
	InstanceDead      = "instance-dead"
	PipelineMissing   = "pipeline-missing"
	PipelineDuplicate = "pipeline-duplicate"
	PipelineReordered = "pipeline-reordered"
)

// The kinds of finding that are warnings.
const (
	RetryDuplicate = "retry-duplicate"
	RetryReordered = "retry-reordered"
	AbortedRead    = "aborted-read"
	ClusterLost    = "cluster-lost"
	NotChecked     = "not-checked"
	WeakPass       = "weak-pass"
)

// An Outcome is the result of all checks of a run.
type Outcome struct {
	// Findings has at most one entry per kind and topic, group or pipeline.
	Findings []traffic.Finding
	// Unknown lists the reasons why records could not be judged, in which case the run must not pass.
	Unknown []string
	// Coverage has an entry for each pipeline, and for each group and topic outside of pipelines.
	Coverage []Coverage
}

// check applies the checks that do not depend on a plan. backlogs enables that of the groups'
// backlogs.
func check(log *traffic.Log, pipelines []chaos.Pipeline, backlogs bool) (o Outcome) {
	if reason := uncheckable(log); reason != "" {
		for _, p := range pipelines {
			o.Unknown = append(o.Unknown, fmt.Sprintf("pipeline %s was not checked: %s", p, reason))
		}
		o.Findings = []traffic.Finding{{Kind: NotChecked, Warning: true, Text: "the program's records were not checked: " + reason}}
		return o
	}
	x := newIndex(log)
	for _, check := range []func(*topic) []traffic.Finding{x.checkLoss, x.checkCommits, x.checkRetries, x.checkAbortedReads} {
		for _, t := range x.sortedTopics {
			o.Findings = append(o.Findings, check(t)...)
		}
	}
	for _, p := range pipelines {
		violated, reasons, coverage := x.checkPipeline(p, pipelines)
		o.Findings, o.Coverage = append(o.Findings, violated...), append(o.Coverage, coverage)
		for _, reason := range reasons {
			o.Unknown = append(o.Unknown, fmt.Sprintf("pipeline %s could not be judged: %s", p, reason))
		}
	}
	if backlogs {
		x.checkBacklogs(pipelines, &o)
		o.Findings = append(o.Findings, x.checkMembers()...)
	}
	if log.Ending != nil {
		x.checkEnding(pipelines, &o)
	}
	for i, f := range o.Findings {
		if f.Kind == PipelineDuplicate && f.At > 0 && !slices.ContainsFunc(log.Sinks, func(s traffic.Sink) bool { return !s.Endpoint }) { // rows have no exact time
			o.Findings[i].Story = withoutFaultsAfter(f.Story, f.At)
		}
	}
	if len(o.Unknown) > 0 || slices.ContainsFunc(o.Findings, func(f traffic.Finding) bool { return !f.Warning }) {
		for i := range o.Coverage {
			o.Coverage[i].Late, o.Coverage[i].Unaccepted = 0, 0
		}
	}
	return o
}

// CheckPlan checks the run of a plan with an app. asserts reports whether the program has made
// assertions of its own. If it has not, and no input could be judged, the verdict is unknown.
//
// If the plan's faults go beyond what any program can survive, a violated pipeline or a backlog makes
// the verdict unknown instead of failing the run. A program that uses package sim/app may stop
// consuming whenever it has finished, so it has no backlog.
func CheckPlan(log *traffic.Log, plan *chaos.Plan, asserts bool) Outcome {
	app := plan.App
	o := check(log, app.Pipelines, app.AllUnmodified())
	if reason := uncheckable(log); len(o.Unknown) == 0 && reason != "" && app.AllUnmodified() {
		o.Unknown = append(o.Unknown, "the program has no assertions, and its records could not be checked: "+reason)
	}
	for i, f := range o.Findings {
		if slices.Contains([]string{ConsumerStuck, ConsumerDead, InstanceDead, PipelineMissing, PipelineDuplicate, PipelineReordered}, f.Kind) && plan.ExcusesPipelines() {
			o.Findings[i].Warning = true
			o.Unknown = append(o.Unknown, fmt.Sprintf("%s may not be the program's fault: the plan can destroy committed data, or does not let the cluster recover", f.Kind))
		}
	}
	o.addUnserved(log)
	if app.Incident != nil { // Its faults are aimed at a few records, and the others show the recovery.
		for i := range o.Coverage {
			o.Coverage[i].Late = 0
		}
	}
	judged := slices.ContainsFunc(o.Coverage, func(c Coverage) bool { return c.Judged > 0 })
	if len(app.Inputs) > 0 && len(o.Unknown) == 0 && !judged && !asserts && transferred(log) {
		o.Unknown = append(o.Unknown, fmt.Sprintf("no input could be judged, because no group committed one and no pipeline is declared; "+
			"if the program writes to a topic, add --expect %s:TOPIC:at-least-once", app.Inputs[0].Topic))
	}
	return o
}

// transferred reports whether the program has produced or fetched any record. If not, its run has a
// more specific reason for an unknown verdict.
func transferred(log *traffic.Log) bool {
	return slices.ContainsFunc(log.Fetches, func(f traffic.Fetch) bool { return !f.Follower }) ||
		slices.ContainsFunc(log.Produces, func(p traffic.Produce) bool { return p.Client != traffic.InputClient })
}

// uncheckable returns the reason why the absence of a record or event proves nothing, or "".
func uncheckable(log *traffic.Log) string {
	switch {
	case len(log.Incomplete) > 0:
		return strings.Join(log.Incomplete, "; ")
	case log.Final == nil:
		return "the topics could not be read at the end of the run"
	}
	return ""
}
