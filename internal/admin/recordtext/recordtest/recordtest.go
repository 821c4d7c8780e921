// Package recordtest generates and compares records for round-trip property tests.
package recordtest

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"pgregory.net/rapid"

	_ "odradek/broker/base/steady" // makes rapid deterministic
)

// Records generates records with null, empty, binary, text and JSON data.
func Records(topic string, partitions int32) *rapid.Generator[*kgo.Record] {
	awkward := rapid.SampledFrom([]string{"", "null", `{"id":1}`, `{ "a" : "\u00e9" }`, `{"base64":"AA=="}`, " a: b\r\n", "\ufeffa", "\x00\x00\x00\x00\x02\x80\xde\x80"})
	text := rapid.Map(rapid.OneOf(awkward, rapid.String()), func(s string) []byte { return []byte(s) })
	data := rapid.OneOf(text, rapid.SliceOfN(rapid.Byte(), 0, 20), rapid.Just([]byte(nil)))
	return rapid.Custom(func(t *rapid.T) *kgo.Record {
		r := &kgo.Record{
			Topic: topic, Partition: rapid.Int32Range(0, partitions-1).Draw(t, "partition"), Key: data.Draw(t, "key"), Value: data.Draw(t, "value"),
			Timestamp: time.UnixMilli(rapid.Int64Range(0, 1<<40).Draw(t, "timestamp")),
		}
		for range rapid.IntRange(0, 3).Draw(t, "headers") {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(data.Draw(t, "name")), Value: data.Draw(t, "header")})
		}
		return r
	})
}

// Contents formats a record's key, value and headers. Null and empty data differ.
func Contents(r *kgo.Record) string {
	return fmt.Sprintf("key %#v, value %#v, headers %#v", r.Key, r.Value, append([]kgo.RecordHeader{}, r.Headers...))
}

// Describe formats everything that an exact copy of a record preserves.
func Describe(r *kgo.Record) string {
	return fmt.Sprintf("partition %d, time %d, %s", r.Partition, r.Timestamp.UnixMilli(), Contents(r))
}
