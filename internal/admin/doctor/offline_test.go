package doctor

import (
	"strings"
	"testing"

	"odradek/broker/protocol/problem"
)

// An unclean election needs a replica that is online.
func TestOfflineReplicasAreReplacedBeforeAnElection(t *testing.T) {
	failed := Node{ID: 1, Dirs: []Dir{{Problems: []problem.Problem{{Kind: problem.ReplicaFailed, Topic: "t"}}}}}
	for want, nodes := range map[string][]Node{
		`"replicas":[2]}]}' > move.json && odradek reassign`: {failed, {ID: 2}},
		"delete the topic$":     {failed},
		"Check node 1 (/a) for": {{ID: 1, Dirs: []Dir{{Path: "/a"}}}, {ID: 2}},
	} {
		c := &Cluster{Nodes: nodes, Topics: []Topic{{Name: "t", Partitions: []Partition{{Leader: -1, Replicas: []int32{1}}}}}}
		if found := noLeader(c); len(found) != 1 || !strings.Contains(found[0].Remedy+"$", want) {
			t.Errorf("got %+v, want a remedy with %q", found, want)
		}
	}
}

func TestNoElectionIsAdvisedIfTheRunningReplicasAreOffline(t *testing.T) {
	failed := Node{ID: 1, Dirs: []Dir{{Problems: []problem.Problem{{Kind: problem.ReplicaFailed, Topic: "t"}}}}}
	c := &Cluster{Nodes: []Node{failed, {ID: 2, Down: true}}, Topics: []Topic{{Name: "t", Partitions: []Partition{{Leader: -1, Replicas: []int32{1, 2}}}}}}
	found := noLeader(c)
	if len(found) != 1 || !strings.Contains(found[0].Remedy, "Start node 2") || strings.Contains(found[0].Remedy, "elect-leaders") {
		t.Errorf("got %+v, want the advice to start node 2, and no election", found)
	}
}
