package controller

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"odradek/broker/base/invariant"
	"odradek/broker/metadata"
)

// The checks in this file compare metadata images with the records, snapshots and deltas that
// describe them. The records are already committed, so a violation is logged, but never keeps a
// batch from being applied.

const (
	// deltaCheckInterval and replayCheckInterval are the number of metadata versions between two
	// full checks of a delta and of the replayed image, respectively. These checks don't run for
	// every version, because they take time in proportion to the size of the image.
	deltaCheckInterval  = 5
	replayCheckInterval = 32
)

// imageAudit maintains an independent copy of the metadata, against which the node's image is
// checked. It applies the same records in the simplest way: in place, in ordinary maps, and without
// sharing any memory with the node's images.
type imageAudit struct {
	mu       sync.Mutex
	image    *metadata.Image // the node's image that replayed must equal; nil before the first batch
	replayed *metadata.Image
	acls     map[metadata.ACL]bool // in place of replayed.ACLs
}

// applied is called after the node has applied batch to the image old, with the result next. It
// applies the batch to the audit's own copy, and periodically compares that copy with the node's
// image.
func (a *imageAudit) applied(old *metadata.Image, batch metadata.Batch, next *metadata.Image) (err error) {
	if !invariant.Expensive() {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.image != old { // a snapshot was loaded
		a.restart(old)
	} else if next.Version%replayCheckInterval == 0 {
		// Comparing with the old image only after Apply also detects if Apply has modified that
		// image, which must be immutable.
		err = a.compare()
	}
	for _, record := range batch.Records {
		a.replay(record)
	}
	a.image = next
	return err
}

// check checks that an image agrees with its own topic indexes, with a snapshot of itself, and with
// the audit's replayed copy.
func (a *imageAudit) check(image *metadata.Image) error {
	if !invariant.Expensive() {
		return nil
	}
	if err := checkIndexes(image); err != nil {
		return err
	}
	if err := checkSnapshot(image); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.image != image {
		return nil
	}
	return a.compare()
}

func (a *imageAudit) compare() error {
	a.replayed.ACLs = slices.Collect(maps.Keys(a.acls))
	if keys := differences(a.replayed, a.image); len(keys) > 0 {
		return invariant.Violated("metadata/image-of-records", "version %d differs from its records in %s", a.image.Version, formatKeys(keys))
	}
	return nil
}

// restart makes replayed a deep copy of an image.
func (a *imageAudit) restart(image *metadata.Image) {
	plain := image.Plain()
	a.replayed, a.acls = metadata.NewImage(), map[metadata.ACL]bool{}
	a.replayed.ClusterID, a.replayed.NextProducerID, a.replayed.Voters = plain.ClusterID, plain.NextProducerID, slices.Clone(plain.Voters)
	maps.Copy(a.replayed.Features, plain.Features)
	for _, broker := range plain.Brokers {
		a.replay(&metadata.BrokerRecord{Broker: *broker})
	}
	for id, topic := range plain.TopicsByID {
		a.replay(&metadata.TopicRecord{ID: id, Name: topic.Name})
		for index, partition := range topic.Partitions {
			a.replay(&metadata.PartitionRecord{TopicID: id, Index: int32(index), Partition: *partition})
		}
	}
	for resource, set := range plain.Configs {
		a.replayed.Configs[resource] = maps.Clone(set)
	}
	for entity, limits := range plain.Quotas {
		a.replayed.Quotas[entity] = maps.Clone(limits)
	}
	for user, credential := range plain.Scram {
		a.replayed.Scram[user] = new(*credential)
	}
	maps.Copy(a.replayed.Tiers, plain.Tiers)
	for _, topic := range plain.Tombstones {
		a.replay(&metadata.DeletedTopicRecord{Topic: *topic})
	}
	for _, acl := range plain.ACLs {
		a.acls[acl] = true
	}
}

// replay applies a record to a.replayed. The node's image must already have accepted the record.
func (a *imageAudit) replay(record metadata.Record) {
	image := a.replayed
	switch r := record.(type) {
	case *metadata.ClusterRecord:
		image.ClusterID = r.ClusterID
	case *metadata.BrokerRecord:
		image.Brokers[r.Broker.ID] = new(r.Broker)
	case *metadata.BrokerStateRecord:
		image.Brokers[r.ID].Fenced, image.Brokers[r.ID].ShuttingDown = r.Fenced, r.ShuttingDown
	case *metadata.CordonRecord:
		image.Brokers[r.ID].Cordoned = r.Cordoned
	case *metadata.RemoveBrokerRecord:
		delete(image.Brokers, r.ID)
	case *metadata.TopicRecord:
		image.TopicsByID[r.ID] = &metadata.Topic{ID: r.ID, Name: r.Name}
	case *metadata.RemoveTopicRecord:
		delete(image.Configs, metadata.ConfigResource{Type: metadata.ResourceTopic, Name: image.TopicsByID[r.ID].Name})
		delete(image.TopicsByID, r.ID)
		maps.DeleteFunc(image.Tiers, func(id metadata.PartitionID, _ metadata.Tier) bool { return id.TopicID == r.ID })
	case *metadata.TierRecord:
		image.Tiers[metadata.PartitionID{TopicID: r.TopicID, Index: r.Index}] = r.Tier
	case *metadata.DeletedTopicRecord:
		topic := r.Topic
		topic.Configs, topic.Tiers = maps.Clone(topic.Configs), slices.Clone(topic.Tiers)
		image.Tombstones[topic.ID] = &topic
	case *metadata.ForgetTopicRecord:
		delete(image.Tombstones, r.ID)
	case *metadata.PartitionRecord:
		topic, p := image.TopicsByID[r.TopicID], r.Partition
		for _, list := range []*[]int32{&p.Replicas, &p.Adding, &p.Removing, &p.ISR, &p.ELR} {
			*list = slices.Clone(*list)
		}
		if int(r.Index) == len(topic.Partitions) {
			topic.Partitions = append(topic.Partitions, nil)
		}
		topic.Partitions[r.Index] = &p
	case *metadata.ConfigRecord:
		setNested(image.Configs, r.Resource, r.Key, r.Value, r.Remove)
	case *metadata.QuotaRecord:
		setNested(image.Quotas, r.Entity, r.Key, r.Value, r.Remove)
	case *metadata.FeatureRecord:
		setEntry(image.Features, r.Name, r.Level, r.Level == 0)
	case *metadata.ScramRecord:
		setEntry(image.Scram, r.User, new(r.Credential), r.Remove)
	case *metadata.ACLRecord:
		setEntry(a.acls, r.ACL, true, r.Remove)
	case *metadata.ProducerIDsRecord:
		image.NextProducerID = r.Next
	case *metadata.VotersRecord:
		image.Voters = slices.Clone(r.Nodes)
	}
}

func setEntry[K comparable, V any](m map[K]V, key K, value V, remove bool) {
	if m[key] = value; remove {
		delete(m, key)
	}
}

// setNested sets or removes an entry of an inner map, and removes that map if it is empty.
func setNested[K comparable, V any, M ~map[string]V](m map[K]M, owner K, key string, value V, remove bool) {
	inner := m[owner]
	if inner == nil {
		inner = M{}
	}
	setEntry(inner, key, value, remove)
	setEntry(m, owner, inner, len(inner) == 0)
}

// checkIndexes checks that all ways to find a topic agree.
func checkIndexes(image *metadata.Image) error {
	plain := image.Plain()
	if len(plain.Topics) != len(plain.TopicsByID) {
		return invariant.Violated("metadata/topic-indexes", "there are %d topics by name and %d by ID", len(plain.Topics), len(plain.TopicsByID))
	}
	for topic := range image.AllTopics() {
		metric := strings.ReplaceAll(topic.Name, ".", "_")
		if image.Topic(topic.Name) != topic || image.TopicByID(topic.ID) != topic || metric != topic.Name && image.CollidingTopic(metric) == nil {
			return invariant.Violated("metadata/topic-indexes", "an index lacks the current state of topic %s", topic.Name)
		}
	}
	return nil
}

// checkSnapshot checks that a snapshot restores the image from which it was taken.
func checkSnapshot(image *metadata.Image) error {
	restored, err := metadata.DecodeIndexedSnapshot(metadata.AppendSnapshot(nil, image))
	if err != nil {
		return invariant.Violated("metadata/snapshot-round-trip", "the snapshot of version %d can't be decoded: %v", image.Version, err)
	}
	if keys := differences(image, restored); len(keys) > 0 || restored.Version != image.Version {
		return invariant.Violated("metadata/snapshot-round-trip", "version %d is restored as %d, and differs in %s", image.Version, restored.Version, formatKeys(keys))
	}
	return nil
}

// checkDeliveries returns a subscriber that checks the images and deltas that subscribers receive.
func (c *Controller) checkDeliveries() func(*metadata.Image, *metadata.Delta) {
	previous := metadata.NewIndexedImage()
	return func(image *metadata.Image, delta *metadata.Delta) {
		c.logViolation(checkDelta(previous, image, delta))
		previous = image
	}
}

// checkDelta checks that a delta lists all differences between two images. A delta with Full set
// must list nothing else. Other deltas may list more, because a batch can set a value without
// changing it.
func checkDelta(old, next *metadata.Image, delta *metadata.Delta) error {
	if delta.Version != next.Version || !delta.Full && next.Version != old.Version+1 {
		return invariant.Violated("metadata/delta", "version %d follows %d with a delta for %d; full: %t", next.Version, old.Version, delta.Version, delta.Full)
	}
	if !invariant.Expensive() || !delta.Full && next.Version%deltaCheckInterval != 0 {
		return nil
	}
	listed := deltaKeys(delta)
	var wrong []any
	for _, key := range differences(old, next) {
		if _, optional := key.(unlistedKey); !optional && !listed[key] {
			wrong = append(wrong, key)
		}
		delete(listed, key)
	}
	if delta.Full {
		wrong = slices.AppendSeq(wrong, maps.Keys(listed))
	}
	if len(wrong) > 0 {
		return invariant.Violated("metadata/delta", "the delta from version %d to %d is wrong about %s", old.Version, next.Version, formatKeys(wrong))
	}
	return nil
}

// The delta checks identify each element of an image, such as a broker or a topic's configs, by a
// key. A key is a key of one of the image's maps, a partitionKey, or a value of one of these types.
type (
	createdTopic struct {
		id   metadata.UUID
		name string
	}
	deletedTopic createdTopic
	flagKey      string // an element whose change a Delta reports with a bool field
	unlistedKey  string // an element whose change a Delta does not report
)

func deltaKeys(delta *metadata.Delta) map[any]bool {
	keys := map[any]bool{flagKey("cluster ID"): delta.Cluster, flagKey("features"): delta.Features, flagKey("tombstones"): delta.DeletedTopics}
	for _, topic := range delta.Topics {
		keys[createdTopic{topic.ID, topic.Name}], keys[deletedTopic{topic.ID, topic.Name}] = topic.Created, topic.Deleted
		for _, index := range topic.Partitions {
			keys[partitionKey{topic.ID, index}] = true
		}
	}
	addKeys(keys, delta.Brokers, true)
	addKeys(keys, delta.Configs, true)
	addKeys(keys, delta.Tiers, true)
	addKeys(keys, delta.ChangedUsers, true)
	addKeys(keys, delta.ChangedQuotas, delta.Quotas)
	addKeys(keys, delta.ChangedACLs, delta.ACLs)
	maps.DeleteFunc(keys, func(_ any, listed bool) bool { return !listed })
	return keys
}

func addKeys[K comparable](keys map[any]bool, list []K, listed bool) {
	for _, key := range list {
		keys[key] = listed
	}
}

// differences returns the keys of the elements (brokers, topics, partitions and so on) in which two
// images differ. It ignores the version. It shares no code with metadata.Diff, so that it can check
// that function.
func differences(old, next *metadata.Image) (keys []any) {
	old, next = old.Plain(), next.Plain()
	add := func(key any, differs bool) {
		if differs {
			keys = append(keys, key)
		}
	}
	add(flagKey("cluster ID"), old.ClusterID != next.ClusterID)
	add(flagKey("features"), !maps.Equal(old.Features, next.Features))
	add(flagKey("tombstones"), !maps.EqualFunc(old.Tombstones, next.Tombstones, (*metadata.DeletedTopic).Equal))
	add(unlistedKey("voters"), !slices.Equal(old.Voters, next.Voters))
	add(unlistedKey("next producer ID"), old.NextProducerID != next.NextProducerID)
	for id, topic := range old.TopicsByID {
		if now := next.TopicsByID[id]; now == nil || now.Name != topic.Name {
			keys = append(keys, deletedTopic{id, topic.Name})
		}
	}
	for id, topic := range next.TopicsByID {
		before := old.TopicsByID[id]
		if before == topic {
			continue
		}
		if before != nil && before.Name != topic.Name {
			before = nil
		}
		add(createdTopic{id, topic.Name}, before == nil)
		add(unlistedKey(topic.Name), before != nil && len(before.Partitions) > len(topic.Partitions))
		for index, partition := range topic.Partitions {
			if was := before.Partition(int32(index)); was == nil || !was.Equal(partition) {
				keys = append(keys, partitionKey{id, int32(index)})
			}
		}
	}
	keys = appendChanged(keys, old.Brokers, next.Brokers, (*metadata.Broker).Equal)
	for _, key := range appendChanged(nil, old.Tiers, next.Tiers, func(a, b metadata.Tier) bool { return a == b }) {
		id := key.(metadata.PartitionID).TopicID
		add(key, next.TopicsByID[id] != nil || old.TopicsByID[id] == nil) // a deleted topic implies its tiers
	}
	keys = appendChanged(keys, old.Configs, next.Configs, maps.Equal)
	keys = appendChanged(keys, old.Quotas, next.Quotas, maps.Equal)
	keys = appendChanged(keys, old.Scram, next.Scram, func(a, b *metadata.ScramCredential) bool {
		// Also compare the printed form, in which an empty slice equals a nil one.
		return reflect.DeepEqual(a, b) || fmt.Sprint(*a) == fmt.Sprint(*b)
	})
	if !slices.Equal(old.ACLs, next.ACLs) {
		before, after := map[any]bool{}, map[any]bool{}
		addKeys(before, old.ACLs, true)
		addKeys(after, next.ACLs, true)
		keys = appendChanged(keys, before, after, func(_, _ bool) bool { return true })
	}
	return keys
}

// appendChanged appends the keys that only one of two maps has, or whose values differ.
func appendChanged[K comparable, V any](keys []any, old, next map[K]V, equal func(a, b V) bool) []any {
	for key, before := range old {
		if after, ok := next[key]; !ok || !equal(before, after) {
			keys = append(keys, key)
		}
	}
	for key := range next {
		if _, ok := old[key]; !ok {
			keys = append(keys, key)
		}
	}
	return keys
}

// formatKeys describes the first few keys in a deterministic order.
func formatKeys(keys []any) string {
	const keysMax = 5
	texts := make([]string, len(keys))
	for i, key := range keys {
		texts[i] = fmt.Sprintf("%T %v", key, key)
	}
	slices.Sort(texts)
	return fmt.Sprintf("%d parts: %s", len(keys), strings.Join(texts[:min(len(texts), keysMax)], ", "))
}
