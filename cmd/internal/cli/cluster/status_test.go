package cluster

import (
	"bytes"
	"strings"
	"testing"

	"odradek/internal/admin/operate"
)

func TestStatusListsUnhealthyPartitions(t *testing.T) {
	var out bytes.Buffer
	cluster := &operate.Cluster{Nodes: []operate.Node{{ID: 1, Up: true, Cordoned: true, Total: 100, Used: 30}, {ID: 2}}, Partitions: []operate.Partition{
		{Topic: "well", Leader: 1, Replicas: []int32{1}, ISR: []int32{1}},
		{Topic: "lost", Leader: -1, Replicas: []int32{2}},
		{Topic: "behind", Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1}},
		{Topic: "moving", Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1}, Adding: []int32{2}},
	}}
	if err := showStatus(&out, cluster); err != nil {
		t.Fatal(err)
	}
	for _, words := range []string{
		"drained", "30% of 100 B", "70 B", "down", "attention: 3\n", "lost-0 has no leader: its replicas are on 2", "behind-0 is under-replicated: 2 not in sync", "moving-0 is being moved to 1,2",
	} {
		if !strings.Contains(out.String(), words) {
			t.Errorf("%q is missing in\n%s", words, &out)
		}
	}
}
