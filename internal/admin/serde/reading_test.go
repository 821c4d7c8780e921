package serde

import (
	"strings"
	"testing"
)

func TestRegisteredJSONSchemasCanBeProducedWith(t *testing.T) {
	const draft4 = `"$schema":"http://json-schema.org/draft-04/schema#",`
	for _, test := range []struct{ schema, valid, invalid, cause string }{
		{`{` + draft4 + `"type":"object","required":[]}`, `{}`, `1`, "want object"},
		{`{"type":["string","string"],"examples":"x","minLength":-1,"allOf":[]}`, `""`, `1`, "want string"},
		{`{"enum":[{"a":1},{"a":1}],"required":["a","a"]}`, `{"a":1}`, `{"a":2}`, "enum"},
		{`{"properties":{"a":{"$id":"#root/a","type":"string"},"b":{"$id":"#root/a"}}}`, `{"b":1}`, `{"a":1}`, "/a"},
		{`{"$schema":"http://json-schema.org/schema#","minimum":0,"exclusiveMinimum":true}`, `1`, `0`, "exclusiveMinimum"},
		{`{"items":[{"type":"number"}],"additionalItems":false}`, `[1]`, `[1,2]`, "/1"},
		{`{"properties":{"a/b c":{"type":"null"},"d":{"$ref":"#/properties/a~1b%20c","type":"string"}}}`, `{"d":null}`, `{"d":""}`, "/d"},
		{`{"items":{"$ref":"#/$defs/n"},"definitions":{"n":{"type":"array","items":{"$ref":"#"}}}}`, `[[[]]]`, `[[[1]]]`, "/0/0/0"},
		{`{"dependencies":{"a":["b"],"c":{"required":["d"]}}}`, `{"a":1,"b":1}`, `{"c":1}`, "'d'"},
		{`{"oneOf":[{"pattern":"^[\\u0041-\\u005A]+$"},{"pattern":"^[0-9]+$"}]}`, `"12"`, `"a"`, "does not match"},
		{`{"patternProperties":{"^(?!x\\-)":{"type":"string"}}}`, `{"x-n":1}`, `{"n":1}`, "/n"},
		{`{"not":{"pattern":"^(?=\\p{Lu})"}}`, `"ž"`, `"Ž"`, "not"},
		{`{"oneOf":[{"type":"null"},{"properties":{"zip":{"type":"string"}},"type":"object"}]}`, `null`, `{"zip":1}`, "/zip"},
		{`{"oneOf":[{"type":"null"},{"type":"string"}]}`, `""`, `1`, "want string"},
	} {
		c := codecFor("JSON", test.schema, Readable)
		if _, err := encode(c, "", test.valid); err != nil {
			t.Errorf("%s with the schema %s: %v", test.valid, test.schema, err)
		}
		_, err := encode(c, "", test.invalid)
		checkError(t, test.schema, err, test.cause)
	}
}

func TestBacktrackingIsLimited(t *testing.T) {
	t.Parallel()
	_, err := encode(codecFor("JSON", `{"pattern":"^(?=a)(a|a|aa)*\\1$"}`, Readable), "", `"`+strings.Repeat("a", 100)+`b"`)
	checkError(t, "an exponential pattern", err, "limit exceeded")
}

func TestLanguageIsGuessedAfterComments(t *testing.T) {
	for text, want := range map[string]string{`/* licence */ {"type":"string"}`: "AVRO", "// licence\nsyntax = \"proto3\";": "PROTOBUF"} {
		if got := GuessLanguage(text); got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestProtobufFieldWithoutJSONFormHidesNothingElse(t *testing.T) {
	envelope := version{ID: 1, Definition: Definition{Type: "PROTOBUF", Schema: `syntax = "proto3";
		import "google/protobuf/any.proto"; import "google/protobuf/timestamp.proto";
		message Envelope { string id = 1; repeated google.protobuf.Any all = 2; google.protobuf.Timestamp at = 3; }`}}
	f := &fakeRegistry{responses: map[string]any{
		"/schemas/ids/1": envelope, "/subjects/t-value/versions/latest": envelope,
		"/subjects/shop.Paid/versions/latest": version{ID: 2, Definition: Definition{Type: "PROTOBUF", Schema: `syntax = "proto3"; package shop; message Paid { int32 cents = 1; }`}},
	}}
	c := NewCodec(f.send, NewPool(testLimits), Readable)
	const paid = `{"id":"a","all":[{"@type":"x/shop.Paid","cents":5}]}`
	data, err := encode(c, "", paid)
	if got, decodeErr := decode(c, data); got != paid {
		t.Errorf("read back %s, %v, %v; want %s", got, err, decodeErr, paid)
	}
	data = append(data, protobufField(2, append(protobufField(1, []byte("x/Other")), protobufField(2, []byte{8, 5})...))...)
	data = append(data, protobufField(3, []byte{0x10, 0x80, 0xa8, 0xd6, 0xb9, 0x07})...) // two seconds of nanoseconds
	const want = `{"all":[{"@type":"x/shop.Paid","cents":5},{"@type":"x/Other","base64":"CAU="}],"at":{"base64":"EICo1rkH"},"id":"a"}`
	if got, err := decode(c, data); got != want {
		t.Errorf("decoded %s, %v; want %s", got, err, want)
	}
}
