package page

import (
	"fmt"

	"odradek/chaos/apps/report"
	"odradek/chaos/result"
	"odradek/reports"
	"odradek/sim"
)

// OfProcesses builds the report's data for a run of an app on real processes (proc.RunApp). Such a
// run has no recording, so the page shows only what the brokers' traffic reveals. command is the
// command line that repeats the faults.
func OfProcesses(result *result.Result, command string) reports.Run {
	plan := result.Plan
	plan.Cluster = plan.ClusterWithAppTopics()
	run := reports.Run{
		Title:      fmt.Sprintf("Seed %d on real processes", result.Seed),
		Verdict:    string(result.Verdict),
		Command:    command,
		Length:     at(result.Virtual),
		Plan:       describeApp(&plan, result),
		Phases:     phases(&plan),
		Violations: violations(result, nil),
		Open:       result.Report.Unknown,
	}
	report.Add(&run, result.Traffic, result.Findings)
	run.Figures = appFigures(result, len(result.Traffic.Faults))
	extendLastPhase(&run)
	addLosses(&run, result)
	return run
}

// OfClients is [Of] for a run of the built-in clients on real processes, whose recording has only the
// history and the steps.
func OfClients(result *result.Result, seen *sim.Recording, command string) (reports.Run, error) {
	run, err := Of(result, seen, command)
	run.Title, run.Hash, run.Partitions, run.Figures = run.Title+" on real processes", "", nil, append(lostFigures(result), clientFigures(result)...)
	return run, err
}
