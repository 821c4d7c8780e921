package decide

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

const (
	storeURL = "s3://bucket/prefix"
	tiered   = "remote.storage.enable=true"
	untiered = "remote.storage.enable=false"
)

// restartWith registers and unfences a node with the given marks.
func (w *world) restartWith(t *testing.T, id int32, marks ...string) {
	t.Helper()
	req := w.registration(id, clean)
	for _, mark := range marks {
		req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{Name: mark})
	}
	w.request(t, req)
	w.request(t, w.heartbeat(id))
}

// request decides a request with all invariants, and applies the result.
func (w *world) request(t *testing.T, req kmsg.Request) (resp kmsg.Response) {
	t.Helper()
	w.decide(t, func(p *Plan) {
		var err error
		if resp, err = p.Decide(req); err != nil {
			t.Fatal(err)
		}
	})
	return resp
}

// newTieredWorld returns a cluster of three brokers with the same store.
func newTieredWorld(t *testing.T) *world {
	w := newWorld()
	for id := range int32(3) {
		w.restartWith(t, id+1, metadata.StoreMark(storeURL))
	}
	return w
}

// topicRequest returns a request for a topic with two partitions. Each setting is key=value.
func topicRequest(name string, settings ...string) *kmsg.CreateTopicsRequest {
	req := createRequest(name, 2, 1)
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		req.Topics[0].Configs = append(req.Topics[0].Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	return req
}

// failureText returns the name of an error code and the message, or "" for success.
func failureText(code int16, message *string) string {
	if code == 0 {
		return ""
	}
	return kerr.TypedErrorForCode(code).Message + ": " + *message
}

func (w *world) createFrom(t *testing.T, req *kmsg.CreateTopicsRequest) string {
	t.Helper()
	result := w.request(t, req).(*kmsg.CreateTopicsResponse).Topics[0]
	return failureText(result.ErrorCode, result.ErrorMessage)
}

func (w *world) configure(t *testing.T, topic string, settings ...string) string {
	t.Helper()
	req := setConfig(metadata.ConfigResource{Type: metadata.ResourceTopic, Name: topic}, "", "")
	req.Resources[0].Configs = nil
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		req.Resources[0].Configs = append(req.Resources[0].Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	result := w.request(t, req).(*kmsg.IncrementalAlterConfigsResponse).Resources[0]
	return failureText(result.ErrorCode, result.ErrorMessage)
}

// expectFailure checks that got contains want, or that both are empty.
func expectFailure(t *testing.T, action, got, want string) {
	t.Helper()
	if (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%s: got the error %q, want %q", action, got, want)
	}
}

// upload returns the request with which the leader of a topic's first partition commits a manifest.
func (w *world) upload(topic, manifest string, end int64) *TierRequest {
	id, partition := w.image.Topic(topic).ID, w.image.Topic(topic).Partitions[0]
	version := w.image.Tier(id, 0).Version
	return &TierRequest{BrokerID: partition.Leader, BrokerEpoch: w.image.Brokers[partition.Leader].Epoch, Commit: &metadata.TierChange{
		TopicID: id, LeaderEpoch: partition.LeaderEpoch, Manifest: manifest, Predecessor: version, Version: version + 1, End: end, Bytes: 10 * end,
	}}
}

// send decides a request after passing it through its encoding.
func (w *world) send(t *testing.T, req *TierRequest) string {
	t.Helper()
	received := new(TierRequest)
	if err := received.ReadFrom(req.AppendTo(nil)); err != nil {
		t.Fatal(err)
	}
	resp := w.request(t, received).(*TierResponse)
	return failureText(resp.ErrorCode, &resp.ErrorMessage)
}

func TestTieringNeedsTheSameStoreOnAllBrokers(t *testing.T) {
	same, other := metadata.StoreMark(storeURL), metadata.StoreMark("s3://other")
	for name, test := range map[string]struct {
		marks []string
		level int16
		want  string
	}{
		"same store":      {[]string{same, same}, metadata.Level44, ""},
		"controller only": {[]string{same, metadata.OnlyController}, metadata.Level44, ""},
		"no store":        {[]string{"", ""}, metadata.Level43, "INVALID_CONFIG: Tiered Storage functionality is disabled"},
		"one has none":    {[]string{same, ""}, metadata.Level44, "not set on node 1"},
		"one differs":     {[]string{same, same, other}, metadata.Level44, "differs between nodes 0 and 2"},
		"not finalized":   {[]string{same, same}, metadata.Level43, "odradek cluster upgrade finalize"},
	} {
		w := newWorld()
		w.image.Features[metadata.MetadataVersion] = test.level
		for id, mark := range test.marks {
			w.restartWith(t, int32(id), mark)
		}
		expectFailure(t, name+": creating a tiered topic", w.createFrom(t, topicRequest("new", tiered)), test.want)
		w.createFrom(t, topicRequest("old"))
		expectFailure(t, name+": enabling tiering", w.configure(t, "old", tiered), test.want)
	}
}

func TestTieredTopicConstraints(t *testing.T) {
	for settings, want := range map[string]string{
		"cleanup.policy=compact":                                                 "",
		"retention.ms=10 local.retention.ms=10":                                  "",
		"retention.ms=10 local.retention.ms=11":                                  "local.retention.ms: Value must not be more than retention.ms",
		"local.retention.ms=-1":                                                  "must not be -1",
		"retention.ms=-1 local.retention.ms=-1":                                  "",
		"retention.bytes=10 local.retention.bytes=11":                            "local.retention.bytes: Value must not be more than retention.bytes",
		"remote.log.copy.disable=true":                                           "",
		"remote.log.copy.disable=true local.retention.ms=5":                      "must be -2 or equal to retention.ms",
		"remote.log.copy.disable=true retention.bytes=5 local.retention.bytes=5": "",
		untiered: "without deleting remote data",
		untiered + " remote.log.delete.on.disable=true": "",
	} {
		w := newTieredWorld(t)
		w.createFrom(t, topicRequest("t", tiered))
		w.restartWith(t, 4) // a broker without a store doesn't prevent these changes
		expectFailure(t, settings, w.configure(t, "t", strings.Fields(settings)...), want)
	}
}

func TestNewTopicsAreTieredByDefault(t *testing.T) {
	w := newTieredWorld(t)
	w.createFrom(t, topicRequest("earlier"))
	w.request(t, setConfig(allBrokers, config.TierNewTopics, "true"))
	expectFailure(t, "tiering an internal topic", w.createFrom(t, topicRequest(metadata.SchemasTopic, tiered)), "internal topic")
	w.createFrom(t, topicRequest("default"))
	w.createFrom(t, topicRequest("explicit", untiered))
	w.createFrom(t, topicRequest(metadata.GroupTopic))
	for topic, want := range map[string]string{"earlier": "", "default": "true", "explicit": "false", metadata.GroupTopic: ""} {
		if got := w.image.TopicConfig(topic)[config.RemoteStorage]; got != want || w.image.Topic(topic) == nil {
			t.Errorf("topic %s is %v with remote.storage.enable=%q, want it to exist with %q", topic, w.image.Topic(topic), got, want)
		}
	}
	w.restartWith(t, 4)
	expectFailure(t, "a broker has no store", w.createFrom(t, topicRequest("later")), config.TierNewTopics+" is true, but")
}

func TestOnlyTheCurrentLeaderExtendsTheCurrentManifest(t *testing.T) {
	w := newTieredWorld(t)
	w.createFrom(t, topicRequest("t", tiered))
	w.createFrom(t, topicRequest("plain"))
	first := w.upload("t", "first", 100)
	expectFailure(t, "the first commit", w.send(t, first), "")
	expectFailure(t, "its retry", w.send(t, first), "")
	for want, change := range map[string]func(*TierRequest){
		"STALE_BROKER_EPOCH":       func(r *TierRequest) { r.BrokerEpoch-- },
		"FENCED_LEADER_EPOCH":      func(r *TierRequest) { r.Commit.LeaderEpoch-- },
		"the leader is node":       func(r *TierRequest) { r.BrokerID = r.BrokerID%3 + 1; r.BrokerEpoch = w.image.Brokers[r.BrokerID].Epoch },
		"UNKNOWN_TOPIC_ID":         func(r *TierRequest) { r.Commit.Index = 2 },
		"replaces version 0":       func(r *TierRequest) { r.Commit.Predecessor = 0 },
		"with end offset 99":       func(r *TierRequest) { r.Commit.End = 99 },
		"negative":                 func(r *TierRequest) { r.Commit.Bytes = -1 },
		"contains a slash":         func(r *TierRequest) { r.Commit.Manifest = "../1/m" },
		"is false for topic plain": func(r *TierRequest) { *r = *w.upload("plain", "m", 1) },
	} {
		req := w.upload("t", "second", 200)
		change(req)
		expectFailure(t, "an invalid commit", w.send(t, req), want)
	}
	for _, start := range []int64{150, 20} {
		req := w.upload("t", "", 0)
		req.Commit.Start = start
		expectFailure(t, "advancing the start", w.send(t, req), "")
	}
	want := metadata.Tier{Active: true, Version: 1, Start: 150, End: 100, Bytes: 1000, Manifest: "first"}
	if got := w.image.Tier(first.Commit.TopicID, 0); got != want {
		t.Errorf("the tier is %+v, want %+v", got, want)
	}
}

func TestLeaderWithAnotherStoreCannotCommitManifests(t *testing.T) {
	w := newTieredWorld(t)
	w.createFrom(t, topicRequest("t", tiered))
	w.restartWith(t, w.image.Topic("t").Partitions[0].Leader, metadata.StoreMark("s3://typo"))
	expectFailure(t, "a manifest", w.send(t, w.upload("t", "m", 100)), "remote.log.storage.url")
	expectFailure(t, "only the start", w.send(t, w.upload("t", "", 0)), "")
}

func TestDisablingFencesManifestsInFlight(t *testing.T) {
	for _, committed := range []int64{0, 1} {
		w := newTieredWorld(t)
		w.createFrom(t, topicRequest("t", tiered, "remote.log.delete.on.disable=true"))
		if committed > 0 {
			w.send(t, w.upload("t", "first", 100))
		}
		late := w.upload("t", "late", 200)
		expectFailure(t, "disabling", w.configure(t, "t", untiered), "")
		if got, want := w.image.Tier(late.Commit.TopicID, 0), (metadata.Tier{Version: committed + 1}); got != want {
			t.Errorf("the tier after disabling is %+v, want %+v", got, want)
		}
		expectFailure(t, "enabling again", w.configure(t, "t", tiered), "")
		expectFailure(t, "the late commit", w.send(t, late), "INVALID_UPDATE_VERSION")
		expectFailure(t, "a new commit", w.send(t, w.upload("t", "new", 50)), "")
	}
}

func TestDeletedTopicKeepsTombstoneUntilForgotten(t *testing.T) {
	w := newTieredWorld(t)
	w.settings.Now = time.UnixMilli(1234)
	w.createFrom(t, topicRequest("t", tiered))
	w.createFrom(t, topicRequest("no-manifest", tiered))
	w.createFrom(t, topicRequest("disabled", tiered, "remote.log.delete.on.disable=true"))
	w.configure(t, "disabled", untiered)
	w.createFrom(t, topicRequest("plain"))
	req := w.upload("t", "m", 100)
	w.send(t, req)
	id, before := req.Commit.TopicID, w.image
	w.request(t, &kmsg.DeleteTopicsRequest{TopicNames: []string{"t", "no-manifest", "disabled", "plain"}})
	for topic := range before.AllTopics() {
		name := topic.Name
		if got := w.image.DeletedTopic(topic.ID) != nil; got != (name != "plain") {
			t.Errorf("topic %s has a tombstone: %t, want %t", name, got, !got)
		}
	}
	want := &metadata.DeletedTopic{
		ID: id, Name: "t", DeletedAtMs: 1234, ReplicationFactor: 1, Configs: before.TopicConfig("t"), Tiers: []metadata.Tier{before.Tier(id, 0), {}},
	}
	if got := w.image.DeletedTopic(id); !reflect.DeepEqual(got, want) {
		t.Errorf("the tombstone is %+v, want %+v", got, want)
	}
	expectFailure(t, "reusing the name", w.createFrom(t, topicRequest("t", tiered)), "")
	expectFailure(t, "a commit for the deleted topic", w.send(t, req), "UNKNOWN_TOPIC_ID")

	w.restartWith(t, 3, metadata.StoreMark("s3://typo"))
	forget := func(node int32) string {
		return w.send(t, &TierRequest{BrokerID: node, BrokerEpoch: w.image.Brokers[node].Epoch, Forget: id})
	}
	expectFailure(t, "forgetting after a purge of the wrong store", forget(3), "remote.log.storage.url")
	expectFailure(t, "forgetting", forget(1), "")
	expectFailure(t, "forgetting again", forget(2), "")
	if got := w.image.DeletedTopic(id); got != nil {
		t.Errorf("the tombstone is %+v, want none", got)
	}
}

func FuzzTierRequest(f *testing.F) {
	f.Add((&TierRequest{Commit: &metadata.TierChange{Manifest: "m", Version: 1, End: 5}}).AppendTo(nil))
	f.Add((&TierRequest{Forget: metadata.UUID{1}}).AppendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		req := new(TierRequest)
		if req.ReadFrom(b) != nil {
			return
		}
		w := newTieredWorld(t)
		w.createFrom(t, topicRequest("t", tiered))
		valid := w.upload("t", "", 0)
		if req.BrokerID, req.BrokerEpoch = valid.BrokerID, valid.BrokerEpoch; req.Commit != nil {
			req.Commit.TopicID = valid.Commit.TopicID
		}
		w.send(t, req) // fails the test if the decision violates an invariant
	})
}

func TestReassignmentOfATieredPartitionWaitsForTheLeader(t *testing.T) {
	for _, confirms := range []bool{true, false} { // a broker without a store never consents
		w := newTieredWorld(t)
		expectFailure(t, "creating the topic", w.createFrom(t, topicRequest("t", tiered)), "")
		expectFailure(t, "uploading", w.send(t, w.upload("t", "first", 10)), "")
		partition := func() *metadata.Partition { return w.image.Topic("t").Partitions[0] }
		old := partition().Leader
		if !confirms {
			w.restartWith(t, old%3+1)
		}
		reassign := func(target []int32) {
			req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
			req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "t", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: target}}}}
			w.request(t, req)
		}
		proposeBoth := func() {
			req := kmsg.NewPtrAlterPartitionRequest()
			req.Version, req.BrokerID, req.BrokerEpoch = 2, old, w.image.Brokers[old].Epoch
			req.Topics = []kmsg.AlterPartitionRequestTopic{{TopicID: w.image.Topic("t").ID, Partitions: []kmsg.AlterPartitionRequestTopicPartition{
				{LeaderEpoch: partition().LeaderEpoch, PartitionEpoch: partition().PartitionEpoch, NewISR: []int32{old, old%3 + 1}},
			}}}
			w.request(t, req)
		}
		wantReplicas := func(when string, want ...int32) {
			t.Helper()
			if got := partition().Replicas; !reflect.DeepEqual(got, want) {
				t.Fatalf("confirms=%t: the replicas %s are %v, want %v", confirms, when, got, want)
			}
		}
		reassign([]int32{old%3 + 1})
		if proposeBoth(); confirms {
			wantReplicas("when the new one is in sync", old%3+1, old)
			reassign(nil)
			wantReplicas("after a cancellation", old, old%3+1)
			proposeBoth()
			wantReplicas("after the leader's consent", old)
			reassign([]int32{old%3 + 1})
			proposeBoth()
			proposeBoth()
		}
		wantReplicas("in the end", old%3+1)
	}
}
