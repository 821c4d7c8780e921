package findings

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

const (
	// graceTime is how long a program has for a record. Records that are produced later than this
	// before the end of the run cannot count as missing.
	graceTime = 10 * time.Second
	// backlogLatency is the latency from which a pipeline counts as working through a backlog.
	backlogLatency = graceTime / 2
)

// cutoff returns the time after which a new record need not be processed any more.
func (x *index) cutoff() time.Duration { return cmp.Or(x.log.Stopped, x.end) - graceTime }

// faultsAfter reports whether a fault was active after a time.
func (x *index) faultsAfter(at time.Duration) bool {
	return slices.ContainsFunc(x.log.Faults, func(f traffic.Fault) bool { return max(f.From, f.To) > at })
}

// checkPipeline returns the violations of a pipeline, and the reasons why it cannot pass otherwise.
func (x *index) checkPipeline(p chaos.Pipeline, all []chaos.Pipeline) (found []traffic.Finding, unknown []string, _ Coverage) {
	f, reason := x.newFlow(p)
	if reason == "" && x.neverConsumed(f) {
		reason = fmt.Sprintf("the program never started to consume %s; look in its log for an address that it cannot reach, another topic name, or a start that takes longer than the run", p.From)
	}
	if reason = cmp.Or(reason, x.sharedIDs(f, all)); reason != "" {
		return nil, []string{reason}, pipelineCoverage(p, 0, len(f.inputs))
	}
	add := func(finding *traffic.Finding, reason string) {
		if finding != nil {
			found = append(found, *finding)
		} else if reason != "" {
			unknown = append(unknown, reason)
		}
	}
	if p.Has(chaos.AtLeastOnce) || p.Has(chaos.ExactlyOnce) {
		add(x.checkDelivery(f))
	}
	if p.Has(chaos.ExactlyOnce) {
		add(x.checkDuplicates(f), "")
	}
	if p.Has(chaos.InOrder) {
		add(x.checkOrder(f))
	}
	for _, t := range x.sortedTopics {
		if len(found) > 0 && slices.ContainsFunc(t.partitions, func(p *partition) bool { return p.damaged }) {
			reason := fmt.Sprintf("%s, but the cluster has lost committed records of %s, which no program can prevent", found[0].Text, t.name)
			return nil, []string{reason}, pipelineCoverage(p, 0, len(f.inputs))
		}
	}
	judged, reason := x.countJudged(f)
	if len(found) == 0 && reason != "" {
		unknown = []string{reason} // the other reasons may be its consequences
	}
	total := len(f.inputs)
	for _, it := range f.items {
		total += f.unaccepted(it)
	}
	coverage := pipelineCoverage(p, judged, total)
	coverage.Late, coverage.Unaccepted = x.countLate(f.inputs), total-len(f.inputs)
	return found, unknown, coverage
}

// neverConsumed reports whether nothing shows that the program has started to work on a source topic,
// which suggests a mistake in the setup. A consumer that starts at the latest offset may fetch nothing
// either, but its group has an assignment or a commit.
func (x *index) neverConsumed(f *flow) bool {
	return !f.from.external() && !transferred(x.log) && len(x.subscriptions(f.from)) == 0 &&
		!slices.ContainsFunc(f.items, func(it *item) bool { return len(it.outputs) > 0 })
}

// expected returns the inputs of an ID that each need an output. Copies that a retry or reprocessing
// has left in the source count once, because the program may discard them.
func (f *flow) expected(it *item) []*stored {
	if len(it.inputs) <= 1 || !f.Has(chaos.ExactlyOnce) {
		return it.inputs[:min(1, len(it.inputs))]
	}
	var distinct []*stored
	seen := map[*content]bool{}
	for _, r := range it.inputs {
		if !seen[r.content] || r.content.deliberate {
			seen[r.content], distinct = true, append(distinct, r)
		}
	}
	return distinct
}

// checkDelivery finds the inputs that have no output. The inputs at the end of a partition are
// excused while the program is still working through a backlog, or faults are still active,
// unless they are committed and no instance is left.
func (x *index) checkDelivery(f *flow) (_ *traffic.Finding, unknown string) {
	cutoff := x.cutoff()
	busy := x.faultsAfter(cutoff)
	passed := map[*partition]int64{} // the offset after the last input that had arrived by the cutoff
	arrived := 0
	for _, it := range f.items {
		expected := f.expected(it)
		for i, r := range expected[:min(len(expected), len(it.outputs))] {
			arrived++
			switch at := it.outputs[i].producedAt(); {
			case x.expired() && !beforeStop(x.log, at): // A flush at SIGTERM is no sign of a backlog.
			case at > cutoff:
				busy = busy || at-r.producedAt() > backlogLatency
			case r.call == nil: // HTTP requests have no order
				passed[r.partition] = max(passed[r.partition], r.offset+1)
			}
		}
	}
	var missing []*stored
	pending, abandoned := 0, x.abandoned(f)
	for _, it := range f.items {
		expected := f.expected(it)
		for _, r := range expected[min(len(expected), len(it.outputs)):] {
			switch {
			case r.origin == nil && r.call == nil:
			case abandoned && r.commitPast(succeeded) != nil:
				missing, it.missing = append(missing, r), true
			case r.producedAt() > cutoff && r.origin != nil && r.origin.Client != traffic.InputClient:
				// A program that feeds the source itself always has records in flight.
			case r.producedAt() > cutoff || busy && r.offset >= passed[r.partition]:
				pending++
			default:
				missing, it.missing = append(missing, r), true
			}
		}
	}
	switch {
	case len(missing) > 0:
		finding := x.explainMissing(f, earliest(missing))
		finding.Kind, finding.Records = PipelineMissing, nameEach(missing, func(r *stored) string { return f.describe(f.itemOf[r]) })
		x.addExitOfCarrier(&finding, f, earliest(missing))
		finding.Advice += describeOtherCause(missing)
		return &finding, ""
	case pending > 0:
		advice := "use less input or a longer run"
		if x.expired() {
			advice = "use less input. " + x.describeWait()
		}
		return nil, fmt.Sprintf("the program had not caught up when the run ended, with %d of the records of %s still to do; %s",
			pending, f.From, cmp.Or(x.describeDead(f.from), advice))
	case arrived == 0:
		return nil, fmt.Sprintf("no input reached %s, and the records of %s were produced less than %v before the end", f.To, f.From, graceTime)
	}
	return nil, ""
}

// checkDuplicates finds the IDs that have more outputs than inputs.
func (x *index) checkDuplicates(f *flow) *traffic.Finding {
	var duplicated []*item
	for _, it := range f.items {
		if len(it.outputs) > len(it.inputs)+f.unaccepted(it)+it.forwardedTombstones() {
			duplicated = append(duplicated, it)
		}
	}
	if len(duplicated) == 0 {
		return nil
	}
	finding := x.explainDuplicate(f, duplicated[0])
	finding.Kind, finding.Records = PipelineDuplicate, nameEach(duplicated, f.describe)
	return &finding
}
