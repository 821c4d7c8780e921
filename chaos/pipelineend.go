package chaos

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// An End is the source or a target of a Pipeline: where its records are, and how they are identified.
type End struct {
	Topic string `json:"topic"`
	// ID is the field that is equal in an input and its output. The default is KeyField.
	ID    Field  `json:"id,omitempty"`
	Where Filter `json:"where,omitempty"`
	// Match is a regular expression for the bytes of the field ID, in which each byte is a character.
	// If it is set, the ID is its first group, or else the whole match.
	Match string `json:"match,omitempty"`
}

// A Filter selects the records in which every listed field has the given text.
type Filter map[Field]string

// A Field names a part of a record: "key", "value", "header.NAME", or a member of a key or value
// that is a JSON object, such as "value.order.id". An HTTP request also has "url", which is its path
// and query, and "query.NAME".
type Field string

// The parts of a record, with one of which every Field starts.
const (
	KeyField    Field = "key"
	ValueField  Field = "value"
	HeaderField Field = "header"
	URLField    Field = "url"
	QueryField  Field = "query"
)

// Split returns the part of the record, and the name of a header or parameter, or
// the path of the JSON member.
func (f Field) Split() (part Field, path string) {
	name, path, _ := strings.Cut(string(f), ".")
	return Field(name), path
}

func (f Field) check() error {
	part, path := f.Split()
	switch {
	case f == KeyField || f == ValueField || f == URLField:
	case (part == HeaderField || part == QueryField) && path != "":
	case (part == KeyField || part == ValueField) && !slices.Contains(strings.Split(path, "."), ""):
	default:
		return fmt.Errorf("a field must be key, value, header.NAME, a JSON member such as value.order.id, url or query.NAME, got %q", f)
	}
	return nil
}

// IDField returns ID, or its default.
func (e End) IDField() Field { return cmp.Or(e.ID, KeyField) }

// ByKey reports whether the end has all records of its topic, identified by their keys.
func (e End) ByKey() bool { return e.IDField() == KeyField && len(e.Where) == 0 && e.Match == "" }

func (e End) check() error {
	if !topicName().MatchString(e.Topic) {
		return fmt.Errorf("from and to must be topic names, got %q", e.Topic)
	}
	for _, field := range append(slices.Sorted(maps.Keys(e.Where)), e.IDField()) {
		if err := field.check(); err != nil {
			return err
		}
	}
	if strings.ContainsFunc(e.Match, func(c rune) bool { return c > unicode.MaxASCII }) {
		return fmt.Errorf(`match must be ASCII; write other bytes as in '\xff', in single quotes, got %q`, e.Match)
	}
	if _, err := regexp.Compile(e.Match); err != nil {
		return fmt.Errorf("match must be a regular expression: %w", err)
	}
	return nil
}

// String returns the end as it is written in a services file.
func (e End) String() string {
	if e.ByKey() {
		return yamlScalar(e.Topic)
	}
	text := "{topic: " + yamlScalar(e.Topic)
	if e.IDField() != KeyField {
		text += ", id: " + yamlScalar(string(e.ID))
	}
	if e.Match != "" {
		text += ", match: " + yamlScalar(e.Match)
	}
	if len(e.Where) > 0 {
		var conditions []string
		for _, field := range slices.Sorted(maps.Keys(e.Where)) {
			conditions = append(conditions, yamlScalar(string(field))+": "+yamlScalar(e.Where[field]))
		}
		text += ", where: {" + strings.Join(conditions, ", ") + "}"
	}
	return text + "}"
}

// yamlScalar quotes text unless YAML reads it literally. YAML has the escape sequences of Go.
func yamlScalar(text string) string {
	if topicName().MatchString(text) && text[0] != '-' && !strings.EqualFold(text, "null") {
		return text
	}
	return strconv.Quote(text)
}
