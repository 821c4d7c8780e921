package doctor

import (
	"fmt"
	"strings"
	"testing"

	"odradek/broker/protocol/health"
	"odradek/broker/protocol/problem"
)

func TestDemotedNodeIsNamedWithItsReason(t *testing.T) {
	c := &Cluster{Nodes: []Node{{ID: 2, Down: true, Unreachable: true}}, Verdicts: health.Verdicts{
		{Node: 1, Demotions: 1}, {Node: 2, Reason: health.DiskStalled, Detail: "the disk hangs", Demoted: true},
	}}
	if found, want := ExamineCluster(c), "node 2 is demoted: the disk hangs"; len(found) != 1 || found[0].What != want {
		t.Errorf("got %v, want only %q", found, want)
	}
}

func TestWaitForAnUncopiedTailIsExplained(t *testing.T) {
	c := &Cluster{Nodes: []Node{{ID: 2}}, Verdicts: health.Verdicts{{Node: 2, Reason: health.Unreachable, Demoted: true, Leads: true, Uncopied: 3}}}
	got := fmt.Sprint(unhealthyNodes(c))
	for _, want := range []string{"3 of its partitions", "acks=1", "To lose the records", "stop node 2"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}

func TestNodeThatMayBeRunningIsNotCalledDown(t *testing.T) {
	for want, test := range map[string]struct {
		node   Node
		reason health.Reason
	}{
		"node 3 is unhealthy (disk_stalled)": {Node{Down: true, Unreachable: true}, health.DiskStalled},
		"node 3 is unhealthy (unreachable)":  {Node{}, health.Unreachable},
		"node 3 is running but fenced":       {Node{Down: true, Responds: true}, ""},
		"node 3 does not respond":            {Node{Down: true, Silent: true}, ""},
	} {
		c := healthy()
		test.node.ID, test.node.Address = 3, "c:9092"
		c.Nodes[2], c.Voters[2].Probed, c.Verdicts = test.node, true, health.Verdicts{{Node: 3, Reason: test.reason}}
		c.Topics[0].Partitions[0].ISR, c.Topics[0].Partitions[1].Adding = []int32{1, 2}, []int32{3}
		if got := fmt.Sprint(ExamineCluster(c)); !strings.Contains(got, "(orders-0): "+want) || strings.Contains(got, "is down") || strings.Contains(got, "Start ") {
			t.Errorf("got %s, want %q and no advice to start the node", got, want)
		}
	}
}

func TestNetworkIsNotBlamedForADamagedMetadataLog(t *testing.T) {
	c := healthy()
	c.Nodes[0].Dirs = []Dir{{Path: "/data", Total: -1, Usable: -1, Problems: []problem.Problem{{Kind: problem.MetadataDamaged, Detail: "index 7"}}}}
	c.Nodes[2] = Node{ID: 3, Address: "c:9092", Down: true, Responds: true}
	c.Topics[0].Partitions[0].ISR = []int32{1, 2}
	got := fmt.Sprint(ExamineCluster(c))
	if !strings.Contains(got, "node 1, /data: the metadata log is damaged") || strings.Contains(got, "network") || strings.Contains(got, "firewall") {
		t.Errorf("got %s, want the damage on node 1, and no advice about the network", got)
	}
}
