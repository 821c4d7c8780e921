package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/result"
	"odradek/sim"
	"odradek/sim/guest"
)

// An Event is something that happened in the failing run.
type Event struct {
	At       time.Duration
	Text     string
	kind     eventKind
	until    time.Duration // the end of a fault
	machines []string      // those that it concerns
}

// An eventKind classifies events. If there are too many to show, the lower kinds take precedence.
type eventKind int

const (
	faultStart eventKind = iota
	processExit
	leaderChange
	truncation
	faultEnd
	commit
	produce
	fetch
	assignment
	probe
	isrChange
	controllerChange
	warning
)

// eventsOf lists the events of a run in time order.
func eventsOf(r *result.Result, seen *sim.Recording) []Event {
	events := slices.Concat(clusterFaults(&r.Plan, seen.Steps), appFaults(r.Plan.App, r.Traffic), metadataChanges(seen.Accounts), warnings(seen.Lines), trafficEvents(r.Traffic))
	for _, life := range seen.Lives {
		if life.Ended {
			events = append(events, Event{At: life.To, Text: life.Node + " " + life.End, kind: processExit, machines: []string{life.Node}})
		}
	}
	for _, p := range seen.Probes {
		events = append(events, Event{At: p.At, Text: p.Node + " reaches the probe " + p.Line.Point, kind: probe, machines: []string{p.Node}})
	}
	sortByTime(events)
	return events
}

func sortByTime(events []Event) {
	slices.SortStableFunc(events, func(a, b Event) int { return cmp.Compare(a.At, b.At) })
}

// clusterFaults lists the starts and ends of the faults that affected a node.
func clusterFaults(plan *chaos.Plan, steps []chaos.Outcome) []Event {
	var events []Event
	for _, step := range steps {
		if len(step.Nodes) == 0 {
			continue
		}
		fault, names := step.Fault, nodeNames(step.Nodes)
		e := Event{At: step.At.D(), kind: faultEnd, machines: names}
		e.Text = fmt.Sprintf("%s ends on %s", fault.Kind, strings.Join(names, ", "))
		if !step.Undo {
			e.kind, e.until, e.Text = faultStart, e.At+fault.For.D(), "fault: "+withoutTime(fault)
			if !strings.HasPrefix(string(fault.Target), "node/") {
				e.Text += ", on " + strings.Join(names, ", ")
			}
			if fault.Stays {
				e.until = plan.Phases.End().D()
			}
		}
		events = append(events, e)
	}
	return events
}

// appFaults lists the starts and ends of an app's kills, network faults and aimed faults.
func appFaults(app *chaos.App, log *traffic.Log) []Event {
	if app == nil {
		return nil
	}
	var events []Event
	for _, f := range log.AimedFaults() {
		events = append(events,
			Event{At: f.From, Text: "fault: " + withoutTime(f), kind: faultStart, until: f.To, machines: f.Machines},
			Event{At: f.To, Text: "ends: " + f.Text, kind: faultEnd, machines: f.Machines})
	}
	for _, k := range app.Kills {
		machines := []string{k.Target()}
		events = append(events,
			Event{At: k.At.D(), Text: "fault: " + withoutTime(k), kind: faultStart, until: k.End().D(), machines: machines},
			Event{At: k.End().D(), Text: machines[0] + " restarts", kind: faultEnd, machines: machines})
	}
	for _, f := range app.NetworkFaults {
		machines := f.Machines(app)
		events = append(events, Event{At: f.At.D(), Text: "fault: " + withoutTime(f), kind: faultStart, until: f.End().D(), machines: machines})
		if f.For > 0 {
			events = append(events, Event{At: f.End().D(), Text: "ends: " + f.Effect(), kind: faultEnd, machines: machines})
		}
	}
	return events
}

// withoutTime removes the start time from the description of a fault.
func withoutTime(fault fmt.Stringer) string {
	_, text, _ := strings.Cut(fault.String(), " ")
	return text
}

func nodeNames[T int | int32](numbers []T) []string {
	var names []string
	for _, number := range numbers {
		names = append(names, result.NodeName(int(number)))
	}
	return names
}

// metadataChanges lists the changes of controllers, leaders and ISRs.
func metadataChanges(accounts []sim.Account) []Event {
	var events []Event
	previous := map[string]guest.Line{}
	for _, a := range accounts {
		line, leader := a.Line, result.NodeName(int(a.Line.Leader))
		if line.Event == guest.EventController {
			events = append(events, Event{At: a.At, Text: leader + " becomes the active controller", kind: controllerChange, machines: []string{leader}})
			continue
		}
		name := fmt.Sprintf("%s-%d", line.Topic, line.Partition)
		before, known := previous[name]
		previous[name] = line
		isr, isrBefore := slices.Sorted(slices.Values(line.ISR)), slices.Sorted(slices.Values(before.ISR))
		e := Event{At: a.At, kind: leaderChange, machines: nodeNames([]int32{line.Leader, before.Leader})}
		switch {
		case !known:
			continue
		case line.Leader < 0 && before.Leader >= 0:
			e.Text = fmt.Sprintf("%s loses its leader, node-%d", name, before.Leader)
		case line.Leader != before.Leader && before.Leader < 0:
			e.Text = fmt.Sprintf("%s, which had no leader, is led by %s; ISR %v", name, leader, isr)
		case line.Leader != before.Leader:
			e.Text = fmt.Sprintf("%s changes its leader from node-%d to %s; ISR %v", name, before.Leader, leader, isr)
		case !slices.Equal(isr, isrBefore):
			e.kind, e.machines = isrChange, nodeNames(line.Replicas)
			e.Text = fmt.Sprintf("%s changes its ISR from %v to %v", name, isrBefore, isr)
		default:
			continue
		}
		events = append(events, e)
	}
	return events
}

// warningRunesMax limits the quoted part of a log line.
const warningRunesMax = 120

// warnings lists the log lines at the levels WARN and ERROR, in the text formats of package slog.
func warnings(lines []sim.LogLine) []Event {
	var events []Event
	for _, line := range lines {
		for _, level := range []string{"level=WARN ", "level=ERROR ", " WARN ", " ERROR "} {
			if _, text, ok := strings.Cut(line.Text, level); ok {
				text = fmt.Sprintf("%s warns: %.*s", line.Who, warningRunesMax, strings.TrimPrefix(text, "msg="))
				events = append(events, Event{At: line.At, Text: text, kind: warning, machines: []string{line.Who}})
				break
			}
		}
	}
	return events
}
