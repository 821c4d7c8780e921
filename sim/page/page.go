// Package page turns the result and the recording of a simulation into the data of its HTML report,
// which package reports writes.
package page

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	humanize "github.com/dustin/go-humanize"

	"odradek/chaos/oracle"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/reports"
	"odradek/sim"
	"odradek/sim/guest"
	"odradek/sim/shrink"
)

// Of builds the report's data. command is the command line that repeats the run. Errors wrap
// history.ErrMalformed.
func Of(result *result.Result, seen *sim.Recording, command string) (reports.Run, error) {
	operations, seconds, err := operationsOf(bytes.NewReader(seen.History), result.Virtual)
	if err != nil {
		return reports.Run{}, err
	}
	run := reports.Run{
		Title:       fmt.Sprintf("Seed %d", result.Seed),
		Verdict:     string(result.Verdict),
		Hash:        fmt.Sprintf("%016x", result.Hash),
		Command:     command,
		Length:      at(result.Virtual),
		Figures:     figures(result),
		Plan:        describePlan(&result.Plan),
		Phases:      phases(&result.Plan),
		Nodes:       nodes(result, seen),
		Controllers: controllers(seen),
		Partitions:  partitions(&result.Plan, seen),
		Faults:      faults(&result.Plan, seen.Steps),
		Violations:  violations(result, operations),
		Open:        result.Report.Unknown,
		Notes:       notes(result),
		Latencies:   latenciesOf(operations, phases(&result.Plan)),
		Seconds:     seconds,
		Operations:  operations,
	}
	if result.Checks != nil {
		for _, c := range oracle.Checks() {
			run.Checks = append(run.Checks, reports.Check{Name: c.Name, Outcome: result.Checks.Outcome(c.Name), Failure: c.Failure})
		}
	}
	for _, line := range seen.Lines {
		run.Lines = append(run.Lines, reports.Line{At: at(line.At), Who: line.Who, Text: line.Text})
	}
	if result.Plan.App != nil && result.Traffic != nil {
		addApp(&run, result, seen)
	}
	addLosses(&run, result)
	if seen.LeftOut > 0 {
		run.LeftOut = append(run.LeftOut, fmt.Sprintf("%s lines, processes and changes were dropped because the recording was full", humanize.Comma(int64(seen.LeftOut))))
	}
	return run, nil
}

// Smallest describes the smallest plan that a search found.
func Smallest(least *shrink.Outcome, failing *result.Result, command string) *reports.Smallest {
	s := &reports.Smallest{Words: least.Words(&failing.Plan), Command: command}
	if by := least.Sealed.By; least.Sealed.Faults > 0 {
		s.Sealed = reports.Span{Name: by.String(), From: at(by.At.D()), To: at(max(by.End(), by.At+1e9).D())}
	}
	return s
}

// at converts virtual time to the page's time unit.
func at(d time.Duration) reports.Time { return reports.Time(d.Microseconds()) }

func figures(r *result.Result) []reports.Figure {
	return append(clientFigures(r),
		reports.Figure{Name: "of virtual time", Value: fmt.Sprintf("%.0f s", r.Virtual.Seconds())},
		reports.Figure{Name: "host calls", Value: humanize.Comma(int64(r.Calls))})
}

func clientFigures(r *result.Result) []reports.Figure {
	comma := func(n int) string { return humanize.Comma(int64(n)) }
	return []reports.Figure{
		{Name: "violations", Value: comma(r.Count())},
		{Name: "operations", Value: comma(r.Operations)},
		{Name: "sends acknowledged", Value: comma(r.Acked)},
		{Name: "faults", Value: comma(len(r.Faults))},
	}
}

// notes returns remarks on the verdict, such as the exceptions that were granted.
func notes(r *result.Result) []string {
	found := slices.Clone(r.Report.Notes)
	for _, name := range slices.Sorted(maps.Keys(r.Report.Allowed)) {
		found = append(found, fmt.Sprintf("allowed by the guarantees: %s, %d times", name, r.Report.Allowed[name]))
	}
	return found
}

// nodes returns the brokers and the lifetimes of their processes.
func nodes(result *result.Result, seen *sim.Recording) []reports.Node {
	all := make([]reports.Node, result.Plan.Cluster.Nodes)
	for i := range all {
		n := &all[i]
		n.Name = fmt.Sprintf("node-%d", i+1)
		for _, life := range seen.Lives {
			if life.Node != n.Name {
				continue
			}
			span := reports.Span{Name: life.End, From: at(life.From), To: reports.Never}
			if life.Ended {
				span.To = at(life.To)
			}
			n.Lives = append(n.Lives, span)
		}
		n.Paused = paused(i+1, n.Lives, faults(&result.Plan, seen.Steps))
	}
	return all
}

// paused returns the periods in which a node's process was paused.
func paused(node int, lives []reports.Span, faults []reports.Fault) []reports.Span {
	var all []reports.Span
	for _, f := range faults {
		if f.Class != reports.OnClock || !slices.Contains(f.Nodes, node) {
			continue
		}
		for _, life := range lives {
			from, to := f.From, f.To
			if life.From <= from && (life.To == reports.Never || life.To > from) { // a process that starts later is not paused
				if life.To != reports.Never {
					to = min(to, life.To)
				}
				all = append(all, reports.Span{Name: f.Words, From: from, To: to})
			}
		}
	}
	return all
}

func controllers(seen *sim.Recording) []reports.Reign {
	var all []reports.Reign
	for _, a := range seen.Accounts {
		if a.Line.Event == guest.EventController {
			all = append(all, reports.Reign{At: at(a.At), Node: int(a.Line.Leader), By: a.Node})
		}
	}
	return all
}

// violations returns the violations of the run and of the history, with the operations that show
// them.
func violations(result *result.Result, operations []reports.Operation) []reports.Violation {
	var all []reports.Violation
	for _, v := range result.Violations {
		moment := at(v.At)
		if v.At == 0 {
			moment = reports.Never
		}
		all = append(all, reports.Violation{Kind: v.Kind, At: moment, Words: v.Words})
	}
	index := make(map[string]int, len(operations))
	for i, o := range operations {
		index[operationKey(o.Process, o.ID)] = i
	}
	affected := describeNumerous(result.Report)
	for _, v := range result.Report.Violations {
		shown := reports.Violation{Kind: string(v.Kind), At: reports.Never, Words: v.Words, Affected: affected[v.Kind]}
		delete(affected, v.Kind) // The first of its kind has the list.
		if v.Partition.Topic != "" {
			shown.Where = v.Partition.String()
		}
		for i := range v.Events {
			e := &v.Events[i]
			evidence := reports.Evidence{At: at(time.Duration(e.Time)), Who: e.Process, Words: describeEvent(e), Operation: -1}
			if known, ok := index[operationKey(e.Process, e.ID)]; ok {
				evidence.Operation = known
			}
			shown.At = max(shown.At, evidence.At) // detected at the last of its events
			shown.Evidence = append(shown.Evidence, evidence)
		}
		all = append(all, shown)
	}
	return all
}

// describeNumerous describes every violation of the kinds that have more than the page shows in full.
func describeNumerous(r verdict.Report) map[verdict.Kind][]string {
	lines := map[verdict.Kind][]string{}
	for _, v := range slices.Concat(r.Violations, r.Others) {
		if r.Counts[v.Kind] <= verdict.PerKindMax {
			continue
		}
		line := v.Words
		if v.Partition.Topic != "" {
			line = v.Partition.String() + ": " + line
		}
		lines[v.Kind] = append(lines[v.Kind], line)
	}
	return lines
}

func operationKey(process string, id int64) string { return process + "/" + strconv.FormatInt(id, 10) }
