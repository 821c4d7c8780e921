package decide

import (
	"slices"
	"testing"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// A topic that was created with too few nodes gains evenly spread replicas as nodes join. It stops
// growing at its goal, or when an operator reassigns it.
func TestTopicsGrowToReplicationGoal(t *testing.T) {
	w := newWorld()
	w.up(t, 1)
	for _, name := range []string{"grows", "moved", "other"} {
		req := createRequest(name, 6, 1)
		if goal := "3"; name != "other" {
			addConfig(req, config.ReplicationGoal, &goal)
		}
		w.decide(t, func(p *Plan) {
			if r := p.CreateTopics(req).Topics[0]; r.ErrorCode != 0 {
				t.Fatalf("CreateTopics failed: %s", *r.ErrorMessage)
			}
		})
	}
	replicas := func(topic string) (least int, preferred map[int32]int) {
		least, preferred = 9, map[int32]int{}
		for _, p := range w.image.Topic(topic).Partitions {
			least = min(least, len(p.Replicas))
			preferred[p.Replicas[0]]++
		}
		return least, preferred
	}
	goal := func(topic string) string {
		return w.image.TopicConfig(topic)[config.ReplicationGoal]
	}
	w.up(t, 2)
	if n, _ := replicas("grows"); n != 2 || goal("grows") != "3" {
		t.Errorf("with two nodes: %d replicas and goal %q, want 2 and 3", n, goal("grows"))
	}
	w.decide(t, func(p *Plan) { p.AlterPartitionReassignments(reassignment("moved", []int32{2}, true)) })
	w.up(t, 3, 4) // while the second replicas are still catching up
	n, preferred := replicas("grows")
	if n != 3 || goal("grows") != "" || len(preferred) < 3 {
		t.Errorf("with four nodes: %d replicas, goal %q, preferred leaders %v; want 3, no goal and at least 3 leaders", n, goal("grows"), preferred)
	}
	for index, p := range w.image.Topic("grows").Partitions {
		if !slices.Contains(p.Replicas, 1) || p.Leader != 1 || len(p.Removing) > 0 {
			t.Errorf("partition %d = %s, want node 1 to stay replica and leader", index, describe(p))
		}
	}
	if n, _ := replicas("moved"); n == 3 || goal("moved") != "" {
		t.Errorf("reassigned topic: %d replicas and goal %q, want the operator's assignment and no goal", n, goal("moved"))
	}
	if n, _ := replicas("other"); n != 1 {
		t.Errorf("a topic without a goal has %d replicas, want 1", n)
	}

	// An operator sets a goal while there are enough nodes.
	w.decide(t, func(p *Plan) {
		if r := p.IncrementalAlterConfigs(setConfig(metadata.ConfigResource{Type: metadata.ResourceTopic, Name: "other"}, config.ReplicationGoal, "3")).Resources[0]; r.ErrorCode != 0 {
			t.Errorf("setting the replication goal failed: %s", *r.ErrorMessage)
		}
	})
	if n, _ := replicas("other"); n != 3 || goal("other") != "" {
		t.Errorf("got %d replicas and goal %q, want 3 and no goal", n, goal("other"))
	}
}

// The sender of the request may have counted the nodes before the last one joined.
func TestTopicGrowsWhenCreatedAfterNodesJoined(t *testing.T) {
	w := newWorld()
	w.up(t, 1, 2, 3)
	req := createRequest("t", 1, 1)
	addConfig(req, config.ReplicationGoal, new("3"))
	w.decide(t, func(p *Plan) { p.CreateTopics(req) })
	if p := w.image.Topic("t").Partitions[0]; len(p.Replicas) != 3 {
		t.Errorf("the partition is %s, want three replicas", describe(p))
	}
}
