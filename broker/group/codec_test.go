package group

import (
	"errors"
	"math"
	"strings"
	"testing"

	"odradek/broker/coord"
)

// Earlier releases stored names whose length wraps around in 16 bits.
func TestRecordWithAnOverlongNameIsSkipped(t *testing.T) {
	// Its first bytes are a valid key of an offset commit: the group "g", the topic "t", partition 0.
	wrapping := "g\x00\x01t\x00\x00\x00\x00"
	wrapping += strings.Repeat("x", 1<<16+1-len(wrapping))
	for name, want := range map[string]error{wrapping[:math.MaxInt16]: nil, wrapping[:math.MaxInt16+1]: errMalformed, wrapping: errMalformed} {
		for kind, r := range map[string]coord.Record{
			"offset":         offsetRecord(name, "t", 0, offset{}),
			"classic group":  tombstone(key(keyGroupMetadata, name)),
			"consumer group": tombstone(key(keyConsumerGroup, name)),
		} {
			m := newWorld().machine
			if err := m.Replay(r); !errors.Is(err, want) || m.groups["g"] != nil {
				t.Errorf("%s with a name of %d bytes: got error %v, want %v and no group g", kind, len(name), err, want)
			}
		}
	}
}

func TestMemberIDFitsInAString(t *testing.T) {
	m, prefix := newWorld().machine, strings.Repeat("x", math.MaxInt16)
	if first, second := m.newMemberID(prefix), m.newMemberID(prefix); len(first) != math.MaxInt16 || first == second {
		t.Errorf("got IDs of %d bytes, equal: %t; want different ones of %d", len(first), first == second, math.MaxInt16)
	}
}
