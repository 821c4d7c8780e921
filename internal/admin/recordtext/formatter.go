package recordtext

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A Formatter writes records as lines, as Kafka's DefaultMessageFormatter does.
type Formatter struct {
	columns                                []func(line []byte, r *kgo.Record) ([]byte, error)
	separator, end, headersSeparator, null []byte
	readKey, readValue, readHeader         deserializer
}

// NewFormatter returns a Formatter configured with Kafka's properties: print.timestamp,
// print.partition, print.offset, print.delivery, print.epoch, print.headers, print.key,
// print.value, key.separator, line.separator, headers.separator and null.literal. key.deserializer,
// value.deserializer and headers.deserializer take Java class names. An error names the invalid
// property.
func NewFormatter(properties map[string]string) (*Formatter, error) {
	t := newPropertySet(properties)
	f := &Formatter{
		separator: t.text("key.separator", "\t"), end: t.text("line.separator", "\n"),
		headersSeparator: t.text("headers.separator", ","), null: t.text("null.literal", "null"),
	}
	for key, read := range map[string]*deserializer{"key.deserializer": &f.readKey, "value.deserializer": &f.readValue, "headers.deserializer": &f.readHeader} {
		class := string(t.text(key, "StringDeserializer"))
		known := false
		if *read, known = deserializers[class[strings.LastIndexByte(class, '.')+1:]]; !known {
			return nil, fmt.Errorf("%s: unknown deserializer %s; supported: String, ByteArray, Short, Integer, Long, Float, Double, Boolean and UUIDDeserializer", key, class)
		}
	}
	for key := range t.unread {
		if strings.Contains(key, ".deserializer.") { // Deserializer settings are ignored.
			delete(t.unread, key)
		}
	}
	for _, each := range []struct {
		key       string
		byDefault bool
		write     func(line []byte, r *kgo.Record) ([]byte, error)
	}{
		{"print.timestamp", false, timestamp},
		{"print.partition", false, func(line []byte, r *kgo.Record) ([]byte, error) {
			return fmt.Appendf(line, "Partition:%d", r.Partition), nil
		}},
		{"print.offset", false, func(line []byte, r *kgo.Record) ([]byte, error) { return fmt.Appendf(line, "Offset:%d", r.Offset), nil }},
		{"print.delivery", false, func(line []byte, _ *kgo.Record) ([]byte, error) { return append(line, "Delivery:NOT_PRESENT"...), nil }},
		{"print.epoch", false, func(line []byte, r *kgo.Record) ([]byte, error) {
			return fmt.Appendf(line, "Epoch:%d", r.LeaderEpoch), nil
		}},
		{"print.headers", false, f.headers},
		{"print.key", false, func(line []byte, r *kgo.Record) ([]byte, error) { return f.data(line, r.Key, f.readKey, "key") }},
		{"print.value", true, func(line []byte, r *kgo.Record) ([]byte, error) { return f.data(line, r.Value, f.readValue, "value") }},
	} {
		if t.flag(each.key, each.byDefault) {
			f.columns = append(f.columns, each.write)
		}
	}
	return f, t.check()
}

// Columns returns the number of fields in a line.
func (f *Formatter) Columns() int { return len(f.columns) }

// Append appends a record's line to text. If a deserializer fails, Append returns text unchanged
// and an error that names the part of the record.
func (f *Formatter) Append(text []byte, r *kgo.Record) ([]byte, error) {
	line, err := text, error(nil)
	for i, write := range f.columns {
		if i > 0 {
			line = append(line, f.separator...)
		}
		if line, err = write(line, r); err != nil {
			return text, fmt.Errorf("%s-%d, offset %d: %w", r.Topic, r.Partition, r.Offset, err)
		}
	}
	if len(f.columns) > 0 {
		line = append(line, f.end...)
	}
	return line, nil
}

// timestampTypes maps the values of kgo.RecordAttrs.TimestampType to their names.
var timestampTypes = map[int8]string{0: "CreateTime", 1: "LogAppendTime"}

func timestamp(line []byte, r *kgo.Record) ([]byte, error) {
	kind := timestampTypes[r.Attrs.TimestampType()]
	if kind == "" {
		return append(line, "NO_TIMESTAMP"...), nil
	}
	return fmt.Appendf(line, "%s:%d", kind, r.Timestamp.UnixMilli()), nil
}

func (f *Formatter) headers(line []byte, r *kgo.Record) ([]byte, error) {
	if len(r.Headers) == 0 {
		return append(line, "NO_HEADERS"...), nil
	}
	var err error
	for i, header := range r.Headers {
		if i > 0 {
			line = append(line, f.headersSeparator...)
		}
		line = append(append(line, header.Key...), ':')
		if line, err = f.data(line, header.Value, f.readHeader, "header "+header.Key); err != nil {
			return nil, err
		}
	}
	return line, nil
}

func (f *Formatter) data(line, data []byte, read deserializer, name string) ([]byte, error) {
	if data == nil {
		return append(line, f.null...), nil
	}
	if read.bytes > 0 && read.bytes != len(data) {
		return nil, fmt.Errorf("the %s has %d bytes, but its deserializer expects %d", name, len(data), read.bytes)
	}
	return read.write(line, data), nil
}

// deserializer converts data that one of Kafka's Java serializers has written to text. Numbers are
// big-endian.
type deserializer struct {
	bytes int // the required length, or 0 for any
	write func(line, data []byte) []byte
}

var deserializers = map[string]deserializer{
	"StringDeserializer": plain, "ByteArrayDeserializer": plain, "BytesDeserializer": plain, "ByteBufferDeserializer": plain, "UUIDDeserializer": plain,
	"ShortDeserializer": {2, func(line, data []byte) []byte {
		return strconv.AppendInt(line, int64(int16(binary.BigEndian.Uint16(data))), 10)
	}},
	"IntegerDeserializer": {4, func(line, data []byte) []byte {
		return strconv.AppendInt(line, int64(int32(binary.BigEndian.Uint32(data))), 10)
	}},
	"LongDeserializer": {8, func(line, data []byte) []byte {
		return strconv.AppendInt(line, int64(binary.BigEndian.Uint64(data)), 10)
	}},
	"FloatDeserializer": {4, func(line, data []byte) []byte {
		return strconv.AppendFloat(line, float64(math.Float32frombits(binary.BigEndian.Uint32(data))), 'g', -1, 32)
	}},
	"DoubleDeserializer": {8, func(line, data []byte) []byte {
		return strconv.AppendFloat(line, math.Float64frombits(binary.BigEndian.Uint64(data)), 'g', -1, 64)
	}},
	"BooleanDeserializer": {1, func(line, data []byte) []byte { return strconv.AppendBool(line, data[0] != 0) }},
}

var plain = deserializer{0, func(line, data []byte) []byte { return append(line, data...) }}
