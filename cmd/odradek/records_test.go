package main

import (
	"strings"
	"testing"

	"odradek/broker/brokertest"
)

func TestProduceAndConsume(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 2), brokertest.Topic("copy", 2), brokertest.Topic("small", 1))
	const all = " --from-beginning --max-messages "
	binary := `{"partition":1,"timestamp":1767225600000,"headers":[{"key":"h","value":{"base64":"/w=="}},{"key":"n","value":null}],"key":"k<\u0007","value":{"base64":"AP8="}}` + "\n"
	runSteps(t, c, []step{
		{line: "produce --topic t --input json", input: binary},
		{line: "produce --topic t --reader-property parse.headers=true --reader-property parse.key=true --property null.marker=NULL --compression-codec zstd --partition 0 --header more=1",
			input: "a:1\tk1\tv1\na:2\tk2\tNULL\n"},
		{line: "consume --topic t --partition 0 --property print.key=true --property print.headers=true --property print.offset=true --property key.separator=|" + all + "2",
			want: "Offset:0|a:1,more:1|k1|v1\nOffset:1|a:2,more:1|k2|null\n"},
		{line: "consume --topic t --partition 1 --offset -1 --max-messages 1 --output json", want: `"offset":0 … "timestamp":1767225600000,"timestamp_type":"CreateTime" … "key":"k<\u0007","value":{"base64":"AP8="}`},
		{line: "consume --topic t --partition 0 --offset 1 --max-messages 1 --print-key", want: "k2\tnull\n … !k1"},
		{line: "consume --include 't|nothing'" + all + "3", want: "v1\nnull\n"},
		{line: "produce --topic small --tombstone --key x --timestamp 2026-01-02T00:00:00Z --sync --request-required-acks 1 --timeout 0", input: "\nnew\n"},
		{line: "consume --topic small --offset @2026-01-01 --max-messages 2 --output json", want: `"key":"x","value":null … "value":"new"`},
		{line: "consume --topic small --offset @-1h --timeout-ms 500", want: "!new"},
		{line: "produce --topic small --input json", input: binary, want: "line 1: partition 1: topic small has partitions 0 to 0", fails: true},
		{line: "produce --topic t --reader-property parse.kex=true", want: `unknown property "parse.kex"`, fails: true},
		{line: "produce --topic t --input json", input: "[{}]\n", want: "line 1: invalid JSON record: expected one JSON object on each line", fails: true},
		{line: "produce --topic t --input json", input: "{\"value\": 1}\n", want: "line 1: invalid JSON record: a key or value must be a string", fails: true},
		{line: "consume --topic t --offset x", want: "earliest, latest, an offset, -N or @TIME", fails: true},
		{line: "consume --topic t --value-deserializer org.apache.kafka.common.serialization.LongDeserializer --partition 0" + all + "1", want: "offset 0: the value has 2 bytes", fails: true},
		{line: "consume --topic t --isolation-level some", want: "read_committed or read_uncommitted", fails: true},
	})
	// produce accepts the JSON output of consume. The copy differs only in its topic name and
	// offsets.
	read := func(topic string) string {
		r := execute(t, "", "consume", "--topic", topic, "--from-beginning", "--max-messages", "3", "--output", "json", "--bootstrap-server", c.Bootstrap()[0])
		return r.stdout
	}
	original := read("t")
	runSteps(t, c, []step{{line: "produce --topic copy --input json", input: original}})
	if copied := strings.ReplaceAll(read("copy"), `"topic":"copy"`, `"topic":"t"`); len(original) == 0 || !sameLines(copied, original) {
		t.Errorf("the records\n%s\nwere copied as\n%s\nwant the same", original, copied)
	}
	if r := execute(t, "a\n", "produce", "--topic", "t", "--max-memory-bytes", "1", "--bootstrap-server", c.Bootstrap()[0]); !strings.Contains(r.stderr, "buffer.memory has no effect") {
		t.Errorf("a property without effect: got %+v, want %q", r, "buffer.memory has no effect")
	}
}

// sameLines reports whether two texts have the same lines, in any order.
func sameLines(a, b string) bool {
	left := strings.Split(a, "\n")
	for line := range strings.SplitSeq(b, "\n") {
		at := -1
		for i := range left {
			if left[i] == line {
				at = i
			}
		}
		if at < 0 {
			return false
		}
		left = append(left[:at], left[at+1:]...)
	}
	return len(left) == 0
}
