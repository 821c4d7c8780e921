package deadletters

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/protocol/topicname"
)

// headersOf parses KEY=VALUE pairs that are separated by commas.
func headersOf(text string) (headers []kgo.RecordHeader) {
	for pair := range strings.SplitSeq(text, ",") {
		key, value, _ := strings.Cut(pair, "=")
		headers = append(headers, kgo.RecordHeader{Key: key, Value: []byte(value)})
	}
	return headers
}

func position(prefix, topic string, partition, offset any) string {
	return fmt.Sprintf("%[1]stopic=%[2]s,%[1]spartition=%[3]v,%[1]soffset=%[4]v", prefix, topic, partition, offset)
}

const (
	share, connect, spring, retry = "__dlq.errors.", "__connect.errors.", "kafka_dlt-original-", "kafka_original-"
	int0, int2, long0, long258    = "\x00\x00\x00\x00", "\x00\x00\x00\x02", int0 + int0, int0 + "\x00\x00\x01\x02"
)

var headerCases = []struct{ headers, want string }{
	{position(share, "t", 2, 1234) + ",__dlq.errors.group=g,__dlq.errors.delivery.count=5,__dlq.errors.message=m", "t:2:1234 g m kept=0"},
	{"own=1," + position(connect, "t", 2, 7) + ",__connect.errors.connector.name=c,__connect.errors.exception.class.name=E,__connect.errors.exception.message", "t:2:7 c E kept=1"},
	{position(connect, "t", 0, 1) + "," + position(connect, "t", 2, 9), "t:2:9   kept=0"},
	{position(spring, "upstream", int0, long0) + "," + position(spring, "t", int2, long258) + ",kafka_dlt-original-consumer-group=g,kafka_dlt-exception-message=m,kafka_correlationId=1", "t:2:258 g m kept=1"},
	{position(retry, "t", int2, long258) + "," + position(retry, "t-retry", int0, long0) + ",retry_topic-attempts=x,kafka_dlt-original-consumer-group=g,kafka_exception-message=m", "t:2:258 g m kept=0"},
	{position(share, "t", 0, 1) + "," + position(connect, "dlq", 2, 3), "dlq:2:3   kept=3"},
	{position("__streams.errors.", "t", 2, 7) + ",__streams.errors.exception=E,__streams.errors.stacktrace=s", "t:2:7  E kept=0"},
	{"own=1", "no header names its source"},
	{position(share, "", 0, 0), "lack a valid"},
	{position(share, "t", 1<<32, 0), "lack a valid"},
	{position(connect, "t", 0, -1), "lack a valid"},
	{position(spring, "t", 2, 7), "lack a valid"},
}

func TestHeadersNameTheSource(t *testing.T) {
	for _, test := range headerCases {
		headers := headersOf(test.headers)
		f, err := parseFailure(headers)
		if got := fmt.Sprintf("%v %s %s kept=%d, error %v", f.Source, f.Group, f.Message, len(f.format.originalHeaders(headers)), err); !strings.Contains(got, test.want) {
			t.Errorf("%q: got %q, want %q", test.headers, got, test.want)
		}
	}
}

func FuzzParseFailure(f *testing.F) {
	for _, test := range headerCases {
		f.Add(test.headers)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := parseFailure(headersOf(text))
		if s := got.Source; err == nil && (!topicname.Valid(s.Topic) || s.Partition < 0 || s.Offset < 0) {
			t.Errorf("got the invalid source %+v, want an error", s)
		}
	})
}
