package metadata

import (
	"cmp"
	"strings"

	"odradek/broker/base/persistent"
)

// index holds the collections of an image that grow with the cluster. They are persistent trees, so
// a change costs logarithmic time, and consecutive images share almost all of their memory.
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
