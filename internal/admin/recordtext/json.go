package recordtext

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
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
// headers, key, value and the messages, and ignores the other fields.
type jsonRecord struct {
	Topic         string          `json:"topic"`
	Partition     *int32          `json:"partition"`
	Offset        int64           `json:"offset"`
	LeaderEpoch   int32           `json:"leader_epoch"`
	Timestamp     json.RawMessage `json:"timestamp"`
	TimestampType string          `json:"timestamp_type"`
	Headers       []header        `json:"headers"`
	Key           data            `json:"key"`
	Value         data            `json:"value"`
	Messages
	// Error is the reason why an export of the console lacks this record.
	Error string `json:"error,omitempty"`
}

// Messages names the Protobuf messages from which a record's key and value were decoded. Their JSON
// alone may fit several messages of a schema.
type Messages struct {
	KeyMessage   string `json:"key_message,omitempty"`
	ValueMessage string `json:"value_message,omitempty"`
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

// UnmarshalJSON implements json.Unmarshaler.
func (d *data) UnmarshalJSON(text []byte) error {
	var value *string
	if json.Unmarshal(text, &value) == nil {
		if *d = nil; value != nil {
			*d = []byte(*value)
		}
		return nil
	}
	var binary encoded
	if err := decodeStrict(text, &binary); err != nil || binary.Base64 == nil {
		return errors.New(`a key or value must be a string, {"base64": "…"} or null`)
	}
	*d = binary.Base64
	return nil
}

// AppendJSON appends a record to text as one line of JSON. [FromJSON] restores its key, value and
// headers byte for byte. messages is set if the record was decoded with Protobuf schemas.
func AppendJSON(text []byte, r *kgo.Record, messages Messages) []byte {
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
	if messages.KeyMessage != "" {
		text = appendData(append(text, `,"key_message":`...), []byte(messages.KeyMessage))
	}
	if messages.ValueMessage != "" {
		text = appendData(append(text, `,"value_message":`...), []byte(messages.ValueMessage))
	}
	return append(text, "}\n"...)
}

// PartitionOf returns the partition of a JSON record, or AnyPartition if it has none or is invalid.
func PartitionOf(line []byte) int32 {
	o := struct{ Partition int32 }{AnyPartition}
	if json.Unmarshal(line, &o) != nil {
		return AnyPartition
	}
	return o.Partition
}

// FromJSON parses a record from a JSON object. All fields are optional, and the topic and offset
// are ignored. readTime parses a timestamp that a person or a script has written.
func FromJSON(line []byte, readTime func(string) (time.Time, error)) (*kgo.Record, Messages, error) {
	if !utf8.Valid(line) { // the decoder would replace the bytes
		return nil, Messages{}, errors.New(`the text is not UTF-8: convert the file, or write binary data as {"base64": "…"}`)
	}
	var o jsonRecord
	if err := decodeStrict(line, &o); err != nil {
		return nil, Messages{}, err
	}
	if o.Error != "" {
		return nil, Messages{}, fmt.Errorf("the export lacks the record at offset %d: %s", o.Offset, o.Error)
	}
	record := &kgo.Record{Partition: AnyPartition, Key: o.Key, Value: o.Value}
	if o.Partition != nil {
		record.Partition = *o.Partition
	}
	var err error
	if record.Timestamp, err = o.time(readTime); err != nil {
		return nil, Messages{}, fmt.Errorf("timestamp %w", err)
	}
	for _, h := range o.Headers {
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: string(h.Key), Value: h.Value})
	}
	return record, o.Messages, nil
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

// decodeStrict decodes exactly one JSON value and rejects unknown fields.
func decodeStrict(text []byte, value any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(value); err != nil {
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return errors.New("expected a complete JSON object")
		}
		return fmt.Errorf("invalid JSON record: %w", err)
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return errors.New("expected only one JSON object")
	}
	return nil
}
