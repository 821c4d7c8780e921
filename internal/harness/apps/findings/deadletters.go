package findings

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/internal/harness/apps/traffic"
)

// divertedMin is how many inputs an instance must divert before that is unlikely to be their own fault.
const divertedMin = 3

// freshWork counts the outcomes of the inputs that an instance received after an incident. An input is
// diverted if it has an output only in an alternative, such as a dead-letter topic.
type freshWork struct {
	delivered, diverted, pending int
	lastDiverted                 time.Duration // when that input was sent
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

// countFreshWork returns the fresh work by instance; "" has the inputs that none has received. usual reports
// whether the pipeline diverts inputs regardless of the incident: before its faults, on an instance that
// delivers others, or always.
func countFreshWork(log *traffic.Log, p chaos.Pipeline) (work map[string]freshWork, usual bool) {
	counts := func(produce *traffic.Produce) bool { return produce.Committed == produce.Transactional }
	var firstFault time.Duration
	if len(log.Faults) > 0 {
		firstFault = log.Faults[0].From
	}
	_, outputs := observeEnds(log, p, firstFault, counts)
	p.Or = nil
	_, deliveries := observeEnds(log, p, firstFault, counts)
	work, usual = map[string]freshWork{}, len(outputs) > 0 && len(deliveries) == 0
	for id, r := range receiptsOf(log, p) {
		beforeFaults, hasOutput := outputs[id]
		_, delivered := deliveries[id]
		if r.sent < log.Ending.From {
			usual = usual || beforeFaults && !delivered
			continue
		}
		w := work[r.instance]
		switch {
		case delivered:
			w.delivered++
		case hasOutput:
			w.diverted, w.lastDiverted = w.diverted+1, max(w.lastDiverted, r.sent)
		default:
			w.pending++
		}
		work[r.instance], usual = w, usual || w.delivered > 0 && w.diverted > 0
	}
	return work, usual
}

// MayDivertFreshWork reports whether a pipeline has an alternative, and an instance has yet to show that
// it does not send all inputs there since the incident.
func MayDivertFreshWork(log *traffic.Log, p chaos.Pipeline) bool {
	if len(p.Or) == 0 {
		return false
	}
	work, usual := countFreshWork(log, p)
	undecided := len(work) == 0
	for _, w := range work {
		undecided = undecided || w.delivered == 0
	}
	return undecided && !usual
}

// checkDivertedWork finds the first instance that has diverted all of its fresh inputs, also at the deadline.
func (x *index) checkDivertedWork(p chaos.Pipeline, o *Outcome) {
	if len(p.Or) == 0 {
		return
	}
	work, usual := countFreshWork(x.log, p)
	for _, name := range slices.Sorted(maps.Keys(x.processes)) {
		w := work[name]
		waited := (w.lastDiverted - x.log.Ending.From).Round(time.Second)
		if usual || w.diverted < divertedMin || waited < traffic.Deadline(x.log.Ending.Incident) {
			continue
		}
		o.Findings = append(o.Findings, traffic.Finding{
			Kind: InstanceDead, At: w.lastDiverted, Client: name, Story: x.faultsOf(name),
			Text: fmt.Sprintf("%s got %d inputs of %s in the %v after the incident, and none reached %s: %d went to a dead-letter topic or another alternative",
				name, w.diverted+w.pending, p.From, waited, p.To, w.diverted),
			Advice: "Look in its log for a connection, client or circuit breaker that has failed permanently. Replace it, or exit. " + adviseOnDeadline(waited),
		})
		return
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
