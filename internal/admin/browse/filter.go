package browse

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/text/unicode/norm"

	"odradek/internal/admin/serde"
)

// Filter selects records that contain a text, or whose JSON has a field with a given value. The
// zero Filter selects all records.
type Filter struct {
	// In is the part to search: key, value, headers, or all if it is empty. Field searches cover
	// only keys and values.
	In string `json:"in"`
	// Text is the text to search for in the decoded data. The match ignores letter case and Unicode
	// normalization form.
	Text string `json:"text"`
	// Field is a path such as customer.address.city, items[0].sku or ["a.b"]. Equals is its
	// required value, as text, with or without its surrounding space.
	Field  string `json:"field"`
	Equals string `json:"equals"`
}

const (
	// filterBytesMax is the size of the longest search term.
	filterBytesMax = 64 << 10
	// foldBytesMax is how many bytes are case-folded and normalized at a time. It bounds memory,
	// because normalization can make a text eleven times longer.
	foldBytesMax = 64 << 10
)

// All reports whether the filter selects all records.
func (f Filter) All() bool { return f.Text == "" && f.Field == "" }

// Matcher returns a function that reports whether a record matches. The function is not safe for
// concurrent use.
func (f Filter) Matcher(v View) (func(*kgo.Record) bool, error) {
	switch f.In {
	case "", "key", "value", "headers":
	default:
		return nil, fmt.Errorf("in must be key, value or headers, got %q", f.In)
	}
	if len(f.Text) > filterBytesMax || len(f.Field) > filterBytesMax || len(f.Equals) > filterBytesMax {
		return nil, fmt.Errorf("a search term must not be longer than %d bytes", filterBytesMax)
	}
	if f.Field == "" {
		m := &textMatcher{view: v, wanted: fold(nil, []byte(f.Text)), in: f.In}
		return m.matches, nil
	}
	if f.In == "headers" {
		return nil, errors.New("headers have no fields: search them for text instead")
	}
	path, err := parsePath(f.Field)
	if err != nil {
		return nil, err
	}
	m := fieldMatcher{view: v, path: path, equals: f.Equals, in: f.In}
	return m.matches, nil
}

// Equals reports whether a key or value is exactly text: as it is stored, as an integer, or decoded
// with its schema. Null equals no text.
func (v View) Equals(r *kgo.Record, part serde.Part, text string) bool {
	data := part.Of(r)
	if number, ok := integerOf(data); ok && number == text || data != nil && string(data) == text {
		return true
	}
	decoded, err := v.decode(r, part)
	if err != nil {
		return false
	}
	var unquoted *string
	if json.Unmarshal(decoded.JSON, &unquoted) == nil && unquoted != nil && *unquoted == text {
		return true
	}
	var have, want bytes.Buffer
	return json.Compact(&have, decoded.JSON) == nil && json.Compact(&want, []byte(text)) == nil && bytes.Equal(have.Bytes(), want.Bytes())
}

type textMatcher struct {
	view   View
	wanted []byte // folded
	in     string
	// Buffers that are reused between records.
	folded, unescaped []byte
}

func (m *textMatcher) matches(r *kgo.Record) bool {
	in := func(part string) bool { return m.in == "" || m.in == part }
	if in("value") && m.occursIn(m.view.searchable(r, serde.Value)) || in("key") && m.occursIn(m.view.searchable(r, serde.Key)) {
		return true
	}
	if !in("headers") {
		return false
	}
	for _, h := range r.Headers {
		if m.occursIn([]byte(h.Key)) || m.occursIn(m.view.searchable(&kgo.Record{Topic: r.Topic, Value: h.Value}, serde.Value)) {
			return true
		}
	}
	return false
}

// occursIn reports whether the search text occurs in data, either as it is or with JSON escapes
// decoded. data need not be valid JSON, because log lines often contain embedded JSON.
func (m *textMatcher) occursIn(data []byte) bool {
	if m.contains(data) {
		return true
	}
	if number, ok := integerOf(data); ok {
		return m.contains([]byte(number))
	}
	if bytes.IndexByte(data, '\\') < 0 {
		return false
	}
	unescaped := unescape(slices.Grow(m.unescaped[:0], len(data)), data, func(rune) bool { return true })
	if len(data) <= smallBatchMax {
		m.unescaped = unescaped
	}
	return m.contains(unescaped)
}

func (m *textMatcher) contains(text []byte) bool {
	for m.folded = m.folded[:0]; ; {
		n := len(text)
		if n > foldBytesMax {
			if n = norm.NFKC.LastBoundary(text[:foldBytesMax]); n <= 0 {
				n = foldBytesMax
			}
		}
		m.folded, text = fold(m.folded, text[:n]), text[n:]
		if found := bytes.Contains(m.folded, m.wanted); found || len(text) == 0 {
			return found
		}
		// Keep the end of this chunk, because a match may span two chunks.
		m.folded = append(m.folded[:0], m.folded[max(len(m.folded)-len(m.wanted), 0):]...)
	}
}

// step is an element of a path: a field name or, if name is empty, an array index. Index -1 matches
// every element.
type step struct {
	name  string
	index int
}

// parsePath parses a field path. A leading $ is allowed, as in JSONPath.
func parsePath(text string) (path []step, err error) {
	invalid := fmt.Errorf(`the field must be a path such as customer.city, items[0].sku or ["a.b"], got %q`, text)
	rest := strings.TrimPrefix(strings.TrimSpace(text), "$")
	for rest != "" {
		if rest[0] != '[' {
			rest = strings.TrimPrefix(rest, ".")
			end := strings.IndexAny(rest, ".[")
			if end < 0 {
				end = len(rest)
			}
			if end == 0 {
				return nil, invalid
			}
			path, rest = append(path, step{name: rest[:end]}), rest[end:]
			continue
		}
		if quoted, err := strconv.QuotedPrefix(rest[1:]); err == nil && strings.HasPrefix(rest[1+len(quoted):], "]") {
			name, err := strconv.Unquote(quoted)
			if err != nil || name == "" {
				return nil, invalid
			}
			path, rest = append(path, step{name: name}), rest[len(quoted)+2:]
			continue
		}
		inside, after, closed := strings.Cut(rest[1:], "]")
		index, err := strconv.Atoi(inside)
		if inside == "*" {
			index, err = -1, nil
		}
		if !closed || err != nil || index < -1 {
			return nil, invalid
		}
		path, rest = append(path, step{index: index}), after
	}
	if len(path) == 0 {
		return nil, invalid
	}
	return path, nil
}

type fieldMatcher struct {
	view   View
	path   []step
	equals string
	in     string
}

func (m *fieldMatcher) matches(r *kgo.Record) bool {
	return m.in != "key" && m.has(m.view.searchable(r, serde.Value)) || m.in != "value" && m.has(m.view.searchable(r, serde.Key))
}

func (m *fieldMatcher) has(data []byte) bool {
	// json.Valid also limits the depth, which the token stream does not.
	if data = bytes.TrimPrefix(data, []byte("\ufeff")); !m.mayHave(data) || !json.Valid(data) {
		return false
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	return m.matchesPath(decoder, m.path)
}

// mayHave is a fast check that avoids parsing most records. It returns false if data can't contain
// the field, because the path's last name does not occur in it. It always returns true if data has
// escapes or the name is not ASCII, because the name could then be spelled with different bytes.
func (m *fieldMatcher) mayHave(data []byte) bool {
	last := m.path[len(m.path)-1].name
	return bytes.Contains(data, []byte(last)) || bytes.Contains(data, []byte(`\`)) || utf8.RuneCountInString(last) < len(last)
}

// ignored skips a JSON value without building it.
type ignored struct{}

// UnmarshalJSON implements json.Unmarshaler.
func (*ignored) UnmarshalJSON([]byte) error { return nil }

// matchesPath reports whether the field at path, within the decoder's next value, equals m.equals.
// If not, it consumes that whole value. The JSON must be valid. If a name in the path meets an
// array, the name is applied to each element. If the path ends at an array, any element may match.
// The JSON is streamed, because a parsed value can take fifty times the memory of its text.
func (m *fieldMatcher) matchesPath(d *json.Decoder, path []step) bool {
	token, err := d.Token()
	if _, nested := token.(json.Delim); err != nil || !nested {
		return err == nil && len(path) == 0 && (equalsText(token, m.equals) || equalsText(token, strings.TrimSpace(m.equals)))
	}
	for i := 0; d.More(); i++ {
		rest, follow := path, len(path) > 0 || token == json.Delim('[')
		if token == json.Delim('{') {
			key, _ := d.Token() // The JSON is valid.
			name, _ := key.(string)
			if follow = follow && path[0].name != "" && sameText(name, path[0].name); follow {
				rest = path[1:]
			}
		} else if len(path) > 0 && path[0].name == "" {
			rest, follow = path[1:], path[0].index < 0 || path[0].index == i
		}
		if follow && m.matchesPath(d, rest) {
			return true
		}
		if !follow && d.Decode(&ignored{}) != nil {
			return false
		}
	}
	_, _ = d.Token() // the closing bracket
	return false
}

// equalsText compares a JSON value with the text that the user entered.
func equalsText(value any, text string) bool {
	switch v := value.(type) {
	case string:
		return sameText(v, text)
	case json.Number:
		if v.String() == text {
			return true
		}
		// This covers the range of a float64. Larger numbers would be slow to compare.
		const exponentMax = 400
		if len(text) > exponentMax || len(v) > exponentMax {
			return false
		}
		have, err := strconv.ParseFloat(v.String(), 64)
		want, wantErr := strconv.ParseFloat(text, 64)
		if err != nil || wantErr != nil || have != want {
			return false
		}
		exact, ok := new(big.Rat).SetString(v.String())
		other, otherOK := new(big.Rat).SetString(text)
		return ok && otherOK && exact.Cmp(other) == 0
	case bool:
		return strconv.FormatBool(v) == text
	case nil:
		return text == "null"
	}
	return false
}
