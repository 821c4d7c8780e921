package recordtext

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
)

// jsonRecord is the JSON form of a record. [FromJSON] uses partition, timestamp, headers, key,
// value and the messages, and ignores the other fields.
type jsonRecord struct {
	Topic         string   `json:"topic"`
	Partition     *int32   `json:"partition"`
	Offset        int64    `json:"offset"`
	LeaderEpoch   int32    `json:"leader_epoch"`
	Timestamp     *int64   `json:"timestamp"` // milliseconds since 1970
	TimestampType string   `json:"timestamp_type"`
	Headers       []header `json:"headers"`
	Key           data     `json:"key"`
	Value         data     `json:"value"`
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

// MarshalJSON implements json.Marshaler.
func (d data) MarshalJSON() ([]byte, error) {
	switch {
	case d == nil:
		return []byte("null"), nil
	case !utf8.Valid(d):
		return json.Marshal(encoded{d})
	}
	return marshalUnescaped(string(d))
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

// marshalUnescaped encodes a value as JSON without escaping <, > and &.
func marshalUnescaped(value any) ([]byte, error) {
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return bytes.TrimSuffix(out.Bytes(), []byte("\n")), err
}

// AppendJSON appends a record to text as one line of JSON. [FromJSON] restores its key, value and
// headers byte for byte.
func AppendJSON(text []byte, r *kgo.Record) ([]byte, error) {
	return AppendDecodedJSON(text, r, Messages{})
}

// AppendDecodedJSON is like [AppendJSON] for a record that was decoded with its schemas.
func AppendDecodedJSON(text []byte, r *kgo.Record, messages Messages) ([]byte, error) {
	o := jsonRecord{
		Topic: r.Topic, Partition: &r.Partition, Offset: r.Offset, LeaderEpoch: r.LeaderEpoch, TimestampType: timestampTypes[r.Attrs.TimestampType()],
		Headers: []header{}, Key: r.Key, Value: r.Value, Messages: messages,
	}
	if o.TimestampType != "" {
		ms := r.Timestamp.UnixMilli()
		o.Timestamp = &ms
	}
	for _, h := range r.Headers {
		o.Headers = append(o.Headers, header{data(h.Key), h.Value})
	}
	line, err := marshalUnescaped(o)
	return append(append(text, line...), '\n'), err
}

// FromJSON parses a record from a JSON object. All fields are optional, and the topic and offset
// are ignored.
func FromJSON(line []byte) (*kgo.Record, Messages, error) {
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
	if o.Timestamp != nil {
		record.Timestamp = time.UnixMilli(*o.Timestamp)
	}
	for _, h := range o.Headers {
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: string(h.Key), Value: h.Value})
	}
	return record, o.Messages, nil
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
