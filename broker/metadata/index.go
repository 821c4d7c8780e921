package metadata

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"odradek/broker/base/persistent"
)

// An image has one of two forms, and its methods work on both:
//
//   - An indexed image keeps the collections that grow with the cluster in persistent trees, so a
//     change costs logarithmic time and consecutive images share almost all of their memory. Its
//     fields Topics, TopicsByID, Configs, Quotas, Scram, ACLs, Tiers and Tombstones are nil. Nodes
//     use this form.
//   - A plain image has those fields, for programs that read or fill them. Applying a batch to it
//     copies all collections.
//
// A function that derives one image from another returns the form that it was given.

// index holds the large collections of an indexed image.
type index struct {
	topics     persistent.Map[string, *Topic]
	topicsByID persistent.Map[UUID, *Topic]
	dotted     persistent.Map[dottedName, struct{}] // the topics whose names contain a dot
	configs    persistent.Map[ConfigResource, map[string]string]
	quotas     persistent.Map[QuotaEntity, Quotas]
	scram      persistent.Map[ScramUser, *ScramCredential]
	acls       persistent.Map[ACL, struct{}]
	tiers      persistent.Map[PartitionID, Tier]
	tombstones persistent.Map[UUID, *DeletedTopic]
}

// dottedName orders topic names so that those with the same metric name are adjacent.
type dottedName struct{ metric, name string }

// metricName returns a topic's name as Kafka's metrics have it.
func metricName(topic string) string { return strings.ReplaceAll(topic, ".", "_") }

var emptyIndex = index{
	topics:     persistent.New[string, *Topic](strings.Compare),
	topicsByID: persistent.New[UUID, *Topic](compareUUIDs),
	dotted: persistent.New[dottedName, struct{}](func(a, b dottedName) int {
		return cmp.Or(strings.Compare(a.metric, b.metric), strings.Compare(a.name, b.name))
	}),
	configs:    persistent.New[ConfigResource, map[string]string](compareResources),
	quotas:     persistent.New[QuotaEntity, Quotas](compareEntities),
	scram:      persistent.New[ScramUser, *ScramCredential](CompareScramUsers),
	acls:       persistent.New[ACL, struct{}](CompareACLs),
	tiers:      persistent.New[PartitionID, Tier](comparePartitionIDs),
	tombstones: persistent.New[UUID, *DeletedTopic](compareUUIDs),
}

func (x *index) setTopic(t *Topic) {
	if strings.Contains(t.Name, ".") && !x.topics.Has(t.Name) {
		x.dotted = x.dotted.With(dottedName{metricName(t.Name), t.Name}, struct{}{})
	}
	x.topics = x.topics.With(t.Name, t)
	x.topicsByID = x.topicsByID.With(t.ID, t)
}

func (x *index) removeTopic(t *Topic) {
	x.dotted = x.dotted.Without(dottedName{metricName(t.Name), t.Name})
	x.topics = x.topics.Without(t.Name)
	x.topicsByID = x.topicsByID.Without(t.ID)
}

// NewIndexedImage returns the image of version 0 in indexed form; see [Image.Indexed].
func NewIndexedImage() *Image { return NewImage().Indexed() }

// Indexed returns the image in the form in which a change costs logarithmic time. The fields
// Topics, TopicsByID, Configs, Quotas, Scram, ACLs, Tiers and Tombstones of the result are nil: use
// its methods.
func (i *Image) Indexed() *Image {
	if i.index != nil {
		return i
	}
	x := emptyIndex
	for _, topic := range i.TopicsByID {
		x.setTopic(topic)
	}
	for _, topic := range i.Topics {
		if x.topics.Get(topic.Name) != topic { // a program may have filled only one of the maps
			x.setTopic(topic)
		}
	}
	x.configs = withAll(x.configs, i.Configs)
	x.quotas = withAll(x.quotas, i.Quotas)
	x.scram = withAll(x.scram, i.Scram)
	x.tiers, x.tombstones = withAll(x.tiers, i.Tiers), withAll(x.tombstones, i.Tombstones)
	for _, acl := range i.ACLs {
		x.acls = x.acls.With(acl, struct{}{})
	}
	indexed := *i
	indexed.Topics, indexed.TopicsByID, indexed.Configs = nil, nil, nil
	indexed.Quotas, indexed.Scram, indexed.ACLs = nil, nil, nil
	indexed.Tiers, indexed.Tombstones = nil, nil
	indexed.index = &x
	return &indexed
}

func withAll[K comparable, V any](m persistent.Map[K, V], entries map[K]V) persistent.Map[K, V] {
	for key, value := range entries {
		m = m.With(key, value)
	}
	return m
}

// Plain returns the image with all of its fields filled. For an indexed image, that takes time in
// proportion to its size.
func (i *Image) Plain() *Image {
	x := i.index
	if x == nil {
		return i
	}
	plain := *i
	plain.Topics, plain.TopicsByID = maps.Collect(x.topics.All()), maps.Collect(x.topicsByID.All())
	plain.Configs, plain.Quotas = maps.Collect(x.configs.All()), maps.Collect(x.quotas.All())
	plain.Scram, plain.ACLs = maps.Collect(x.scram.All()), slices.Collect(x.acls.Keys())
	plain.Tiers, plain.Tombstones = maps.Collect(x.tiers.All()), maps.Collect(x.tombstones.All())
	plain.index = nil
	return &plain
}
