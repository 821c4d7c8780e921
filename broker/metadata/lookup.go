package metadata

import (
	"iter"
)

// Topic returns the topic with a name, or nil.
func (i *Image) Topic(name string) *Topic { return i.index.topics.Get(name) }

// TopicByID returns the topic with an ID, or nil.
func (i *Image) TopicByID(id UUID) *Topic { return i.index.topicsByID.Get(id) }

// AllTopics returns the topics in the order of their names.
func (i *Image) AllTopics() iter.Seq[*Topic] { return i.index.topics.Values() }

// AllTopicsByID returns the topics in the order of their IDs.
func (i *Image) AllTopicsByID() iter.Seq2[UUID, *Topic] { return i.index.topicsByID.All() }

// TopicNames returns the topic names in ascending order, starting with first or the next name after
// it.
func (i *Image) TopicNames(first string) iter.Seq[string] {
	return func(yield func(string) bool) {
		i.index.topics.From(first)(func(name string, _ *Topic) bool { return yield(name) })
	}
}

// TopicCount returns the number of topics.
func (i *Image) TopicCount() int { return i.index.topics.Len() }

// CollidingTopic returns a topic whose name differs from name only in dots and underscores, which
// Kafka's metrics do not distinguish. It returns nil if there is none.
func (i *Image) CollidingTopic(name string) *Topic {
	metric := metricName(name)
	if topic := i.Topic(metric); topic != nil && metric != name {
		return topic
	}
	for other := range i.index.dotted.From(dottedName{metric: metric}) {
		if other.metric != metric {
			break
		}
		if other.name != name {
			return i.Topic(other.name)
		}
	}
	return nil
}

// Config returns the keys that are set for a resource, or nil. The caller must not modify the map.
func (i *Image) Config(resource ConfigResource) map[string]string {
	return i.index.configs.Get(resource)
}

// TopicConfig returns the keys that are set for a topic, or nil.
func (i *Image) TopicConfig(name string) map[string]string {
	return i.Config(ConfigResource{Type: ResourceTopic, Name: name})
}

// AllConfigs returns the resources that have keys set, ordered by type and name.
func (i *Image) AllConfigs() iter.Seq2[ConfigResource, map[string]string] {
	return i.index.configs.All()
}

// ConfigsOfType returns the resources of one type that have keys set, in the order of their names.
func (i *Image) ConfigsOfType(resourceType int8) iter.Seq2[ConfigResource, map[string]string] {
	return func(yield func(ConfigResource, map[string]string) bool) {
		for resource, set := range i.index.configs.From(ConfigResource{Type: resourceType}) {
			if resource.Type != resourceType || !yield(resource, set) {
				return
			}
		}
	}
}

// Quota returns the limits of an entity, or nil. The caller must not modify the map.
func (i *Image) Quota(entity QuotaEntity) Quotas { return i.index.quotas.Get(entity) }

// AllQuotas returns the entities that have limits, ordered by user, client ID and address. Entities
// that consist of an address come first.
func (i *Image) AllQuotas() iter.Seq2[QuotaEntity, Quotas] { return i.index.quotas.All() }

// Credential returns a user's SCRAM credential, or nil.
func (i *Image) Credential(user ScramUser) *ScramCredential { return i.index.scram.Get(user) }

// ScramUsers returns the users that have credentials, in the order of [CompareScramUsers].
func (i *Image) ScramUsers() iter.Seq[ScramUser] { return i.index.scram.Keys() }

// HasACL reports whether the image contains an ACL.
func (i *Image) HasACL(acl ACL) bool { return i.index.acls.Has(acl) }

// AllACLs returns the ACLs in the order of [CompareACLs].
func (i *Image) AllACLs() iter.Seq[ACL] { return i.index.acls.Keys() }

// ACLsFrom returns the ACLs that are not less than first, in the order of [CompareACLs].
func (i *Image) ACLsFrom(first ACL) iter.Seq[ACL] {
	return func(yield func(ACL) bool) {
		i.index.acls.From(first)(func(acl ACL, _ struct{}) bool { return yield(acl) })
	}
}

// ACLCount returns the number of ACLs.
func (i *Image) ACLCount() int { return i.index.acls.Len() }

// BrokerCount returns the number of registered nodes that can host replicas.
func (i *Image) BrokerCount() (n int) {
	for _, b := range i.Brokers {
		if b.Serves() {
			n++
		}
	}
	return n
}

// HasUser reports whether a user has a credential for any SCRAM mechanism.
func (i *Image) HasUser(name string) bool {
	for _, mechanism := range ScramMechanisms {
		if i.Credential(ScramUser{Name: name, Mechanism: mechanism}) != nil {
			return true
		}
	}
	return false
}
