package group

import (
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/coord"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
	"odradek/broker/protocol/kept"
)

// recreatedTopic returns metadata in which the topic t has the ID second, and first is kept.
func recreatedTopic(first, second metadata.UUID) *metadata.Image {
	img := metadatatest.WithTopics(&metadata.Topic{ID: second, Name: "t", Partitions: []*metadata.Partition{{}}})
	metadatatest.Apply(img, kept.KeepRecords(&metadata.Topic{ID: first, Name: "t"}, nil, nil, 0, math.MaxInt64)...)
	return img
}

func TestNewTopicInheritsNoOffsets(t *testing.T) {
	const producer = 7
	first, second := metadata.UUID{1}, metadata.UUID{2}
	img := recreatedTopic(first, second)
	for name, event := range map[string]func(*Machine) coord.Effects{
		"load":          func(m *Machine) coord.Effects { return m.Loaded(time.Now())[0] },
		"creation":      func(m *Machine) coord.Effects { return m.TopicsCreated([]string{"t"}, time.Now()) },
		"late deletion": func(m *Machine) coord.Effects { return m.KeepOffsets([]string{"t"}, time.Now()) },
		"rejected append": func(m *Machine) coord.Effects {
			if e := m.KeepOffsets([]string{"t"}, time.Now()).Refused(kerr.CoordinatorNotAvailable, time.Now()); len(e.Records) > 0 {
				return e
			}
			return m.Tick(time.Now().Add(keptRetry))[0]
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := New(&Config{Image: func() *metadata.Image { return img }})
			commit := func(group string, id metadata.UUID) coord.Record {
				topic := kmsg.OffsetCommitRequestTopic{Topic: "t", TopicID: id, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 60}}}
				req := &kmsg.OffsetCommitRequest{Version: 9, Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{topic}}
				return m.Commit(noCaller{}, req, time.Now()).Records[0]
			}
			testutil.Must(t, m.Replay(commit("old", first)))
			testutil.Must(t, m.Replay(commit("new", second)))
			testutil.Must(t, m.ReplayPending(producer, commit("pending", first)))
			for _, r := range event(m).Records {
				testutil.Must(t, m.Replay(r))
			}
			m.ReplayEnd(producer, true)
			var groups []string
			m.EachCommitted(func(group, _ string, _ int32, _ int64) { groups = append(groups, group) })
			if len(groups) != 1 || groups[0] != "new" {
				t.Errorf("the groups %v have an offset, want only the one that committed to the new topic", groups)
			}
			if copies := m.kept[first]; len(copies) != 1 || copies[groupPartition{"old", metadata.FormatID(first), 0}].offset != 60 {
				t.Errorf("the deleted topic keeps %v, want the offset of the group old", copies)
			}
		})
	}
}

func commitOffset(m *Machine, id metadata.UUID) coord.Effects {
	topic := kmsg.OffsetCommitRequestTopic{Topic: "t", TopicID: id, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 60}}}
	return m.Commit(noCaller{}, &kmsg.OffsetCommitRequest{Version: 9, Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{topic}}, time.Now())
}

// The coordinator is told of metadata changes after the replicas, so on a slow disk much later than
// requests can see them.
func TestRequestsWaitForTheRemovalOfOrphans(t *testing.T) {
	first, second := metadata.UUID{1}, metadata.UUID{2}
	for name, request := range map[string]func(*Machine) coord.Effects{
		"fetch": func(m *Machine) coord.Effects {
			return m.Fetch(noCaller{}, kmsg.OffsetFetchRequestGroup{Group: "g", Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{0}}}})
		},
		"fetch all": func(m *Machine) coord.Effects { return m.Fetch(noCaller{}, kmsg.OffsetFetchRequestGroup{Group: "g"}) },
		"commit":    func(m *Machine) coord.Effects { return commitOffset(m, second) },
		"commit in a transaction": func(m *Machine) coord.Effects {
			topic := kmsg.TxnOffsetCommitRequestTopic{Topic: "t", TopicID: second, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1}}}
			req := &kmsg.TxnOffsetCommitRequest{Version: 3, Group: "g", Generation: -1, Topics: []kmsg.TxnOffsetCommitRequestTopic{topic}}
			return m.CommitInTransaction(noCaller{}, req, coord.Producer{ID: 7}, time.Now())
		},
	} {
		t.Run(name, func(t *testing.T) {
			img := recreatedTopic(first, second)
			m := New(&Config{Image: func() *metadata.Image { return img }})
			testutil.Must(t, m.Replay(commitOffset(m, first).Records[0]))
			if e := request(m); len(e.Prompt) == 0 {
				t.Fatalf("the request was served with the deleted topic's offset in place: %+v", e)
			}
			for _, r := range m.Tick(time.Now())[0].Records {
				testutil.Must(t, m.Replay(r))
			}
			if e := request(m); len(e.Prompt) > 0 || len(m.kept[first]) != 1 {
				t.Errorf("after a tick, the request gets %+v and the deleted topic keeps %v", e.Prompt, m.kept[first])
			}
		})
	}
}

func TestCommitWaitsUntilANameIsVacated(t *testing.T) {
	displaced, restored := metadata.UUID{1}, metadata.UUID{2}
	img := recreatedTopic(displaced, restored)
	metadatatest.Apply(img, kept.Find(img, displaced).RenamedRecord())
	m := New(&Config{Image: func() *metadata.Image { return img }})
	if e := commitOffset(m, restored); len(e.Records) > 0 {
		t.Fatal("a commit was accepted, which vacateNames would attribute to the displaced topic")
	}
	m.Tick(time.Now())
	if e := commitOffset(m, restored); len(e.Records) == 0 {
		t.Errorf("after a tick, the commit gets %+v", e.Prompt)
	}
}
