package metadata

import (
	"fmt"
	"maps"
	"slices"
)

// AppendSnapshot appends the encoding of a whole image to b: the records that rebuild it from
// NewImage, in a deterministic order.
func AppendSnapshot(b []byte, image *Image) []byte {
	return appendRecords(b, formatSnapshot, Batch{BaseVersion: image.Version, Records: image.records()})
}

// DecodeSnapshot decodes an image that occupies all of b. It returns ErrCorrupt, ErrUnknown or
// ErrInconsistent.
func DecodeSnapshot(b []byte) (*Image, error) {
	batch, err := decodeRecords(b, formatSnapshot)
	if err != nil {
		return nil, err
	}
	builder := NewBuilder(NewImage())
	for n, record := range batch.Records {
		if err := builder.Apply(record); err != nil {
			return nil, fmt.Errorf("snapshot, record %d of %d: %w", n, len(batch.Records), err)
		}
	}
	return builder.finish(batch.BaseVersion), nil
}

func (i *Image) records() []Record {
	var records []Record
	if i.ClusterID != "" {
		records = append(records, &ClusterRecord{ClusterID: i.ClusterID})
	}
	for _, id := range slices.Sorted(maps.Keys(i.Brokers)) {
		record := &BrokerRecord{Broker: *i.Brokers[id]}
		records = append(records, record)
		if record.Broker.Cordoned {
			record.Broker.Cordoned = false
			records = append(records, &CordonRecord{ID: id, Epoch: record.Broker.Epoch, Cordoned: true})
		}
	}
	for topic := range i.AllTopics() {
		records = append(records, &TopicRecord{ID: topic.ID, Name: topic.Name})
		for index, partition := range topic.Partitions {
			records = append(records, &PartitionRecord{TopicID: topic.ID, Index: int32(index), Partition: *partition})
		}
	}
	for id, tier := range i.AllTiers() {
		records = append(records, &TierRecord{TopicID: id.TopicID, Index: id.Index, Tier: tier})
	}
	for topic := range i.DeletedTopics() {
		records = append(records, &DeletedTopicRecord{Topic: *topic})
	}
	for resource, set := range i.index.configs.All() {
		for _, key := range slices.Sorted(maps.Keys(set)) {
			records = append(records, &ConfigRecord{Resource: resource, Key: key, Value: set[key]})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(i.Features)) {
		records = append(records, &FeatureRecord{Name: name, Level: i.Features[name]})
	}
	for entity, limits := range i.AllQuotas() {
		for _, key := range slices.Sorted(maps.Keys(limits)) {
			records = append(records, &QuotaRecord{Entity: entity, Key: key, Value: limits[key]})
		}
	}
	for user := range i.ScramUsers() {
		records = append(records, &ScramRecord{User: user, Credential: *i.Credential(user)})
	}
	for acl := range i.AllACLs() {
		records = append(records, &ACLRecord{ACL: acl})
	}
	if i.Voters != nil {
		records = append(records, &VotersRecord{Nodes: i.Voters})
	}
	if i.NextProducerID > 0 {
		records = append(records, &ProducerIDsRecord{Next: i.NextProducerID})
	}
	return records
}
