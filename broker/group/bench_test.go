package group

import (
	"fmt"
	"testing"

	"odradek/broker/base/invariant/strict"
)

// BenchmarkReplay measures the cost per committed offset of loading a coordinator. A failover may
// replay 100,000 of them.
func BenchmarkReplay(b *testing.B) {
	strict.Disable(b)
	m := New(&newWorld().cfg)
	record := offsetRecord("some-group", "some-topic", 0, offset{offset: 12345, leaderEpoch: 7, metadata: "", committedMs: 1700000000000, expiresMs: -1})
	keys := make([][]byte, 1000)
	for i := range keys {
		keys[i] = offsetKey(fmt.Sprint("some-group-", i%100), "some-topic", int32(i/100))
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		record.Key = keys[i%len(keys)]
		if err := m.Replay(record); err != nil {
			b.Fatal(err)
		}
	}
}
