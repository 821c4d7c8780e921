package findings

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// batchIDs returns the IDs of an output, and whether it passes the end's filter. Programs send batches,
// so each element of a JSON array on the path of the ID or of a filter counts as a record of its own.
func batchIDs(end chaos.End, r traffic.Record) (ids []string, selected bool) {
	records := splitBatch(end.IDField(), r)
	for _, each := range records {
		// Other arrays, such as a list of tags, only decide whether the element passes.
		variants := []traffic.Record{each}
		for _, field := range slices.Sorted(maps.Keys(end.Where)) {
			var passing []traffic.Record
			for _, variant := range variants {
				passing = append(passing, splitBatch(field, variant)...)
			}
			variants = slices.DeleteFunc(passing, func(v traffic.Record) bool { return FieldText(field, v) != end.Where[field] })
		}
		if len(variants) > 0 {
			ids = append(ids, recordID(end, each))
		}
	}
	return ids, len(ids) > 0
}

// splitBatch returns a copy of a record for each element of the arrays on a field's path, with that
// element in place of its array. Without such an array, it returns the record.
func splitBatch(field chaos.Field, r traffic.Record) (records []traffic.Record) {
	part, path := field.Split()
	if !hasMembers(part) || path == "" {
		return []traffic.Record{r}
	}
	data, decoding := &r.Value, &r.Decoded.Value
	if part == chaos.KeyField {
		data, decoding = &r.Key, &r.Decoded.Key
	}
	*data, *decoding = asJSON(*data, *decoding), nil
	for _, document := range jsonDocuments(*data) {
		for _, *data = range splitArrays(document, strings.Split(path, ".")) {
			records = append(records, r)
		}
	}
	return records
}

// jsonDocuments splits a sequence of JSON values, such as one per line. It returns other data as it is.
func jsonDocuments(data []byte) (documents [][]byte) {
	for decoder := json.NewDecoder(bytes.NewReader(data)); ; {
		var document json.RawMessage
		if err := decoder.Decode(&document); err == io.EOF && len(documents) > 1 {
			return documents
		} else if err != nil {
			return [][]byte{data}
		}
		documents = append(documents, document)
	}
}

// splitArrays is splitBatch for one JSON value.
func splitArrays(data []byte, path []string) (variants [][]byte) {
	var elements []json.RawMessage
	if json.Unmarshal(data, &elements) == nil && elements != nil {
		for _, element := range elements {
			variants = append(variants, splitArrays(element, path)...)
		}
		return variants
	}
	members := jsonMembers(data)
	if len(path) == 0 || members[path[0]] == nil {
		return [][]byte{data}
	}
	member := members[path[0]]
	for _, variant := range splitArrays(member, path[1:]) {
		if bytes.Equal(variant, member) {
			return [][]byte{data}
		}
		members[path[0]] = variant
		encoded, _ := json.Marshal(members) // all members are valid JSON
		variants = append(variants, encoded)
	}
	return variants
}
