package serde

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"
)

const (
	// depthMax is the maximum nesting depth of Avro and JSON data.
	depthMax = 500
	// Estimated memory of parsed JSON: per object or array, and per other value.
	containerBytes = 400
	scalarBytes    = 64
)

// checkSyntax returns an error unless text is one JSON value.
func checkSyntax(text []byte) error {
	if json.Valid(text) {
		return nil
	}
	return fmt.Errorf("invalid JSON: %w", json.Unmarshal(text, new(json.RawMessage)))
}

// measure returns the nesting depth of valid JSON, and the estimated memory for parsing it.
func measure(text []byte) (depth int, memory int64) {
	level, inString := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case inString:
		case c == '{' || c == '[':
			level++
			depth, memory = max(depth, level), memory+containerBytes
		case c == '}' || c == ']':
			level--
		case c == ',':
			memory += scalarBytes
		}
	}
	return depth, memory + int64(len(text))
}

// checkParseCost returns an error unless text is JSON that can be parsed within limit.
func checkParseCost(text []byte, limit int) error {
	if !utf8.Valid(text) {
		return errors.New("invalid JSON: the text is not UTF-8")
	}
	if err := checkSyntax(text); err != nil {
		return err
	}
	switch depth, memory := measure(text); {
	case depth > depthMax:
		return tooDeep(depthMax)
	case memory > int64(limit):
		return overBudget(limit)
	}
	return nil
}

// parseJSON parses a value, and keeps its numbers as json.Number.
func parseJSON(text []byte) (value any, err error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	err = decoder.Decode(&value)
	return value, err
}

// appendRune appends a character of a JSON string.
func appendRune(to []byte, r rune) []byte {
	const digits = "0123456789abcdef"
	switch {
	case r == '"' || r == '\\':
		return append(to, '\\', byte(r))
	case r == '\n':
		return append(to, `\n`...)
	case r == '\r':
		return append(to, `\r`...)
	case r == '\t':
		return append(to, `\t`...)
	case r < ' ' || r >= 0x7f && r < 0xa0:
		return append(to, '\\', 'u', '0', '0', digits[r>>4], digits[r&15])
	}
	return utf8.AppendRune(to, r)
}
