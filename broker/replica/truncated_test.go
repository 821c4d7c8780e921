package replica

import (
	"testing"

	"odradek/broker/metadata"
)

func TestOnlyARunningELRMemberIsKnownToHaveAllRecords(t *testing.T) {
	for name, c := range map[string]struct {
		leader, partitionEpoch int32
		brokerEpoch            int64
		mayLackRecords         bool
	}{
		"running member":   {2, 2, 5, false},
		"restarted member": {2, 2, 12, true},
		"unclean election": {3, 2, 5, true},
		"missed changes":   {2, 4, 5, true},
	} {
		var p Partition
		p.manager = &Manager{}
		for i, reg := range []*metadata.Partition{
			{Leader: 1},
			{Leader: metadata.NoLeader, LeaderEpoch: 1, PartitionEpoch: 1, ELR: []int32{1, 2}},
			{Leader: c.leader, LeaderEpoch: 2, PartitionEpoch: c.partitionEpoch},
		} {
			p.manager.image.Store(&metadata.Image{Version: uint64(10 + i), Brokers: map[int32]*metadata.Broker{c.leader: {Epoch: c.brokerEpoch}}})
			p.noteElection(reg)
			p.registration = reg
		}
		if got := p.leaderlessEpoch > 0; got != c.mayLackRecords {
			t.Errorf("%s: the leader may lack committed records: got %t, want %t", name, got, c.mayLackRecords)
		}
	}
}
