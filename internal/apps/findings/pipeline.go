package findings

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/internal/apps/traffic"
)

const (
	// graceTime is how long a program has for a record. Records that are produced later than this
	// before the end of the run cannot count as missing.
	graceTime = 10 * time.Second
	// backlogLatency is the latency from which a pipeline counts as working through a backlog.
	backlogLatency = graceTime / 2
)

// A flow is a pipeline with the records of both topics, grouped by key.
type flow struct {
	chaos.Pipeline
	from, to *topic
	keys     []*keyed // in the order of their first input
	byKey    map[string]*keyed
}

// A keyed holds the records of one key in time order.
type keyed struct {
	inputs, outputs []*stored // committed records
	abortedInputs   []*stored
}

func byTime(a, b *stored) int { return cmp.Compare(a.producedAt(), b.producedAt()) }

// records returns the topic's committed or aborted records in time order.
func (t *topic) records(aborted bool) (records []*stored) {
	for _, p := range t.partitions {
		if aborted {
			records = append(records, p.aborted...)
		} else {
			records = append(records, p.committed...)
		}
	}
	slices.SortStableFunc(records, byTime)
	return records
}

// newFlow groups the records of a pipeline. It returns a reason instead if they cannot be compared.
func (x *index) newFlow(p chaos.Pipeline) (*flow, string) {
	f := &flow{Pipeline: p, from: x.topics[p.From], to: cmp.Or(x.topics[p.To], &topic{name: p.To}), byKey: map[string]*keyed{}}
	if f.from == nil {
		return nil, fmt.Sprintf("topic %s does not exist", p.From)
	}
	for _, t := range []*topic{f.from, f.to} {
		if reason := t.removals(p); reason != "" {
			return nil, reason
		}
	}
	inputs, outputs := f.from.records(false), f.to.records(false)
	hasKey := func(r *stored) bool { return len(r.content.key) > 0 }
	switch {
	case len(inputs) == 0:
		return nil, fmt.Sprintf("topic %s has no records", p.From)
	case !slices.ContainsFunc(inputs, hasKey):
		return nil, fmt.Sprintf("the records of %s have no keys", p.From)
	case len(outputs) > 0 && !slices.ContainsFunc(outputs, hasKey):
		return nil, fmt.Sprintf("the records of %s have no keys", p.To)
	}
	for _, r := range slices.Concat(inputs, f.from.records(true)) {
		if !hasKey(r) {
			continue
		}
		k := f.byKey[string(r.content.key)]
		if k == nil {
			k = &keyed{}
			f.byKey[string(r.content.key)], f.keys = k, append(f.keys, k)
		}
		if r.aborted {
			k.abortedInputs = append(k.abortedInputs, r)
		} else {
			k.inputs = append(k.inputs, r)
		}
	}
	for _, r := range outputs {
		if k := f.byKey[string(r.content.key)]; k != nil {
			k.outputs = append(k.outputs, r)
		}
	}
	return f, ""
}

// removals returns a reason if the brokers have removed records that a pipeline's checks need.
// Compaction keeps every key that has no tombstone, which is enough for at-least-once.
func (t *topic) removals(p chaos.Pipeline) string {
	compacted := slices.ContainsFunc(t.partitions, func(p *partition) bool { return p.final != nil && p.final.Compacted })
	startMoved := slices.ContainsFunc(t.partitions, func(p *partition) bool { return p.final != nil && p.final.StartOffset > 0 })
	switch {
	case startMoved && !compacted:
		return fmt.Sprintf("retention or DeleteRecords has removed records of %s", t.name)
	case startMoved && !t.keepsEveryKey(): // compaction can remove the first batches too
		return fmt.Sprintf("compaction or retention has removed keys of %s", t.name)
	case !compacted || !slices.ContainsFunc(t.sends, (*send).removed):
		return ""
	}
	if p.Has(chaos.ExactlyOnce) || p.Has(chaos.InOrder) || slices.ContainsFunc(t.sends, func(s *send) bool { return s.content.value == nil }) {
		return fmt.Sprintf("compaction has removed records of %s", t.name)
	}
	return ""
}

// keepsEveryKey reports whether each removed record has left a committed record with the same key.
func (t *topic) keepsEveryKey() bool {
	kept := map[string]bool{}
	for _, r := range t.records(false) {
		kept[string(r.content.key)] = true
	}
	return !slices.ContainsFunc(t.sends, func(s *send) bool { return s.removed() && !kept[string(s.content.key)] })
}

// checkPipeline returns the violations of a pipeline, and the reasons why it cannot pass otherwise.
func (x *index) checkPipeline(p chaos.Pipeline) (found []traffic.Finding, unknown []string) {
	f, reason := x.newFlow(p)
	if f == nil {
		return nil, []string{reason}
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
			return nil, []string{fmt.Sprintf("%s, but the cluster has lost committed records of %s, which no program can prevent", found[0].Text, t.name)}
		}
	}
	return found, unknown
}

// expected returns the inputs of a key that each need an output. Copies that a retry or reprocessing
// has left in the source count once, because the program may discard them.
func (f *flow) expected(k *keyed) []*stored {
	if len(k.inputs) <= 1 || !f.Has(chaos.ExactlyOnce) {
		return k.inputs[:min(1, len(k.inputs))]
	}
	var distinct []*stored
	seen := map[*content]bool{}
	for _, r := range k.inputs {
		if !seen[r.content] || r.content.deliberate {
			seen[r.content], distinct = true, append(distinct, r)
		}
	}
	return distinct
}

// checkDelivery finds the inputs that have no output. The inputs at the end of a partition are
// excused while the program is still working through a backlog, or faults are still active.
func (x *index) checkDelivery(f *flow) (_ *traffic.Finding, unknown string) {
	cutoff := cmp.Or(x.log.Stopped, x.end) - graceTime
	busy := slices.ContainsFunc(x.log.Faults, func(fault traffic.Fault) bool { return max(fault.From, fault.To) > cutoff })
	passed := map[*partition]int64{} // the offset after the last input that had arrived by the cutoff
	arrived := 0
	for _, k := range f.keys {
		expected := f.expected(k)
		for i, r := range expected[:min(len(expected), len(k.outputs))] {
			arrived++
			if at := k.outputs[i].producedAt(); at <= cutoff {
				passed[r.partition] = max(passed[r.partition], r.offset+1)
			} else if at-r.producedAt() > backlogLatency {
				busy = true
			}
		}
	}
	var missing []*stored
	pending := 0
	for _, k := range f.keys {
		expected := f.expected(k)
		for _, r := range expected[min(len(expected), len(k.outputs)):] {
			switch {
			case r.origin == nil:
			case r.producedAt() > cutoff && r.origin.Client != traffic.InputClient:
				// A program that feeds the source itself always has records in flight.
			case r.producedAt() > cutoff || busy && r.offset >= passed[r.partition]:
				pending++
			default:
				missing = append(missing, r)
			}
		}
	}
	switch {
	case len(missing) > 0:
		finding := x.explainMissing(f, earliest(missing))
		finding.Kind, finding.Count = PipelineMissing, len(missing)
		return &finding, ""
	case pending > 0:
		return nil, fmt.Sprintf("the program had not caught up when the run ended, with %d of the records of %s still to do; use less input or a longer run", pending, f.From)
	case arrived == 0:
		return nil, fmt.Sprintf("no key reached %s, and the records of %s were produced less than %v before the end", f.To, f.From, graceTime)
	}
	return nil, ""
}

// checkDuplicates finds the keys that have more outputs than inputs.
func (x *index) checkDuplicates(f *flow) *traffic.Finding {
	var first *keyed
	count := 0
	for _, k := range f.keys {
		if extra := len(k.outputs) - len(k.inputs); extra > 0 {
			first, count = cmp.Or(first, k), count+extra
		}
	}
	if first == nil {
		return nil
	}
	finding := x.explainDuplicate(f, first)
	finding.Kind, finding.Count = PipelineDuplicate, count
	return &finding
}
