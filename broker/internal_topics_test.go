package broker

import (
	"context"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/api"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
)

// A single node can host groups immediately. When more nodes join it, the offsets topic grows to
// its configured replication factor and keeps the committed offsets.
func TestInternalTopicsGainReplicasWhenNodesJoin(t *testing.T) {
	c := startCluster(t, 1)
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	admin := kadm.NewClient(c.client())
	commit := func(offset int64) {
		offsets := kadm.Offsets{}
		offsets.Add(kadm.Offset{Topic: "t", At: offset, LeaderEpoch: -1})
		eventually(t, "committed", func() bool {
			resp, err := admin.CommitOffsets(ctx, "g", offsets)
			return err == nil && resp.Error() == nil
		})
	}
	if _, err := admin.CreateTopic(ctx, 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	commit(1)
	for id := 2; id <= 3; id++ {
		c.start(id, []config.Property{{Key: "process.roles", Value: "broker"}, {Key: "offsets.topic.num.partitions", Value: strconv.Itoa(id)}})
	}
	eventually(t, "three replicas are in sync", func() bool {
		for _, p := range c.image().Topic(api.GroupTopic).Partitions {
			if len(p.ISR) != 3 || p.Reassigning() {
				return false
			}
		}
		return true
	})
	commit(2)
	fetched, err := admin.FetchOffsets(ctx, "g")
	if o, ok := fetched.Lookup("t", 0); err != nil || !ok || o.At != 2 {
		t.Errorf("fetching offsets returned error %v and %+v, want offset 2", err, fetched)
	}
}

// A warning is due only for a topic that could have more replicas and won't get them automatically.
func TestLacksReplicasOnlyIfNodesAreAvailable(t *testing.T) {
	img := metadata.NewImage()
	topic := &metadata.Topic{Name: "t", Partitions: []*metadata.Partition{{Replicas: []int32{1}}}}
	for id := range int32(2) {
		if lacksReplicas(img, topic, 3) {
			t.Errorf("lacksReplicas = true with %d nodes, want false", id)
		}
		img.Brokers[id+1] = &metadata.Broker{ID: id + 1}
	}
	if !lacksReplicas(img, topic, 3) || lacksReplicas(img, topic, 1) {
		t.Error("with two nodes, want lacksReplicas to be true for factor 3 and false for factor 1")
	}
	metadatatest.SetTopicConfig(img, "t", map[string]string{config.ReplicationGoal: "3"})
	if lacksReplicas(img, topic, 3) {
		t.Error("lacksReplicas = true for a topic that grows automatically, want false")
	}
}
