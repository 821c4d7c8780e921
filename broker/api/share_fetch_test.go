package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestShareFetchReportsUnavailableCoordinatorAsStorageError(t *testing.T) {
	part := sharePart{idA, 0}
	run := &shareFetchRun{
		shareRun: newFixture(t).newShareRun(call{}, nil, nil),
		results:  map[sharePart]*shareFetchResult{part: {err: kerr.CoordinatorNotAvailable}},
	}
	resp := kmsg.NewPtrShareFetchResponse()
	run.fillResponse(resp, []sharePart{part})
	if got := kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode); got != kerr.KafkaStorageError {
		t.Errorf("the partition has error %v, want KAFKA_STORAGE_ERROR", got)
	}
}
