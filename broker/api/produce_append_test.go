package api

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/replica"
)

// Several requests' records for one partition are appended with one call, and each request gets its
// own result.
func TestAppendCoalescesRequestsPerPartition(t *testing.T) {
	partition := &fakePartition{}
	var parts []producedPart
	for range 3 {
		p := &pendingProduce{req: &kmsg.ProduceRequest{Acks: 1}, results: []replica.AppendResult{failedAppend(nil)}, waiting: 2}
		parts = append(parts, producedPart{request: p, partition: partition, records: []byte("records")})
	}
	appendAll(parts, true)
	for i, part := range parts {
		if part.request.waiting != 1 {
			t.Errorf("request %d has waiting = %d, want 1 after its partition completed", i, part.request.waiting)
		}
	}
	if len(partition.together) != 1 || partition.together[0] != 3 || len(partition.appended) != 3 {
		t.Errorf("Append sizes = %v, want one call with 3 requests", partition.together)
	}
}

// A request must not overtake an earlier one that has another acks setting.
func TestAppendKeepsTheOrderOfRequestsWithDifferentAcks(t *testing.T) {
	partition := &fakePartition{}
	var parts []producedPart
	for _, acks := range []int16{1, 1, 0, 1} {
		p := &pendingProduce{req: &kmsg.ProduceRequest{Acks: acks}, results: []replica.AppendResult{failedAppend(nil)}, waiting: 2}
		parts = append(parts, producedPart{request: p, partition: partition, records: []byte("records")})
	}
	appendAll(parts, true)
	if want := []int{2, 1, 1}; !slices.Equal(partition.together, want) {
		t.Errorf("Append sizes = %v, want %v", partition.together, want)
	}
}
