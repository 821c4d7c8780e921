package api

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRepetitionsAreCountedAcrossAllEntries(t *testing.T) {
	entry := func(group, topic string) kmsg.OffsetFetchRequestGroup {
		return kmsg.OffsetFetchRequestGroup{Group: group, Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: topic, Partitions: []int32{0, 1, 0, 0}}}}
	}
	req := &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{entry("g", "t"), entry("g", "t"), entry("g", "t"), entry("g", "u"), entry("h", "t")}}
	limitRepetitions(req)
	for i, want := range [][]int32{{0, 1, 0, 0}, {0, 1}, {1}, {0, 1, 0, 0}, {0, 1, 0, 0}} {
		if got := req.Groups[i].Topics[0].Partitions; !slices.Equal(got, want) {
			t.Errorf("entry %d has the partitions %v, want %v", i, got, want)
		}
	}
}
