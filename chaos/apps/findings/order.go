package findings

import (
	"fmt"
	"slices"

	"odradek/chaos/apps/traffic"
)

// A delivery is an input with the outputs that were made from it, in time order.
type delivery struct {
	input   *stored
	outputs []*stored
}

// deliveries matches the outputs of an ID to its inputs. If the ID has several inputs, that is
// possible only if the program copies their values, and those differ.
func (it *item) deliveries() []*delivery {
	if len(it.inputs) == 1 {
		return []*delivery{{it.inputs[0], it.outputs}}
	}
	byValue := map[string]*delivery{}
	var all []*delivery
	for _, r := range it.inputs {
		if byValue[string(r.content.value)] == nil {
			d := &delivery{input: r}
			byValue[string(r.content.value)], all = d, append(all, d)
		}
	}
	for _, r := range it.outputs {
		d := byValue[string(r.content.value)]
		if d == nil {
			return nil
		}
		d.outputs = append(d.outputs, r)
	}
	return slices.DeleteFunc(all, func(d *delivery) bool { return len(d.input.content.stored) > 1 })
}

// checkOrder finds the inputs that were overtaken. Kafka orders records only within a partition, so
// two records are compared only if they share both their source and their target partition.
// Duplicates are allowed: a record counts where it arrives first, and the overtaking record is
// excused if it is repeated afterwards, as it is when a consumer replays from its committed offset.
// Alternatives are not ordered.
func (x *index) checkOrder(f *flow) (_ *traffic.Finding, unknown string) {
	type element struct { // of a batch
		output *stored
		item   *item
	}
	deliveryOf := map[element]*delivery{}
	for _, it := range f.items {
		for _, d := range it.deliveries() {
			d.outputs = slices.DeleteFunc(slices.Clone(d.outputs), func(r *stored) bool { return r.partition.Topic != f.To })
			for _, r := range d.outputs {
				deliveryOf[element{r, it}] = d
			}
		}
	}
	var late, early *delivery
	var overtaken []string
	compared, arrived := 0, map[*delivery]bool{}
	for _, target := range f.targets[0].topic.partitions {
		highest := map[*partition]*delivery{} // by source partition
		for _, r := range target.committed {
			items := f.itemsIn[r]
			for i, it := range items {
				d := deliveryOf[element{r, it}]
				if d == nil || d.outputs[0] != r || arrived[d] {
					continue
				}
				arrived[d] = true
				ahead := highest[d.input.partition]
				if ahead != nil {
					compared++
				}
				if ahead == nil || ahead.input.offset < d.input.offset {
					highest[d.input.partition] = d
				} else if !ahead.outputs[len(ahead.outputs)-1].follows(r) && !slices.Contains(items[i+1:], f.itemOf[ahead.input]) {
					overtaken = append(overtaken, f.describe(it))
					if late == nil || byTime(r, late.outputs[0]) < 0 {
						late, early = d, ahead
					}
				}
			}
		}
	}
	switch {
	case late != nil:
		finding := x.explainOrder(f, late, early)
		finding.Kind, finding.Records = PipelineReordered, overtaken
		return &finding, ""
	case compared == 0:
		return nil, fmt.Sprintf("no two records of one partition of %s could be identified in one partition of %s; in-order needs unique IDs, or values that are copied unchanged", f.From, f.To)
	}
	return nil, ""
}

// follows reports whether a record may have been written after another.
func (r *stored) follows(other *stored) bool {
	if r.partition == other.partition {
		return r.offset > other.offset
	}
	return r.producedAt() >= other.producedAt()
}

// explainOrder describes how one input was overtaken by a later one.
func (x *index) explainOrder(f *flow, late, early *delivery) traffic.Finding {
	a, b := late.outputs[0], early.outputs[0]
	finding := traffic.Finding{
		At: a.producedAt(),
		Text: fmt.Sprintf("%s (%s) precedes %s (%s), but follows it in %s: %s and %s",
			f.describe(f.itemOf[late.input]), late.input, f.describe(f.itemOf[early.input]), early.input, f.To, a, b),
		Advice: "The program produced the later record first. Process the records of a partition one after another, and do not continue past one that failed.",
		Story:  x.briefStory(nil, []*stored{a, b}),
	}
	if a.origin == nil || b.origin == nil {
		return finding
	}
	finding.Client = a.origin.Client
	switch first := a.origin.first; {
	case a.origin.Client != b.origin.Client:
		finding.Advice = fmt.Sprintf("%s and %s both worked on %s. Finish or discard the records of a partition before a rebalance revokes it.",
			a.origin.Client, b.origin.Client, late.input.partition)
	case first != a.origin && first.Sent <= b.origin.Sent && first.ProducerID < 0:
		finding.Advice = "The next record overtook a retry. " + x.advise(first.Client, orderRetries)
	}
	return finding
}
