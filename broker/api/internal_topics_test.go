package api

import (
	"testing"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// Internal topics request the configured replication factor, so that the controller rejects them
// until the voters have registered. In a smaller cluster they get fewer replicas and a replication
// goal.
func TestInternalTopicReplicationFitsCluster(t *testing.T) {
	for _, c := range []struct {
		voters, nodes int
		want          int16
		grows         bool
	}{{0, 1, 1, true}, {1, 1, 1, true}, {1, 2, 2, true}, {1, 3, 3, false}, {3, 1, 3, false}, {3, 5, 3, false}} {
		h := &Handler{node: config.Node{Voters: make([]config.Voter, c.voters)}}
		for i := range h.node.Voters {
			h.node.Voters[i].ID = int32(i)
		}
		h.node.Groups.TopicReplicationFactor, h.node.Transactions.TopicReplicationFactor, h.node.Shares.TopicReplicationFactor = 3, 3, 3
		h.node.Metrics.SchemaReplicationFactor = 3
		img := metadata.NewImage()
		for id := range c.nodes {
			img.Brokers[int32(id)] = &metadata.Broker{}
		}
		for _, name := range []string{GroupTopic, TransactionTopic, ShareTopic, metadata.SchemasTopic} {
			topic := h.newTopic(name, img)
			grows := false
			for _, set := range topic.Configs {
				grows = grows || set.Name == config.ReplicationGoal && *set.Value == "3"
			}
			if topic.ReplicationFactor != c.want || grows != c.grows {
				t.Errorf("%+v, %s: got %d replicas and goal = %v, want %d and %v", c, name, topic.ReplicationFactor, grows, c.want, c.grows)
			}
		}
	}
}

func TestAutoCreatedTopicsUseExplicitBrokerDefaults(t *testing.T) {
	for setting, want := range map[string][2]int32{
		"num.partitions=5":             {5, -1},
		"num.partitions=1":             {1, -1},
		"default.replication.factor=2": {-1, 2},
	} {
		h := newFixture(t, setting)
		topic := h.newTopic("new", h.controller.image)
		if got := [2]int32{topic.NumPartitions, int32(topic.ReplicationFactor)}; got != want {
			t.Errorf("%s: requested %v partitions and replicas, want %v", setting, got, want)
		}
	}
}
