package metadata

import (
	"bytes"
	"maps"
	"slices"

	"odradek/broker/base/persistent"
)

// Delta lists the differences between two images, so that subscribers don't have to scan the whole
// image. It holds only names and IDs. The new state is in the accompanying image.
type Delta struct {
	// Version is the version of the new image.
	Version uint64
	// Full is set if the delta does not describe a single batch: it starts from an empty image, or
	// it skips versions because a snapshot was loaded. Such a delta still lists every difference,
	// including everything that was deleted since the old image.
	Full bool
	// Cluster is set if the cluster ID was assigned.
	Cluster bool
	// Brokers lists nodes that were registered, changed or removed.
	Brokers []int32
	Topics  []TopicDelta
	// Configs lists the resources whose configs were changed or removed.
	Configs []ConfigResource
	// Features, Quotas and ACLs are set when any of them changed.
	Features, Quotas, ACLs bool
	// ChangedQuotas, ChangedACLs and ChangedUsers list the entries that were added, changed or
	// removed, sorted and without duplicates. Look them up in the image for their new state.
	ChangedQuotas []QuotaEntity
	ChangedACLs   []ACL
	ChangedUsers  []ScramUser
	// Tiers lists the partitions whose Tier changed, sorted and without duplicates. It omits the
	// partitions of deleted topics. A change of a Tier does not appear in Topics.
	Tiers []PartitionID
	// DeletedTopics is set when a tombstone was added or removed.
	DeletedTopics bool
}

// TopicDelta lists the changes to one topic. A topic that was deleted and recreated appears twice,
// with different IDs, the deleted one first. So does, with one ID, a topic whose name has changed.
type TopicDelta struct {
	ID      UUID
	Name    string
	Created bool
	Deleted bool
	// Partitions lists the new and changed partitions in ascending order. It is empty for a deleted
	// topic.
	Partitions []int32
}

// Diff returns the exact differences between two images, in time proportional to their size. For
// the changes of a single batch, Image.Apply returns a delta without visiting the unchanged parts.
func Diff(old, new *Image) *Delta {
	d := newDeltaBuilder()
	d.cluster = old.ClusterID != new.ClusterID
	for id, broker := range new.Brokers {
		if before := old.Brokers[id]; before == nil || !before.Equal(broker) {
			d.broker(id)
		}
	}
	for id := range old.Brokers {
		if new.Brokers[id] == nil {
			d.broker(id)
		}
	}
	before, after := &old.index, &new.index
	for _, id := range changedKeys(before.topicsByID, after.topicsByID, func(a, b *Topic) bool { return a == b }) {
		if topic := after.topicsByID.Get(id); topic != nil {
			d.diffTopic(before.topicsByID.Get(id), topic)
		} else {
			d.topic(before.topicsByID.Get(id)).Deleted = true
		}
	}
	for _, resource := range changedKeys(before.configs, after.configs, maps.Equal) {
		d.config(resource)
	}
	d.features = !maps.Equal(old.Features, new.Features)
	d.quotas = changedKeys(before.quotas, after.quotas, maps.Equal)
	d.acls = changedKeys(before.acls, after.acls, func(_, _ struct{}) bool { return true })
	d.users = changedKeys(before.scram, after.scram, (*ScramCredential).equal)
	d.tiers = changedKeys(before.tiers, after.tiers, func(a, b Tier) bool { return a == b })
	d.tombstones = len(changedKeys(before.tombstones, after.tombstones, (*DeletedTopic).Equal)) > 0
	return d.finish(new.Version, true)
}

// changedKeys returns the keys that only one of two maps has, or whose values differ.
func changedKeys[K, V any](before, after persistent.Map[K, V], equal func(a, b V) bool) (keys []K) {
	for key := range before.Keys() {
		if !after.Has(key) {
			keys = append(keys, key)
		}
	}
	for key, value := range after.All() {
		if !before.Has(key) || !equal(before.Get(key), value) {
			keys = append(keys, key)
		}
	}
	return keys
}

func (d *deltaBuilder) diffTopic(old, new *Topic) {
	if old != nil && old.Name != new.Name { // it was deleted, and restored under another name
		d.renamed, old = append(d.renamed, TopicDelta{ID: old.ID, Name: old.Name, Deleted: true}), nil
	}
	if old == nil {
		d.topic(new).Created = true
	}
	for index, partition := range new.Partitions {
		if before := old.Partition(int32(index)); before == nil || !before.Equal(partition) {
			d.partition(new, int32(index))
		}
	}
}

func (c *ScramCredential) equal(d *ScramCredential) bool {
	return c.Iterations == d.Iterations && bytes.Equal(c.Salt, d.Salt) &&
		bytes.Equal(c.StoredKey, d.StoredKey) && bytes.Equal(c.ServerKey, d.ServerKey)
}

// Equal compares all fields.
func (p *Partition) Equal(q *Partition) bool {
	return p == q || slices.Equal(p.Replicas, q.Replicas) && slices.Equal(p.Adding, q.Adding) &&
		slices.Equal(p.Removing, q.Removing) && slices.Equal(p.ISR, q.ISR) && slices.Equal(p.ELR, q.ELR) &&
		p.LastKnownLeader == q.LastKnownLeader && p.Leader == q.Leader && p.LeaderEpoch == q.LeaderEpoch &&
		p.PartitionEpoch == q.PartitionEpoch
}

// Equal compares all fields.
func (b *Broker) Equal(c *Broker) bool {
	return b == c || b.ID == c.ID && b.Epoch == c.Epoch && b.IncarnationID == c.IncarnationID && b.DirectoryID == c.DirectoryID &&
		b.Host == c.Host && b.Port == c.Port && b.Rack == c.Rack && b.ControllerAddress == c.ControllerAddress &&
		b.Fenced == c.Fenced && b.ShuttingDown == c.ShuttingDown && b.Cordoned == c.Cordoned && slices.Equal(b.Features, c.Features)
}

// deltaBuilder accumulates a Delta without duplicates.
type deltaBuilder struct {
	cluster, features bool
	tombstones        bool
	tiers             []PartitionID
	quotas            []QuotaEntity
	acls              []ACL
	users             []ScramUser
	brokers           map[int32]struct{}
	topics            map[UUID]*topicDelta
	renamed           []TopicDelta // the deletions of topics that exist under another name
	configs           map[ConfigResource]struct{}
}

type topicDelta struct {
	TopicDelta
	partitions map[int32]struct{}
}

func newDeltaBuilder() deltaBuilder {
	return deltaBuilder{brokers: map[int32]struct{}{}, topics: map[UUID]*topicDelta{}, configs: map[ConfigResource]struct{}{}}
}

func (d *deltaBuilder) broker(id int32) { d.brokers[id] = struct{}{} }

func (d *deltaBuilder) config(resource ConfigResource) { d.configs[resource] = struct{}{} }

func (d *deltaBuilder) topic(t *Topic) *topicDelta {
	td := d.topics[t.ID]
	if td == nil {
		td = &topicDelta{TopicDelta: TopicDelta{ID: t.ID, Name: t.Name}, partitions: map[int32]struct{}{}}
		d.topics[t.ID] = td
	}
	return td
}

// create notes a new topic, which the batch may have deleted under another name.
func (d *deltaBuilder) create(t *Topic) {
	if old := d.topics[t.ID]; old != nil && !old.Created {
		d.renamed = append(d.renamed, old.TopicDelta)
	}
	delete(d.topics, t.ID)
	d.topic(t).Created = true
}

func (d *deltaBuilder) partition(t *Topic, index int32) { d.topic(t).partitions[index] = struct{}{} }

// finish returns the Delta in a deterministic order. Deleted topics come first, and topics are then
// sorted by name and ID.
func (d *deltaBuilder) finish(version uint64, full bool) *Delta {
	delta := &Delta{Version: version, Full: full, Cluster: d.cluster, Features: d.features, Topics: d.renamed}
	delta.Quotas, delta.ChangedQuotas = len(d.quotas) > 0, sortedSet(d.quotas, compareEntities)
	delta.ACLs, delta.ChangedACLs = len(d.acls) > 0, sortedSet(d.acls, CompareACLs)
	delta.ChangedUsers = sortedSet(d.users, CompareScramUsers)
	delta.DeletedTopics = d.tombstones
	for _, id := range sortedSet(d.tiers, comparePartitionIDs) {
		if td := d.topics[id.TopicID]; td == nil || !td.Deleted {
			delta.Tiers = append(delta.Tiers, id)
		}
	}
	for id := range d.brokers {
		delta.Brokers = append(delta.Brokers, id)
	}
	slices.Sort(delta.Brokers)
	for _, td := range d.topics {
		if td.Created && td.Deleted {
			continue // created and deleted in one batch, so never visible
		}
		if !td.Deleted {
			for index := range td.partitions {
				td.Partitions = append(td.Partitions, index)
			}
			slices.Sort(td.Partitions)
		}
		delta.Topics = append(delta.Topics, td.TopicDelta)
	}
	slices.SortFunc(delta.Topics, compareTopicDeltas)
	for resource := range d.configs {
		delta.Configs = append(delta.Configs, resource)
	}
	slices.SortFunc(delta.Configs, compareResources)
	return delta
}

func sortedSet[E comparable](s []E, compare func(a, b E) int) []E {
	slices.SortFunc(s, compare)
	return slices.Compact(s)
}

func compareTopicDeltas(a, b TopicDelta) int {
	if a.Deleted != b.Deleted {
		if a.Deleted {
			return -1
		}
		return 1
	}
	if a.Name != b.Name {
		if a.Name < b.Name {
			return -1
		}
		return 1
	}
	return slices.Compare(a.ID[:], b.ID[:])
}

func compareResources(a, b ConfigResource) int {
	if a.Type != b.Type {
		return int(a.Type) - int(b.Type)
	}
	if a.Name < b.Name {
		return -1
	}
	if a.Name > b.Name {
		return 1
	}
	return 0
}
