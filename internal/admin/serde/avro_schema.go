package serde

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"odradek/internal/registry/schema/avro"
)

// This package implements Avro encoding and decoding itself, because it must enforce a budget
// during the conversion, and libraries build the whole value first. If each level of nested records
// uses the next type twice, the work doubles with each level. That can happen in the data (null
// takes no bytes), in defaults, and in the search for a union's branch. The tests compare the
// results with those of github.com/twmb/avro.

// avroType is a type of an Avro schema. Named types are shared, so recursive types form cycles.
type avroType struct {
	kind     string // a primitive type, record, enum, fixed, array, map or union
	name     string // the full name of a named type, and otherwise the kind
	fields   []avroField
	symbols  []string
	indexes  map[string]int // field or symbol indexes by name
	size     int            // the size of a fixed type
	item     *avroType      // the element type of an array or map
	branches []*avroType
	// preferred lists the indexes of a union's branches in the order in which the encoder tries to
	// match a JSON value against them.
	preferred []int
	logical   logicalType
}

type avroField struct {
	name       string
	typ        *avroType
	def        any
	hasDefault bool
}

func parseAvro(s *source) (*avroType, error) {
	checked, err := avro.Language{}.Parse(s.Schema, s.references, false)
	if err != nil {
		return nil, err
	}
	document, err := parseJSON([]byte(checked.Resolved()))
	if err != nil {
		return nil, err
	}
	return avroTypes{}.build(document, ""), nil
}

// avroTypes holds the types that are defined so far, by full name.
type avroTypes map[string]*avroType

// build converts a parsed JSON schema to an avroType. The registry's parser must already have
// validated the schema and inlined its references.
func (known avroTypes) build(document any, namespace string) *avroType {
	switch d := document.(type) {
	case []any:
		t := &avroType{kind: "union", name: "union"}
		for i, branch := range d {
			t.branches, t.preferred = append(t.branches, known.build(branch, namespace)), append(t.preferred, i)
		}
		// Try floating-point branches last, because they accept every number and may round it.
		lossiness := map[string]int{"double": 1, "float": 2}
		slices.SortStableFunc(t.preferred, func(a, b int) int { return lossiness[t.branches[a].kind] - lossiness[t.branches[b].kind] })
		return t
	case map[string]any:
		return known.buildObject(d, namespace)
	}
	name, _ := document.(string)
	if t := cmp.Or(known[namespace+"."+name], known[name]); t != nil && !isAvroPrimitive(name) {
		return t
	}
	return &avroType{kind: name, name: name}
}

func isAvroPrimitive(name string) bool {
	return slices.Contains([]string{"null", "boolean", "int", "long", "float", "double", "bytes", "string"}, name)
}

func (known avroTypes) buildObject(d map[string]any, namespace string) *avroType {
	kind, _ := d["type"].(string)
	if kind == "error" {
		kind = "record"
	}
	t := &avroType{kind: kind, name: kind}
	if kind == "record" || kind == "enum" || kind == "fixed" {
		t.name, _ = d["name"].(string)
		if own, ok := d["namespace"].(string); ok {
			namespace = own
		}
		if dot := strings.LastIndexByte(t.name, '.'); dot >= 0 {
			namespace = t.name[:dot]
		} else if namespace != "" {
			t.name = namespace + "." + t.name
		}
		t.indexes, known[t.name] = map[string]int{}, t
	}
	switch kind {
	case "record":
		fields, _ := d["fields"].([]any)
		for i, each := range fields {
			field, _ := each.(map[string]any)
			f := avroField{typ: known.build(field["type"], namespace)}
			f.name, _ = field["name"].(string)
			f.def, f.hasDefault = field["default"]
			t.fields, t.indexes[f.name] = append(t.fields, f), i
		}
	case "enum":
		symbols, _ := d["symbols"].([]any)
		for i, each := range symbols {
			symbol, _ := each.(string)
			t.symbols, t.indexes[symbol] = append(t.symbols, symbol), i
		}
	case "fixed":
		t.size = integerAttribute(d, "size")
	case "array":
		t.item = known.build(d["items"], namespace)
	case "map":
		t.item = known.build(d["values"], namespace)
	}
	t.logical = logicalTypeOf(t, d)
	return t
}

// integerAttribute returns an attribute of a schema, or 0 if it is missing or not an integer.
func integerAttribute(d map[string]any, name string) int {
	number, _ := d[name].(json.Number)
	n, err := strconv.Atoi(string(number))
	if err != nil {
		return 0
	}
	return n
}
