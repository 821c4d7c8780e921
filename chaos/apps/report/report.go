// Package report turns the timeline of a user's program and its findings into the data of an HTML
// report, which package reports writes. It serves simulations and real clusters alike.
package report

import (
	"maps"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
	"odradek/reports"
)

// Add makes a run's page about the program. It adds the findings, instances, topics and groups, and
// replaces the operations. If the run has no Nodes, it also adds what the log shows of
// the brokers. The caller sets the rest, at least Title, Verdict and Length.
func Add(run *reports.Run, log *traffic.Log, findings []traffic.Finding) {
	app := &reports.App{Instances: instances(log), Topics: topics(log), Consumed: consumed(log)}
	if len(run.Nodes) == 0 {
		app.Brokers, app.Leaders = brokers(log, app.Instances), leaders(log)
	}
	var failures []reports.Violation
	for _, f := range findings {
		v := reports.Violation{Kind: f.Kind, At: at(f.At), Where: f.Client, Words: f.Text, Advice: f.Advice, Records: len(f.Records), Affected: f.Records, Evidence: evidence(f.Story)}
		if f.At == 0 {
			v.At = reports.Never
		}
		if f.Warning {
			app.Warnings = append(app.Warnings, v)
		} else {
			failures = append(failures, v)
		}
	}
	// A harness may also list a finding among its violations, without the details.
	others := slices.DeleteFunc(slices.Clone(run.Violations), func(v reports.Violation) bool {
		return slices.ContainsFunc(failures, func(f reports.Violation) bool { return f.Kind == v.Kind })
	})
	run.App, run.Violations = app, append(failures, others...)
	run.Operations, run.Seconds, run.Latencies = operations(log), nil, nil
	linkEvidence(run)
	for _, reason := range log.Incomplete {
		run.Notes = append(run.Notes, "the timeline is incomplete: "+reason)
	}
}

// linkEvidence refers each step of a violation to the operation that starts or ends with it.
func linkEvidence(run *reports.Run) {
	type moment struct {
		client string
		at     reports.Time
	}
	indexes := map[moment][]int{}
	for i, o := range run.Operations {
		indexes[moment{o.Process, o.To}] = append(indexes[moment{o.Process, o.To}], i)
		indexes[moment{o.Process, o.From}] = append(indexes[moment{o.Process, o.From}], i)
	}
	for i := range run.Violations {
		v := &run.Violations[i]
		v.Evidence = slices.Clone(v.Evidence)
		for j := range v.Evidence {
			e := &v.Evidence[j]
			e.Operation = -1
			// A request for several partitions is several operations. The step must then name one.
			candidates := slices.Compact(slices.Clone(indexes[moment{e.Who, e.At}]))
			for _, index := range candidates {
				if !e.Fault && (len(candidates) == 1 || namesPartition(e.Words, run.Operations[index].Where)) {
					e.Operation = index
				}
			}
		}
	}
}

// namesPartition reports whether a step mentions a partition, as TOPIC-INDEX or TOPIC/INDEX@OFFSET.
func namesPartition(text, partition string) bool {
	dash := strings.LastIndex(partition, "-")
	return strings.Contains(text, " "+partition+" ") || strings.Contains(text, " "+partition[:dash]+"/"+partition[dash+1:]+"@")
}

// Story returns the section about the records that the user follows, for reports.Run.Story.
func Story(title string, steps []traffic.Step) *reports.Story {
	return &reports.Story{Title: title, Steps: evidence(steps)}
}

func evidence(steps []traffic.Step) (all []reports.Evidence) {
	for _, s := range steps {
		all = append(all, reports.Evidence{At: at(s.At), Who: s.Machine, Words: s.Text, Fault: s.Fault, Operation: -1})
	}
	return all
}

func at(d time.Duration) reports.Time { return reports.Time(d.Microseconds()) }

// endAt converts a time that is 0 for something that did not happen.
func endAt(d time.Duration) reports.Time {
	if d == 0 {
		return reports.Never
	}
	return at(d)
}

// compareMachines orders names such as "app-2" and "app-10" by service and number.
func compareMachines(a, b string) int {
	if strings.TrimRight(a, "0123456789") == strings.TrimRight(b, "0123456789") && len(a) != len(b) {
		return len(a) - len(b)
	}
	return strings.Compare(a, b)
}

func sortedNames[V any](set map[string]V) []string {
	return slices.SortedFunc(maps.Keys(set), compareMachines)
}

func instances(log *traffic.Log) (all []reports.Machine) {
	lives := map[string][]reports.Span{}
	for _, p := range log.Processes {
		lives[p.Instance] = append(lives[p.Instance], reports.Span{Name: p.End, From: at(p.From), To: endAt(p.To)})
	}
	for _, name := range sortedNames(lives) {
		all = append(all, reports.Machine{Name: name, Lives: lives[name], Faults: faultsOf(log, name)})
	}
	return all
}

// brokers returns the machines other than the instances that led a partition or had a fault.
func brokers(log *traffic.Log, instances []reports.Machine) (all []reports.Machine) {
	names := map[string]bool{}
	for _, l := range log.Leaders {
		names[l.Broker] = true
	}
	for _, f := range log.Faults {
		for _, name := range f.Machines {
			names[name] = true
		}
	}
	delete(names, "")
	for _, m := range instances {
		delete(names, m.Name)
	}
	for _, name := range sortedNames(names) {
		all = append(all, reports.Machine{Name: name, Faults: faultsOf(log, name)})
	}
	return all
}

func faultsOf(log *traffic.Log, machine string) (all []reports.Fault) {
	for _, f := range log.Faults {
		if !slices.Contains(f.Machines, machine) {
			continue
		}
		kind := f.Kind
		if kind == "" {
			kind, _, _ = strings.Cut(f.Text, " ")
		}
		all = append(all, reports.Fault{Kind: kind, Class: ClassOf(chaos.Kind(kind)), Words: f.Text, From: at(f.From), To: at(max(f.From, f.To))})
	}
	return all
}

// ClassOf returns the resource that a kind of fault affects, on a broker or an instance.
func ClassOf(k chaos.Kind) string {
	switch {
	case k.TakesProcess() || k == "kill" || k == "stop":
		return reports.OnProcess
	case k.OnDisk():
		return reports.OnDisk
	case k == chaos.Pause:
		return reports.OnClock
	}
	return reports.OnLinks
}

func leaders(log *traffic.Log) (all []reports.Lane) {
	spans := map[traffic.Partition][]reports.Span{}
	for _, l := range log.Leaders {
		before := spans[l.Partition]
		if n := len(before); n > 0 {
			before[n-1].To = at(l.At)
		}
		spans[l.Partition] = append(before, reports.Span{Name: l.Broker, From: at(l.At), To: reports.Never})
	}
	for _, p := range slices.SortedFunc(maps.Keys(spans), traffic.Partition.Compare) {
		all = append(all, reports.Lane{Name: p.String(), Spans: spans[p]})
	}
	return all
}
