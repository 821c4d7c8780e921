package recordtext

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"pgregory.net/rapid"

	_ "odradek/broker/base/steady" // makes rapid deterministic
	"odradek/internal/admin/recordtext/recordtest"
)

func TestReaderParsesLines(t *testing.T) {
	header := func(pairs ...string) (headers []kgo.RecordHeader) {
		for i := 0; i < len(pairs); i += 2 {
			headers = append(headers, kgo.RecordHeader{Key: pairs[i], Value: []byte(pairs[i+1])})
		}
		return headers
	}
	const whole = "parse.key=true parse.headers=true"
	for _, c := range []struct {
		properties, line string
		want             kgo.Record
		wantErr          string
	}{
		{"", "a\tb", kgo.Record{Value: []byte("a\tb")}, ""},
		{"", "", kgo.Record{Value: []byte{}}, ""},
		{"parse.key=true", "k\tv\tw", kgo.Record{Key: []byte("k"), Value: []byte("v\tw")}, ""},
		{"parse.key=true key.separator=::", "k::", kgo.Record{Key: []byte("k"), Value: []byte{}}, ""},
		{whole, "h:1,i:2\tk\tv", kgo.Record{Headers: header("h", "1", "i", "2"), Key: []byte("k"), Value: []byte("v")}, ""},
		{whole, "\tk\tv", kgo.Record{Key: []byte("k"), Value: []byte("v")}, ""},
		{whole + " null.marker=NULL", "h:NULL\tNULL\tNULL", kgo.Record{Headers: []kgo.RecordHeader{{Key: "h"}}}, ""},
		{"parse.key=true", "v", kgo.Record{}, `missing key separator "\t"`},
		{"parse.headers=true", "h\tv", kgo.Record{}, `missing separator ":" in the header "h"`},
		{whole + " ignore.error=true", "v", kgo.Record{Value: []byte("v")}, ""},
		{"parse.key=yes", "", kgo.Record{}, "parse.key must be true or false"},
		{"key.separator=:", "", kgo.Record{}, "needs parse.key=true"},
		{"parse.keys=true", "", kgo.Record{}, "parse.keys"},
		{"null.marker=,", "", kgo.Record{}, "null.marker and headers.separator"},
	} {
		reader, err := NewReader(properties(c.properties))
		var got *kgo.Record
		if err == nil {
			got, err = reader.Record([]byte(c.line))
		}
		if c.wantErr != "" {
			if err == nil || !strings.Contains(err.Error(), c.wantErr) {
				t.Errorf("properties %q, line %q: got error %v, want one with %q", c.properties, c.line, err, c.wantErr)
			}
			continue
		}
		c.want.Partition = AnyPartition
		if err != nil || !reflect.DeepEqual(*got, c.want) {
			t.Errorf("properties %q, line %q: got %+v and error %v, want %+v", c.properties, c.line, got, err, c.want)
		}
	}
}

func properties(text string) map[string]string {
	all := map[string]string{}
	for _, pair := range strings.Fields(text) {
		key, value, _ := strings.Cut(pair, "=")
		all[key] = value
	}
	return all
}

func TestFormatterFollowsProperties(t *testing.T) {
	record := &kgo.Record{
		Topic: "t", Partition: 1, Offset: 5, LeaderEpoch: 2, Timestamp: time.UnixMilli(7), Key: []byte{0, 0, 0, 0, 0, 0, 1, 0}, Value: []byte("v"),
		Headers: []kgo.RecordHeader{{Key: "a", Value: []byte("1")}, {Key: "b"}},
	}
	for _, c := range []struct{ properties, want string }{
		{"", "v\n"},
		{"print.timestamp=true print.partition=true print.offset=true print.epoch=true print.headers=true print.value=false", "CreateTime:7\tPartition:1\tOffset:5\tEpoch:2\ta:1,b:null\n"},
		{"print.key=true key.separator=: key.deserializer=org.apache.kafka.common.serialization.LongDeserializer line.separator=|", "256:v|"},
		{"print.value=false", ""},
		{"value.deserializer=LongDeserializer", "t-1, offset 5: the value has 1 bytes, but its deserializer expects 8"},
		{"value.deserializer=AvroDeserializer", "value.deserializer: unknown deserializer AvroDeserializer"},
		{"print.keys=true", `unknown property "print.keys"`},
	} {
		formatter, err := NewFormatter(properties(c.properties))
		var got []byte
		if err == nil {
			got, err = formatter.Append(nil, record)
		}
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.HasPrefix(string(got), c.want) || c.want == "" && len(got) > 0 {
			t.Errorf("properties %q: got %q, want %q", c.properties, got, c.want)
		}
	}
}

func readDate(text string) (time.Time, error) { return time.Parse(time.DateOnly, text) }

// TestJSONRoundTrip checks random records with arbitrary bytes.
func TestJSONRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := recordtest.Records("t", 10).Draw(t, "record")
		line := AppendJSON(nil, want, Decoding{})
		if bytes.Count(line, []byte("\n")) != 1 {
			t.Fatalf("AppendJSON returned %q, want exactly one line", line)
		}
		got, _, err := FromJSON(line, readDate)
		if err != nil {
			t.Fatalf("FromJSON(%s): %v", line, err)
		}
		if got.Topic = "t"; !reflect.DeepEqual(got, want) {
			t.Fatalf("%s is read as %+v, want %+v", line, got, want)
		}
	})
}

// The text format preserves records that contain none of its separators.
func TestTextRoundTrip(t *testing.T) {
	formatter, formatterErr := NewFormatter(properties("print.key=true key.separator=<KEY> null.literal=<NULL> line.separator="))
	reader, readerErr := NewReader(properties("parse.key=true key.separator=<KEY> null.marker=<NULL>"))
	if formatterErr != nil || readerErr != nil {
		t.Fatal(formatterErr, readerErr)
	}
	rapid.Check(t, func(t *rapid.T) {
		want := recordtest.Records("t", 1).Draw(t, "record")
		want.Headers = nil
		line, err := formatter.Append(nil, want)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := reader.Record(line); err != nil || recordtest.Contents(got) != recordtest.Contents(want) {
			t.Fatalf("%q is read as %+v with the error %v, want %+v", line, got, err, want)
		}
	})
}

func TestFromJSONRejectsInvalidRecords(t *testing.T) {
	for line, want := range map[string]string{
		`{"value": 1}`:            "a key or value must be a string",
		`{"vaule": "x"}`:          "vaule",
		`{"value": {"base64":1}}`: "a key or value must be a string",
		`{"value": "x"} {}`:       "after top-level value",
		"{\"value\": \"\xe9\"}":   "not UTF-8",
		`{"value": `:              "a complete JSON object",
		``:                        "a complete JSON object",
	} {
		if _, _, err := FromJSON([]byte(line), readDate); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want one with %q", line, err, want)
		}
	}
	if r, _, err := FromJSON([]byte(`{"value": null}`), readDate); err != nil || r.Value != nil || r.Partition != AnyPartition || !r.Timestamp.IsZero() {
		t.Errorf("got %+v and error %v, want a tombstone without a partition or timestamp", r, err)
	}
}

func FuzzFromJSON(f *testing.F) {
	f.Add([]byte(`{"topic":"t","partition":0,"headers":[{"key":"h","value":null}],"key":{"base64":"/w=="},"value":"v"}`))
	f.Fuzz(func(t *testing.T, line []byte) {
		if r, _, err := FromJSON(line, readDate); err == nil {
			if _, _, err := FromJSON(AppendJSON(nil, r, Decoding{}), readDate); err != nil {
				t.Errorf("%q was parsed, but its export is not: %v", line, err)
			}
		}
	})
}
