package avro

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/avro"
	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"

	"odradek/internal/registry/schema"
	"odradek/internal/registry/schema/ordered"
	"odradek/internal/registry/schema/schematest"
)

func parse(t testing.TB, text string, references ...schema.Reference) schema.Schema {
	t.Helper()
	s, err := Language{}.Parse(text, references, true)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return s
}

// TestCanonicalTextMatchesJava compares the stored texts with those that Avro's Java library
// writes.
func TestCanonicalTextMatchesJava(t *testing.T) {
	for text, want := range map[string]string{
		`string`:               `"string"`,
		` {"type" : "string"}`: `"string"`,
		`{"type":"string","avro.java.string":"String"}`: `{"type":"string","avro.java.string":"String"}`,
		`{"type":{"type":"array","items":"int"}}`:       `{"type":"array","items":"int"}`,
		`{"name":"a.b.R","type":"record","doc":"d","aliases":["Q","c.P"],"x":1,"fields":[
		  {"default":1,"type":["int","null"],"name":"f","doc":"e","order":"ascending","aliases":["g"],"y":{"z":[]}},
		  {"name":"s","type":{"type":"fixed","size":2,"name":"F","namespace":"a.b"}},{"name":"t","type":"F"},{"name":"u","type":{"type":"enum","name":"c.E","symbols":["A"],"default":"A"}},
		  {"name":"v","type":"c.E","order":"ignore"},{"name":"w","type":["null","R"]}]}`: `{"type":"record","name":"R","namespace":"a.b","doc":"d","fields":[` +
			`{"name":"f","type":["int","null"],"doc":"e","default":1,"aliases":["g"],"y":{"z":[]}},` +
			`{"name":"s","type":{"type":"fixed","name":"F","size":2}},{"name":"t","type":"F"},{"name":"u","type":{"type":"enum","name":"E","namespace":"c","symbols":["A"],"default":"A"}},` +
			`{"name":"v","type":"c.E","order":"ignore"},{"name":"w","type":["null","R"]}],"x":1,"aliases":["Q","c.P"]}`,
	} {
		if got := parse(t, text).Canonical(); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestReferencedTypesAreResolved(t *testing.T) {
	user := schema.Reference{Name: "a.User", Text: `{"type":"record","name":"User","namespace":"a","fields":[{"name":"id","type":"int"}]}`}
	s := parse(t, `{"type":"record","name":"Order","namespace":"a","fields":[{"name":"by","type":"a.User"}]}`, user)
	if got := s.Canonical(); got != `{"type":"record","name":"Order","namespace":"a","fields":[{"name":"by","type":"User"}]}` {
		t.Errorf("got the canonical text %s, want User referenced by name", got)
	}
	whole := parse(t, `{"type":"record","name":"Order","namespace":"a","fields":[{"name":"by","type":{"type":"record","name":"User","fields":[{"name":"id","type":"int"}]}}]}`)
	if s.Resolved() != whole.Resolved() {
		t.Errorf("got the resolved text\n%s\nwant\n%s", s.Resolved(), whole.Resolved())
	}
}

func TestInvalidSchemasAreRejected(t *testing.T) {
	record := func(fields string) string { return `{"type":"record","name":"R","fields":[` + fields + `]}` }
	for text, want := range map[string]string{
		``: "EOF", `{`: "unexpected end", `{}`: "No type", `"nope"`: "Undefined name", `1`: "not yet supported", `{"type":"record"}`: "No name", `{"type":"record","name":"R"}`: "no fields",
		record(`{"name":"a"}`): "No field type", record(`{"name":"1a","type":"int"}`): "Illegal initial character", record(`{"name":"a","type":"int"},{"name":"a","type":"int"}`): "Duplicate field",
		record(`{"name":"a","type":"int","default":"x"}`): "Invalid default for field a", record(`{"name":"a","type":"int","default":2147483648}`): "Invalid default",
		`["int","int"]`: "Duplicate in union", `["null",["int"]]`: "Nested union", `{"type":"enum","name":"E","symbols":["A","A"]}`: "Duplicate enum symbol",
		`{"type":"enum","name":"E","symbols":["A"],"default":"B"}`: "not in the enum symbol set", `{"type":"fixed","name":"F"}`: "no size", `{"type":"array"}`: "no items type",
		record(`{"name":"a","type":{"type":"record","name":"R","fields":[]}}`): "Can't redefine", `{"type":"fixed","size":1,"name":"int"}`: "after primitives",
	} {
		if s, err := (Language{}).Parse(text, nil, true); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v and error %v, want an error with %q", text, s, err, want)
		}
	}
	if _, err := (Language{}).Parse(record(`{"name":"a","type":"int","default":"x"}`), nil, false); err != nil {
		t.Errorf("an invalid default without strict: got %v, want no error", err)
	}
}

// TestCompatibilityFollowsSchemaResolution covers the rules of the Avro specification, and the
// messages of other registries.
func TestCompatibilityFollowsSchemaResolution(t *testing.T) {
	record := func(fields string) string { return `{"type":"record","name":"R","fields":[` + fields + `]}` }
	for _, test := range []struct{ name, reader, writer, want string }{
		{"promoted int", `"double"`, `"int"`, ""},
		{"promoted string", `"bytes"`, `"string"`, ""},
		{"a narrowed type", `"int"`, `"long"`, "{errorType:'TYPE_MISMATCH', description:'The type (path '/') of a field in the new schema does not match with the old schema', additionalInfo:'reader type: INT not compatible with writer type: LONG'}"},
		{"into a union", `["null","long"]`, `"int"`, ""},
		{"out of a union", `"long"`, `["int","long"]`, ""},
		{"out of a wider union", `"long"`, `["int","null"]`, "TYPE_MISMATCH"},
		{"a removed branch", `["int"]`, `["int","string"]`, "{errorType:'MISSING_UNION_BRANCH', description:'The new schema is missing a type inside a union field at path '/1' in the old schema', additionalInfo:'reader union lacking writer type: STRING'}"},
		{"a new field", record(`{"name":"a","type":"int"}`), record(``), "{errorType:'READER_FIELD_MISSING_DEFAULT_VALUE', description:'The field 'a' at path '/fields/0' in the new schema has no default value and is missing in the old schema', additionalInfo:'a'}"},
		{"a new field with a default", record(`{"name":"a","type":["null","int"],"default":null}`), record(``), ""},
		{"a new field of an enum with a default", record(`{"name":"e","type":{"type":"enum","name":"E","symbols":["A"],"default":"A"}}`), record(``), "READER_FIELD_MISSING_DEFAULT_VALUE"},
		{"a branch found by its alias", `[{"type":"fixed","name":"F","size":1,"aliases":["G"]}]`, `[{"type":"fixed","name":"G","size":1}]`, ""},
		{"a removed field", record(``), record(`{"name":"a","type":"int"}`), ""},
		{"a renamed field", record(`{"name":"b","type":"int","aliases":["a"]}`), record(`{"name":"a","type":"int"}`), ""},
		{"another name", `{"type":"fixed","name":"F","size":1}`, `{"type":"fixed","name":"G","size":1}`, "{errorType:'NAME_MISMATCH', description:'The name of the schema has changed (path '/name')', additionalInfo:'expected: G'}"},
		{"an alias", `{"type":"fixed","name":"F","size":1,"aliases":["G"]}`, `{"type":"fixed","name":"G","size":1}`, ""},
		{"another namespace", `{"type":"fixed","name":"x.F","size":1}`, `{"type":"fixed","name":"y.F","size":1}`, ""},
		{"another size", `{"type":"fixed","name":"F","size":1}`, `{"type":"fixed","name":"F","size":2}`, "{errorType:'FIXED_SIZE_MISMATCH', description:'The size of FIXED type field at path '/size' in the new schema does not match with the old schema', additionalInfo:'expected: 2, found: 1'}"},
		{"removed symbols", `{"type":"enum","name":"E","symbols":["A"]}`, `{"type":"enum","name":"E","symbols":["C","A","B"]}`, "{errorType:'MISSING_ENUM_SYMBOLS', description:'The new schema is missing enum symbols '[B, C]' at path '/symbols' in the old schema', additionalInfo:'[B, C]'}"},
		{"symbols with a default", `{"type":"enum","name":"E","symbols":["A"],"default":"A"}`, `{"type":"enum","name":"E","symbols":["A","B"]}`, ""},
		{"a recursive type", record(`{"name":"next","type":["null","R"]},{"name":"a","type":"long"}`), record(`{"name":"next","type":["null","R"]},{"name":"a","type":"int"}`), ""},
		{"items", `{"type":"array","items":"int"}`, `{"type":"array","items":"string"}`, "path '/items'"},
	} {
		got := strings.Join(parse(t, test.reader).Reads(parse(t, test.writer), schema.Names{Reader: "new", Writer: "old"}, nil), "\n")
		if got != test.want && (test.want == "" || strings.HasPrefix(test.want, "{") || !strings.Contains(got, test.want)) {
			t.Errorf("%s:\ngot  %s\nwant %s", test.name, got, test.want)
		}
	}
}

// randomSchema generates a schema. It uses few names, so that two schemas share them.
func randomSchema(t *rapid.T, depth int, names map[string]bool) any {
	kinds := []string{"null", "boolean", "int", "long", "float", "double", "string", "bytes"}
	if depth > 0 {
		kinds = append(kinds, "array", "map", "union", "record", "enum", "fixed", "record")
	}
	kind := rapid.SampledFrom(kinds).Draw(t, "kind")
	named := func(name string) (ordered.Object, bool) {
		if names[name] {
			return nil, false
		}
		names[name] = true
		return ordered.Object{{Name: "type", Value: kind}, {Name: "name", Value: name}}, true
	}
	switch kind {
	case "array":
		return ordered.Object{{Name: "type", Value: kind}, {Name: "items", Value: randomSchema(t, depth-1, names)}}
	case "map":
		return ordered.Object{{Name: "type", Value: kind}, {Name: "values", Value: randomSchema(t, depth-1, names)}}
	case "union":
		all := []any{}
		for _, each := range rapid.Permutation([]string{"null", "int", "long", "string", "double"}).Draw(t, "branches")[:rapid.IntRange(1, 3).Draw(t, "number")] {
			all = append(all, each)
		}
		return all
	case "enum":
		if o, ok := named("E"); ok {
			symbols := []any{}
			for _, each := range rapid.Permutation([]string{"A", "B", "C"}).Draw(t, "symbols")[:rapid.IntRange(1, 3).Draw(t, "number")] {
				symbols = append(symbols, each)
			}
			return o.Set("symbols", symbols)
		}
	case "fixed":
		if o, ok := named("F"); ok {
			return o.Set("size", json.Number(rapid.SampledFrom([]string{"1", "2"}).Draw(t, "size")))
		}
	case "record":
		if o, ok := named(rapid.SampledFrom([]string{"R", "S"}).Draw(t, "name")); ok {
			fields := []any{}
			for _, name := range []string{"a", "b", "c"} {
				switch rapid.IntRange(0, 2).Draw(t, name) {
				case 1:
					fields = append(fields, ordered.Object{{Name: "name", Value: name}, {Name: "type", Value: randomSchema(t, depth-1, names)}})
				case 2:
					fields = append(fields, ordered.Object{{Name: "name", Value: name}, {Name: "type", Value: []any{"null", "int"}}, {Name: "default", Value: nil}})
				}
			}
			return o.Set("fields", fields)
		}
	}
	return "int"
}

// TestCompatibilityAgreesWithLibrary compares the results with another implementation of the same
// rules.
func TestCompatibilityAgreesWithLibrary(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var texts [2]string
		var ours [2]schema.Schema
		var theirs [2]*avro.Schema
		for i := range texts {
			texts[i] = ordered.String(randomSchema(t, 3, map[string]bool{}))
			var err error
			if ours[i], err = (Language{}).Parse(texts[i], nil, true); err != nil {
				t.Fatalf("%s: %v", texts[i], err)
			}
			if theirs[i], err = avro.Parse(ours[i].Canonical()); err != nil {
				t.Fatalf("%s: %v", texts[i], err)
			}
		}
		problems, err := ours[0].Reads(ours[1], schema.Names{Reader: "new", Writer: "old"}, nil), avro.CheckCompatibility(theirs[1], theirs[0])
		if (len(problems) > 0) != (err != nil) {
			t.Fatalf("reader %s\nwriter %s\nours: %v\ntheirs: %v", texts[0], texts[1], problems, err)
		}
	})
}

func FuzzParse(f *testing.F) {
	schematest.FuzzParse(f, Language{}, `{"type":"record","name":"a.R","fields":[{"name":"f","type":["null","R"],"default":null}]}`)
}

func TestLenientSyntaxIsAccepted(t *testing.T) {
	const unit = `{"type":"enum","name":"Unit","symbols":["M"]}`
	holder := func(name, unit string) schema.Reference {
		return schema.Reference{Name: name, Text: `{"type":"record","name":"` + name + `","fields":[{"name":"u","type":` + unit + `}]}`}
	}
	references := []schema.Reference{holder("A", unit), holder("B", strings.Replace(unit, "{", `{"doc":"d",`, 1))}
	for text, want := range map[string]string{
		`["A","B",` + unit + `]`:                                              `["A","B","Unit"]`,
		"/* \" */ {\"type\":\"int\", // one\n\"x\":\"/* // */\"}":             `{"type":"int","x":"/* // */"}`,
		`[{"type":"array","items":"F"},{"type":"fixed","name":"F","size":1}]`: `[{"type":"array","items":{"type":"fixed","name":"F","size":1}},"F"]`,
		`{"type":"record","name":"R","fields":[{"name":"a","type":"float","default":"-inf"},{"name":"b","type":"double","default":"NaN"}]}`: `{"type":"record","name":"R","fields":[{"name":"a","type":"float","default":"-Infinity"},{"name":"b","type":"double","default":"NaN"}]}`,
	} {
		if got := parse(t, text, references...).Canonical(); got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", text, got, want)
		}
	}
	references[1] = holder("B", strings.Replace(unit, `"M"`, `"KG"`, 1))
	if _, err := (Language{}).Parse(`["A","B"]`, references, true); err == nil || !strings.Contains(err.Error(), "Can't redefine: Unit") {
		t.Errorf("two different definitions of a type: got %v, want an error that names it", err)
	}
}

func TestConfluentsNormalizedTextIsAVariant(t *testing.T) {
	sent := parse(t, `{"type":"record","name":"R","fields":[{"name":"f","type":"double","default":0,"x":[{"b":1,"a":2}]}]}`)
	stored := parse(t, `{"type":"record","name":"R","fields":[{"name":"f","type":"double","default":0.0,"x":[{"a":2,"b":1}]}]}`)
	if got := sent.Variants(); len(got) != 1 || got[0] != stored.Normalized() {
		t.Errorf("got the variants %q, want %q", got, stored.Normalized())
	}
}
