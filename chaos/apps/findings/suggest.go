package findings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"odradek/chaos"
)

// adviseOnIDs returns the declaration that identifies the records of a pipeline, or a pattern for it
// if the records reveal none.
func (f *flow) adviseOnIDs() string {
	p, unique := f.Pipeline, uniqueFields(f.inputs)
	fromID, toID := bestFields(unique, f.targets[0].records)
	p.FromID, p.ToID, p.FromMatch, p.ToMatch, p.Or = fromID, toID, "", "", slices.Clone(p.Or)
	for i, t := range f.targets[1:] {
		if _, id := bestFields(map[chaos.Field]map[string]bool{fromID: unique[fromID]}, t.records); id != "" {
			p.Or[i].ID, p.Or[i].Match = id, ""
		}
	}
	if fromID != "" && p.Entry() != f.Entry() {
		return "the records match if you declare the pipeline as " + p.Entry()
	}
	for _, t := range f.targets {
		for _, field := range []chaos.Field{chaos.ValueField, chaos.URLField} {
			if r := f.findEmbeddedID(t, field); r != nil {
				end := chaos.End{Topic: t.Topic, ID: field, Where: t.Where, Match: "REGEXP"}
				return fmt.Sprintf("the %s of %s contains an input's ID; extract it with a regular expression, as in %s", field, r, end)
			}
		}
	}
	if sink := f.targets[0].topic.sink; sink != nil && len(sink.Rows) > 0 {
		return fmt.Sprintf("give each input a unique ID, name it as in {topic: %s, id: value.FIELD}, and let the command of %s print only that on each line; it printed %.60q",
			f.From, sink.Name, sink.Rows[0].Text)
	}
	p.FromID, p.ToID = "value.FIELD", "header.NAME"
	return "give each input a unique ID that its output carries too, and name the two fields, as in " + p.Entry()
}

// findEmbeddedID returns an output whose field contains the ID of an input, or nil. It examines only
// targets that match no input, and no rows, because their command can print the ID alone.
func (f *flow) findEmbeddedID(t *target, field chaos.Field) *stored {
	if sink := t.topic.sink; t.matched || sink != nil && !sink.Endpoint {
		return nil
	}
	for _, r := range t.records[:min(len(t.records), sampleMax)] {
		text := FieldText(field, r.record())
		if slices.ContainsFunc(f.items[:min(len(f.items), sampleMax)], func(it *item) bool { return strings.Contains(text, it.id) }) {
			return r
		}
	}
	return nil
}

// uniqueFields returns the fields in which all records differ, each with the set of its texts.
func uniqueFields(records []*stored) map[chaos.Field]map[string]bool {
	unique := map[chaos.Field]map[string]bool{}
	for i, r := range records {
		fields := allFields(r.record())
		if i == 0 {
			for field := range fields {
				unique[field] = map[string]bool{}
			}
		}
		for field, texts := range unique {
			if text := fields[field]; text == "" || texts[text] {
				delete(unique, field)
			} else {
				texts[text] = true
			}
		}
	}
	return unique
}

// sampleMax is the number of outputs from which a suggestion is derived.
const sampleMax = 200

// bestFields returns the field of the inputs and that of the outputs that have the most texts in
// common, or two empty fields. Small numbers often agree by chance, so every output must match.
func bestFields(inputs map[chaos.Field]map[string]bool, outputs []*stored) (from, to chaos.Field) {
	if len(outputs) == 0 {
		return "", ""
	}
	var samples []map[chaos.Field]string
	for _, r := range outputs[:min(len(outputs), sampleMax)] {
		samples = append(samples, allFields(r.record()))
	}
	best := len(samples) / 4 // a constant is no ID
	for _, input := range slices.SortedFunc(maps.Keys(inputs), byPreference) {
		for _, output := range slices.SortedFunc(maps.Keys(samples[0]), byPreference) {
			common := map[string]bool{}
			stray := slices.ContainsFunc(samples, func(fields map[chaos.Field]string) bool {
				common[fields[output]] = true
				return !inputs[input][fields[output]]
			})
			if !stray && len(common) > best {
				from, to, best = input, output, len(common)
			}
		}
	}
	return from, to
}

// byPreference orders fields that match equally well: the key first, and the whole value last.
func byPreference(a, b chaos.Field) int {
	ranks := map[chaos.Field]int{chaos.KeyField: -1, chaos.ValueField: 1}
	return cmp.Or(cmp.Compare(ranks[a], ranks[b]), cmp.Compare(a, b))
}

// diagnoseDiverted returns the instance and the advice for an input that the program has written to
// an undeclared topic that nothing reads, such as a dead-letter topic. Otherwise advice is "".
func (f *flow) diagnoseDiverted(sends []*send) (client, advice string) {
	examined := map[*topic]bool{f.from: true}
	for _, t := range f.targets {
		examined[t.topic] = true
	}
	for _, s := range sends {
		t := s.partition.topic
		if s.stored == nil || s.stored.aborted || s.process == nil || examined[t] {
			continue
		}
		if examined[t] = true; t.consumed() || !f.isAlternative(t) {
			continue
		}
		p := f.Pipeline
		_, end := f.lookup(t, s.record())
		p.Or = append(slices.Clone(p.Or), chaos.End{Topic: t.name, ID: end.ID, Match: end.Match})
		return s.Client, fmt.Sprintf("%s wrote it to %s instead. If that is intended, as for a dead-letter topic, declare the pipeline as %s", s.Client, s.stored, p.Entry())
	}
	return "", ""
}

// isAlternative reports whether a topic receives inputs instead of the targets. An audit topic, in
// contrast, mostly has inputs that have also reached a target.
func (f *flow) isAlternative(t *topic) bool {
	instead, both := 0, 0
	for _, r := range t.records(false) {
		switch it, _ := f.lookup(t, r.record()); {
		case it == nil:
		case len(it.outputs) == 0:
			instead++
		default:
			both++
		}
	}
	return instead > 2*both
}
