package group

import (
	"encoding/hex"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/coord"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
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

// A consumer would otherwise find no offset, and start at its auto.offset.reset.
func TestFetchWaitsForTheOffsetsOfARestoredTopic(t *testing.T) {
	img, topic := metadata.NewImage(), &metadata.Topic{ID: metadata.UUID{1}, Name: "t", Partitions: []*metadata.Partition{{}}}
	metadatatest.SetTopic(img, topic)
	m := loaded(&Config{Image: func() *metadata.Image { return img }}, nil)
	fetch := func(group string) kmsg.OffsetFetchResponseGroup {
		e := m.Fetch(noCaller{}, kmsg.OffsetFetchRequestGroup{Group: group, MemberEpoch: -1})
		return append(e.Prompt, e.Replies...)[0].Response.(kmsg.OffsetFetchResponseGroup)
	}
	testutil.Must(t, m.Replay(keptRecord(offsetRecord("g", metadata.FormatID(topic.ID), 0, offset{offset: 3, expiresMs: -1}))))
	if own, other := fetch("g").ErrorCode, fetch("other").ErrorCode; own != kerr.CoordinatorLoadInProgress.Code || other != 0 {
		t.Errorf("got the error %d for the group and %d for another, want COORDINATOR_LOAD_IN_PROGRESS and none", own, other)
	}
	for _, r := range m.settleKept(img, time.Now())[0].Records {
		testutil.Must(t, m.Replay(r))
	}
	if got := fetch("g"); len(got.Topics) != 1 || got.Topics[0].Partitions[0].Offset != 3 {
		t.Errorf("got %+v, want offset 3", got)
	}
}

// The offsets would otherwise return after their deletion.
func TestDeletionsWaitForTheOffsetsOfARestoredTopic(t *testing.T) {
	img, topic := metadata.NewImage(), &metadata.Topic{ID: metadata.UUID{1}, Name: "t", Partitions: []*metadata.Partition{{}}}
	metadatatest.SetTopic(img, topic)
	m := loaded(&Config{Image: func() *metadata.Image { return img }}, nil)
	testutil.Must(t, m.Replay(offsetRecord("g", "other", 0, offset{offset: 1, expiresMs: -1})))
	testutil.Must(t, m.Replay(keptRecord(offsetRecord("g", metadata.FormatID(topic.ID), 0, offset{offset: 3, expiresMs: -1}))))
	deletion := m.Delete(noCaller{}, "g")
	testutil.Must(t, deletion.Postcondition())
	group := deletion.Replies[0].Response.(kmsg.DeleteGroupsResponseGroup)
	offsets := m.DeleteOffsets(noCaller{}, &kmsg.OffsetDeleteRequest{Group: "g"}, time.Now()).Replies[0].Response.(*kmsg.OffsetDeleteResponse)
	if want := kerr.CoordinatorLoadInProgress.Code; group.ErrorCode != want || offsets.ErrorCode != want {
		t.Errorf("DeleteGroups returned the error %d and OffsetDelete %d, want COORDINATOR_LOAD_IN_PROGRESS", group.ErrorCode, offsets.ErrorCode)
	}
}
