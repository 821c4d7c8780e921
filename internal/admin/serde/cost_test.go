package serde

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

// doublingAvro returns a record with 2^40 leaves. attributes are added to each field.
func doublingAvro(attributes string) string {
	s := `{"type":"record","name":"T0","fields":[]}`
	for i := 1; i <= 40; i++ {
		s = fmt.Sprintf(`{"type":"record","name":"T%d","fields":[{"name":"l","type":%s%s},{"name":"r","type":"T%d"%[3]s}]}`, i, s, attributes, i-1)
	}
	return s
}

// doublingJSONSchema returns a schema that applies its last definition 2^40 times.
func doublingJSONSchema(root, keyword, last string) string {
	s := `{` + root + `,"$defs":{`
	for i := range 40 {
		s += fmt.Sprintf(`"d%d":{%q:[{"$ref":"#/$defs/d%d"},{"$ref":"#/$defs/d%[3]d"}]},`, i, keyword, i+1)
	}
	return s + `"d40":` + last + `}}`
}

func protobufField(number protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), value)
}

// TestHostileInputStaysWithinBudget counts all allocated bytes, including garbage. It must not run in
// parallel with other tests.
func TestHostileInputStaysWithinBudget(t *testing.T) {
	longName := strings.Repeat("N", 20_000)
	var deepMessage, deepAny []byte
	for range 200 {
		deepMessage = protobufField(3, deepMessage)
		deepAny = protobufField(2, append(protobufField(1, []byte("/shop.Event")), protobufField(2, deepAny)...))
	}
	// The contents and the type of one Any, in two occurrences of its field.
	splitAny := append(protobufField(2, protobufField(2, bytes.Repeat([]byte{0x1a, 0}, 400_000))), protobufField(2, protobufField(1, []byte("/shop.Order")))...)
	const twins = `{"type":"record","name":"A","fields":[{"name":"x","type":["null","A",{"type":"record","name":"B","fields":[{"name":"x","type":["null","A","B"]}]}]}]}`
	var manyNames []string
	for i := range 2000 {
		manyNames = append(manyNames, fmt.Sprint("p", i))
	}
	for _, test := range []struct {
		name, language, schema string
		payload                []byte // decoded if text is empty
		text                   string
		mostMiB                uint64
	}{
		{name: "reused records", schema: doublingAvro(""), mostMiB: 4},
		{name: "nulls with a huge count", schema: `{"type":"array","items":"null"}`, payload: binary.AppendVarint(nil, 1<<62), mostMiB: 4},
		{name: "most negative count", schema: `{"type":"array","items":"null"}`, payload: append(binary.AppendVarint(nil, -1<<63), 0), mostMiB: 4},
		{name: "record that contains itself", schema: `{"type":"record","name":"R","fields":[{"name":"r","type":"R"}]}`, mostMiB: 4},
		{name: "long symbol", schema: `{"type":"array","items":{"type":"enum","name":"E","symbols":["` + longName + `"]}}`,
			payload: append(binary.AppendVarint(nil, 1e6), make([]byte, 1e6+1)...), mostMiB: 128},
		{name: "reused defaults", schema: doublingAvro(`,"default":{}`), text: `{}`, mostMiB: 4},
		{name: "recursive default", schema: `{"type":"record","name":"R","fields":[{"name":"r","type":"R","default":{}}]}`, text: `{}`, mostMiB: 4},
		{name: "ambiguous unions", schema: twins, text: strings.Repeat(`{"x":`, 60) + "1" + strings.Repeat("}", 60), mostMiB: 8},
		{name: "huge fixed", schema: `{"type":"fixed","name":"F","size":2000000000,"logicalType":"decimal","precision":2}`, text: `1`, mostMiB: 4},
		{name: "empty messages", language: "PROTOBUF", schema: shopProto, payload: append([]byte{0}, bytes.Repeat([]byte{0x1a, 0}, 500_000)...), mostMiB: 8},
		{name: "deep messages", language: "PROTOBUF", schema: shopProto, payload: append([]byte{0}, deepMessage...), mostMiB: 4},
		{name: "deep Any", language: "PROTOBUF", schema: shopProto, payload: append([]byte{2, 2}, deepAny...), mostMiB: 4},
		{name: "split Any", language: "PROTOBUF", schema: shopProto, payload: append([]byte{2, 2}, splitAny...), mostMiB: 8},
		{name: "long enum value", language: "PROTOBUF", schema: `syntax = "proto3"; message M { repeated E e = 1; } enum E { ` + longName + ` = 0; }`,
			payload: append([]byte{0}, protobufField(1, make([]byte, 100_000))...), mostMiB: 8},
		{name: "many objects", language: "PROTOBUF", schema: shopProto, text: `{"parts":[` + strings.Repeat("{},", 300_000) + `{}]}`, mostMiB: 8},
		{name: "deep JSON", language: "JSON", schema: `{}`, text: strings.Repeat("[", 5000) + strings.Repeat("]", 5000), mostMiB: 8},
		{name: "huge pattern", language: "JSON", schema: `{"pattern":"(?:` + longName[:3000] + `){1000}"}`, text: `"a"`, mostMiB: 8},
		{name: "slow pattern", language: "JSON", schema: `{"pattern":"` + strings.Repeat("(a?){1000}", 5) + `b"}`, text: `"` + strings.Repeat("a", 200_000) + `"`, mostMiB: 16},
		{name: "many dependencies", language: "JSON", schema: `{"items":{"dependencies":{"a":["` + strings.Join(manyNames, `","`) + `"]}}}`,
			text: `[` + strings.Repeat(`{"a":1},`, 5000) + `{}]`, mostMiB: 32},
		{name: "reused subschemas", language: "JSON", schema: doublingJSONSchema(`"$ref":"#/$defs/d0"`, "allOf", "true"), text: `1`, mostMiB: 16},
		{name: "reused failures under not", language: "JSON", schema: doublingJSONSchema(`"not":{"$ref":"#/$defs/d0"}`, "anyOf", "false"), text: `1`, mostMiB: 16},
		{name: "reused subschemas in 2020-12", language: "JSON", text: `1`, mostMiB: 16,
			schema: doublingJSONSchema(`"$schema":"https://json-schema.org/draft/2020-12/schema","$dynamicRef":"#/$defs/d0"`, "oneOf", "false")},
	} {
		c := codecFor(test.language, test.schema, Readable)
		var before, after runtime.MemStats
		var err error
		runtime.ReadMemStats(&before)
		if test.text == "" {
			_, err = decode(c, test.payload)
		} else {
			_, err = encode(c, "", test.text)
		}
		runtime.ReadMemStats(&after)
		if allocated := (after.TotalAlloc - before.TotalAlloc) >> 20; !errors.Is(err, ErrTooExpensive) || allocated > test.mostMiB {
			t.Errorf("%s: got %.200v after allocating %d MiB, want ErrTooExpensive within %d MiB", test.name, err, allocated, test.mostMiB)
		}
	}
}

func TestOrdinaryLargeRecordsAreWithinBudget(t *testing.T) {
	const n = 15_000
	const part = `{"order_id":"00112233-4455-6677-8899-aabbccddeeff","counts":{},"parts":[]}`
	for _, test := range []struct{ language, schema, text string }{
		{"AVRO", `{"type":"array","items":` + orderAvro + `}`, `[` + strings.Repeat(`{"id":1,"city":"Jindřichův Hradec","next":null},`, n) + `{"id":1,"city":null,"next":null}]`},
		{"PROTOBUF", shopProto, `{"order_id":"","counts":{},"parts":[` + strings.Repeat(part+",", n) + part + `]}`},
		{"JSON", `{"items":{"properties":{"id":{"type":"integer"},"city":{"pattern":"^J"}}}}`, `[` + strings.Repeat(`{"id":1,"city":"Jindřichův Hradec"},`, n) + `{}]`},
	} {
		c := codecFor(test.language, test.schema, Readable)
		data, err := encode(c, "", test.text)
		if got, decodeErr := decode(c, data); got != test.text {
			t.Errorf("%s: %d bytes were read back as %d (encode error %v, decode error %v), want the same text", test.language, len(test.text), len(got), err, decodeErr)
		}
	}
}
