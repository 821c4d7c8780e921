package check

import (
	"slices"
	"testing"

	"odradek/linearizability/history"
	"odradek/sim/guest"
)

func TestFirstInSyncReplicasAreKnownOnlyFromTheFirstBatch(t *testing.T) {
	for name, test := range map[string]struct {
		line guest.Line
		want []int32
	}{
		"the creation":           {guest.Line{ISR: []int32{2}}, []int32{2}},
		"the leader has left":    {guest.Line{PartitionEpoch: 1, ELR: []int32{2}}, []int32{2}},
		"a follower has left":    {guest.Line{PartitionEpoch: 1, ISR: []int32{1, 2}}, nil},
		"several have left, too": {guest.Line{PartitionEpoch: 2, ELR: []int32{2}}, nil},
	} {
		v := NewView(3, &reported{})
		test.line.TopicID = "id"
		v.noteInSync(test.line)
		if got := v.everInSync[history.Partition{Topic: "id"}]; !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
