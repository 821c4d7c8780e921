package findings

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// coincidenceMax is the probability below which a series of dead letters is not put down to invalid inputs.
const coincidenceMax = 1e-4

// outcomes counts inputs by their outputs. An input is diverted if it has an output only in an alternative,
// such as a dead-letter topic.
type outcomes struct {
	delivered, diverted int
	lastDiverted        time.Duration // when that input was sent
}

// divertedShare estimates the probability that another such input is diverted (Laplace's rule of succession).
func (o outcomes) divertedShare() float64 {
	return float64(o.diverted+1) / float64(o.diverted+o.delivered+2)
}

// A receipt is when an input was first sent, and which instance received it last.
type receipt struct {
	sent     time.Duration
	instance string
}

// receiptsOf returns the receipts of a pipeline's inputs by ID.
func receiptsOf(log *traffic.Log, p chaos.Pipeline) map[string]*receipt {
	receipts := map[string]*receipt{}
	note := func(at time.Duration, instance string, records ...traffic.Record) {
		for _, r := range records {
			id, _ := identify(p.Source(), r)
			if known := receipts[id]; known != nil {
				known.instance = instance
			} else if id != "" && !isPoison(log, r) {
				receipts[id] = &receipt{at, instance}
			}
		}
	}
	if source := sourceNamed(log, p.From); source != nil {
		for _, c := range source.Calls {
			if c.Effective {
				note(c.Sent, c.Instance, c.Record)
			}
		}
		return receipts
	}
	for _, produce := range log.Produces {
		if produce.Partition.Topic == p.From && produce.Error == 0 && produce.Committed == produce.Transactional {
			note(produce.Sent, "", produce.Records...)
		}
	}
	for _, f := range log.Fetches {
		if f.Partition.Topic == p.From && !f.Follower {
			note(f.Answered, f.Client, f.Records...)
		}
	}
	return receipts
}

// healthyUntil returns the time of the first fault, or of the first failed call of a sink.
func healthyUntil(log *traffic.Log) time.Duration {
	until := log.Ending.From
	for _, f := range log.Faults {
		until = min(until, f.From)
	}
	for _, sink := range log.Sinks {
		if i := slices.IndexFunc(sink.Calls, func(c traffic.Call) bool { return c.Status/100 != 2 }); i >= 0 {
			until = min(until, sink.Calls[i].Sent)
		}
	}
	return until
}

// countFreshWork returns the outcomes of the fresh inputs of each instance that has delivered none; "" has
// the inputs that no instance has received. healthy counts those of the other instances, and the inputs that
// were finished before the incident. It shows how many are invalid.
func countFreshWork(log *traffic.Log, p chaos.Pipeline) (suspects map[string]outcomes, healthy outcomes) {
	counts := func(produce *traffic.Produce) bool { return produce.Committed == produce.Transactional }
	_, outputs := observeEnds(log, p, healthyUntil(log), counts)
	p.Or = nil
	_, deliveries := observeEnds(log, p, 0, counts)
	suspects = map[string]outcomes{}
	for id, r := range receiptsOf(log, p) {
		early, hasOutput := outputs[id]
		add := func(o outcomes) outcomes {
			switch _, delivered := deliveries[id]; {
			case delivered:
				o.delivered++
			case hasOutput:
				o.diverted, o.lastDiverted = o.diverted+1, max(o.lastDiverted, r.sent)
			}
			return o
		}
		if r.sent >= log.Ending.From {
			suspects[r.instance] = add(suspects[r.instance])
		} else if early {
			healthy = add(healthy)
		}
	}
	for name, o := range suspects {
		if o.delivered > 0 {
			healthy.delivered, healthy.diverted = healthy.delivered+o.delivered, healthy.diverted+o.diverted
			delete(suspects, name)
		}
	}
	return suspects, healthy
}

// MayDivertFreshWork reports whether a pipeline has an alternative, and an instance has yet to show that
// it does not send all inputs there since the incident. That is no sign of a failure if most go there anyway.
func MayDivertFreshWork(log *traffic.Log, p chaos.Pipeline) bool {
	if len(p.Or) == 0 {
		return false
	}
	suspects, healthy := countFreshWork(log, p)
	return len(suspects) > 0 && healthy.diverted <= healthy.delivered
}

// checkDivertedWork finds the instances that have diverted all of their fresh inputs. They fail if that
// has lasted until the deadline, and invalid inputs are too rare to explain it.
func (x *index) checkDivertedWork(p chaos.Pipeline, o *Outcome) {
	if len(p.Or) == 0 {
		return
	}
	suspects, healthy := countFreshWork(x.log, p)
	var names []string
	var total outcomes
	for _, name := range slices.Sorted(maps.Keys(x.processes)) {
		if s := suspects[name]; s.diverted > 0 {
			names, total.diverted, total.lastDiverted = append(names, name), total.diverted+s.diverted, max(total.lastDiverted, s.lastDiverted)
		}
	}
	if len(names) == 0 {
		return
	}
	waited := (total.lastDiverted - x.log.Ending.From).Round(time.Second)
	text := fmt.Sprintf("%s delivered no input of %s to %s in the %v after the incident, and sent %d to a dead-letter topic or another alternative",
		strings.Join(names, ", "), p.From, p.To, waited, total.diverted)
	switch {
	case waited >= traffic.Deadline(x.log.Ending.Incident) && math.Pow(healthy.divertedShare(), float64(total.diverted)) < coincidenceMax:
		o.Findings = append(o.Findings, traffic.Finding{
			Kind: InstanceDead, At: total.lastDiverted, Client: names[0], Text: text, Story: x.faultsOf(names[0]),
			Advice: "Look in its log for a connection, client or circuit breaker that has failed permanently. Replace it, or exit. " +
				"If the last inputs are invalid, spread them over the file. " + adviseOnDeadline(waited),
		})
	case healthy.diverted <= healthy.delivered:
		o.Unknown = append(o.Unknown, text+"; these are too few to tell a failure from invalid inputs, so add valid ones at the end")
	}
}

// countDiverted counts the inputs after the faults, and those of them that have an output only in an
// alternative, such as a dead-letter topic. A poison record should affect no other, so all count then.
func (x *index) countDiverted(p chaos.Pipeline) (diverted, total int) {
	if len(p.Or) == 0 {
		return 0, 0
	}
	f, reason := x.newFlow(p)
	if reason != "" {
		return 0, 0
	}
	delivered := map[*item]bool{}
	for _, r := range f.targets[0].records {
		for _, it := range f.itemsIn[r] {
			delivered[it] = true
		}
	}
	for _, it := range f.items {
		if len(it.inputs) == 0 || it.inputs[0].producedAt() < x.log.Ending.From && !hasPoison(x.log) {
			continue
		}
		total++
		if len(it.outputs) > 0 && !delivered[it] {
			diverted++
		}
	}
	return diverted, total
}
