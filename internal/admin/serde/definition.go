package serde

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"odradek/internal/registry/schema/ordered"
)

// NewDefinition returns the definition of a schema's text. language is avro, protobuf or json in
// any letter case. If it is empty, it is guessed from the text.
func NewDefinition(language, text string) (Definition, error) {
	d := Definition{Type: cmp.Or(strings.ToUpper(language), GuessLanguage(text)), Schema: text}
	switch {
	case !slices.Contains([]string{"AVRO", "PROTOBUF", "JSON"}, d.Type):
		return d, fmt.Errorf("the schema's type must be avro, protobuf or json, got %q", language)
	case strings.TrimSpace(text) == "":
		// A registry would substitute the subject's latest version, and report success.
		return d, errors.New("the schema is empty")
	}
	return d, nil
}

// Indented returns the schema's text for people to read: registries store JSON on a single line.
func (d Definition) Indented() string {
	text := strings.TrimSpace(d.Schema)
	var indented bytes.Buffer
	if json.Indent(&indented, []byte(text), "", "  ") == nil {
		text = indented.String()
	}
	return text + "\n"
}

// GuessLanguage returns the schema language of a text: PROTOBUF, JSON or AVRO. It prefers Avro for
// texts such as {"type":"string"}, which are valid in both Avro and JSON Schema.
func GuessLanguage(text string) string {
	text = strings.TrimSpace(ordered.WithoutComments(text))
	if strings.IndexAny(text, `{["`) != 0 {
		return "PROTOBUF"
	}
	var members map[string]any
	_ = json.Unmarshal([]byte(text), &members) // The registry reports a syntax error.
	if members["$schema"] != nil || members["type"] == "object" || members != nil && members["type"] == nil {
		return "JSON"
	}
	return "AVRO"
}
