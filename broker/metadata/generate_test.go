package metadata

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
)

// drawRecord generates a record of any kind that is consistent with the image.
func drawRecord(t *rapid.T, image *Image) Record {
	for {
		if record := drawKind(t, image, kind(rapid.IntRange(1, int(kindForgetTopic)).Draw(t, "kind"))); record != nil {
			return record
		}
	}
}

func drawUUID(t *rapid.T) (id UUID) {
	copy(id[:], rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "uuid"))
	return id
}

func drawKind(t *rapid.T, image *Image, k kind) Record {
	brokers := slices.Sorted(maps.Keys(image.Brokers))
	topics := slices.Collect(image.TopicNames(""))
	switch k {
	case kindCluster:
		if image.ClusterID == "" {
			return &ClusterRecord{ClusterID: "cluster"}
		}
		return &ClusterRecord{ClusterID: image.ClusterID}
	case kindBroker:
		return drawBroker(t, image)
	case kindBrokerState:
		if len(brokers) > 0 {
			id := rapid.SampledFrom(brokers).Draw(t, "broker")
			return &BrokerStateRecord{ID: id, Epoch: image.Brokers[id].Epoch, Fenced: rapid.Bool().Draw(t, "fenced"), ShuttingDown: rapid.Bool().Draw(t, "down")}
		}
	case kindCordon:
		if len(brokers) > 0 {
			id := rapid.SampledFrom(brokers).Draw(t, "broker")
			return &CordonRecord{ID: id, Epoch: image.Brokers[id].Epoch, Cordoned: rapid.Bool().Draw(t, "cordoned")}
		}
	case kindRemoveBroker:
		if len(brokers) > 0 {
			id := rapid.SampledFrom(brokers).Draw(t, "broker")
			return &RemoveBrokerRecord{ID: id, Epoch: image.Brokers[id].Epoch}
		}
	case kindTopic:
		id, name := drawUUID(t), fmt.Sprintf("topic-%d", rapid.IntRange(0, 5).Draw(t, "topic"))
		if image.Topic(name) == nil && image.TopicByID(id) == nil && image.DeletedTopic(id) == nil {
			return &TopicRecord{ID: id, Name: name}
		}
	case kindRemoveTopic:
		if len(topics) > 0 {
			return &RemoveTopicRecord{ID: image.Topic(rapid.SampledFrom(topics).Draw(t, "topic")).ID}
		}
	case kindPartition:
		if len(topics) > 0 {
			return drawPartition(t, image.Topic(rapid.SampledFrom(topics).Draw(t, "topic")))
		}
	case kindConfig:
		resource := ConfigResource{Type: rapid.SampledFrom([]int8{ResourceTopic, ResourceBroker}).Draw(t, "type"), Name: rapid.SampledFrom([]string{"", "1", "topic-1"}).Draw(t, "name")}
		record := &ConfigRecord{Resource: resource, Key: rapid.SampledFrom([]string{"a", "b"}).Draw(t, "key"), Remove: rapid.Bool().Draw(t, "remove")}
		if !record.Remove {
			record.Value = rapid.StringN(0, 5, 20).Draw(t, "value")
		}
		return record
	case kindFeature:
		return &FeatureRecord{Name: rapid.SampledFrom([]string{"x", "y"}).Draw(t, "feature"), Level: rapid.Int16Range(0, 3).Draw(t, "level")}
	case kindQuota:
		return drawQuota(t)
	case kindScram:
		some := rapid.SliceOfN(rapid.Byte(), 1, 4)
		return &ScramRecord{
			User:       ScramUser{Name: rapid.SampledFrom([]string{"u", "v"}).Draw(t, "user"), Mechanism: rapid.Int8Range(1, 2).Draw(t, "mechanism")},
			Credential: ScramCredential{Salt: some.Draw(t, "salt"), StoredKey: some.Draw(t, "stored"), ServerKey: some.Draw(t, "server"), Iterations: rapid.Int32().Draw(t, "iterations")},
			Remove:     rapid.Bool().Draw(t, "remove"),
		}
	case kindACL:
		return &ACLRecord{ACL: ACL{
			ResourceType: kmsg.ACLResourceTypeTopic, PatternType: rapid.SampledFrom([]kmsg.ACLResourcePatternType{3, 4}).Draw(t, "pattern"),
			ResourceName: rapid.SampledFrom([]string{"*", "t"}).Draw(t, "resource"), Permission: kmsg.ACLPermissionTypeAllow,
			Principal: "User:u", Host: "*", Operation: kmsg.ACLOperation(rapid.Int8Range(3, 5).Draw(t, "operation")),
		}, Remove: rapid.Bool().Draw(t, "remove")}
	case kindVoters:
		nodes := rapid.SliceOfNDistinct(rapid.Int32Range(0, 9), 1, 5, rapid.ID[int32]).Draw(t, "voters")
		slices.Sort(nodes)
		return &VotersRecord{Nodes: nodes}
	case kindTier:
		if len(topics) > 0 {
			topic := image.Topic(rapid.SampledFrom(topics).Draw(t, "topic"))
			if index := rapid.Int32Range(0, 2).Draw(t, "index"); topic.Partition(index) != nil {
				return &TierRecord{TopicID: topic.ID, Index: index, Tier: drawTier(t, image.Tier(topic.ID, index))}
			}
		}
	case kindDeletedTopic:
		if id := drawUUID(t); image.TopicByID(id) == nil && image.DeletedTopic(id) == nil {
			return &DeletedTopicRecord{Topic: DeletedTopic{
				ID: id, Name: "deleted", DeletedAtMs: rapid.Int64().Draw(t, "time"), ReplicationFactor: 3,
				Configs: map[string]string{"a": rapid.String().Draw(t, "value"), "b": ""}, Tiers: []Tier{{}, drawTier(t, Tier{})},
			}}
		}
	case kindForgetTopic:
		if deleted := slices.Collect(image.DeletedTopics()); len(deleted) > 0 {
			return &ForgetTopicRecord{ID: rapid.SampledFrom(deleted).Draw(t, "tombstone").ID}
		}
	case kindProducerIDs:
		return &ProducerIDsRecord{Next: image.NextProducerID + rapid.Int64Range(0, 5000).Draw(t, "ids")}
	}
	return nil
}

func drawTier(t *rapid.T, old Tier) Tier {
	return Tier{
		Active: rapid.Bool().Draw(t, "active"), Version: old.Version + 1, Start: rapid.Int64().Draw(t, "start"), End: rapid.Int64().Draw(t, "end"),
		LastEpoch: rapid.Int32().Draw(t, "lastEpoch"), Bytes: rapid.Int64().Draw(t, "bytes"), Manifest: rapid.String().Draw(t, "manifest"),
	}
}

func drawQuota(t *rapid.T) Record {
	name := func(what string) QuotaName {
		n := QuotaName{Kind: QuotaKind(rapid.IntRange(0, 2).Draw(t, what))}
		if n.Kind == QuotaNamed {
			n.Name = rapid.SampledFrom([]string{"a", "b"}).Draw(t, what+" name")
		}
		return n
	}
	record := &QuotaRecord{Entity: QuotaEntity{name("user"), name("client"), name("ip")}, Key: "producer_byte_rate", Remove: rapid.Bool().Draw(t, "remove")}
	if record.Entity == (QuotaEntity{}) {
		return nil
	}
	if !record.Remove {
		record.Value = rapid.Float64().Draw(t, "limit")
	}
	return record
}

func drawBroker(t *rapid.T, image *Image) Record {
	id := rapid.Int32Range(0, 4).Draw(t, "broker")
	epoch := rapid.Int64Range(0, 3).Draw(t, "epoch")
	if old := image.Brokers[id]; old != nil {
		epoch += old.Epoch
	}
	return &BrokerRecord{Broker: Broker{
		ID: id, Epoch: epoch, IncarnationID: drawUUID(t), DirectoryID: drawUUID(t), Host: rapid.String().Draw(t, "host"),
		Port: rapid.Int32().Draw(t, "port"), Rack: rapid.String().Draw(t, "rack"), ControllerAddress: "h:1",
		Fenced: rapid.Bool().Draw(t, "fenced"), ShuttingDown: rapid.Bool().Draw(t, "down"),
		Features: []FeatureRange{{"x", 0, rapid.Int16().Draw(t, "max")}},
	}}
}

func drawPartition(t *rapid.T, topic *Topic) Record {
	index := rapid.Int32Range(0, int32(len(topic.Partitions))).Draw(t, "index")
	nodes := rapid.SliceOfN(rapid.Int32Range(0, 9), 1, 4)
	partition := Partition{
		Replicas: nodes.Draw(t, "replicas"), ISR: nodes.Draw(t, "isr"), LastKnownLeader: NoLeader,
		Leader: rapid.Int32Range(-1, 9).Draw(t, "leader"),
	}
	if rapid.Bool().Draw(t, "elr") {
		partition.ELR = nodes.Draw(t, "elr")
	}
	if rapid.Bool().Draw(t, "reassigning") {
		partition.Adding, partition.Removing = nodes.Draw(t, "adding"), nodes.Draw(t, "removing")
	}
	if old := topic.Partition(index); old != nil {
		partition.LeaderEpoch = old.LeaderEpoch + rapid.Int32Range(0, 2).Draw(t, "leaderEpoch")
		partition.PartitionEpoch = old.PartitionEpoch + rapid.Int32Range(0, 2).Draw(t, "partitionEpoch")
	}
	return &PartitionRecord{TopicID: topic.ID, Index: index, Partition: partition}
}

// drawBatch generates a batch that is consistent with the image.
func drawBatch(t *rapid.T, image *Image) Batch {
	batch := Batch{BaseVersion: image.Version}
	builder := NewBuilder(image)
	for range rapid.IntRange(0, 6).Draw(t, "records") {
		record := drawRecord(t, builder.Image())
		if err := builder.Apply(record); err != nil {
			t.Fatalf("applying %#v: %v", record, err)
		}
		batch.Records = append(batch.Records, record)
	}
	return batch
}
