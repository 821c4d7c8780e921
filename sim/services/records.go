package services

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"odradek/broker/base/yamlfile"
	"odradek/chaos"
)

var errTooManyRecords = fmt.Errorf("all inputs together may have at most %d records", chaos.InputRecordsMax)

// parseRecords parses a file of input records, which has one JSON object per line. Empty lines are
// skipped.
func parseRecords(name string, text []byte) (records []chaos.InputRecord, err error) {
	number := 0
	for line := range bytes.Lines(text) {
		if number++; len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		record, err := parseRecord(line)
		if len(records) == chaos.InputRecordsMax {
			err = errTooManyRecords
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", name, number, err)
		}
		records = append(records, record)
	}
	if len(records) == 0 {
		return nil, fmt.Errorf("%s: the file has no records", name)
	}
	return records, nil
}

func parseRecord(line []byte) (chaos.InputRecord, error) {
	const form = `each line must have the form {"key":…,"value":…}`
	var fields map[string]json.RawMessage
	err := json.Unmarshal(line, &fields)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return chaos.InputRecord{}, fmt.Errorf("%w; %s%s", syntax, form, yamlfile.SpaceHint(string(line)))
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains([]string{"key", "value", "key_base64", "value_base64", "headers"}, name) {
			return chaos.InputRecord{}, fmt.Errorf("unknown field %q; %s", name, form)
		}
	}
	if err != nil || fields["value"] == nil && fields["value_base64"] == nil {
		return chaos.InputRecord{}, errors.New(form)
	}
	var optional struct {
		KeyBase64   string             `json:"key_base64"`
		ValueBase64 string             `json:"value_base64"`
		Headers     *map[string]string `json:"headers"`
	}
	if json.Unmarshal(line, &optional) != nil {
		return chaos.InputRecord{}, errors.New("key_base64 and value_base64 must be strings, and headers an object of strings")
	}
	record := chaos.InputRecord{
		Key: recordText(fields["key"]), Value: recordText(fields["value"]),
		KeyBase64: optional.KeyBase64, ValueBase64: optional.ValueBase64, Headers: optional.Headers,
	}
	// An empty string is the base64 of no bytes, which is not a tombstone.
	if record.Value == nil && record.ValueBase64 == "" && recordText(fields["value_base64"]) != nil {
		record.Value = new("")
	}
	return record, nil
}

// recordText returns the content of a JSON string, nil for null or a missing field, and the JSON text
// of any other value.
func recordText(value json.RawMessage) (text *string) {
	if value == nil || json.Unmarshal(value, &text) == nil {
		return text
	}
	return new(string(value))
}
