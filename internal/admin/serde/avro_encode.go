package serde

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// avroStepCost is the cost charged against the encoder's limit for each value that it visits, in
// addition to the value's size in bytes.
const avroStepCost = 16

// avroEncoder writes parsed JSON in Avro's binary encoding.
type avroEncoder struct {
	out   []byte
	style Style
	// inDefault is set while the encoder writes a field's default value from the schema. Defaults
	// use Avro's standard JSON encoding, except that union values are not wrapped in the name of
	// their branch.
	inDefault bool
	limit     int
	spent     int // includes the work on union branches that were abandoned
}

// mismatch is the error for a JSON value that does not match its Avro type.
type mismatch struct {
	path   []string // from the value up to the root
	reason string
}

// Error implements error.
func (m *mismatch) Error() string {
	if len(m.path) == 0 {
		return m.reason
	}
	path := slices.Clone(m.path)
	slices.Reverse(path)
	return "field " + strings.TrimPrefix(strings.Join(path, ""), ".") + ": " + m.reason
}

// atPath adds a step to the path of a mismatch.
func atPath(step string, err error) error {
	if m, ok := err.(*mismatch); ok {
		m.path = append(m.path, step)
	}
	return err
}

func expected(what string, value any) error {
	got := "null"
	switch v := value.(type) {
	case map[string]any:
		got = "an object"
	case []any:
		got = "an array"
	case string:
		got = fmt.Sprintf("%.40q", v)
	case json.Number:
		got = fmt.Sprintf("%.40s", string(v))
	case bool:
		got = strconv.FormatBool(v)
	}
	return &mismatch{reason: fmt.Sprintf("expected %.200s, got %s", what, got)}
}

func encodeAvro(to []byte, t *avroType, text []byte, style Style, limit int) ([]byte, error) {
	value, err := parseJSON(text)
	if err != nil {
		return nil, err
	}
	e := avroEncoder{out: to, style: style, limit: limit}
	if err = e.value(t, value, 0); err == nil && t.kind == "bytes" {
		// Confluent's serializers omit the length at the top level.
		_, lengthBytes := binary.Varint(e.out[len(to):])
		e.out = slices.Delete(e.out, len(to), len(to)+lengthBytes)
	}
	return e.out, err
}

func (e *avroEncoder) charge(cost int) error {
	if cost > e.limit-e.spent {
		return overBudget(e.limit)
	}
	e.spent += cost
	return nil
}

func (e *avroEncoder) long(n int) { e.out = binary.AppendVarint(e.out, int64(n)) }

func (e *avroEncoder) value(t *avroType, value any, depth int) error {
	if depth > depthMax {
		return tooDeep(depthMax)
	}
	text, isText := value.(string)
	number, _ := value.(json.Number)
	if err := e.charge(avroStepCost + len(text) + len(number)); err != nil {
		return err
	}
	switch t.kind {
	case "null":
		if value == nil {
			return nil
		}
	case "boolean":
		if b, ok := value.(bool); ok {
			e.out = append(e.out, 0)
			if b {
				e.out[len(e.out)-1] = 1
			}
			return nil
		}
	case "int", "long":
		return e.integer(t, value)
	case "float", "double":
		return e.float(t, value)
	case "string":
		if isText {
			e.long(len(text))
			e.out = append(e.out, text...)
			return nil
		}
	case "bytes", "fixed":
		return e.binary(t, value)
	case "enum":
		if i, ok := t.indexes[text]; ok && isText {
			e.long(i)
			return nil
		}
		return expected("a symbol of enum "+t.name, value)
	case "union":
		return e.union(t, value, depth)
	case "array":
		if items, ok := value.([]any); ok {
			return e.array(t, items, depth)
		}
	case "map":
		if members, ok := value.(map[string]any); ok {
			return e.entries(t, members, depth)
		}
	case "record":
		if members, ok := value.(map[string]any); ok {
			return e.record(t, members, depth)
		}
	}
	return expected(t.name, value)
}

func (e *avroEncoder) integer(t *avroType, value any) error {
	var n int64
	ok := false
	switch v := value.(type) {
	case json.Number:
		if unscaled, exact := unscaledOf(string(v), 0); exact && unscaled.IsInt64() {
			n, ok = unscaled.Int64(), true
		}
	case string:
		n, ok = t.logical.parseTime(v)
	}
	if !ok || t.kind == "int" && n != int64(int32(n)) {
		return expected(t.logical.describe(t), value)
	}
	e.out = binary.AppendVarint(e.out, n)
	return nil
}

func (e *avroEncoder) float(t *avroType, value any) error {
	text, _ := value.(json.Number)
	if value == "NaN" || value == "Infinity" || value == "-Infinity" {
		text = json.Number(value.(string))
	}
	if t.kind == "float" {
		if f, err := strconv.ParseFloat(string(text), 32); err == nil {
			e.out = binary.LittleEndian.AppendUint32(e.out, math.Float32bits(float32(f)))
			return nil
		}
	} else if f, err := strconv.ParseFloat(string(text), 64); err == nil {
		e.out = binary.LittleEndian.AppendUint64(e.out, math.Float64bits(f))
		return nil
	}
	return expected(t.kind, value)
}

func (e *avroEncoder) binary(t *avroType, value any) error {
	if err := e.charge(t.size); err != nil {
		return err
	}
	text, isText := value.(string)
	var b []byte
	ok := false
	// A JSON string of digits could be either a decimal number or the raw bytes, so the style
	// decides how it is read.
	if isText && (e.style == Standard || e.inDefault || t.logical.name == "") {
		b, ok = bytesOf(text)
	} else {
		b, ok = t.logical.parseBinary(value, t.size)
	}
	if !ok || t.kind == "fixed" && len(b) != t.size {
		return expected(t.logical.describe(t), value)
	}
	if t.kind == "bytes" {
		e.long(len(b))
	}
	e.out = append(e.out, b...)
	return e.charge(len(b))
}

// bytesOf converts a string with one code point for each byte.
func bytesOf(text string) ([]byte, bool) {
	b := make([]byte, 0, len(text))
	for _, r := range text {
		if r > 0xff {
			return nil, false
		}
		b = append(b, byte(r))
	}
	return b, true
}

// union encodes a union value, given either as a bare value or as {"type": value}. If the JSON is
// valid in both forms, the Readable style prefers the first, and the others the second.
func (e *avroEncoder) union(t *avroType, value any, depth int) error {
	type candidate struct {
		branch int
		value  any
	}
	if err := e.charge(len(t.branches)); err != nil {
		return err
	}
	candidates := make([]candidate, 0, len(t.branches)+1)
	for i, preferred := range t.preferred {
		if !e.inDefault {
			i = preferred
		}
		if (t.branches[i].kind == "null") == (value == nil) {
			candidates = append(candidates, candidate{i, value})
		}
	}
	named := -1
	if members, _ := value.(map[string]any); len(members) == 1 && !e.inDefault {
		for name, inner := range members {
			if named = t.branchNamed(name); named >= 0 && e.style != Readable {
				candidates = slices.Insert(candidates, 0, candidate{named, inner})
			} else if named >= 0 {
				candidates = append(candidates, candidate{named, inner})
			}
		}
	}
	start := len(e.out)
	var closest *mismatch // the mismatch that is deepest in the value
	for _, c := range candidates {
		e.out = e.out[:start]
		e.long(c.branch)
		err := e.value(t.branches[c.branch], c.value, depth)
		m, ok := errors.AsType[*mismatch](err)
		if !ok {
			return err
		}
		if err := e.charge(len(m.reason)); err != nil {
			return err
		}
		if closest == nil || len(m.path) >= len(closest.path) {
			closest = m
		}
	}
	if closest != nil && (len(candidates) == 1 || len(closest.path) > 0 || named >= 0) {
		return closest
	}
	var names []string
	for _, branch := range t.branches[:min(len(t.branches), 10)] {
		names = append(names, fmt.Sprintf("%.100s", branch.name))
	}
	return expected("one of "+strings.Join(names, ", "), value)
}

// branchNamed returns the index of the union's branch with a full or unqualified name, or -1.
func (t *avroType) branchNamed(name string) int {
	if i := slices.IndexFunc(t.branches, func(b *avroType) bool { return b.name == name }); i >= 0 {
		return i
	}
	return slices.IndexFunc(t.branches, func(b *avroType) bool {
		namespace, ok := strings.CutSuffix(b.name, name)
		return ok && strings.HasSuffix(namespace, ".")
	})
}

func (e *avroEncoder) array(t *avroType, items []any, depth int) error {
	if len(items) > 0 {
		e.long(len(items))
	}
	for i, item := range items {
		if err := e.value(t.item, item, depth+1); err != nil {
			return atPath("["+strconv.Itoa(i)+"]", err)
		}
	}
	e.long(0)
	return nil
}

func (e *avroEncoder) entries(t *avroType, members map[string]any, depth int) error {
	if len(members) > 0 {
		e.long(len(members))
	}
	if err := e.charge(avroStepCost * len(members)); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if err := e.charge(len(name)); err != nil {
			return err
		}
		e.long(len(name))
		e.out = append(e.out, name...)
		if err := e.value(t.item, members[name], depth+1); err != nil {
			return atPath(fmt.Sprintf("[%.40q]", name), err)
		}
	}
	e.long(0)
	return nil
}

func (e *avroEncoder) record(t *avroType, members map[string]any, depth int) error {
	for name := range members {
		if err := e.charge(1 + len(name)); err != nil {
			return err
		}
		if _, known := t.indexes[name]; !known && !e.inDefault {
			return &mismatch{reason: fmt.Sprintf("record %.200s has no field %.40q", t.name, name)}
		}
	}
	for _, f := range t.fields {
		value, given := members[f.name]
		var err error
		switch {
		case given:
			err = e.value(f.typ, value, depth+1)
		case f.hasDefault:
			before := e.inDefault
			e.inDefault = true
			err = e.value(f.typ, f.def, depth+1)
			e.inDefault = before
		default:
			err = &mismatch{reason: "the value is missing and has no default"}
		}
		if err != nil {
			return atPath(fmt.Sprintf(".%.100s", f.name), err)
		}
	}
	return nil
}
