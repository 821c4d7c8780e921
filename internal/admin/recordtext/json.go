package recordtext

import (
	"cmp"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
)

// jsonRecord is the JSON form of a record, as [FromJSON] reads it. It uses partition, timestamp,
// headers, key, value and the decoding, and ignores the other fields.
type jsonRecord struct {
	Topic         string         `json:"topic"`
	Partition     *int32         `json:"partition"`
	Offset        int64          `json:"offset"`
	LeaderEpoch   int32          `json:"leader_epoch"`
	Timestamp     jsontext.Value `json:"timestamp"`
	TimestampType string         `json:"timestamp_type"`
	Headers       []header       `json:"headers"`
	Key           data           `json:"key"`
	Value         data           `json:"value"`
	Decoding
	// Error is the reason why an export of the console lacks this record.
	Error string `json:"error,omitempty"`
}

// Decoding describes how a record's key and value were decoded. It has the IDs of their schemas, and the
// names of Protobuf messages, because their JSON alone may fit several messages of a schema.
type Decoding struct {
	KeyMessage   string `json:"key_message,omitempty"`
	ValueMessage string `json:"value_message,omitempty"`
	KeySchema    string `json:"key_schema,omitempty"`
	ValueSchema  string `json:"value_schema,omitempty"`
}

type header struct {
	Key   data `json:"key"`
	Value data `json:"value"`
}

// data is a key or value in JSON: a string, {"base64": …} if it is not UTF-8, or null.
type data []byte

type encoded struct {
	Base64 []byte `json:"base64"`
}

// appendData appends the JSON of a key or value.
func appendData(text, d []byte) []byte {
	if d == nil {
		return append(text, "null"...)
	}
	if quoted, err := jsontext.AppendQuote(text, d); err == nil {
		return quoted
	}
	return append(base64.StdEncoding.AppendEncode(append(text, `{"base64":"`...), d), `"}`...)
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (d *data) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	value, err := decoder.ReadValue()
	if err != nil {
		return err
	}
	var binary encoded
	switch {
	case value.Kind() == 'n':
		*d = nil
	case value.Kind() == '"':
		*d, err = jsontext.AppendUnquote(make([]byte, 0, len(value)), value)
	case json.Unmarshal(value, &binary, readOptions) == nil && binary.Base64 != nil:
		*d = binary.Base64
	default:
		err = errors.New(`a key or value must be a string, {"base64": "…"} or null`)
	}
	return err
}

// readOptions rejects misspelled fields, but not another letter case.
var readOptions = json.JoinOptions(json.RejectUnknownMembers(true), json.MatchCaseInsensitiveNames(true))

// AppendJSON appends a record to text as one line of JSON. [FromJSON] restores its key, value and
// headers byte for byte.
func AppendJSON(text []byte, r *kgo.Record, d Decoding) []byte {
	text = appendData(append(text, `{"topic":`...), []byte(r.Topic))
	text = strconv.AppendInt(append(text, `,"partition":`...), int64(r.Partition), 10)
	text = strconv.AppendInt(append(text, `,"offset":`...), r.Offset, 10)
	text = strconv.AppendInt(append(text, `,"leader_epoch":`...), int64(r.LeaderEpoch), 10)
	timestampType := timestampTypes[r.Attrs.TimestampType()]
	if text = append(text, `,"timestamp":`...); timestampType == "" {
		text = append(text, "null"...)
	} else {
		text = strconv.AppendInt(text, r.Timestamp.UnixMilli(), 10)
	}
	text = append(append(append(text, `,"timestamp_type":"`...), timestampType...), `","headers":[`...)
	for i, h := range r.Headers {
		if i > 0 {
			text = append(text, ',')
		}
		text = appendData(append(text, `{"key":`...), []byte(h.Key))
		text = append(appendData(append(text, `,"value":`...), h.Value), '}')
	}
	text = appendData(append(text, `],"key":`...), r.Key)
	text = appendData(append(text, `,"value":`...), r.Value)
	for _, field := range [...][2]string{
		{`,"key_message":`, d.KeyMessage}, {`,"value_message":`, d.ValueMessage}, {`,"key_schema":`, d.KeySchema}, {`,"value_schema":`, d.ValueSchema},
	} {
		if field[1] != "" {
			text = appendData(append(text, field[0]...), []byte(field[1]))
		}
	}
	return append(text, "}\n"...)
}

// PartitionOf returns the partition of a JSON record, or AnyPartition if it has none or is invalid.
func PartitionOf(line []byte) int32 {
	o := struct{ Partition int32 }{AnyPartition}
	if json.Unmarshal(line, &o, json.MatchCaseInsensitiveNames(true)) != nil {
		return AnyPartition
	}
	return o.Partition
}

// withoutGoTypes names the field in a decoding error, instead of the Go type that it didn't fit.
func withoutGoTypes(err error) error {
	semantic, ok := errors.AsType[*json.SemanticError](err)
	if !ok {
		return err
	}
	if semantic.JSONPointer == "" {
		return errors.New("expected one JSON object on each line")
	}
	return fmt.Errorf("%w (at %s)", cmp.Or(semantic.Err, errors.New("unexpected type")), semantic.JSONPointer)
}

// FromJSON parses a record from a JSON object. All fields are optional, and the topic and offset
// are ignored. readTime parses a timestamp that a person or a script has written.
func FromJSON(line []byte, readTime func(string) (time.Time, error)) (*kgo.Record, Decoding, error) {
	var o jsonRecord
	switch err := json.Unmarshal(line, &o, readOptions); {
	case err == nil:
	case !utf8.Valid(line):
		return nil, Decoding{}, errors.New(`the text is not UTF-8: convert the file, or write binary data as {"base64": "…"}`)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return nil, Decoding{}, errors.New("expected a complete JSON object")
	default:
		return nil, Decoding{}, fmt.Errorf("invalid JSON record: %w", withoutGoTypes(err))
	}
	if o.Error != "" {
		return nil, Decoding{}, fmt.Errorf("the export lacks the record at offset %d: %s", o.Offset, o.Error)
	}
	record := &kgo.Record{Partition: AnyPartition, Key: o.Key, Value: o.Value}
	if o.Partition != nil {
		record.Partition = *o.Partition
	}
	var err error
	if record.Timestamp, err = o.time(readTime); err != nil {
		return nil, Decoding{}, fmt.Errorf("timestamp %w", err)
	}
	for _, h := range o.Headers {
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: string(h.Key), Value: h.Value})
	}
	return record, o.Decoding, nil
}

// unixSecondsMin is the lowest number that can be a Unix time in seconds: March 1973.
const unixSecondsMin = 100_000_000

// time returns the record's timestamp, or the zero time. That of an exported record, which has a type, is
// always in milliseconds, so that a copy is exact.
func (o *jsonRecord) time(readTime func(string) (time.Time, error)) (time.Time, error) {
	text := string(o.Timestamp)
	if text == "" || text == "null" {
		return time.Time{}, nil
	}
	if ms, err := strconv.ParseInt(text, 10, 64); err == nil && (o.TimestampType != "" || ms < unixSecondsMin) {
		return time.UnixMilli(ms), nil
	}
	return readTime(strings.Trim(text, `"`))
}
