package findings

import (
	"bytes"
	"encoding/json"
	"net/url"
	"strings"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// registryPrefixBytes is the size of the zero byte and the schema ID with which the serializers of a
// schema registry start a key or value.
const registryPrefixBytes = 5

// identify returns the ID that a record has at an end of a pipeline, or "" if it has none. selected
// reports whether it passes the end's filter.
func identify(end chaos.End, r traffic.Record) (id string, selected bool) {
	for field, want := range end.Where {
		if FieldText(field, r) != want {
			return "", false
		}
	}
	return recordID(end, r), true
}

// recordID is identify without the filter.
func recordID(end chaos.End, r traffic.Record) string {
	text := FieldText(end.IDField(), r)
	from, to := locateID(end, text)
	return text[from:to]
}

// nameID names the ID of an end in a message, such as "key" or "match in value".
func nameID(end chaos.End) string {
	if end.Match != "" {
		return "match in " + string(end.IDField())
	}
	return string(end.IDField())
}

// FieldText returns the text of a record's field, or "" if the record does not have it.
func FieldText(field chaos.Field, r traffic.Record) string {
	part, path := field.Split()
	data, decoding := r.Value, r.Decoded.Value
	switch part {
	case chaos.HeaderField:
		text := ""
		for name, value := range r.Headers.All() {
			if name == path { // the last one counts, as in Kafka's lastHeader
				text = string(value)
			}
		}
		return text
	case chaos.URLField:
		return r.URL
	case chaos.QueryField:
		return queryOf(r).Get(path)
	case chaos.KeyField:
		data, decoding = r.Key, r.Decoded.Key
	}
	if path == "" {
		return string(data)
	}
	data = asJSON(data, decoding)
	for name := range strings.SplitSeq(path, ".") {
		data = jsonMembers(data)[name]
	}
	return jsonText(data)
}

// queryOf returns the parameters in the URL of an HTTP request, except malformed ones.
func queryOf(r traffic.Record) url.Values {
	_, query, _ := strings.Cut(r.URL, "?")
	values, _ := url.ParseQuery(query)
	return values
}

// hasMembers reports whether a part of a record can be a JSON object.
func hasMembers(part chaos.Field) bool { return part == chaos.KeyField || part == chaos.ValueField }

// jsonMembers returns the members of a JSON object, which may follow the prefix of a schema
// registry. It returns nil for any other data.
func jsonMembers(data []byte) (members map[string]json.RawMessage) {
	if len(data) > registryPrefixBytes && data[0] == 0 {
		data = data[registryPrefixBytes:]
	}
	if json.Unmarshal(data, &members) != nil {
		return nil
	}
	return members
}

// jsonText returns the content of a JSON string, "" for null, and any other value as it is written.
// The number 7 therefore equals the string "7" and the key 7.
func jsonText(value []byte) (text string) {
	if json.Unmarshal(value, &text) != nil {
		return string(value)
	}
	return text
}

// fieldDepthMax limits how deeply allFields descends into JSON objects.
const fieldDepthMax = 4

// allFields returns the fields of a record that could serve as its ID, with their texts.
func allFields(r traffic.Record) map[chaos.Field]string {
	fields := map[chaos.Field]string{chaos.KeyField: string(r.Key), chaos.ValueField: string(r.Value)}
	for name, value := range r.Headers.All() {
		if name != "" {
			fields[chaos.HeaderField+"."+chaos.Field(name)] = string(value)
		}
	}
	for name, values := range queryOf(r) {
		if name != "" {
			fields[chaos.QueryField+"."+chaos.Field(name)] = values[0]
		}
	}
	var addMembers func(parent chaos.Field, data []byte, depth int)
	addMembers = func(parent chaos.Field, data []byte, depth int) {
		for name, value := range jsonMembers(data) {
			switch field := parent + "." + chaos.Field(name); {
			case name == "" || strings.Contains(name, "."): // a path cannot name it
			case !bytes.HasPrefix(value, []byte("{")):
				fields[field] = jsonText(value)
			case depth < fieldDepthMax:
				addMembers(field, value, depth+1)
			}
		}
	}
	addMembers(chaos.KeyField, asJSON(r.Key, r.Decoded.Key), 1)
	addMembers(chaos.ValueField, asJSON(r.Value, r.Decoded.Value), 1)
	return fields
}
