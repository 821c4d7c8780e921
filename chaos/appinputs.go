package chaos

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
)

// An Input is a sequence of records that a built-in client produces to a topic of an app. The
// records are either generated from templates or listed.
type Input struct {
	Topic string `json:"topic"`
	// Count is the number of generated records. In the templates Key and Value, "{n}" stands for the
	// number of the record, from 1. If Key is empty, the records have no key.
	Count int    `json:"count,omitempty"`
	Key   string `json:"key,omitempty"`
	Value string `json:"value,omitempty"`
	// KeyBase64 and ValueBase64 replace a template with bytes that are the same in every record.
	KeyBase64   string `json:"key_base64,omitempty"`
	ValueBase64 string `json:"value_base64,omitempty"`
	// Headers are added to every record, generated or listed. Their values are templates.
	Headers map[string]string `json:"headers,omitempty"`
	// Records must be empty if Count is set.
	Records []InputRecord `json:"records,omitempty"`
}

// An InputRecord is a listed record. A nil key or value is Kafka's null.
type InputRecord struct {
	Key   *string `json:"key"`
	Value *string `json:"value"`
	// KeyBase64 and ValueBase64 replace Key and Value, which a plan can store only if they are UTF-8.
	KeyBase64   string `json:"key_base64,omitempty"`
	ValueBase64 string `json:"value_base64,omitempty"`
	// Headers override those of the input. The pointer keeps the type comparable.
	Headers *map[string]string `json:"headers,omitempty"`
}

// DefaultInput returns the input that a user gets by naming only its topic.
func DefaultInput(topic string) Input {
	return Input{Topic: topic, Count: 100, Key: "key-{n}", Value: `{"id":"key-{n}","n":{n}}`}
}

// Limits of an app's inputs. A record must fit Kafka's default message.max.bytes, and a run keeps
// all records in memory several times.
const (
	InputRecordsMax     = 100_000
	InputBytesMax       = 16 << 20
	inputRecordBytesMax = 512 << 10
)

// Len returns the number of records.
func (in Input) Len() int { return in.Count + len(in.Records) }

// Record returns the key and value of the record with an index from 0 to Len()-1.
func (in Input) Record(index int) (key, value []byte) {
	key, value, _ = in.decodeRecord(index) // a valid input has no error
	return key, value
}

// RecordHeaders returns the headers of the record with an index from 0 to Len()-1.
func (in Input) RecordHeaders(index int) map[string]string {
	headers := map[string]string{}
	for name, template := range in.Headers {
		headers[name] = expandTemplate(template, index)
	}
	if in.Count == 0 && in.Records[index].Headers != nil {
		maps.Copy(headers, *in.Records[index].Headers)
	}
	return headers
}

func expandTemplate(template string, index int) string {
	return strings.ReplaceAll(template, "{n}", strconv.Itoa(index+1))
}

func (in Input) decodeRecord(index int) (key, value []byte, err error) {
	r := InputRecord{KeyBase64: in.KeyBase64, ValueBase64: in.ValueBase64}
	if in.Count == 0 {
		r = in.Records[index]
	} else if r.Value = new(expandTemplate(in.Value, index)); in.Key != "" {
		r.Key = new(expandTemplate(in.Key, index))
	}
	if key, err = decodePart("key", r.Key, r.KeyBase64); err != nil {
		return nil, nil, err
	}
	value, err = decodePart("value", r.Value, r.ValueBase64)
	return key, value, err
}

// decodePart returns a key or value that is given as text, in base64, or not at all.
func decodePart(name string, text *string, encoded string) ([]byte, error) {
	switch {
	case encoded == "" && text == nil:
		return nil, nil
	case encoded == "":
		return []byte(*text), nil
	case text != nil && *text != "":
		return nil, fmt.Errorf("%s cannot be combined with %[1]s_base64", name)
	}
	data, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return nil, fmt.Errorf("the binary %s: %w", name, err)
	}
	return data, nil
}

// checkInputs validates the inputs. The cluster has the app's topics.
func (a *App) checkInputs(c *Cluster) error {
	records, bytes := 0, 0
	for i, in := range a.Inputs {
		size, err := in.check(c)
		if records, bytes = records+in.Len(), bytes+size; err == nil && (records > InputRecordsMax || bytes > InputBytesMax) {
			err = fmt.Errorf("all inputs together may have at most %d records and %d bytes", InputRecordsMax, InputBytesMax)
		}
		if err != nil {
			return fmt.Errorf("inputs[%d]: %w", i, err)
		}
	}
	return nil
}

// check validates the input, and returns the size of its records. It stops counting once
// the size exceeds InputBytesMax.
func (in Input) check(c *Cluster) (bytes int, err error) {
	topic := c.topic(in.Topic)
	switch {
	case topic == nil:
		return 0, fmt.Errorf("the app has no topic %q", in.Topic)
	case len(in.Records) > 0 && (in.Count != 0 || in.Key+in.Value+in.KeyBase64+in.ValueBase64 != ""):
		return 0, errors.New("records cannot be combined with count, key or value")
	case in.Len() < 1 || in.Len() > InputRecordsMax:
		return 0, fmt.Errorf("the number of records must be between 1 and %d, got %d", InputRecordsMax, in.Len())
	}
	compacted := c.compacts(*topic)
	for i := 0; i < in.Len() && bytes <= InputBytesMax; i++ {
		key, value, err := in.decodeRecord(i)
		if err != nil {
			return 0, fmt.Errorf("record %d: %w", i+1, err)
		}
		size := len(key) + len(value)
		for name, text := range in.RecordHeaders(i) {
			size += len(name) + len(text)
		}
		if size > inputRecordBytesMax {
			return 0, fmt.Errorf("record %d has %d bytes; the maximum is %d", i+1, size, inputRecordBytesMax)
		}
		if key == nil && compacted {
			return 0, fmt.Errorf("record %d has no key, but topic %s is compacted", i+1, in.Topic)
		}
		bytes += size
	}
	return bytes, nil
}
