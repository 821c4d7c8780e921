package group

import (
	"encoding/hex"
	"testing"

	"odradek/broker/coord"
	"odradek/broker/metadata"
)

func keptExample() coord.Record {
	return keptRecord(offsetRecord("g", metadata.FormatID(metadata.UUID{1}), 2, offset{offset: 3, leaderEpoch: 4, metadata: "m", committedMs: 5, expiresMs: -1}))
}

func TestKeptOffsetFormat(t *testing.T) {
	const key, value = "\x3e\x81\x00\x01g\x00\x16AQAAAAAAAAAAAAAAAAAAAA\x00\x00\x00\x02", "0003" + "0000000000000003" + "00000004" + "00016d" + "0000000000000005"
	if r := keptExample(); string(r.Key) != key || hex.EncodeToString(r.Value) != value {
		t.Errorf("got the key %q and the value %x, want %q and %s", r.Key, r.Value, key, value)
	}
}

func FuzzKeptOffset(f *testing.F) {
	f.Add(keptExample().Key[2:], keptExample().Value)
	f.Fuzz(func(t *testing.T, key, value []byte) {
		m, r := New(&Config{}), keptRecord(coord.Record{Key: append([]byte{0, 0}, key...), Value: value})
		if m.Replay(r) == nil && (m.Replay(coord.Record{Key: r.Key}) != nil || len(m.kept)+len(m.groups) > 0) {
			t.Errorf("after its tombstone, the record leaves %v and the groups %v", m.kept, m.ids())
		}
	})
}
