package textfile

import (
	"bytes"
	"cmp"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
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

// A Document is a parsed JSON file.
type Document struct{ text []byte }

// ParseJSON decodes the content of a JSON file into value. An error names the line, the field and
// the expected type.
func ParseJSON(content []byte, value any, fields Fields) (*Document, error) {
	text, err := Decode(content)
	if err != nil {
		return nil, err
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, errors.New("the file is empty")
	}
	// The program writes these files with encoding/json, so values have that package's formats.
	err = json.Unmarshal(text, value, jsonv1.DefaultOptionsV1(),
		jsonv1.ReportErrorsWithLegacySemantics(false), jsontext.AllowInvalidUTF8(false),
		json.RejectUnknownMembers(fields != AnyField), json.MatchCaseInsensitiveNames(fields != ExactFields))
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return nil, fmt.Errorf("line %d: %w", lineAt(text, syntax.ByteOffset), syntaxCause(text, syntax))
	}
	if semantic, ok := errors.AsType[*json.SemanticError](err); ok {
		return nil, fmt.Errorf("line %d: %w", lineAt(text, semantic.ByteOffset), valueCause(semantic))
	}
	return &Document{text}, err
}

// Locate adds the line number to an error that starts with the path of a field, such as "topics[2]:
// partitions 0: …".
func (d *Document) Locate(err error) error {
	if err == nil {
		return nil
	}
	offsets := map[string]int64{}
	in := jsontext.NewDecoder(bytes.NewReader(d.text), jsontext.AllowDuplicateNames(true))
	for _, end := in.ReadToken(); end == nil; _, end = in.ReadToken() {
		if path := pathOf(in.StackPointer()); offsets[path] == 0 {
			offsets[path] = in.InputOffset()
		}
	}
	offset, path := int64(0), ""
	for word := range strings.FieldsFuncSeq(err.Error(), func(r rune) bool { return r == ' ' || r == ':' || r == ',' }) {
		path = strings.TrimPrefix(path+"."+word, ".")
		if offsets[path] == 0 {
			break
		}
		offset = offsets[path]
	}
	if offset == 0 {
		return err
	}
	return fmt.Errorf("line %d: %w", lineAt(d.text, offset), err)
}

// syntaxHints explains common mistakes that the decoder reports only as an invalid character.
var syntaxHints = map[rune]string{
	'/': "JSON has no comments", '#': "JSON has no comments", '`': "the text is enclosed in ``` marks: remove them",
	'\'': "strings need double quotes", '“': `“ is a typographic quotation mark: write "`, '”': `” is a typographic quotation mark: write "`,
	'„': `„ is a typographic quotation mark: write "`, '\u00a0': "found a no-break space: use an ordinary space",
	',': "trailing comma or missing value",
}

// syntaxCause returns the likely cause of a syntax error if the invalid character reveals it.
func syntaxCause(text []byte, err *jsontext.SyntacticError) error {
	char, size := utf8.DecodeRune(text[min(err.ByteOffset, int64(len(text))):])
	if char == utf8.RuneError && size == 1 {
		return ErrCodePage
	}
	if hint, known := syntaxHints[char]; known {
		return errors.New(hint)
	}
	return err.Err
}

// valueCause describes a value that does not fit its field, without the names of Go types.
func valueCause(err *json.SemanticError) error {
	field, cause := err.JSONPointer, err.Err
	switch {
	case cause == json.ErrUnknownName:
		field, cause = field.Parent(), fmt.Errorf("unknown field %q; valid fields: %s", field.LastToken(), fieldNames(err.GoType))
	case cause == strconv.ErrSyntax, cause == strconv.ErrRange:
		cause = fmt.Errorf("expected %s, got %s", expected(err.GoType), err.JSONValue)
	case cause == nil:
		cause = fmt.Errorf("expected %s, got %s", expected(err.GoType), kindNames[err.JSONKind])
	}
	if field == "" {
		return cause
	}
	return fmt.Errorf("%s: %w", pathOf(field), cause)
}

// fieldNames lists the JSON names of a struct's fields.
func fieldNames(t reflect.Type) string {
	var names []string
	for _, field := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if field.IsExported() && name != "-" && (name != "" || !field.Anonymous) {
			names = append(names, cmp.Or(name, field.Name))
		}
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

var kindNames = map[jsontext.Kind]string{'n': "null", 'f': "bool", 't': "bool", '"': "string", '0': "number", '{': "object", '[': "array"}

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

// pathOf formats the pointer /topics/2/name as topics[2].name.
func pathOf(field jsontext.Pointer) string {
	var path strings.Builder
	for token := range field.Tokens() {
		if _, err := strconv.ParseUint(token, 10, 64); err == nil {
			path.WriteString("[" + token + "]")
		} else {
			path.WriteString("." + token)
		}
	}
	return strings.TrimPrefix(path.String(), ".")
}
