package findings

import (
	"cmp"
	"fmt"
	"slices"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// A flow is a pipeline with the records of its topics, grouped by ID.
type flow struct {
	chaos.Pipeline
	from    *topic
	targets []*target // To, and then its alternatives
	inputs  []*stored // the committed records of the source that pass its filter, in time order
	items   []*item   // in the order of their first input
	byID    map[string]*item
	itemOf  map[*stored]*item   // by input; an input without an ID has no entry
	itemsIn map[*stored][]*item // by output, in the order of its batch
	// excluded holds the records of the source that its filter excludes.
	excluded []*stored
	// filtersArray is set if only an element of an array passes the source's filter.
	filtersArray bool
}

// A target is an end of a pipeline that receives outputs.
type target struct {
	chaos.End
	topic   *topic
	records []*stored // the committed records that pass its filter, in time order
	matched bool      // one of them has the ID of a record of the source
}

// An item holds the records of one ID in time order.
type item struct {
	id              string
	inputs, outputs []*stored // committed records
	abortedInputs   []*stored
	tombstones      int  // those that the source's consumers have written, which are not inputs
	repeated        bool // the incident has sent its input twice
	missing         bool // checkDelivery has reported one of the inputs
}

func byTime(a, b *stored) int { return cmp.Compare(a.producedAt(), b.producedAt()) }

// records returns the topic's committed or aborted records in time order. No pipeline covers a
// poison record, so it is left out.
func (t *topic) records(aborted bool) (records []*stored) {
	for _, p := range t.partitions {
		if aborted {
			records = append(records, p.aborted...)
		} else {
			records = append(records, p.committed...)
		}
	}
	records = slices.DeleteFunc(records, func(r *stored) bool { return r.content.poison })
	slices.SortStableFunc(records, byTime)
	return records
}

// newFlow groups the records of a pipeline. It also returns a reason if they cannot be compared.
func (x *index) newFlow(p chaos.Pipeline) (*flow, string) {
	f := &flow{Pipeline: p, from: x.pipelineEnd(p.From), byID: map[string]*item{}, itemOf: map[*stored]*item{}, itemsIn: map[*stored][]*item{}}
	if f.from == nil {
		return f, fmt.Sprintf("topic %s does not exist", p.From)
	}
	excluded := f.addInputs(x)
	f.addOutputs(x, excluded)
	reason := cmp.Or(f.unusableEnd(), f.undecodable(), f.from.removals(p, p.Source()))
	for _, t := range f.targets {
		reason = cmp.Or(reason, t.topic.removals(p, t.End))
	}
	switch {
	case reason != "":
		return f, reason
	case f.filtersArray:
		return f, fmt.Sprintf("the filter of %s has an array on its path, which only outputs may have", p.From)
	case len(f.inputs) == 0 && len(f.from.records(false)) > 0:
		return f, fmt.Sprintf("no record of %s passes the filter", p.From)
	case len(f.inputs) == 0:
		return f, fmt.Sprintf("topic %s has no records", p.From)
	case len(f.itemOf) == 0:
		return f, fmt.Sprintf("the records of %s have no %s; %s", p.From, nameID(p.Source()), f.adviseOnIDs())
	}
	return f, cmp.Or(f.partialMatch(excluded), f.mismatch(), f.sharesExcludedID())
}

// addInputs groups the records of the source. It returns the IDs of those that the filter excludes.
func (f *flow) addInputs(x *index) (excluded map[string]bool) {
	excluded = map[string]bool{}
	consumers := x.consumersOf(f.from)
	for _, r := range slices.Concat(f.from.records(false), f.from.records(true)) {
		id, selected := identify(f.Source(), r.record())
		if r.origin != nil && r.origin.isOwnTombstone(consumers) {
			if it := f.byID[id]; it != nil && !r.aborted {
				it.tombstones++
			}
			continue
		}
		if it := f.byID[id]; x.isRepeat(it, r) {
			it.repeated = true
			continue
		}
		if !selected {
			_, selected = batchIDs(f.Source(), r.record())
			f.filtersArray = f.filtersArray || selected
		}
		if !selected {
			excluded[recordID(f.Source(), r.record())], f.excluded = true, append(f.excluded, r)
		} else if !r.aborted {
			f.inputs = append(f.inputs, r)
		}
		if id == "" {
			continue
		}
		it := f.byID[id]
		if it == nil {
			it = &item{id: id}
			f.byID[id], f.items = it, append(f.items, it)
		}
		if r.aborted {
			it.abortedInputs = append(it.abortedInputs, r)
		} else {
			it.inputs, f.itemOf[r] = append(it.inputs, r), it
		}
	}
	return excluded
}

// isOwnTombstone reports whether one of a topic's consumers deletes a key of that topic, as a
// scheduler does when it has finished a job. Such a record is not an input.
func (s *send) isOwnTombstone(consumers map[string]bool) bool {
	return s.content.value == nil && consumers[s.Client]
}

// forwardedTombstones returns how many outputs may be copies of the consumers' own tombstones.
func (it *item) forwardedTombstones() (n int) {
	for _, r := range it.outputs {
		if r.content.value == nil {
			n++
		}
	}
	return min(n, it.tombstones)
}

// addOutputs assigns the records of the targets to their inputs.
func (f *flow) addOutputs(x *index, excluded map[string]bool) {
	for _, end := range f.Targets() {
		t := &target{End: end, topic: cmp.Or(x.pipelineEnd(end.Topic), &topic{name: end.Topic})}
		f.targets = append(f.targets, t)
		for _, r := range t.topic.records(false) {
			ids, selected := batchIDs(end, r.record())
			if !selected {
				continue
			}
			t.records = append(t.records, r)
			taken := f.itemsIn[r] != nil // two targets may select the same record
			for _, id := range ids {
				it := f.byID[id]
				if t.matched = t.matched || it != nil || id != "" && excluded[id]; it != nil && !taken {
					it.outputs, f.itemsIn[r] = append(it.outputs, r), append(f.itemsIn[r], it)
				}
			}
		}
		if hasPoison(x.log) && len(f.targets) > 1 && !t.matched { // Its dead letter may have any form.
			t.topic, t.records = &topic{name: end.Topic}, nil
		}
	}
	for _, it := range f.items {
		slices.SortStableFunc(it.outputs, byTime)
	}
}

// mismatch returns a reason if the pipeline probably does not describe the program. Inputs would then
// appear to be lost although they have outputs, or a program that rejects everything would pass.
func (f *flow) mismatch() string {
	incomplete := slices.ContainsFunc(f.items, func(it *item) bool { return len(it.outputs) < len(it.inputs) })
	for _, t := range f.targets {
		if incomplete && len(t.records) > 0 && !t.matched {
			if len(t.Where) > 0 {
				return fmt.Sprintf("no %s that passes the filter of %s equals a %s in %s; check the filter first; otherwise, %s", nameID(t.End), t.Topic, nameID(f.Source()), f.From, f.adviseOnIDs())
			}
			return fmt.Sprintf("no %s in %s equals a %s in %s; %s", nameID(t.End), t.Topic, nameID(f.Source()), f.From, f.adviseOnIDs())
		}
	}
	switch to := f.targets[0]; {
	case len(to.records) == 0 && len(to.topic.records(false)) > 0:
		return fmt.Sprintf("no record of %s passes the filter", f.To)
	case !to.matched && !incomplete:
		return fmt.Sprintf("every input reached an alternative, and none reached %s; use inputs that the program accepts", f.To)
	}
	return ""
}

// removals returns a reason if the brokers have removed records that a pipeline's checks need.
// Compaction keeps every key that has no tombstone, which is enough for at-least-once by key.
func (t *topic) removals(p chaos.Pipeline, end chaos.End) string {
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
	if !end.ByKey() || p.Has(chaos.ExactlyOnce) || p.Has(chaos.InOrder) || slices.ContainsFunc(t.sends, func(s *send) bool { return s.content.value == nil }) {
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

// lookup returns the item to which a record of any topic belongs, and the end that identifies it. A
// topic that is not an end of the pipeline may have the ID in the field of any end, or in the key.
func (f *flow) lookup(t *topic, r traffic.Record) (*item, chaos.End) {
	ends := append(f.Targets(), f.Source())
	isEnd := slices.ContainsFunc(ends, func(e chaos.End) bool { return e.Topic == t.name })
	for _, end := range append(ends, chaos.End{}) {
		if !isEnd {
			end.Where = nil
		} else if end.Topic != t.name {
			continue
		}
		if id, _ := identify(end, r); f.byID[id] != nil {
			return f.byID[id], end
		}
	}
	return nil, chaos.End{}
}

// describe names an item by the field that identifies its inputs, such as `key "order-8"`.
func (f *flow) describe(it *item) string { return describeField(f.Source().IDField(), []byte(it.id)) }

// targetNames returns the topics of the targets, such as "payments or rejected".
func (f *flow) targetNames() string {
	names := f.To
	for _, end := range f.Or {
		names += " or " + end.Topic
	}
	return names
}
