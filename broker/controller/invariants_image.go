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
	replayed *imageContent
}

// imageContent holds the content of an image in ordinary maps. The checks compare images in this
// form, so that they don't depend on the lookups and updates of the indexes that they check.
type imageContent struct {
	clusterID      string
	nextProducerID int64
	voters         []int32
	features       map[string]int16
	brokers        map[int32]*metadata.Broker
	topics         map[metadata.UUID]*metadata.Topic
	configs        map[metadata.ConfigResource]map[string]string
	quotas         map[metadata.QuotaEntity]metadata.Quotas
	scram          map[metadata.ScramUser]*metadata.ScramCredential
	acls           map[metadata.ACL]bool
	tiers          map[metadata.PartitionID]metadata.Tier
	tombstones     map[metadata.UUID]*metadata.DeletedTopic
}

// contentOf returns the content of an image, with which it shares memory.
func contentOf(image *metadata.Image) *imageContent {
	c := &imageContent{
		clusterID:      image.ClusterID,
		nextProducerID: image.NextProducerID,
		voters:         image.Voters,
		features:       image.Features,
		brokers:        image.Brokers,
		topics:         maps.Collect(image.AllTopicsByID()),
		configs:        maps.Collect(image.AllConfigs()),
		quotas:         maps.Collect(image.AllQuotas()),
		scram:          map[metadata.ScramUser]*metadata.ScramCredential{},
		acls:           map[metadata.ACL]bool{},
		tiers:          maps.Collect(image.AllTiers()),
		tombstones:     map[metadata.UUID]*metadata.DeletedTopic{},
	}
	for user := range image.ScramUsers() {
		c.scram[user] = image.Credential(user)
	}
	for acl := range image.AllACLs() {
		c.acls[acl] = true
	}
	for topic := range image.DeletedTopics() {
		c.tombstones[topic.ID] = topic
	}
	return c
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
	if keys := differences(a.replayed, contentOf(a.image)); len(keys) > 0 {
		return invariant.Violated("metadata/image-of-records", "version %d differs from its records in %s", a.image.Version, formatKeys(keys))
	}
	return nil
}

// restart makes replayed a deep copy of an image.
func (a *imageAudit) restart(image *metadata.Image) {
	source := contentOf(image)
	a.replayed = contentOf(metadata.NewImage())
	a.replayed.clusterID, a.replayed.nextProducerID, a.replayed.voters = source.clusterID, source.nextProducerID, slices.Clone(source.voters)
	maps.Copy(a.replayed.features, source.features)
	for _, broker := range source.brokers {
		a.replay(&metadata.BrokerRecord{Broker: *broker})
	}
	for id, topic := range source.topics {
		a.replay(&metadata.TopicRecord{ID: id, Name: topic.Name})
		for index, partition := range topic.Partitions {
			a.replay(&metadata.PartitionRecord{TopicID: id, Index: int32(index), Partition: *partition})
		}
	}
	for resource, set := range source.configs {
		a.replayed.configs[resource] = maps.Clone(set)
	}
	for entity, limits := range source.quotas {
		a.replayed.quotas[entity] = maps.Clone(limits)
	}
	for user, credential := range source.scram {
		a.replayed.scram[user] = new(*credential)
	}
	maps.Copy(a.replayed.tiers, source.tiers)
	for _, topic := range source.tombstones {
		a.replay(&metadata.DeletedTopicRecord{Topic: *topic})
	}
	maps.Copy(a.replayed.acls, source.acls)
}

// replay applies a record to a.replayed. The node's image must already have accepted the record.
func (a *imageAudit) replay(record metadata.Record) {
	image := a.replayed
	switch r := record.(type) {
	case *metadata.ClusterRecord:
		image.clusterID = r.ClusterID
	case *metadata.BrokerRecord:
		image.brokers[r.Broker.ID] = new(r.Broker)
	case *metadata.BrokerStateRecord:
		image.brokers[r.ID].Fenced, image.brokers[r.ID].ShuttingDown = r.Fenced, r.ShuttingDown
	case *metadata.CordonRecord:
		image.brokers[r.ID].Cordoned = r.Cordoned
	case *metadata.RemoveBrokerRecord:
		delete(image.brokers, r.ID)
	case *metadata.TopicRecord:
		image.topics[r.ID] = &metadata.Topic{ID: r.ID, Name: r.Name}
	case *metadata.RemoveTopicRecord:
		delete(image.configs, metadata.ConfigResource{Type: metadata.ResourceTopic, Name: image.topics[r.ID].Name})
		delete(image.topics, r.ID)
		maps.DeleteFunc(image.tiers, func(id metadata.PartitionID, _ metadata.Tier) bool { return id.TopicID == r.ID })
	case *metadata.TierRecord:
		image.tiers[metadata.PartitionID{TopicID: r.TopicID, Index: r.Index}] = r.Tier
	case *metadata.DeletedTopicRecord:
		topic := r.Topic
		topic.Configs, topic.Tiers = maps.Clone(topic.Configs), slices.Clone(topic.Tiers)
		image.tombstones[topic.ID] = &topic
	case *metadata.ForgetTopicRecord:
		delete(image.tombstones, r.ID)
	case *metadata.PartitionRecord:
		topic, p := image.topics[r.TopicID], r.Partition
		for _, list := range []*[]int32{&p.Replicas, &p.Adding, &p.Removing, &p.ISR, &p.ELR} {
			*list = slices.Clone(*list)
		}
		if int(r.Index) == len(topic.Partitions) {
			topic.Partitions = append(topic.Partitions, nil)
		}
		topic.Partitions[r.Index] = &p
	case *metadata.ConfigRecord:
		setNested(image.configs, r.Resource, r.Key, r.Value, r.Remove)
	case *metadata.QuotaRecord:
		setNested(image.quotas, r.Entity, r.Key, r.Value, r.Remove)
	case *metadata.FeatureRecord:
		setEntry(image.features, r.Name, r.Level, r.Level == 0)
	case *metadata.ScramRecord:
		setEntry(image.scram, r.User, new(r.Credential), r.Remove)
	case *metadata.ACLRecord:
		setEntry(image.acls, r.ACL, true, r.Remove)
	case *metadata.ProducerIDsRecord:
		image.nextProducerID = r.Next
	case *metadata.VotersRecord:
		image.voters = slices.Clone(r.Nodes)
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
	byID := len(maps.Collect(image.AllTopicsByID()))
	if image.TopicCount() != byID {
		return invariant.Violated("metadata/topic-indexes", "there are %d topics by name and %d by ID", image.TopicCount(), byID)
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
	restored, err := metadata.DecodeSnapshot(metadata.AppendSnapshot(nil, image))
	if err != nil {
		return invariant.Violated("metadata/snapshot-round-trip", "the snapshot of version %d can't be decoded: %v", image.Version, err)
	}
	if keys := differences(contentOf(image), contentOf(restored)); len(keys) > 0 || restored.Version != image.Version {
		return invariant.Violated("metadata/snapshot-round-trip", "version %d is restored as %d, and differs in %s", image.Version, restored.Version, formatKeys(keys))
	}
	return nil
}

// checkDeliveries returns a subscriber that checks the images and deltas that subscribers receive.
func (c *Controller) checkDeliveries() func(*metadata.Image, *metadata.Delta) {
	previous := metadata.NewImage()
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
	for _, key := range differences(contentOf(old), contentOf(next)) {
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
// key. A key is a key of one of imageContent's maps, a partitionKey, or a value of one of these types.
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
// images differ. It shares no code with metadata.Diff, so that it can check that function.
func differences(old, next *imageContent) (keys []any) {
	add := func(key any, differs bool) {
		if differs {
			keys = append(keys, key)
		}
	}
	add(flagKey("cluster ID"), old.clusterID != next.clusterID)
	add(flagKey("features"), !maps.Equal(old.features, next.features))
	add(flagKey("tombstones"), !maps.EqualFunc(old.tombstones, next.tombstones, (*metadata.DeletedTopic).Equal))
	add(unlistedKey("voters"), !slices.Equal(old.voters, next.voters))
	add(unlistedKey("next producer ID"), old.nextProducerID != next.nextProducerID)
	for id, topic := range old.topics {
		if now := next.topics[id]; now == nil || now.Name != topic.Name {
			keys = append(keys, deletedTopic{id, topic.Name})
		}
	}
	for id, topic := range next.topics {
		before := old.topics[id]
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
	keys = appendChanged(keys, old.brokers, next.brokers, (*metadata.Broker).Equal)
	for _, key := range appendChanged(nil, old.tiers, next.tiers, func(a, b metadata.Tier) bool { return a == b }) {
		id := key.(metadata.PartitionID).TopicID
		add(key, next.topics[id] != nil || old.topics[id] == nil) // a deleted topic implies its tiers
	}
	keys = appendChanged(keys, old.configs, next.configs, maps.Equal)
	keys = appendChanged(keys, old.quotas, next.quotas, maps.Equal)
	keys = appendChanged(keys, old.scram, next.scram, func(a, b *metadata.ScramCredential) bool {
		// Also compare the printed form, in which an empty slice equals a nil one.
		return reflect.DeepEqual(a, b) || fmt.Sprint(*a) == fmt.Sprint(*b)
	})
	return appendChanged(keys, old.acls, next.acls, func(_, _ bool) bool { return true })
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
