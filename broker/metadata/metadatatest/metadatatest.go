// Package metadatatest builds metadata images for tests.
//
// Its functions change an image in place and keep its version. Copies of the image that were made
// earlier do not change. The image must derive from [metadata.NewImage].
package metadatatest

import "odradek/broker/metadata"

// Apply applies records to an image. It panics if a record contradicts the image.
func Apply(img *metadata.Image, records ...metadata.Record) {
	b := metadata.NewBuilder(img)
	for _, record := range records {
		if err := b.Apply(record); err != nil {
			panic(err)
		}
	}
	*img = *b.Image()
}

// SetTopic adds a topic, or replaces the topics that have its ID or name. It changes no configs, and
// keeps the topic's tiers. The image shares the partitions with topic.
func SetTopic(img *metadata.Image, topic *metadata.Topic) {
	before := *img
	if old := img.TopicByID(topic.ID); old != nil {
		RemoveTopic(img, old.ID)
	}
	if old := img.Topic(topic.Name); old != nil {
		RemoveTopic(img, old.ID)
	}
	Apply(img, &metadata.TopicRecord{ID: topic.ID, Name: topic.Name})
	img.Topic(topic.Name).Partitions = topic.Partitions
	for index := range int32(len(topic.Partitions)) {
		if tier := before.Tier(topic.ID, index); tier != (metadata.Tier{}) {
			Apply(img, &metadata.TierRecord{TopicID: topic.ID, Index: index, Tier: tier})
		}
	}
}

// RemoveTopic removes a topic and its tiers. Unlike a RemoveTopicRecord, it keeps the topic's configs.
func RemoveTopic(img *metadata.Image, id metadata.UUID) {
	resource := metadata.ConfigResource{Type: metadata.ResourceTopic, Name: img.TopicByID(id).Name}
	configs := img.Config(resource)
	Apply(img, &metadata.RemoveTopicRecord{ID: id})
	SetConfig(img, resource, configs)
}

// SetConfig replaces all keys of a resource.
func SetConfig(img *metadata.Image, resource metadata.ConfigResource, configs map[string]string) {
	for key := range img.Config(resource) {
		Apply(img, &metadata.ConfigRecord{Resource: resource, Key: key, Remove: true})
	}
	for key, value := range configs {
		Apply(img, &metadata.ConfigRecord{Resource: resource, Key: key, Value: value})
	}
}

// SetTopicConfig replaces all keys of the topic with a name. The topic need not exist.
func SetTopicConfig(img *metadata.Image, name string, configs map[string]string) {
	SetConfig(img, metadata.ConfigResource{Type: metadata.ResourceTopic, Name: name}, configs)
}

// WithTopics returns a new image that has only the given topics.
func WithTopics(topics ...*metadata.Topic) *metadata.Image {
	img := metadata.NewImage()
	for _, topic := range topics {
		SetTopic(img, topic)
	}
	return img
}

// WithQuotas returns a new image that has only the given quotas.
func WithQuotas(quotas map[metadata.QuotaEntity]metadata.Quotas) *metadata.Image {
	img := metadata.NewImage()
	for entity, limits := range quotas {
		for key, value := range limits {
			Apply(img, &metadata.QuotaRecord{Entity: entity, Key: key, Value: value})
		}
	}
	return img
}
