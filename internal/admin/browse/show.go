package browse

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/internal/admin/serde"
)

// Row is a record formatted for display. Long texts are truncated.
type Row struct {
	Partition  int32    `json:"partition"`
	Offset     int64    `json:"offset"`
	TimeMs     int64    `json:"time"` // Unix time, or -1 if there is none
	Key        Text     `json:"key"`
	Value      Text     `json:"value"`
	Headers    []Header `json:"headers,omitempty"`
	HeadersCut bool     `json:"headersCut,omitempty"` // the record has more headers
	// Transaction is set by searches.
	Transaction Outcome `json:"transaction,omitempty"`
}

// Header is a record's header.
type Header struct {
	Name  Text `json:"name"`
	Value Text `json:"value"`
}

// Text is a key, value or header formatted for display.
type Text struct {
	Kind    string `json:"kind"` // null, text, json, hex, or the language of the schema that the data was written with
	Text    string `json:"text"`
	Bytes   int    `json:"bytes"`             // size of the original data
	Cut     bool   `json:"cut,omitempty"`     // Text is truncated
	Schema  int    `json:"schema,omitempty"`  // schema ID
	GUID    string `json:"guid,omitempty"`    // of the schema, if the record names it this way
	Message string `json:"message,omitempty"` // the full name of a Protobuf message
	// Source is JSON as it is stored, if Text is its complete, indented form.
	Source string `json:"source,omitempty"`
	// Problem is the reason why data with a schema ID could not be decoded.
	Problem string `json:"problem,omitempty"`
}

// Decoder converts a key or value that was written with a registered schema to JSON.
type Decoder func(*kgo.Record, serde.Part) (serde.Decoded, error)

// View formats data for display.
type View struct {
	Schemas Decoder // nil if there is no registry
	// Length is the maximum length of a text, in bytes.
	Length int
	// Long selects indented JSON, and a hex dump for binary data. Otherwise texts are formatted for
	// a single line.
	Long bool
}

const (
	// headersMax is the maximum number of headers shown.
	headersMax = 100
	// headerTexts limits the total displayed length of a record's headers, as a multiple of
	// View.Length.
	headerTexts = 8
	// indentedMax is the maximum size of indented JSON, as a multiple of View.Length.
	indentedMax = 16
)

// Row formats a record.
func (v View) Row(r *kgo.Record) *Row {
	row := &Row{Partition: r.Partition, Offset: r.Offset, TimeMs: r.Timestamp.UnixMilli(), Key: v.Part(r, serde.Key), Value: v.Part(r, serde.Value)}
	headers := r.Headers[:min(len(r.Headers), headersMax)]
	row.HeadersCut = len(headers) < len(r.Headers)
	if len(headers) > headerTexts {
		v.Length = v.Length * headerTexts / len(headers)
	}
	for _, h := range headers {
		row.Headers = append(row.Headers, Header{v.Text([]byte(h.Key)), v.header(r, h)})
	}
	return row
}

func (v View) header(r *kgo.Record, h kgo.RecordHeader) Text {
	if id, _, ok := serde.CutSchemaID(h.Value); ok && (h.Key == serde.Key.Header() || h.Key == serde.Value.Header()) {
		return Text{Kind: "schema ID", Text: id.String(), Bytes: len(h.Value)}
	}
	return v.Part(&kgo.Record{Topic: r.Topic, Value: h.Value}, serde.Value)
}

// Part formats the key or the value of a record.
func (v View) Part(r *kgo.Record, part serde.Part) Text {
	decoded, err := v.decode(r, part)
	if err != nil {
		t := v.Text(part.Of(r))
		// Do not report an unknown schema ID as a problem, because binary data often starts with
		// the same bytes as a schema ID by chance.
		if !errors.Is(err, serde.ErrNoSchemaID) && !serde.IsNotFound(err) {
			t.Problem = fmt.Sprintf("%.300s", err)
		}
		return t
	}
	t := Text{Kind: decoded.Language, Bytes: len(part.Of(r)), Schema: decoded.Schema.ID, Message: fmt.Sprintf("%.300s", decoded.Message)}
	if t.Schema == 0 {
		t.GUID = decoded.Schema.String()
	}
	t.Text, t.Cut = v.json(decoded.JSON)
	return t
}

// Text formats data without a schema.
func (v View) Text(data []byte) Text {
	t := Text{Kind: "null", Bytes: len(data)}
	if data == nil {
		return t
	}
	if !isReadable(data) {
		t.Kind = "hex"
		t.Text, t.Cut = v.hex(data)
		return t
	}
	t.Kind = "text"
	if isJSON(data) {
		t.Kind = "json"
		t.Text, t.Cut = v.json(data)
		if v.Long && !t.Cut && len(data) <= v.Length {
			t.Source = string(data)
		}
		return t
	}
	t.Text, t.Cut = v.truncate(data)
	return t
}

func (v View) decode(r *kgo.Record, part serde.Part) (serde.Decoded, error) {
	if v.Schemas == nil {
		return serde.Decoded{}, serde.ErrNoSchemaID
	}
	return v.Schemas(r, part)
}

// searchable returns a key or value as JSON if it has a schema, and otherwise as it is.
func (v View) searchable(r *kgo.Record, part serde.Part) []byte {
	data, _, _ := v.exportable(r, part)
	return data
}

// exportable is like searchable, and also returns the name of a Protobuf message and the schema's ID.
func (v View) exportable(r *kgo.Record, part serde.Part) (data []byte, message, schema string) {
	if decoded, err := v.decode(r, part); err == nil {
		return decoded.JSON, decoded.Message, decoded.Schema.String()
	}
	return part.Of(r), "", ""
}

func (v View) truncate(text []byte) (string, bool) {
	if len(text) <= v.Length {
		return string(text), false
	}
	return strings.ToValidUTF8(string(text[:v.Length]), ""), true
}

// json formats JSON for display, and reports whether it was truncated. It decodes the Unicode
// escapes of printable non-ASCII characters, because some serializers escape all of those.
func (v View) json(text []byte) (string, bool) {
	if v.Long {
		text = Indent(text, indentedMax*v.Length)
	}
	if bytes.Contains(text, []byte(`\u`)) {
		enough := text[:min(len(text), len(`\u0000`)*(v.Length+2))]
		text = unescape(nil, enough, func(r rune) bool { return r >= utf8.RuneSelf && unicode.IsPrint(r) })
	}
	return v.truncate(text)
}

// isReadable reports whether data is UTF-8 without control characters other than white space.
func isReadable(data []byte) bool {
	for _, b := range data {
		if b < ' ' && b != '\n' && b != '\r' && b != '\t' || b == 0x7f {
			return false
		}
	}
	return utf8.Valid(data)
}

// isJSON reports whether text is a JSON object or array. Scalars are shown as plain text.
func isJSON(text []byte) bool {
	trimmed := bytes.TrimLeft(text, " \t\r\n")
	return len(trimmed) > 0 && (trimmed[0] == '{' || trimmed[0] == '[') && json.Valid(text)
}

// The number of characters per byte in a hex line and in a hex dump.
const (
	hexWidth  = 3
	dumpWidth = 5
)

func (v View) hex(data []byte) (text string, cut bool) {
	if v.Long {
		shown := data[:min(len(data), v.Length/dumpWidth)]
		return hex.Dump(shown), len(shown) < len(data)
	}
	shown := data[:min(len(data), v.Length/hexWidth)]
	text = fmt.Sprintf("% x", shown)
	if number, ok := integerOf(data); ok {
		text += " = " + number
	}
	return text, len(shown) < len(data)
}

// integerOf returns binary data of four or eight bytes as a decimal number. Such data was most
// likely written by Java's IntegerSerializer or LongSerializer.
func integerOf(data []byte) (string, bool) {
	switch {
	case len(data) != 4 && len(data) != 8, isReadable(data):
		return "", false
	case len(data) == 4:
		return strconv.Itoa(int(int32(binary.BigEndian.Uint32(data)))), true
	}
	return strconv.FormatInt(int64(binary.BigEndian.Uint64(data)), 10), true
}

// Record reads one record. It returns nil if there is none at the offset.
func (t *Topic) Record(ctx context.Context, partition int32, offset int64) (*kgo.Record, error) {
	wanted := Ranges{partition: {From: offset, To: offset + 1}}
	ends, err := t.offsetsAt(ctx, wanted, latest)
	if err != nil || offset >= ends[partition].offset {
		return nil, err
	}
	var found *kgo.Record
	err = t.read(ctx, wanted, func(b batch) error {
		return b.each(ctx, largeBatch, func(r *kgo.Record, _ Outcome) error {
			found = Detach(r)
			return nil
		}, func(offsets Range) error { return tooLarge(partition, offsets) })
	})
	return found, err
}

// Detach copies the bytes of a record, so that it does not keep its whole batch in memory. It
// returns r.
func Detach(r *kgo.Record) *kgo.Record {
	r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
	for i := range r.Headers {
		r.Headers[i].Value = bytes.Clone(r.Headers[i].Value)
	}
	return r
}
