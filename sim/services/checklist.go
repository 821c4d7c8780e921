package services

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"odradek/chaos"
	"odradek/sim/incidents"
)

// readChecklist reads the section checklist. The inputs and pipelines must have been validated.
func (r *reader) readChecklist(n *yaml.Node) {
	fields, s := r.Fields(n, "checklist", "deadline", "skip", "accept", "poison", "duplicates"), &r.file.Checklist
	if n := fields["deadline"]; n != nil {
		text := r.Text(n, "deadline")
		deadline, err := time.ParseDuration(text)
		s.Deadline = chaos.Duration(deadline)
		if err != nil || deadline == 0 {
			r.Fail(n, "deadline must be a positive duration, such as 90s or 10m, got %q", text)
		} else if err := (&chaos.Incident{Deadline: s.Deadline}).Validate(); err != nil {
			r.Fail(n, "%w", err)
		}
	}
	if n := fields["poison"]; n != nil {
		r.readPoison(n)
	}
	for _, n := range r.List(fields["duplicates"], "duplicates") {
		if topic := r.inputTopic(n, n, "duplicates"); !slices.Contains(s.Duplicates, topic) {
			s.Duplicates = append(s.Duplicates, topic)
		}
		if !slices.ContainsFunc(r.file.App.Pipelines, func(p chaos.Pipeline) bool { return p.Has(chaos.ExactlyOnce) }) {
			r.Fail(n, "duplicates needs a pipeline that is %s, because the others allow a second output", chaos.ExactlyOnce)
		}
	}
	s.Skip = r.reasons(fields["skip"], "skip")
	s.Accept = r.reasons(fields["accept"], "accept")
}

// reasons reads a mapping from incidents to reasons.
func (r *reader) reasons(n *yaml.Node, what string) (reasons map[string]string) {
	s := r.file.Checklist
	for _, e := range r.Entries(n, what) {
		reason := strings.Join(strings.Fields(r.Text(e.Value, "a reason")), " ")
		switch _, err := incidents.Find(e.Name); {
		case err != nil:
			r.Fail(e.Key, "%s: %w", what, err)
		case !slices.ContainsFunc(s.List(), func(in incidents.Incident) bool { return in.Name == e.Name }):
			r.Fail(e.Key, "%s: %s is not part of the checklist, because the file does not declare it", what, e.Name)
		case reason == "":
			r.Fail(e.Key, "%s: %s needs a reason", what, e.Name)
		case s.Skip[e.Name] != "":
			r.Fail(e.Key, "%s cannot be both skipped and accepted", e.Name)
		}
		if reasons == nil {
			reasons = map[string]string{}
		}
		reasons[e.Name] = reason
	}
	return reasons
}

// inputTopic reads the name of a topic that has inputs. If n is missing, the error is at its parent.
func (r *reader) inputTopic(n, parent *yaml.Node, what string) string {
	topic := r.Text(n, "a topic")
	if !slices.ContainsFunc(r.file.App.Inputs, func(in chaos.Input) bool { return in.Topic == topic }) {
		r.Fail(cmp.Or(n, parent), "%s needs a topic that has inputs, got %q", what, topic)
	}
	return topic
}

func (r *reader) readPoison(n *yaml.Node) {
	fields, s := r.Fields(n, "poison", "topic", "key", "value", "headers"), &r.file.Checklist
	record := chaos.InputRecord{Key: new("poison")}
	s.Poison, s.PoisonTopic = &record, r.inputTopic(fields["topic"], n, "poison")
	if fields["key"] != nil {
		record.Key, record.KeyBase64 = r.recordPart(fields["key"], "key")
	}
	if fields["value"] == nil {
		r.Fail(n, "poison needs a value, which may be null")
	}
	record.Value, record.ValueBase64 = r.recordPart(fields["value"], "value")
	if headers := r.Settings(fields["headers"], "headers"); headers != nil {
		record.Headers = &headers
	}
	if r.Err != nil {
		return
	}
	app := r.file.App
	app.Inputs = []chaos.Input{{Topic: s.PoisonTopic, Records: []chaos.InputRecord{record}}}
	if err := app.Validate(); err != nil {
		r.Fail(n, "poison: %s", strings.TrimPrefix(err.Error(), "inputs[0]: "))
	}
	key, value := app.Inputs[0].Record(0)
	for _, input := range r.file.App.Inputs {
		for i := range input.Len() {
			if k, v := input.Record(i); bytes.Equal(k, key) && bytes.Equal(v, value) {
				r.Fail(n, "poison must differ in its key or value from record %d of %s", i+1, input.Topic)
			}
		}
	}
}

// recordPart reads a key or value that may be binary or null.
func (r *reader) recordPart(n *yaml.Node, what string) (_ *string, base64 string) {
	if r.Resolve(n) == nil {
		return nil, ""
	}
	text, base64 := r.TextOrBinary(n, what)
	return &text, base64
}
