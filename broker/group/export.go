package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group/assign"
	"odradek/broker/metadata"
)

// Export is the response to Machine.Export. It describes the progress of a shard's groups.
type Export struct {
	// Offsets has the committed offsets, without those in open transactions.
	Offsets []kmsg.OffsetFetchResponseGroup
	// Shares lists the share-partitions, whose start offsets the share coordinator has.
	Shares []ExportedShare
}

// ExportedShare is a topic of a share group.
type ExportedShare struct {
	Group   string
	TopicID metadata.UUID
	ShareTopic
}

// Export describes all groups for a backup, in a fixed order. The response is an Export.
func (m *Machine) Export(to coord.Caller) coord.Effects {
	var e Export
	for _, id := range m.ids() {
		e.Offsets = append(e.Offsets, kmsg.OffsetFetchResponseGroup{Group: id, Topics: m.groups[id].allOffsets()})
		if s := m.shareOf(id); s != nil {
			for _, topic := range slices.SortedFunc(maps.Keys(s.initialized), assign.CompareTopics) {
				t := s.initialized[topic]
				e.Shares = append(e.Shares, ExportedShare{id, topic, ShareTopic{t.name, slices.Clone(t.partitions)}})
			}
		}
	}
	return coord.Effects{Replies: []coord.Reply{{To: to, Response: e}}}
}
