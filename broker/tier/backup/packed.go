package backup

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"unicode/utf8"

	"odradek/broker/metadata"
	"odradek/broker/tier/format"
)

// packedGroup holds a group's offsets without repeating its ID, which would make their encoding
// thousands of times larger than the coordinator's state. The offsets' Group fields are empty.
type packedGroup struct {
	ID      []byte        `json:"id"` // a JSON string would change bytes that are not UTF-8
	Offsets []TopicOffset `json:"offsets"`
}

func pack(offsets []TopicOffset) (groups []packedGroup) {
	index := map[string]int{}
	for _, o := range offsets {
		i, known := index[o.Group]
		if !known {
			i, index[o.Group] = len(groups), len(groups)
			groups = append(groups, packedGroup{ID: []byte(o.Group)})
		}
		o.Group = ""
		groups[i].Offsets = append(groups[i].Offsets, o)
	}
	return groups
}

func unpack(groups []packedGroup) (offsets []TopicOffset) {
	for _, g := range groups {
		id := string(g.ID)
		for _, o := range g.Offsets {
			o.Group = id
			offsets = append(offsets, o)
		}
	}
	return offsets
}

// document is the stored form of a Backup. Only the groupsToPack are packed, because earlier
// releases ignore Packed. They report packedGap instead.
type document struct {
	Backup
	// Packed identifies topics by ID.
	Packed []packedGroup `json:"packed_groups,omitempty"`
}

var packedGap = Gap{Topic: metadata.GroupTopic, Partition: -1, Reason: "this release can't read those of groups with very long or binary IDs"}

// repeatedIDBytesMax limits the encoding of a group ID that is repeated for each offset.
const repeatedIDBytesMax = 512 + len(`""`)

// groupsToPack returns the groups that have a long ID and several offsets, or an ID that is not UTF-8.
func (b *Backup) groupsToPack() map[string]bool {
	counts, packed := map[string]int{}, map[string]bool{}
	for _, t := range b.Topics {
		for _, o := range t.Offsets {
			counts[o.Group]++
			if n := counts[o.Group]; n == 1 && !utf8.ValidString(o.Group) || n == 2 && encodedSize(o.Group) > repeatedIDBytesMax {
				packed[o.Group] = true
			}
		}
	}
	return packed
}

func encodedSize(value any) int {
	encoded, _ := json.Marshal(value) // Encode reports an error
	return len(encoded)
}

func (b *Backup) document() document {
	d, packed := document{Backup: *b}, b.groupsToPack()
	if len(packed) == 0 {
		return d
	}
	var offsets []TopicOffset
	d.Topics = slices.Clone(b.Topics)
	for i, t := range b.Topics {
		id := t.ID.String()
		d.Topics[i].Offsets = nil
		for _, o := range t.Offsets {
			if packed[o.Group] {
				offsets = append(offsets, TopicOffset{id, o})
			} else {
				d.Topics[i].Offsets = append(d.Topics[i].Offsets, o)
			}
		}
	}
	d.Packed, d.Gaps = pack(offsets), append(slices.Clip(b.Gaps), packedGap)
	return d
}

func (d document) backup() (*Backup, error) {
	b := d.Backup
	topics := b.topicsByID()
	for _, o := range unpack(d.Packed) {
		id, err := metadata.ParseID(o.Topic)
		t := topics[TopicID(id)]
		if err != nil || t == nil {
			return nil, fmt.Errorf("%w: a group has an offset in the unknown topic %q", format.ErrCorrupt, o.Topic)
		}
		t.Offsets = append(t.Offsets, o.Offset)
	}
	for _, t := range b.Topics {
		slices.SortStableFunc(t.Offsets, compareOffsets)
	}
	b.Gaps = slices.DeleteFunc(b.Gaps, func(g Gap) bool { return g.Partition == packedGap.Partition })
	return &b, nil
}

func compareOffsets(a, b Offset) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Partition, b.Partition))
}
