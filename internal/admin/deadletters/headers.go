package deadletters

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/protocol/topicname"
)

// sharePrefix starts the names of the headers that a share group adds.
const sharePrefix = "__dlq.errors."

// format describes the headers that one kind of producer adds to its dead letters.
type format struct {
	prefix         string   // precedes "topic", "partition", "offset" and, in Spring, "timestamp"
	binary         bool     // numbers are big-endian instead of decimal
	first          bool     // of repeated headers, the first names the source, instead of the last
	dropsHeaders   bool     // the letter may lack the original's headers
	group, message []string // header names, in order of preference
	added          []string // the prefixes of all headers that the original did not have
}

// springHeaders includes the count of attempts, with which a record would get no further retries.
var springHeaders = []string{"kafka_dlt-", "kafka_original-", "kafka_exception-", "kafka_key-exception-", "retry_topic-", "springDeserializerException"}

var formats = []format{
	{ // Share groups (KIP-1191).
		prefix: sharePrefix, dropsHeaders: true, added: []string{sharePrefix},
		group: []string{"__dlq.errors.group"}, message: []string{"__dlq.errors.message"},
	},
	{ // Kafka Connect's DeadLetterQueueReporter.
		prefix: "__connect.errors.", added: []string{"__connect.errors."},
		group:   []string{"__connect.errors.connector.name"},
		message: []string{"__connect.errors.exception.message", "__connect.errors.exception.class.name"},
	},
	{ // Kafka Streams (KIP-1034).
		prefix: "__streams.errors.", dropsHeaders: true, added: []string{"__streams.errors."},
		message: []string{"__streams.errors.message", "__streams.errors.exception"},
	},
	{ // Spring's DeadLetterPublishingRecoverer, which appends its headers at each failure.
		prefix: "kafka_dlt-original-", binary: true, added: springHeaders,
		group:   []string{"kafka_dlt-original-consumer-group"},
		message: []string{"kafka_dlt-exception-message", "kafka_dlt-key-exception-message", "kafka_dlt-exception-fqcn"},
	},
	{ // Spring's retry topics. The first header names the main topic, and any others a retry topic.
		prefix: "kafka_original-", binary: true, first: true, added: springHeaders,
		group:   []string{"kafka_dlt-original-consumer-group"},
		message: []string{"kafka_exception-message", "kafka_key-exception-message", "kafka_exception-fqcn"},
	},
}

// Source is the position of the record that failed.
type Source struct {
	Topic string `json:"topic"`
	Place
}

func (s Source) String() string {
	if s.Topic == "" {
		return ""
	}
	return s.Topic + ":" + s.Place.String()
}

// Failure is the content of a letter's headers.
type Failure struct {
	Source  Source `json:"source,omitzero"`
	Group   string `json:"group"` // the group or connector
	Message string `json:"message"`

	format format
	timeMs int64 // the original's timestamp; negative if unknown
}

// parseFailure decodes a letter's headers. If they have several formats, the last one applies.
func parseFailure(headers []kgo.RecordHeader) (Failure, error) {
	for _, h := range slices.Backward(headers) {
		for _, f := range formats {
			if h.Key == f.prefix+"topic" {
				return f.parse(headers)
			}
		}
	}
	return Failure{}, errors.New("no header names its source (Kafka Connect needs errors.deadletterqueue.context.headers.enable=true)")
}

func (f format) parse(headers []kgo.RecordHeader) (Failure, error) {
	field := func(name string) []byte { return header(headers, f.prefix+name, f.first) }
	text := func(names []string) (found string) {
		for _, name := range names {
			found = cmp.Or(found, fmt.Sprintf("%.500s", header(headers, name, false)))
		}
		return found
	}
	topic, partition, offset := string(field("topic")), f.number(field("partition")), f.number(field("offset"))
	if !topicname.Valid(topic) || partition < 0 || partition > math.MaxInt32 || offset < 0 {
		return Failure{}, fmt.Errorf("its %s* headers lack a valid topic, partition or offset", f.prefix)
	}
	return Failure{Source{topic, Place{int32(partition), offset}}, text(f.group), text(f.message), f, f.number(field("timestamp"))}, nil
}

// header returns the first or the last value of a header.
func header(headers []kgo.RecordHeader, key string, first bool) (value []byte) {
	for _, h := range headers {
		if h.Key == key {
			if value = h.Value; first {
				break
			}
		}
	}
	return value
}

// number returns -1 if the value is malformed.
func (f format) number(value []byte) int64 {
	switch {
	case !f.binary:
		if n, err := strconv.ParseInt(string(value), 10, 64); err == nil {
			return n
		}
	case len(value) == 4:
		return int64(int32(binary.BigEndian.Uint32(value)))
	case len(value) == 8:
		return int64(binary.BigEndian.Uint64(value))
	}
	return -1
}

// originalHeaders returns a letter's headers without those that describe the failure.
func (f format) originalHeaders(headers []kgo.RecordHeader) []kgo.RecordHeader {
	return slices.DeleteFunc(slices.Clone(headers), func(h kgo.RecordHeader) bool {
		return slices.ContainsFunc(f.added, func(prefix string) bool { return strings.HasPrefix(h.Key, prefix) })
	})
}
