package replica

import (
	"maps"
	"testing"

	"odradek/broker/metadata"
)

func FuzzFailedWrites(f *testing.F) {
	f.Add("#"+metadata.FormatID(metadata.UUID{1})+"/3/40", int32(2), int64(45))
	f.Add("#/-1/", int32(0), int64(-1))
	f.Fuzz(func(t *testing.T, name string, index int32, last int64) {
		entries := encodeFailedWrites(decodeFailedWrites(map[partitionName]int64{{name, index}: last}))
		if back := encodeFailedWrites(decodeFailedWrites(entries)); !maps.Equal(back, entries) {
			t.Errorf("round trip changed %v to %v", entries, back)
		}
	})
}
