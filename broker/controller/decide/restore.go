package decide

import (
	"crypto/sha256"
	"crypto/sha512"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
	"odradek/broker/protocol/restored"
)

// restoredTopic validates a topic that is created with a given state (see package restored).
func (p *Plan) restoredTopic(want kmsg.CreateTopicsRequestTopic, state *restored.Topic) (*newTopic, *failure) {
	// The level also ensures that the broker that has forwarded the request knows the extension,
	// and so has checked the client's permission.
	if f := p.requireLevel(metadata.Level44, "Restored topics"); f != nil {
		return nil, f
	}
	if existing := p.Image().Topic(want.Topic); existing != nil && existing.ID == state.ID {
		// This is a retry after a lost response. An error could make the client delete the objects.
		topic := &newTopic{name: want.Topic, restored: state}
		for _, partition := range existing.Partitions {
			topic.assignments = append(topic.assignments, partition.Replicas)
		}
		return topic, nil
	}
	want.Configs = slices.DeleteFunc(slices.Clone(want.Configs), func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == restored.GuardKey })
	topic, f := p.ordinaryTopic(&want)
	if f != nil {
		return nil, f
	}
	topic.restored = state
	return topic, p.checkRestoredState(topic)
}

func (p *Plan) checkRestoredState(topic *newTopic) *failure {
	state := topic.restored
	switch {
	case isReservedID(state.ID):
		return failf(kerr.InvalidRequest, "The topic ID %s is reserved.", metadata.FormatID(state.ID))
	case p.Image().TopicByID(state.ID) != nil || p.Image().DeletedTopic(state.ID) != nil || kept.Find(p.Image(), state.ID).Exists():
		return failf(kerr.InvalidRequest, "The topic ID %s belongs to another topic, or to a deleted one.", metadata.FormatID(state.ID))
	case state.NextProducerID < 0 || state.NextProducerID > producerIDFloorMax:
		return failf(kerr.InvalidRequest, "The next producer ID must be between 0 and %d, got %d.", int64(producerIDFloorMax), state.NextProducerID)
	case len(state.Partitions) != len(topic.assignments):
		return failf(kerr.InvalidRequest, "The topic has %d partitions, but the state to restore has %d.", len(topic.assignments), len(state.Partitions))
	}
	tiered := p.layers().Topic(topic.configs).Tiered
	for index, partition := range state.Partitions {
		defect := ""
		switch tier := partition.Tier; {
		case partition.LeaderEpoch < 0 || partition.LeaderEpoch > leaderEpochMax:
			defect = "the leader epoch is out of range"
		case tier == metadata.Tier{}:
		case !tier.Active:
			defect = "the tier is not active"
		case tier.Manifest != "" && partition.LeaderEpoch <= tier.LastEpoch:
			defect = "the leader epoch does not exceed that of the last record"
		default:
			defect = tierTransitionDefect(metadata.Tier{}, tier, tiered)
		}
		if defect != "" {
			return failf(kerr.InvalidRequest, "Partition %d cannot be restored: %s.", index, defect)
		}
	}
	return nil
}

// isReservedID reports whether an ID is among the lowest ones, to which Kafka's protocol gives
// special meanings, such as "no topic" and the metadata topic.
func isReservedID(id metadata.UUID) bool { return [15]byte(id[:15]) == [15]byte{} }

// restoreState gives a topic that has just been created its initial state. It is in the same batch,
// so no node sees the empty partitions in leader epoch 0.
func (p *Plan) restoreState(state *restored.Topic) {
	for index, want := range state.Partitions {
		topic := p.Image().TopicByID(state.ID)
		if next := *topic.Partitions[index]; want.LeaderEpoch > next.LeaderEpoch {
			lastInSync := p.lastInSync(topic, int32(index), &next)
			next.LeaderEpoch, next.PartitionEpoch = want.LeaderEpoch, next.PartitionEpoch+1
			p.setPartition(topic, int32(index), &next, lastInSync)
		}
		if want.Tier.Active {
			p.add(&metadata.TierRecord{TopicID: state.ID, Index: int32(index), Tier: want.Tier})
		}
	}
	if state.NextProducerID > p.Image().NextProducerID {
		p.add(&metadata.ProducerIDsRecord{Next: state.NextProducerID})
	}
}

// checkRestoredKeys validates the keys that replace the salted password of an upsertion.
func checkRestoredKeys(want *kmsg.AlterUserSCRAMCredentialsRequestUpsertion, keys *restored.Keys) *failure {
	size := sha256.Size
	if want.Mechanism == metadata.ScramSHA512 {
		size = sha512.Size
	}
	if len(want.SaltedPassword) > 0 || len(keys.StoredKey) != size || len(keys.ServerKey) != size {
		return failf(kerr.UnacceptableCredential, "A restored credential must have two keys of %d bytes, and no salted password", size)
	}
	return nil
}
