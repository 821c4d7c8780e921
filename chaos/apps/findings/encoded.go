package findings

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// asJSON returns the decoded form of a key or value if it has one, and otherwise its bytes.
func asJSON(data []byte, decoding *traffic.Decoding) []byte {
	if decoding != nil && decoding.Err == nil {
		return decoding.JSON
	}
	return data
}

// decodeError returns an error if an end needs a member of a key or value that is not decoded. A JSON
// object after the registry's prefix needs no decoding.
func decodeError(end chaos.End, r traffic.Record) error {
	if r.Decoded == (traffic.Decoded{}) {
		return nil
	}
	for _, field := range append(slices.Sorted(maps.Keys(end.Where)), end.IDField()) {
		part, path := field.Split()
		data, decoding := r.Value, r.Decoded.Value
		if part == chaos.KeyField {
			data, decoding = r.Key, r.Decoded.Key
		}
		if hasMembers(part) && path != "" && decoding != nil && decoding.Err != nil && jsonMembers(data) == nil {
			return fmt.Errorf("%s: %w", field, decoding.Err)
		}
	}
	return nil
}

// undecodable returns a reason if a committed record of the pipeline cannot be decoded. As an input
// it might be lost, and as an output it might be a duplicate, or that of an input which seems lost.
func (f *flow) undecodable() string {
	check := func(end chaos.End, t *topic) string {
		for _, r := range t.records(false) {
			if err := cmp.Or(decodeError(end, r.record()), syntaxError(end, r.record())); err != nil {
				return fmt.Sprintf("%s cannot be decoded for %v", r, err)
			}
			if field := omittedField(end, r.record()); field != "" && t != f.from && f.lacksOutput(recordID(end, r.record())) {
				return fmt.Sprintf("%s has no %s, as Protobuf omits a default value, so the filter cannot select it", r, field)
			}
		}
		return ""
	}
	reason := check(f.Source(), f.from)
	for _, t := range f.targets {
		reason = cmp.Or(reason, check(t.End, t.topic))
	}
	return reason
}

// awaitsDecoding reports whether a record that was sent to an end of a pipeline has no known ID yet.
func awaitsDecoding(log *traffic.Log, pipelines []chaos.Pipeline) bool {
	var ends []chaos.End
	for _, p := range pipelines {
		ends = append(append(ends, p.Source()), p.Targets()...)
	}
	return slices.ContainsFunc(log.Undecoded(), func(r traffic.TopicRecord) bool {
		return slices.ContainsFunc(ends, func(end chaos.End) bool { return end.Topic == r.Topic && decodeError(end, r.Record) != nil })
	})
}

// syntaxError returns an error if an end needs a member of something that only looks like JSON.
func syntaxError(end chaos.End, r traffic.Record) error {
	for _, field := range append(slices.Sorted(maps.Keys(end.Where)), end.IDField()) {
		part, path := field.Split()
		data := r.Value
		if part == chaos.KeyField {
			data = r.Key
		}
		if data = bytes.TrimSpace(data); !hasMembers(part) || path == "" || len(data) == 0 || data[0] != '{' && data[0] != '[' {
			continue
		}
		if err := json.Unmarshal(jsonDocuments(data)[0], new(json.RawMessage)); err != nil {
			return fmt.Errorf("%s: %w", field, err)
		}
	}
	return nil
}

// omittedField returns a field of an end's filter that a decoded record lacks, or "".
func omittedField(end chaos.End, r traffic.Record) chaos.Field {
	if _, selected := batchIDs(end, r); selected || r.Decoded.Value == nil || r.Decoded.Value.Err != nil {
		return ""
	}
	for _, field := range slices.Sorted(maps.Keys(end.Where)) {
		if part, _ := field.Split(); part == chaos.ValueField && FieldText(field, r) == "" {
			return field
		}
	}
	return ""
}

func (f *flow) lacksOutput(id string) bool {
	it := f.byID[id]
	return it != nil && len(it.inputs) > 0 && len(it.outputs) == 0
}
