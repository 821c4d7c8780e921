// Package recordtext converts between records and text, in the formats of Kafka's console tools and
// in a lossless JSON format.
package recordtext

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// AnyPartition is the partition of records that don't name one.
const AnyPartition = -1

// A Reader parses lines into records, as Kafka's LineMessageReader does.
type Reader struct {
	parseKey, parseHeaders, ignoreErrors             bool
	keySeparator, headersDelimiter                   []byte
	headersSeparator, headerKeySeparator, nullMarker []byte
}

// propertySet looks up properties and tracks which were read, so that unknown keys can be reported.
type propertySet struct{ values, unread, notBoolean map[string]string }

func newPropertySet(properties map[string]string) propertySet {
	return propertySet{properties, maps.Clone(properties), map[string]string{}}
}

func (t propertySet) text(key, defaultValue string) []byte {
	delete(t.unread, key)
	if value, set := t.values[key]; set {
		return []byte(value)
	}
	return []byte(defaultValue)
}

func (t propertySet) flag(key string, defaultValue bool) bool {
	value := strings.ToLower(strings.TrimSpace(string(t.text(key, strconv.FormatBool(defaultValue)))))
	if value != "true" && value != "false" {
		t.notBoolean[key] = value
	}
	return value == "true"
}

// check returns an error for an unknown key or an invalid flag.
func (t propertySet) check() error {
	if keys := slices.Sorted(maps.Keys(t.notBoolean)); len(keys) > 0 {
		return fmt.Errorf("%s must be true or false, got %q", keys[0], t.notBoolean[keys[0]])
	}
	if len(t.unread) == 0 {
		return nil
	}
	return fmt.Errorf("unknown property %q", slices.Min(slices.Collect(maps.Keys(t.unread))))
}

// NewReader returns a Reader configured with Kafka's properties: parse.key, key.separator,
// parse.headers, headers.delimiter, headers.separator, headers.key.separator, null.marker and
// ignore.error. An error names the invalid property.
func NewReader(properties map[string]string) (*Reader, error) {
	t := newPropertySet(properties)
	r := &Reader{
		parseKey: t.flag("parse.key", false), parseHeaders: t.flag("parse.headers", false), ignoreErrors: t.flag("ignore.error", false),
		keySeparator: t.text("key.separator", "\t"), headersDelimiter: t.text("headers.delimiter", "\t"),
		headersSeparator: t.text("headers.separator", ","), headerKeySeparator: t.text("headers.key.separator", ":"),
	}
	if _, set := properties["null.marker"]; set {
		r.nullMarker = t.text("null.marker", "")
	}
	for key, separator := range map[string][]byte{"key.separator": r.keySeparator, "headers.delimiter": r.headersDelimiter, "headers.separator": r.headersSeparator, "headers.key.separator": r.headerKeySeparator} {
		if len(separator) == 0 {
			return nil, fmt.Errorf("%s must not be empty", key)
		}
		if r.isNull(separator) {
			return nil, fmt.Errorf("null.marker and %s must differ", key)
		}
	}
	if bytes.Equal(r.headersDelimiter, r.headersSeparator) || bytes.Equal(r.headersDelimiter, r.headerKeySeparator) || bytes.Equal(r.headersSeparator, r.headerKeySeparator) {
		return nil, errors.New("headers.delimiter, headers.separator and headers.key.separator must differ")
	}
	// Without these checks, keys and headers would silently become a part of the value.
	for _, pair := range [][2]string{{"key.separator", "parse.key"}, {"headers.delimiter", "parse.headers"}, {"headers.separator", "parse.headers"}, {"headers.key.separator", "parse.headers"}} {
		if properties[pair[0]] != "" && properties[pair[1]] == "" {
			return nil, fmt.Errorf("%s needs %s=true", pair[0], pair[1])
		}
	}
	return r, t.check()
}

// ParsesKey reports whether lines contain a key.
func (r *Reader) ParsesKey() bool { return r.parseKey }

// Record parses a line without its terminator. The record shares memory with line.
func (r *Reader) Record(line []byte) (*kgo.Record, error) {
	record := &kgo.Record{Partition: AnyPartition}
	if r.parseHeaders {
		headers, rest, err := r.cut(line, r.headersDelimiter, "headers delimiter")
		if err != nil {
			return nil, err
		}
		if record.Headers, err = r.headers(headers); err != nil {
			return nil, err
		}
		line = rest
	}
	if r.parseKey {
		key, rest, err := r.cut(line, r.keySeparator, "key separator")
		if err != nil {
			return nil, err
		}
		record.Key, line = r.orNull(key), rest
	}
	record.Value = r.orNull(line)
	return record, nil
}

// cut splits text at the first separator. If there is none and errors are ignored, all of text is
// returned as after.
func (r *Reader) cut(text, separator []byte, name string) (before, after []byte, err error) {
	before, after, found := bytes.Cut(text, separator)
	switch {
	case found:
		return before, after, nil
	case r.ignoreErrors:
		return nil, text, nil
	}
	return nil, nil, fmt.Errorf("missing %s %q", name, separator)
}

func (r *Reader) headers(text []byte) (headers []kgo.RecordHeader, err error) {
	if len(text) == 0 || r.isNull(text) {
		return nil, nil
	}
	for pair := range bytes.SplitSeq(text, r.headersSeparator) {
		key, value, found := bytes.Cut(pair, r.headerKeySeparator)
		switch {
		case !found && !r.ignoreErrors:
			return nil, fmt.Errorf("missing separator %q in the header %q", r.headerKeySeparator, pair)
		case !found:
			value = nil
		case r.isNull(key):
			return nil, errors.New("a header key must not equal null.marker")
		}
		headers = append(headers, kgo.RecordHeader{Key: string(key), Value: r.orNull(value)})
	}
	return headers, nil
}

func (r *Reader) isNull(text []byte) bool {
	return r.nullMarker != nil && bytes.Equal(text, r.nullMarker)
}

func (r *Reader) orNull(text []byte) []byte {
	if r.isNull(text) {
		return nil
	}
	return text
}
