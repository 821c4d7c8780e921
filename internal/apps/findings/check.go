// Package findings reports what went wrong with the records of a user's program, and tells the story
// of a single record. It works only on a [traffic.Log], so it serves simulations and real clusters
// alike. docs/program-checks.md defines each check.
//
// A false alarm is worse than a missing check. What a correct program may do is at most a warning,
// and what the log cannot prove is not reported.
package findings

import (
	"fmt"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/internal/apps/traffic"
)

// The kinds of finding that fail a run.
const (
	AcknowledgedLost  = "acknowledged-lost"
	CommitSkipped     = "commit-skipped"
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
)

// Check returns the findings of a run: at most one per kind and topic, group or pipeline. unknown
// lists the reasons why a pipeline could not be judged, in which case the run must not pass.
func Check(log *traffic.Log, pipelines []chaos.Pipeline) (found []traffic.Finding, unknown []string) {
	if reason := uncheckable(log); reason != "" {
		for _, p := range pipelines {
			unknown = append(unknown, fmt.Sprintf("pipeline %s was not checked: %s", p, reason))
		}
		return []traffic.Finding{{Kind: NotChecked, Warning: true, Text: "the program's records were not checked: " + reason}}, unknown
	}
	x := newIndex(log)
	for _, check := range []func(*topic) []traffic.Finding{x.checkLoss, x.checkCommits, x.checkRetries, x.checkAbortedReads} {
		for _, t := range x.sortedTopics {
			found = append(found, check(t)...)
		}
	}
	for _, p := range pipelines {
		violated, reasons := x.checkPipeline(p)
		found = append(found, violated...)
		for _, reason := range reasons {
			unknown = append(unknown, fmt.Sprintf("pipeline %s could not be judged: %s", p, reason))
		}
	}
	return found, unknown
}

// CheckPlan is Check for the run of a plan with an app. If the plan's faults go beyond what any
// program can survive, a violated pipeline makes the verdict unknown instead of failing the run. So
// does a log that cannot be checked, unless the program has assertions of its own.
func CheckPlan(log *traffic.Log, plan *chaos.Plan) (found []traffic.Finding, unknown []string) {
	found, unknown = Check(log, plan.App.Pipelines)
	if len(unknown) == 0 && uncheckable(log) != "" && plan.App.AllUnmodified() {
		unknown = append(unknown, "the program has no assertions, and its records could not be checked")
	}
	for i, f := range found {
		if slices.Contains([]string{PipelineMissing, PipelineDuplicate, PipelineReordered}, f.Kind) && plan.ExcusesPipelines() {
			found[i].Warning = true
			unknown = append(unknown, fmt.Sprintf("%s may not be the program's fault: the plan can destroy committed data, or does not let the cluster recover", f.Kind))
		}
	}
	return found, unknown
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
