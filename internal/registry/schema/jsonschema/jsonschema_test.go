package jsonschema

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"

	"odradek/internal/registry/schema"
	"odradek/internal/registry/schema/schematest"
)

func parse(t testing.TB, text string, references ...schema.Reference) *parsed {
	t.Helper()
	s, err := Language{}.Parse(text, references, true)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return s.(*parsed)
}

func TestCanonicalAndNormalizedText(t *testing.T) {
	s := parse(t, ` { "type" : "object", "title": "é<", "properties": {"b": {"minimum": 1.50}, "a": true} } `)
	if got, want := s.Canonical(), `{"type":"object","title":"é<","properties":{"b":{"minimum":1.5},"a":true}}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, want := s.Normalized(), `{"properties":{"a":true,"b":{"minimum":1.5}},"title":"é<","type":"object"}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestReferencesAreComparedByContent(t *testing.T) {
	address := schema.Reference{Name: "address.json", Text: `{"$id":"http://example.com/elsewhere/","definitions":{"city":{"$ref":"city.json"}}}`}
	city := schema.Reference{Name: "city.json", Text: `{"type":"string"}`}
	for _, id := range []string{"", `"$id":"http://example.com/schemas/person.json",`} {
		text := func(name string) string { return `{` + id + `"properties":{"city":{"$ref":"` + name + `"}}}` }
		before := parse(t, text("city.json"), city)
		next := parse(t, text("address.json#/definitions/city"), city, address)
		if problems := next.Reads(before, schema.Names{}, nil); len(problems) > 0 {
			t.Errorf("same type through another reference: got differences %v, want none", problems)
		}
		if problems := next.Reads(parse(t, text("city.json"), schema.Reference{Name: "city.json", Text: `{"type":"number"}`}), schema.Names{}, nil); len(problems) != 1 {
			t.Errorf("changed type in a reference: got differences %v, want one", problems)
		}
	}
}

func TestInvalidSchemasAreRejected(t *testing.T) {
	for text, reason := range map[string]string{
		`{`:                                 "invalid JSON",
		`1`:                                 "an object or a boolean",
		`{"type":"strin"}`:                  "type",
		`{"type":"string","minLength":"1"}`: "minLength",
		`{"title":1}`:                       "title",
		`{"pattern":"("}`:                   "pattern",
		`{"$ref":"other.json"}`:             "no reference",
		`{"$ref":"#/definitions/a"}`:        "definitions",
		`{"$ref":"file:///etc/hostname"}`:   "nothing is fetched",
		`{"$ref":"http://localhost/x"}`:     "nothing is fetched",
	} {
		if s, err := (Language{}).Parse(text, nil, true); err == nil || !strings.Contains(err.Error(), reason) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%.50s: got %v and error %v, want a one-line error with %q", text, s, err, reason)
		}
	}
	for _, text := range []string{
		`{"pattern":"(?<!-)$"}`, `{"$schema":"http://json-schema.org/draft-04/schema#","required":[]}`,
		`{"enum":["a","a"]}`, `{"examples":"x"}`, `{"definitions":{"unused":{"type":"strin"}}}`,
		`{"$ref":"#/$defs/a%20b","definitions":{"a b":{}}}`, `{"id":"#top","items":{"$ref":"#top"}}`,
		`{"$ref":"http://json-schema.org/draft-07/schema#"}`,
		`{"$id":"urn:a:b","items":{"$ref":"urn:c#/not"},"definitions":{"c":{"$id":"urn:c","not":{}}}}`,
		`true`, `{}`, `{"$schema":"http://example.com/mine","type":"object"}`, `{"pattern":"^(?!a)\\u0041"}`,
		`{"$schema":"https://json-schema.org/draft/2020-12/schema","prefixItems":[{"$ref":"#/$defs/a"}],"$defs":{"a":{"type":"null"}}}`} {
		parse(t, text)
	}
}

// TestCompatibilityMatchesOtherRegistries lists the differences that other registries report for
// pairs of schemas.
func TestCompatibilityMatchesOtherRegistries(t *testing.T) {
	const deep = `{"definitions":{"a":{"properties":{"next":{"$ref":"#/definitions/a"},"b":{"$ref":"#/definitions/b"}}},
		"b":{"properties":{"a":{"$ref":"#/definitions/a"},"value":{"type":"TYPE"}}}},"$ref":"#/definitions/a"}`
	for _, c := range []struct{ before, next, problems string }{
		{`{"type":"string"}`, `{"type":"string","title":"new","description":"d","default":""}`, ""},
		{`{"type":"string"}`, `{"type":"number"}`, "TYPE_CHANGED #/"},
		{`{"type":"string"}`, `{}`, ""},
		{`{}`, `{"type":"string"}`, "TYPE_CHANGED #/"},
		{`false`, `{"type":"string"}`, ""},
		{`{"type":"integer"}`, `{"type":"number"}`, ""},
		{`{"type":"number"}`, `{"type":"integer"}`, "TYPE_NARROWED #/"},
		{`{"type":"string"}`, `{"type":["string","null"]}`, ""},
		{`{"type":["string","null"]}`, `{"type":"string"}`, "TYPE_CHANGED #/"},
		{`{"type":"string"}`, `{"type":"string","maxLength":3,"pattern":"a"}`, "MAX_LENGTH_ADDED #/maxLength PATTERN_ADDED #/pattern"},
		{`{"type":"string","maxLength":3,"minLength":1}`, `{"type":"string","maxLength":2}`, "MAX_LENGTH_DECREASED #/maxLength"},
		{`{"minimum":1,"maximum":5.5,"multipleOf":2}`, `{"minimum":0,"maximum":5.6,"multipleOf":0.5}`, ""},
		{`{"minimum":1,"exclusiveMaximum":5,"multipleOf":2}`, `{"minimum":2,"exclusiveMaximum":4,"multipleOf":4}`,
			"MINIMUM_INCREASED #/minimum EXCLUSIVE_MAXIMUM_DECREASED #/exclusiveMaximum MULTIPLE_OF_EXPANDED #/multipleOf"},
		{`{"enum":["a",{"b":1}]}`, `{"enum":[{"b":1},"c","a"]}`, ""},
		{`{"enum":["a","b"]}`, `{"enum":["a"]}`, "ENUM_ARRAY_NARROWED #/enum"},
		{`{"const":"a"}`, `{"const":"b"}`, "ENUM_ARRAY_CHANGED #/const"},
		{`{"not":{"type":"string"}}`, `{"not":{"type":"string","maxLength":2}}`, ""},
		{`{"not":{"type":"string","maxLength":2}}`, `{"not":{"type":"string"}}`, "NOT_TYPE_EXTENDED #/not"},

		// Open, closed and partially open objects.
		{`{"properties":{"a":{}}}`, `{"properties":{"a":{},"b":{"type":"string"}}}`, "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL #/properties/b"},
		{`{"properties":{"a":{}}}`, `{"properties":{"a":{},"b":{}}}`, ""},
		{`{"properties":{"a":{},"b":{"type":"string"}}}`, `{"properties":{"a":{}}}`, ""},
		{`{"properties":{"a":{}},"additionalProperties":false}`, `{"properties":{"a":{},"b":{"type":"string"}},"additionalProperties":false}`, ""},
		{`{"properties":{"a":{}},"additionalProperties":false}`, `{"properties":{"a":{},"b":{"type":"string"}},"required":["b"],"additionalProperties":false}`,
			"REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL #/properties/b"},
		{`{"properties":{"a":{}},"additionalProperties":false}`, `{"properties":{"a":{},"b":{"type":"string","default":""}},"required":["b"],"additionalProperties":false}`, ""},
		{`{"properties":{"a":{}},"additionalProperties":false}`, `{"additionalProperties":false,"properties":{}}`, "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL #/properties/a"},
		{`{"properties":{"a":{"type":"string"}},"additionalProperties":false}`, `{"additionalProperties":{"type":"string"}}`, ""},
		{`{"additionalProperties":{"type":"string"}}`, `{"properties":{"a":{"type":"number"}},"additionalProperties":{"type":"string"}}`,
			"TYPE_CHANGED #/properties/a PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL #/properties/a"},
		{`{"properties":{"a":{}}}`, `{"properties":{"a":{}},"additionalProperties":false}`, "ADDITIONAL_PROPERTIES_REMOVED #/additionalProperties"},
		{`{"properties":{"a":{}}}`, `{"properties":{"a":{}},"required":["a"]}`, "REQUIRED_ATTRIBUTE_ADDED #/required/a"},
		{`{"dependencies":{"a":["b"]}}`, `{"dependencies":{"a":["b","c"],"b":["a"],"c":{"minProperties":1}}}`,
			"DEPENDENCY_ARRAY_EXTENDED #/dependencies/a DEPENDENCY_ARRAY_ADDED #/dependencies/b DEPENDENCY_SCHEMA_ADDED #/dependencies/c"},

		// Arrays.
		{`{"items":{"type":"string"}}`, `{"items":{"type":"number"},"uniqueItems":true,"maxItems":2}`,
			"TYPE_CHANGED #/items MAX_ITEMS_ADDED #/maxItems UNIQUE_ITEMS_ADDED #/uniqueItems"},
		{`{"items":[{"type":"string"}]}`, `{"items":[{"type":"string"},{"type":"string"}]}`, "ITEM_ADDED_TO_OPEN_CONTENT_MODEL #/items/1"},
		{`{"items":[{"type":"string"}],"additionalItems":false}`, `{"items":[{"type":"string"},{"type":"string"}],"additionalItems":false}`, ""},
		{`{"items":[{},{}],"additionalItems":false}`, `{"items":[{}],"additionalItems":false}`, "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL #/items/1"},
		{`{"type":"array"}`, `{"type":"array","additionalItems":false}`, "ADDITIONAL_ITEMS_REMOVED #/additionalItems"},

		// Combinations.
		{`{"oneOf":[{"type":"string"},{"type":"null"}]}`, `{"oneOf":[{"type":"null"},{"type":"number"},{"type":"string"}]}`, ""},
		{`{"oneOf":[{"type":"string"},{"type":"null"}]}`, `{"oneOf":[{"type":"null"}]}`, "SUM_TYPE_NARROWED #/"},
		{`{"oneOf":[{"type":"string"},{"type":"null"}]}`, `{"anyOf":[{"type":"null"},{"type":"number"}]}`, "COMBINED_TYPE_SUBSCHEMAS_CHANGED #/"},
		{`{"anyOf":[{"type":"string"},{"type":"null"}]}`, `{"allOf":[{"type":"string"},{"type":"null"}]}`, "COMBINED_TYPE_CHANGED #/"},
		{`{"type":"string","enum":["a"]}`, `{"type":"string","enum":["a","b"]}`, ""},
		{`{"type":"string"}`, `{"type":"string","enum":["a"]}`, "TYPE_CHANGED #/"},

		// Recursive schemas. Assuming that a pair is compatible must not hide a difference inside
		// it.
		{strings.ReplaceAll(deep, "TYPE", "string"), strings.ReplaceAll(deep, "TYPE", "string"), ""},
		{strings.ReplaceAll(deep, "TYPE", "string"), strings.ReplaceAll(deep, "TYPE", "null"), "TYPE_CHANGED"},
	} {
		var got []string
		for _, reason := range parse(t, c.next).Reads(parse(t, c.before), schema.Names{}, nil) {
			got = append(got, strings.Split(reason, `"`)[1]+" "+strings.Split(reason, "'")[1])
		}
		if text := strings.Join(got, " "); text != c.problems && (c.problems != "TYPE_CHANGED" || !strings.Contains(text, "TYPE_CHANGED #/properties/b/properties/value")) {
			t.Errorf("%s after %s:\ngot  %s\nwant %s", c.next, c.before, text, c.problems)
		}
	}
	got := parse(t, `{"type":"string","maxLength":2}`).Reads(parse(t, `{"type":"string"}`), schema.Names{Reader: "new", Writer: "old"}, nil)
	if want := `{errorType:"MAX_LENGTH_ADDED", description:"The keyword at path '#/maxLength' in the new schema is not present in the old schema"}`; len(got) != 1 || got[0] != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

// randomSchema generates a schema for which the comparison rules are exact. They are not for
// schemas without a type, or for oneOf, where a value may match two branches.
func randomSchema(t *rapid.T, depth int) map[string]any {
	kinds := []string{"string", "number", "integer", "null", "enum", "any"}
	if depth > 0 {
		kinds = append(kinds, "object", "object", "array", "anyOf", "allOf", "not")
	}
	kind := rapid.SampledFrom(kinds).Draw(t, "kind")
	s := map[string]any{"type": kind}
	limit := func(keyword string) {
		if rapid.Bool().Draw(t, keyword) {
			s[keyword] = rapid.IntRange(0, 3).Draw(t, "limit")
		}
	}
	further := func(keyword string) {
		switch rapid.IntRange(0, 2).Draw(t, keyword) {
		case 1:
			s[keyword] = false
		case 2:
			s[keyword] = randomSchema(t, depth-1)
		}
	}
	switch kind {
	case "string":
		limit("maxLength")
		limit("minLength")
	case "number", "integer":
		limit("maximum")
		limit("exclusiveMinimum")
	case "enum":
		return map[string]any{"enum": rapid.Permutation([]any{"a", 1, nil}).Draw(t, "values")[:rapid.IntRange(1, 3).Draw(t, "number")]}
	case "any":
		return map[string]any{}
	case "object":
		properties, required := map[string]any{}, []string{}
		for _, name := range []string{"a", "b"} {
			if rapid.Bool().Draw(t, name) {
				properties[name] = randomSchema(t, depth-1)
				if rapid.Bool().Draw(t, "required") {
					required = append(required, name)
				}
			}
		}
		s["properties"], s["required"] = properties, required
		further("additionalProperties")
		limit("maxProperties")
	case "array":
		if rapid.Bool().Draw(t, "listed") {
			s["items"] = []any{randomSchema(t, depth-1)}
			further("additionalItems")
		} else {
			s["items"] = randomSchema(t, depth-1)
		}
		limit("minItems")
	case "not":
		return map[string]any{"not": randomSchema(t, depth-1)}
	case "anyOf", "allOf":
		parts := []any{}
		for range rapid.IntRange(1, 3).Draw(t, "number") {
			parts = append(parts, randomSchema(t, depth-1))
		}
		return map[string]any{kind: parts}
	}
	return s
}

func randomValue(t *rapid.T, depth int) any {
	kinds := []string{"null", "string", "number"}
	if depth > 0 {
		kinds = append(kinds, "object", "object", "array")
	}
	switch rapid.SampledFrom(kinds).Draw(t, "value") {
	case "string":
		return rapid.SampledFrom([]string{"", "a", "abc"}).Draw(t, "string")
	case "number":
		return rapid.SampledFrom([]any{0, 1, 1.5, 3}).Draw(t, "number")
	case "object":
		o := map[string]any{}
		for _, name := range []string{"a", "b", "c"} {
			if rapid.Bool().Draw(t, name) {
				o[name] = randomValue(t, depth-1)
			}
		}
		return o
	case "array":
		a := []any{}
		for range rapid.IntRange(0, 2).Draw(t, "items") {
			a = append(a, randomValue(t, depth-1))
		}
		return a
	}
	return nil
}

// validator compiles a schema with another implementation.
func validator(t *rapid.T, s *parsed) *jsonschema.Schema {
	document, err := jsonschema.UnmarshalJSON(strings.NewReader(s.canonical))
	c := jsonschema.NewCompiler()
	c.DefaultDraft(jsonschema.Draft7)
	if err := errors.Join(err, c.AddResource("test:///schema", document)); err != nil {
		t.Fatal(err)
	}
	return c.MustCompile("test:///schema")
}

// TestCompatibleSchemasAcceptOldData checks with random values that a compatible schema accepts
// everything that the old one accepts.
func TestCompatibleSchemasAcceptOldData(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var read [2]*parsed
		for i := range read {
			text, _ := json.Marshal(randomSchema(t, 2))
			s, err := Language{}.Parse(string(text), nil, true)
			if err != nil {
				t.Fatalf("%s: %v", text, err)
			}
			read[i] = s.(*parsed)
		}
		if len(read[1].Reads(read[0], schema.Names{}, nil)) > 0 {
			return
		}
		before, next := validator(t, read[0]), validator(t, read[1])
		for range 20 {
			v := randomValue(t, 2)
			if before.Validate(v) == nil {
				if err := next.Validate(v); err != nil {
					t.Fatalf("%v is valid for %s, but not for the compatible schema %s: %v", v, read[0].canonical, read[1].canonical, err)
				}
			}
		}
	})
}

func FuzzParse(f *testing.F) {
	schematest.FuzzParse(f, Language{},
		`{"$ref":"#/definitions/a","definitions":{"a":{"properties":{"a":{"$ref":"#/definitions/a"}}}}}`,
		`{"$schema":"https://json-schema.org/draft/2020-12/schema","prefixItems":[{"type":["null","string"]}],"items":false,"oneOf":[{},true]}`,
	)
}
