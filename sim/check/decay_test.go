package check

import (
	"slices"
	"testing"

	"odradek/sim/disksim"
)

func TestDecaySparesTheProofThatACorruptBatchIsObsolete(t *testing.T) {
	ab, cd, corrupt := epochBatch(0, 0, "ab"), epochBatch(0, 2, "cd"), epochBatch(0, 2, "cd")
	corrupt[len(corrupt)-1]++
	disk := func(last []byte) *disksim.Disk {
		return diskWith(t, "/data/t0-0", map[string]string{"00000000000000000000.log": string(slices.Concat(ab, last)), "recovery-point-checkpoint": "0 4 4"})
	}
	plan := onePlan()
	plan.Cluster.Topics[0].Config = map[string]string{"cleanup.policy": "compact"}
	for want, intact := range [][]byte{nil, cd} {
		c, _ := clusterWith(t, plan, disk(corrupt), disk(intact), disk(nil))
		c.View.Plan = plan
		if got := len(c.OldBatches()); got != want {
			t.Errorf("with %d intact copies: got %d partitions to corrupt, want %d", want, got, want)
		}
	}
}
