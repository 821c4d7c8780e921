package findings

import (
	"bytes"
	"fmt"
	"slices"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// An output is attributed to an input only by its ID. If another record that the program receives has
// that ID too, its output would hide the input's loss, or look like a duplicate. The functions in this
// file find those cases, which are not judged.

// possibleIDs returns the IDs that an output of a record might have: the one that it has at the source,
// and those that a copy would have at the targets.
func (f *flow) possibleIDs(r *stored) (ids []string) {
	for _, end := range append(f.Targets(), f.Source()) {
		ids = append(ids, recordID(end, r.record()))
	}
	return ids
}

// sharesExcludedID returns a reason if an output may be that of a record which the source's filter
// excludes. It is not if it is a copy of its input, or if its target's filter excludes other outputs
// with such IDs.
func (f *flow) sharesExcludedID() string {
	shared := map[string]bool{}
	for _, r := range f.excluded {
		for _, id := range f.possibleIDs(r) {
			shared[id] = f.byID[id] != nil
		}
	}
	for _, t := range f.targets {
		separates := slices.ContainsFunc(t.topic.records(false), func(r *stored) bool {
			_, selected := batchIDs(t.End, r.record())
			return !selected && shared[recordID(t.End, r.record())]
		})
		for _, r := range t.records {
			for _, it := range f.itemsIn[r] {
				isCopy := slices.ContainsFunc(it.inputs, func(input *stored) bool { return bytes.Equal(input.content.value, r.content.value) })
				if !separates && !isCopy && len(it.inputs) > 0 && shared[it.id] {
					return fmt.Sprintf("%s is also in a record of %s that the filter excludes, and %s may be the output of either; "+
						"use an ID that is unique among all records, or a where that excludes the other outputs", f.describe(it), f.From, r)
				}
			}
		}
	}
	return ""
}

// isGiven reports whether the harness has provided a record. A step of the program may well copy an ID.
func (r *stored) isGiven() bool {
	return r.call != nil || r.origin != nil && r.origin.Client == traffic.InputClient
}

func (it *item) isGiven() bool { return it != nil && slices.ContainsFunc(it.inputs, (*stored).isGiven) }

// sharedIDs returns a reason if inputs of another source have the same IDs, and may have the same target.
func (x *index) sharedIDs(f *flow, pipelines []chaos.Pipeline) string {
	reason := func(it *item, source string) string {
		return fmt.Sprintf("%s is in both %s and %s, whose outputs cannot be told apart; give their inputs different IDs, "+
			"or declare both pipelines with different targets or different values of where", f.describe(it), f.From, source)
	}
	for _, p := range pipelines {
		sharesTarget := slices.ContainsFunc(p.Targets(), func(other chaos.End) bool {
			return slices.ContainsFunc(f.Targets(), func(own chaos.End) bool { return own.Topic == other.Topic && !areDisjoint(own.Where, other.Where) })
		})
		if p.From == f.From || !sharesTarget {
			continue
		}
		other, _ := x.newFlow(p)
		for _, it := range f.items {
			if it.isGiven() && other.byID[it.id].isGiven() {
				return reason(it, p.From)
			}
		}
	}
	names := make([]string, 0, len(x.sortedTopics))
	for _, t := range x.sortedTopics {
		names = append(names, t.name)
	}
	for _, source := range x.log.Sources {
		names = append(names, source.Name)
	}
	for _, name := range names { // those without a pipeline may lead anywhere
		t := x.pipelineEnd(name)
		if isSource(t, pipelines) {
			continue
		}
		for _, r := range t.records(false) {
			if !r.isGiven() || r.call == nil && len(r.fetches) == 0 {
				continue
			}
			for _, id := range f.possibleIDs(r) {
				if it := f.byID[id]; it.isGiven() {
					return reason(it, name)
				}
			}
		}
	}
	return ""
}

// areDisjoint reports whether no record can pass both filters.
func areDisjoint(a, b chaos.Filter) bool {
	for field, text := range a {
		if other, ok := b[field]; ok && other != text {
			return true
		}
	}
	return false
}
