// Package restored extends two of Kafka's requests, so that a restore can recreate what they can't
// otherwise express: a topic whose records are already in the object store, and a SCRAM credential
// whose password is unknown. Both need ALTER on the cluster.
//
// The extensions are tagged fields with JSON content. Kafka and older releases ignore tagged
// fields, so each request also has a part that they reject: an unknown topic key, or an empty
// password. A successful response therefore means that the extension was honoured.
package restored

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

const tag = 0x727374

// GuardKey is the topic key that makes clusters without this extension reject a restored topic with
// INVALID_CONFIG. It is not stored.
const GuardKey = "internal.restored.topic"

// Topic is the initial state of a restored topic. The request's ordinary fields give its name,
// settings and replication factor. The controller applies everything atomically. Repeating a
// successful request succeeds and changes nothing.
type Topic struct {
	// ID must be new to the cluster: it can't be that of a deleted topic, whose objects get purged.
	ID metadata.UUID
	// NextProducerID is a lower bound for the blocks of producer IDs that brokers allocate from now
	// on. It does not affect the blocks that they already have.
	NextProducerID int64
	Partitions     []Partition
}

// Partition is the initial state of a restored partition.
type Partition struct {
	// LeaderEpoch is the first leader epoch. With a manifest, it must exceed Tier.LastEpoch.
	LeaderEpoch int32
	// Tier is either zero or active. An active one requires remote.storage.enable=true, and a
	// manifest requires a positive version.
	Tier metadata.Tier
}

// AttachTopic turns a topic of a CreateTopics request into a restored one, and sets its number of
// partitions. The request must have version 5 or later.
func AttachTopic(want *kmsg.CreateTopicsRequestTopic, state Topic) {
	want.NumPartitions = int32(len(state.Partitions))
	want.Configs = append(want.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: GuardKey, Value: new("true")})
	attach(&want.UnknownTags, state)
}

// IsTopic reports whether a topic of a request has the extension, even if it is malformed.
func IsTopic(want *kmsg.CreateTopicsRequestTopic) bool {
	_, ok := field(&want.UnknownTags)
	return ok
}

// TopicOf returns the state that AttachTopic attached, or nil for an ordinary topic.
func TopicOf(want *kmsg.CreateTopicsRequestTopic) (*Topic, error) {
	return attached[Topic](&want.UnknownTags)
}

// Keys are the parts of a SCRAM credential that are derived from the password.
type Keys struct{ StoredKey, ServerKey []byte }

// Upsertion returns the part of an AlterUserSCRAMCredentials request that sets a stored credential.
// As always, a request can change only one credential of each user.
func Upsertion(user metadata.ScramUser, credential metadata.ScramCredential) kmsg.AlterUserSCRAMCredentialsRequestUpsertion {
	want := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
	want.Name, want.Mechanism, want.Iterations, want.Salt = user.Name, user.Mechanism, credential.Iterations, credential.Salt
	attach(&want.UnknownTags, Keys{credential.StoredKey, credential.ServerKey})
	return want
}

// KeysOf returns the keys that Upsertion attached, or nil for an ordinary upsertion.
func KeysOf(want *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) (*Keys, error) {
	return attached[Keys](&want.UnknownTags)
}

func attach(tags *kmsg.Tags, value any) {
	content, err := json.Marshal(value)
	if err != nil {
		panic(err) // unreachable: the values have only strings and numbers
	}
	tags.Set(tag, content)
}

func field(tags *kmsg.Tags) (content []byte, ok bool) {
	tags.Each(func(key uint32, value []byte) {
		if key == tag {
			content, ok = value, true
		}
	})
	return content, ok
}

// attached rejects unknown fields, because a later release's state must not be applied in part.
func attached[T any](tags *kmsg.Tags) (*T, error) {
	content, ok := field(tags)
	if !ok {
		return nil, nil
	}
	decoder, value := json.NewDecoder(bytes.NewReader(content)), new(T)
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(value); err != nil {
		return nil, fmt.Errorf("the state to restore is malformed, or from a newer release: %w", err)
	}
	return value, nil
}
