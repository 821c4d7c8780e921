package textfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"
)

// Fields selects how [ParseJSON] treats fields that the target type does not have.
type Fields int

// AnyField ignores unknown fields, and KnownFields rejects them. Both match names in any letter
// case, as encoding/json does. ExactFields also rejects names that differ in case.
const (
	AnyField Fields = iota
	KnownFields
	ExactFields
)

// A Document records the line of each field in a parsed JSON file.
type Document struct{ lines map[string]int }

// ParseJSON decodes the content of a JSON file into value. An error names the line, the field and
// the expected type.
func ParseJSON(content []byte, value any, fields Fields) (*Document, error) {
	text, err := Decode(content)
	if err != nil {
		return nil, err
	}
	if at := indexInvalidUTF8(text); at >= 0 {
		return nil, fmt.Errorf("line %d: %w", lineAt(text, at), ErrCodePage)
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, errors.New("the file is empty")
	}
	if err := json.Unmarshal(text, new(json.RawMessage)); err != nil {
		return nil, explain(text, err)
	}
	w := walker{text: text, in: json.NewDecoder(bytes.NewReader(text)), fields: fields, doc: &Document{map[string]int{}}}
	if err := w.walk("", reflect.TypeOf(value).Elem()); err != nil {
		return nil, err
	}
	return w.doc, json.Unmarshal(text, value)
}

// Locate adds the line number to an error that starts with the path of a field, such as "topics[2]:
// partitions 0: …".
func (d *Document) Locate(err error) error {
	if err == nil {
		return nil
	}
	number, path := 0, ""
	for word := range strings.FieldsFuncSeq(err.Error(), func(r rune) bool { return r == ' ' || r == ':' || r == ',' }) {
		path = join(path, word)
		at, known := d.lines[path]
		if !known {
			break
		}
		number = at
	}
	if number == 0 {
		return err
	}
	return fmt.Errorf("line %d: %w", number, err)
}

// syntaxHints explains common mistakes that the decoder reports only as an invalid character.
var syntaxHints = map[rune]string{
	'/': "JSON has no comments", '#': "JSON has no comments", '`': "the text is enclosed in ``` marks: remove them",
	'\'': "strings need double quotes", '“': `“ is a typographic quotation mark: write "`, '”': `” is a typographic quotation mark: write "`,
	'„': `„ is a typographic quotation mark: write "`, '\u00a0': "found a no-break space: use an ordinary space",
	'}': "trailing comma or missing value before }", ']': "trailing comma or missing value before ]",
}

// explain adds the line to a syntax error, and the likely cause if the invalid character reveals
// it.
func explain(text []byte, err error) error {
	var syntax *json.SyntaxError
	if !errors.As(err, &syntax) {
		return err
	}
	char, size := utf8.DecodeLastRune(text[:syntax.Offset]) // Offset points after the character.
	if hint, known := syntaxHints[char]; known && strings.HasPrefix(err.Error(), "invalid character") {
		err = errors.New(hint)
	}
	return fmt.Errorf("line %d: %w", lineAt(text, int(syntax.Offset)-size), err)
}

// walker traverses a JSON text together with the Go type that it is decoded into.
type walker struct {
	text   []byte
	in     *json.Decoder
	fields Fields
	doc    *Document
}

// walk checks the next value against t. A nil type accepts any value.
func (w *walker) walk(path string, t reflect.Type) error {
	start := w.skip(int(w.in.InputOffset()))
	w.doc.lines[path] = lineAt(w.text, start)
	for t != nil && t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	kind := reflect.Invalid
	if t != nil && !reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		kind = t.Kind()
	}
	switch opening := w.text[start]; {
	case opening == '{' && (kind == reflect.Struct || kind == reflect.Map):
		return w.object(path, t)
	case opening == '[' && kind == reflect.Slice:
		return w.array(path, t.Elem())
	}
	var value any = new(json.RawMessage)
	if t != nil {
		value = reflect.New(t).Interface()
	}
	if err := w.in.Decode(value); err != nil {
		return w.valueError(path, err)
	}
	return nil
}

func (w *walker) object(path string, t reflect.Type) error {
	if _, err := w.in.Token(); err != nil {
		return err
	}
	for w.in.More() {
		start := w.skip(int(w.in.InputOffset()))
		name, err := w.in.Token()
		if err != nil {
			return err
		}
		field, known := w.field(t, name.(string))
		if !known && w.fields != AnyField {
			return fmt.Errorf("line %d: %sunknown field %q; valid fields: %s", lineAt(w.text, start), prefix(path), name, strings.Join(slices.Sorted(maps.Keys(fieldsOf(t))), ", "))
		}
		if err := w.walk(join(path, name.(string)), field); err != nil {
			return err
		}
	}
	_, err := w.in.Token()
	return err
}

func (w *walker) array(path string, element reflect.Type) error {
	if _, err := w.in.Token(); err != nil {
		return err
	}
	for i := 0; w.in.More(); i++ {
		if err := w.walk(fmt.Sprintf("%s[%d]", path, i), element); err != nil {
			return err
		}
	}
	_, err := w.in.Token()
	return err
}

// skip returns the offset of the next value, skipping white space and separators.
func (w *walker) skip(at int) int {
	for at < len(w.text)-1 && strings.IndexByte(" \t\r\n,:", w.text[at]) >= 0 {
		at++
	}
	return at
}

func (w *walker) field(t reflect.Type, name string) (reflect.Type, bool) {
	if t.Kind() == reflect.Map {
		return t.Elem(), true
	}
	fields := fieldsOf(t)
	if field, ok := fields[name]; ok || w.fields == ExactFields {
		return field, ok
	}
	for other, field := range fields {
		if strings.EqualFold(other, name) {
			return field, true
		}
	}
	return nil, false
}

// fieldsOf returns the types of a struct's fields by JSON name.
func fieldsOf(t reflect.Type) map[string]reflect.Type {
	fields := make(map[string]reflect.Type, t.NumField())
	for _, field := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch {
		case !field.IsExported() || name == "-" || field.Anonymous && name == "":
		case name == "":
			fields[field.Name] = field.Type
		default:
			fields[name] = field.Type
		}
	}
	return fields
}

// valueError adds the line and the path to an error from decoding one value.
func (w *walker) valueError(path string, err error) error {
	if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		err = fmt.Errorf("expected %s, got %s", expected(mismatch.Type), strings.TrimPrefix(mismatch.Value, "number "))
	}
	return fmt.Errorf("line %d: %s%w", w.doc.lines[path], prefix(path), err)
}

func expected(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "a string"
	case reflect.Float32, reflect.Float64:
		return "a number"
	case reflect.Slice, reflect.Array:
		return "an array"
	case reflect.Struct, reflect.Map:
		return "an object"
	}
	return fmt.Sprintf("a %d-bit integer", t.Bits())
}

func prefix(path string) string {
	if path == "" {
		return ""
	}
	return path + ": "
}

func join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}
