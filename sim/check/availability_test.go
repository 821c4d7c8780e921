package check

import (
	"encoding/json"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/internal/base/testutil"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

func TestOutageIsNeedlessOnlyIfTheLastInSyncReplicasRun(t *testing.T) {
	for _, test := range []struct {
		minISR   string
		isrs     [][]int32
		needless bool
	}{
		{"2", [][]int32{{1, 2, 3}, {1, 2}, {1}, {}}, true},
		{"2", [][]int32{{1, 2, 3}, {1, 3}, {1}, {}}, false},
		{"2", [][]int32{{1, 2}, {}, {3}, {}}, false},
		{"1", [][]int32{{1, 2, 3}, {1, 3}, {1}, {}}, true},
		{"3", [][]int32{{1, 2, 3}, {1, 2}, {1}, {}}, false},
	} {
		var found reported
		v := NewView(3, &found)
		topic := chaos.Topic{Name: "t0", Config: map[string]string{"min.insync.replicas": test.minISR}}
		v.Plan = &chaos.Plan{
			Cluster:  chaos.Cluster{Nodes: 3, Topics: []chaos.Topic{topic}},
			Schedule: chaos.Schedule{{Kind: chaos.Crash, Target: chaos.Node(3), Stays: true}},
		}
		for i, isr := range test.isrs {
			line := guest.Line{Event: guest.EventPartition, Topic: "t0", PartitionEpoch: int32(i), LeaderEpoch: int32(i), Leader: -1, Replicas: []int32{1, 2, 3}, ISR: isr}
			if len(isr) > 0 {
				line.Leader = isr[0]
			}
			text, err := json.Marshal(line)
			testutil.Must(t, err)
			v.Take("node-2", clock.Time(i), text)
		}
		v.CheckAvailable(clock.Time(time.Minute))
		if waived := v.AwaitsDownNode([]int{3}); len(found) > 0 != test.needless || waived == test.needless {
			t.Errorf("ISRs %v with min.insync.replicas=%s: got violations %v and waiver %t, want a needless outage = %t", test.isrs, test.minISR, found, waived, test.needless)
		}
	}
}
