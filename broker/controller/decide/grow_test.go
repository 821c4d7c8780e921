package decide

import (
	"slices"
	"testing"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// TestTopicsGrow: a topic that was made when nodes were missing gets its replicas when they come, on whichever nodes, spread evenly; then, or
// when an operator chooses others, it keeps what it has.
func TestTopicsGrow(t *testing.T) {
	w := newWorld()
	w.up(t, 1)
	for _, name := range []string{"grows", "moved", "other"} {
		req := createRequest(name, 6, 1)
		if goal := "3"; name != "other" {
			configured(req, config.ReplicationGoal, &goal)
		}
		w.decide(t, func(p *Plan) {
			if r := p.CreateTopics(req).Topics[0]; r.ErrorCode != 0 {
				t.Fatal(*r.ErrorMessage)
			}
		})
	}
	replicas := func(topic string) (least int, preferred map[int32]int) {
		least, preferred = 9, map[int32]int{}
		for _, p := range w.image.Topics[topic].Partitions {
			least = min(least, len(p.Replicas))
			preferred[p.Replicas[0]]++
		}
		return least, preferred
	}
	goal := func(topic string) string {
		return w.image.Configs[metadata.ConfigResource{Type: metadata.ResourceTopic, Name: topic}][config.ReplicationGoal]
	}
	w.up(t, 2)
	if n, _ := replicas("grows"); n != 2 || goal("grows") != "3" {
		t.Errorf("two nodes: %d replicas, goal %q", n, goal("grows"))
	}
	w.decide(t, func(p *Plan) { p.AlterPartitionReassignments(reassignment("moved", []int32{2}, true)) })
	w.up(t, 3, 4) // while the second replicas are still on their way
	n, preferred := replicas("grows")
	if n != 3 || goal("grows") != "" || len(preferred) < 3 {
		t.Errorf("four nodes: %d replicas, goal %q, preferred leaders %v", n, goal("grows"), preferred)
	}
	for index, p := range w.image.Topics["grows"].Partitions {
		if !slices.Contains(p.Replicas, 1) || p.Leader != 1 || len(p.Removing) > 0 {
			t.Errorf("partition %d: %s", index, describe(p))
		}
	}
	if n, _ := replicas("moved"); n == 3 || goal("moved") != "" {
		t.Errorf("an operator's choice is overruled: %d replicas, goal %q", n, goal("moved"))
	}
	if n, _ := replicas("other"); n != 1 {
		t.Errorf("a topic without a goal has %d replicas", n)
	}

	// Asked for by an operator, where there are enough nodes.
	w.decide(t, func(p *Plan) {
		if r := p.IncrementalAlterConfigs(setConfig(metadata.ConfigResource{Type: metadata.ResourceTopic, Name: "other"}, config.ReplicationGoal, "3")).Resources[0]; r.ErrorCode != 0 {
			t.Error(*r.ErrorMessage)
		}
	})
	if n, _ := replicas("other"); n != 3 || goal("other") != "" {
		t.Errorf("%d replicas, goal %q", n, goal("other"))
	}
}

// The sender of the request may have counted the nodes before the last one joined.
func TestTopicGrowsWhenCreatedAfterNodesJoined(t *testing.T) {
	w := newWorld()
	w.up(t, 1, 2, 3)
	req := createRequest("t", 1, 1)
	configured(req, config.ReplicationGoal, new("3"))
	w.decide(t, func(p *Plan) { p.CreateTopics(req) })
	if p := w.image.Topics["t"].Partitions[0]; len(p.Replicas) != 3 {
		t.Errorf("the partition is %s, want three replicas", describe(p))
	}
}
