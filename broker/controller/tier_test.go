package controller

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// Every node leads a partition, so the requests take both the local and the remote path.
func TestLeadersCommitTiersAndForgetDeletedTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 2, 3)
		for id := range c.controllers {
			c.start(id, nil, func(cfg *Config) { cfg.StoreURL = "s3://bucket" })
		}
		c.waitAlive(time.Minute)
		first := c.nodes[1]
		if _, err := first.Request(t.Context(), &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{
			Topic: "t", NumPartitions: 3, ReplicationFactor: 3, Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: config.RemoteStorage, Value: new("true")}},
		}}}); err != nil {
			t.Fatal(err)
		}
		topic := first.Image().Topic("t")
		want := metadata.Tier{Active: true, Version: 1, Start: 5, End: 100, Bytes: 4000, Manifest: "m"}
		for index, partition := range topic.Partitions {
			change := metadata.TierChange{TopicID: topic.ID, Index: int32(index), Start: 5, Manifest: "m", Version: 1, End: 100, Bytes: 4000}
			leader, follower := c.nodes[partition.Leader], c.nodes[partition.Replicas[1]]
			if err := follower.CommitTier(t.Context(), change); !errors.Is(err, kerr.NotLeaderForPartition) {
				t.Errorf("a follower's CommitTier = %v, want NOT_LEADER_FOR_PARTITION", err)
			}
			err := leader.CommitTier(t.Context(), change)
			if got := leader.Image().Tier(topic.ID, int32(index)); err != nil || got != want {
				t.Errorf("the leader's CommitTier = %v, and its image has %+v; want nil and %+v", err, got, want)
			}
		}

		if _, err := first.Request(t.Context(), &kmsg.DeleteTopicsRequest{TopicNames: []string{"t"}}); err != nil {
			t.Fatal(err)
		}
		if got := first.Image().DeletedTopic(topic.ID); got == nil || got.DeletedAtMs != time.Now().UnixMilli() || got.Tiers[2] != want {
			t.Errorf("the tombstone is %+v, want one with the time %d and the tiers %+v", got, time.Now().UnixMilli(), want)
		}
		for id, n := range c.nodes {
			if err := n.ForgetDeletedTopic(t.Context(), topic.ID); err != nil || n.Image().DeletedTopic(topic.ID) != nil {
				t.Errorf("node %d: ForgetDeletedTopic = %v, and the tombstone is %+v; want neither", id, err, n.Image().DeletedTopic(topic.ID))
			}
		}
	})
}
