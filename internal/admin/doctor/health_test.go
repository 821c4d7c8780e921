package doctor

import (
	"testing"

	"odradek/internal/protocol/health"
)

func TestDemotedNodeIsNamedWithItsReason(t *testing.T) {
	c := &Cluster{Nodes: []Node{{ID: 2, Down: true, Unreachable: true}}, Verdicts: health.Verdicts{
		{Node: 1, Demotions: 1}, {Node: 2, Reason: health.DiskStalled, Detail: "the disk hangs", Demoted: true},
	}}
	if found, want := ExamineCluster(c), "node 2 is demoted: the disk hangs"; len(found) != 1 || found[0].What != want {
		t.Errorf("got %v, want only %q", found, want)
	}
}
