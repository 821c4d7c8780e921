package api

import (
	"testing"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// TestReplicasOfInternalTopics: as many as the key asks for, so that the controller refuses until the voters have registered; fewer where the
// cluster has fewer nodes, with the goal of getting the others.
func TestReplicasOfInternalTopics(t *testing.T) {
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
				t.Errorf("%+v, %s: %d replicas, grows %v", c, name, topic.ReplicationFactor, grows)
			}
		}
	}
}
