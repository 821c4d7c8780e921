package metadata

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"
)

// PartitionID identifies a partition. Unlike a topic's name, it is never reused.
type PartitionID struct {
	TopicID UUID
	Index   int32
}

func compareUUIDs(a, b UUID) int { return bytes.Compare(a[:], b[:]) }

func comparePartitionIDs(a, b PartitionID) int {
	return cmp.Or(compareUUIDs(a.TopicID, b.TopicID), cmp.Compare(a.Index, b.Index))
}

// TierRecord holds the new Tier of an existing partition. Tiers are kept apart from the topics, so
// that a change neither copies the topic's partition list nor appears in Delta.Topics.
type TierRecord struct {
	TopicID UUID
	Index   int32
	Tier    Tier
}

// DeletedTopic is the tombstone of a topic that may still have objects in the object store. It
// holds what is needed to restore the topic until they are purged. It is immutable.
type DeletedTopic struct {
	ID   UUID
	Name string
	// DeletedAtMs is the time of the deletion on the active controller, in Unix milliseconds.
	DeletedAtMs       int64
	ReplicationFactor int16
	// Configs holds the keys that were set for the topic.
	Configs map[string]string
	// Tiers has an element for each partition.
	Tiers []Tier
}

// Equal compares all fields.
func (t *DeletedTopic) Equal(u *DeletedTopic) bool {
	return t == u || t.ID == u.ID && t.Name == u.Name && t.DeletedAtMs == u.DeletedAtMs &&
		t.ReplicationFactor == u.ReplicationFactor && maps.Equal(t.Configs, u.Configs) && slices.Equal(t.Tiers, u.Tiers)
}

// DeletedTopicRecord adds the tombstone of a topic that no longer exists.
type DeletedTopicRecord struct {
	Topic DeletedTopic
}

// ForgetTopicRecord removes a tombstone.
type ForgetTopicRecord struct {
	ID UUID
}

// Tier returns the state of a partition in the object store. It returns the zero value if the
// partition has never been tiered, or doesn't exist.
func (i *Image) Tier(topicID UUID, index int32) Tier {
	return i.index.tiers.Get(PartitionID{topicID, index})
}

// AllTiers returns the partitions whose Tier is not the zero value, ordered by topic ID and index.
func (i *Image) AllTiers() iter.Seq2[PartitionID, Tier] { return i.index.tiers.All() }

// DeletedTopic returns the tombstone with a topic ID, or nil.
func (i *Image) DeletedTopic(id UUID) *DeletedTopic { return i.index.tombstones.Get(id) }

// DeletedTopics returns the tombstones in the order of their IDs. Several may have the same name.
func (i *Image) DeletedTopics() iter.Seq[*DeletedTopic] { return i.index.tombstones.Values() }

func (r *TierRecord) apply(b *Builder) error {
	if b.image.TopicByID(r.TopicID).Partition(r.Index) == nil {
		return fmt.Errorf("%w: tier of unknown partition %d of topic %s", ErrInconsistent, r.Index, r.TopicID)
	}
	id := PartitionID{r.TopicID, r.Index}
	if old := b.index.tiers.Get(id); r.Tier.Version < old.Version || r.Tier == (Tier{}) {
		return fmt.Errorf("%w: the tier of partition %d of topic %s changes from %+v to %+v", ErrInconsistent, r.Index, r.TopicID, old, r.Tier)
	}
	b.index.tiers = b.index.tiers.With(id, r.Tier)
	b.delta.tiers = append(b.delta.tiers, id)
	return nil
}

// removeTiers removes the tiers of a deleted topic.
func (b *Builder) removeTiers(topicID UUID) {
	for id := range b.index.tiers.From(PartitionID{TopicID: topicID}) {
		if id.TopicID != topicID {
			break
		}
		b.index.tiers = b.index.tiers.Without(id) // the loop continues on the unchanged earlier map
	}
}

func (r *DeletedTopicRecord) apply(b *Builder) error {
	if id := r.Topic.ID; b.image.TopicByID(id) != nil || b.index.tombstones.Has(id) {
		return fmt.Errorf("%w: topic %s still exists, or already has a tombstone", ErrInconsistent, id)
	}
	b.index.tombstones = b.index.tombstones.With(r.Topic.ID, new(r.Topic))
	b.delta.tombstones = true
	return nil
}

func (r *ForgetTopicRecord) apply(b *Builder) error {
	if !b.index.tombstones.Has(r.ID) {
		return fmt.Errorf("%w: topic %s has no tombstone", ErrInconsistent, r.ID)
	}
	b.index.tombstones = b.index.tombstones.Without(r.ID)
	b.delta.tombstones = true
	return nil
}

// tierBytesMin is the size of the smallest encoded Tier: a byte for each field.
const tierBytesMin = 7

func appendTier(b []byte, t Tier) []byte {
	b = appendBool(b, t.Active)
	for _, v := range [...]int64{t.Version, t.Start, t.End, int64(t.LastEpoch), t.Bytes} {
		b = binary.AppendVarint(b, v)
	}
	return appendString(b, t.Manifest)
}

func (r *reader) tier() Tier {
	return Tier{
		Active: r.bool(), Version: r.varint(), Start: r.varint(), End: r.varint(), LastEpoch: r.int32(), Bytes: r.varint(),
		Manifest: r.string(),
	}
}

func (r *TierRecord) appendTo(b []byte) []byte {
	return appendTier(binary.AppendVarint(append(b, r.TopicID[:]...), int64(r.Index)), r.Tier)
}

func (r *DeletedTopicRecord) appendTo(b []byte) []byte {
	t := &r.Topic
	b = appendString(append(b, t.ID[:]...), t.Name)
	b = binary.AppendVarint(binary.AppendVarint(b, t.DeletedAtMs), int64(t.ReplicationFactor))
	b = binary.AppendUvarint(b, uint64(len(t.Configs)))
	for _, key := range slices.Sorted(maps.Keys(t.Configs)) {
		b = appendString(appendString(b, key), t.Configs[key])
	}
	b = binary.AppendUvarint(b, uint64(len(t.Tiers)))
	for _, tier := range t.Tiers {
		b = appendTier(b, tier)
	}
	return b
}

func decodeDeletedTopic(r *reader) Record {
	t := DeletedTopic{ID: r.uuid(), Name: r.string(), DeletedAtMs: r.varint(), ReplicationFactor: r.int16()}
	for range r.count(2, MaxBatchBytes) { // at least the lengths of a key and a value
		if t.Configs == nil {
			t.Configs = map[string]string{}
		}
		key := r.string()
		t.Configs[key] = r.string()
	}
	for range r.count(tierBytesMin, MaxBatchBytes) {
		t.Tiers = append(t.Tiers, r.tier())
	}
	return &DeletedTopicRecord{Topic: t}
}

func (r *ForgetTopicRecord) appendTo(b []byte) []byte { return append(b, r.ID[:]...) }
