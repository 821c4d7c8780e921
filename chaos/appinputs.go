package chaos

import (
	"errors"
	"fmt"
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
	// Records must be empty if Count is set.
	Records []InputRecord `json:"records,omitempty"`
}

// An InputRecord is a listed record. A nil key or value is Kafka's null.
type InputRecord struct {
	Key   *string `json:"key"`
	Value *string `json:"value"`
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
	if in.Count == 0 {
		return nullable(in.Records[index].Key), nullable(in.Records[index].Value)
	}
	number := strconv.Itoa(index + 1)
	if in.Key != "" {
		key = []byte(strings.ReplaceAll(in.Key, "{n}", number))
	}
	return key, []byte(strings.ReplaceAll(in.Value, "{n}", number))
}

func nullable(text *string) []byte {
	if text == nil {
		return nil
	}
	return []byte(*text)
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

// check validates the input, and returns the size of its keys and values. It stops counting once
// the size exceeds InputBytesMax.
func (in Input) check(c *Cluster) (bytes int, err error) {
	topic := c.topic(in.Topic)
	switch {
	case topic == nil:
		return 0, fmt.Errorf("the app has no topic %q", in.Topic)
	case len(in.Records) > 0 && (in.Count != 0 || in.Key+in.Value != ""):
		return 0, errors.New("records cannot be combined with count, key or value")
	case in.Len() < 1 || in.Len() > InputRecordsMax:
		return 0, fmt.Errorf("the number of records must be between 1 and %d, got %d", InputRecordsMax, in.Len())
	}
	compacted := c.compacts(*topic)
	for i := 0; i < in.Len() && bytes <= InputBytesMax; i++ {
		key, value := in.Record(i)
		size := len(key) + len(value)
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
