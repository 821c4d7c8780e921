package decide

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/restored"
)

func stateToRestore() restored.Topic {
	return restored.Topic{ID: metadata.UUID{7}, NextProducerID: 5000, Partitions: []restored.Partition{
		{LeaderEpoch: 9, Tier: metadata.Tier{Active: true, Version: 3, Start: 10, End: 90, LastEpoch: 8, Bytes: 800, Manifest: "m"}},
		{},
	}}
}

func restoreRequest(state restored.Topic, settings ...string) *kmsg.CreateTopicsRequest {
	req := topicRequest("t", settings...)
	restored.AttachTopic(&req.Topics[0], state)
	return req
}

func TestRestoredTopicStartsWithItsState(t *testing.T) {
	w, state := newTieredWorld(t), stateToRestore()
	req := restoreRequest(state, tiered)
	req.ValidateOnly = true
	expectFailure(t, "a dry run", w.createFrom(t, req), "")
	if w.image.TopicCount() > 0 || w.image.NextProducerID > 0 {
		t.Fatalf("a dry run changed the metadata to %+v", w.image)
	}
	req.ValidateOnly = false
	expectFailure(t, "the restore", w.createFrom(t, req), "")
	topic := w.image.Topic("t")
	if topic.ID != state.ID || w.image.NextProducerID != 5000 || len(w.image.TopicConfig("t")) != 1 {
		t.Errorf("the topic has the ID %s and the settings %v, and the next producer ID is %d; want %s, only %s, and 5000",
			topic.ID, w.image.TopicConfig("t"), w.image.NextProducerID, state.ID, tiered)
	}
	for index, want := range state.Partitions {
		if got := (restored.Partition{LeaderEpoch: topic.Partitions[index].LeaderEpoch, Tier: w.image.Tier(topic.ID, int32(index))}); got != want {
			t.Errorf("partition %d starts with %+v, want %+v", index, got, want)
		}
	}
	expectFailure(t, "the next upload", w.send(t, w.upload("t", "next", 100)), "")
	expectFailure(t, "a retry", w.createFrom(t, req), "")
	if got := w.image.Tier(topic.ID, 0).Manifest; got != "next" {
		t.Errorf("the manifest after a retry is %q, want it unchanged", got)
	}
	state.ID[0]++
	expectFailure(t, "another restore with that name", w.createFrom(t, restoreRequest(state, tiered)), "TOPIC_ALREADY_EXISTS")
	w.request(t, &kmsg.DeleteTopicsRequest{TopicNames: []string{"t"}})
	expectFailure(t, "reusing the ID of a deleted topic", w.createFrom(t, req), "to a deleted one")
}

func TestInvalidStateIsNotRestored(t *testing.T) {
	w := newTieredWorld(t)
	w.createFrom(t, topicRequest("other"))
	for want, change := range map[string]func(*restored.Topic){
		"is reserved":                  func(s *restored.Topic) { s.ID = metadata.UUID{15: 1} },
		"belongs to another topic":     func(s *restored.Topic) { s.ID = w.image.Topic("other").ID },
		"next producer ID":             func(s *restored.Topic) { s.NextProducerID = 1 << 40 },
		"leader epoch is out of range": func(s *restored.Topic) { s.Partitions[1].LeaderEpoch = -1 },
		"does not exceed":              func(s *restored.Topic) { s.Partitions[0].LeaderEpoch = 8 },
		"not active":                   func(s *restored.Topic) { s.Partitions[0].Tier.Active = false },
		"version does not increase":    func(s *restored.Topic) { s.Partitions[0].Tier.Version = 0 },
		"without a manifest":           func(s *restored.Topic) { s.Partitions[0].Tier.Manifest = "" },
		"INVALID_PARTITIONS":           func(s *restored.Topic) { s.Partitions = nil },
	} {
		state := stateToRestore()
		change(&state)
		expectFailure(t, "an invalid state", w.createFrom(t, restoreRequest(state, tiered)), want)
	}
	expectFailure(t, "an untiered topic", w.createFrom(t, restoreRequest(stateToRestore())), "contradicts remote.storage.enable")
	req := restoreRequest(stateToRestore(), tiered)
	req.Topics[0].NumPartitions = 1
	expectFailure(t, "too few partitions", w.createFrom(t, req), "the state to restore has 2")
	req.Topics[0].UnknownTags = kmsg.Tags{}
	expectFailure(t, "a request that has lost its tagged field", w.createFrom(t, req), "Unknown topic config name")
	w.image.Features[metadata.MetadataVersion] = metadata.Level43
	expectFailure(t, "before the upgrade", w.createFrom(t, restoreRequest(restored.Topic{ID: metadata.UUID{7}, Partitions: make([]restored.Partition, 1)})), "UNSUPPORTED_VERSION")
}

func TestCredentialIsRestoredFromItsKeys(t *testing.T) {
	credential := metadata.ScramCredential{Salt: []byte("salt"), StoredKey: bytes.Repeat([]byte{1}, 32), ServerKey: bytes.Repeat([]byte{2}, 32), Iterations: 4096}
	for mechanism, want := range map[int8]*metadata.ScramCredential{metadata.ScramSHA256: &credential, metadata.ScramSHA512: nil} {
		w, user := newWorld(), metadata.ScramUser{Name: "ann", Mechanism: mechanism}
		w.request(t, &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{restored.Upsertion(user, credential)}})
		if got := w.image.Credential(user); !reflect.DeepEqual(got, want) {
			t.Errorf("keys of 32 bytes for mechanism %d: the credential is %+v, want %+v", mechanism, got, want)
		}
	}
}
