package backup

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"odradek/broker/coord"
	"odradek/broker/metadata"
)

// item is a part of a backup whose size a tenant controls, and which can be left out.
type item struct {
	kind, name string
	key        string // of a topic's setting
}

// The kinds of items, worded for messages.
const (
	offsetsItem       = "the offsets of group"
	schemaItem        = "the schema record"
	topicSettingItem  = "topic"
	groupSettingsItem = "the settings of group"
)

// gap reports that the item was left out. shards is the partition count of the offsets topic.
func (it item) gap(shards int32) Gap {
	what := fmt.Sprintf("%s %.512q", it.kind, it.name)
	g := Gap{LeftOut: true}
	switch it.kind {
	case offsetsItem:
		g.Topic, g.Partition = metadata.GroupTopic, coord.PartitionFor(it.name, max(shards, 1))
	case schemaItem:
		g.Topic = metadata.SchemasTopic
	case topicSettingItem:
		what = fmt.Sprintf("the setting %s of %s", it.key, what)
	}
	g.Reason = what + " did not fit into the backup"
	return g
}

// encodeWithin is like Encode, but first replaces the largest items of b with gaps if the object
// would exceed limit bytes.
func (b *Backup) encodeWithin(limit int, shards int32) ([]byte, error) {
	sizes := b.itemSizes()
	items := slices.SortedFunc(maps.Keys(sizes), func(x, y item) int {
		return cmp.Or(cmp.Compare(sizes[y], sizes[x]), cmp.Compare(x.kind, y.kind), cmp.Compare(x.name, y.name), cmp.Compare(x.key, y.key))
	})
	// Start from a lower bound, so that a backup that is far too large is never encoded.
	total := 0
	for _, size := range sizes {
		total += size
	}
	for {
		leftOut := map[item]bool{}
		for ; total > limit && len(items) > 0; items = items[1:] {
			gap := items[0].gap(shards)
			if saved := sizes[items[0]] - encodedSize(gap); saved > 0 {
				leftOut[items[0]], b.Gaps, total = true, append(b.Gaps, gap), total-saved
			}
		}
		if total > limit {
			return nil, fmt.Errorf("the backup has about %d bytes even without its largest items, more than the limit of %d", total, limit)
		}
		b.removeItems(func(it item, _ any) bool { return leftOut[it] })
		content, err := b.Encode()
		if total = len(content); err != nil || total <= limit {
			return content, err
		}
	}
}

// itemSizes returns a lower bound of the bytes that each item adds to the object.
func (b *Backup) itemSizes() map[item]int {
	sizes, packed := map[item]int{}, b.groupsToPack()
	b.removeItems(func(it item, value any) bool {
		if o, ok := value.(Offset); ok && packed[o.Group] {
			sizes[it] = max(sizes[it], len(o.Group))
			o.Group = ""
			value = o
		}
		sizes[it] += encodedSize(value)
		return false
	})
	return sizes
}

// removeItems calls remove for each value of each item, and deletes those for which it returns
// true. It copies what b may share with a metadata image or with the previous backup.
func (b *Backup) removeItems(remove func(it item, value any) bool) {
	for i := range b.Topics {
		t := &b.Topics[i]
		name := t.Name
		if t.Deleted() {
			name = t.ID.String() // another topic may have its name
		}
		// Each setting is an item, so that a large one does not cost the topic its retention.
		t.Settings = maps.Clone(t.Settings)
		maps.DeleteFunc(t.Settings, func(key, value string) bool { return remove(item{topicSettingItem, name, key}, value) })
		t.Offsets = slices.DeleteFunc(t.Offsets, func(o Offset) bool { return remove(item{kind: offsetsItem, name: o.Group}, o) })
	}
	b.Settings = slices.DeleteFunc(b.Settings, func(s Settings) bool {
		return s.Type == metadata.ResourceGroup && remove(item{kind: groupSettingsItem, name: s.Name}, s)
	})
	b.Schemas = slices.DeleteFunc(slices.Clone(b.Schemas), func(r Record) bool { return remove(item{kind: schemaItem, name: string(r.Key)}, r) })
}
