package fetchrpc

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRequestListsEachTopicOnce(t *testing.T) {
	topics := Request(0, From{Topic: "a"}, From{Topic: "b"}, From{Topic: "a", Partition: 1, Offset: 7}).Topics
	if len(topics) != 2 || len(topics[0].Partitions) != 2 || topics[0].Partitions[1].FetchOffset != 7 {
		t.Errorf("got %+v, want a-0 and a-1 at offset 7, then b-0", topics)
	}
}

func TestPartitionRejectsResponseWithoutIt(t *testing.T) {
	for _, code := range []int16{0, kerr.FetchSessionIDNotFound.Code} {
		if _, err := Partition(&kmsg.FetchResponse{ErrorCode: code}); err == nil || code != 0 && err != kerr.ErrorForCode(code) {
			t.Errorf("got %v, want an error for an empty response with code %d", err, code)
		}
	}
}

func TestRedirectMeansNotLeader(t *testing.T) {
	for replica, want := range map[int32]int16{-1: 0, 0: kerr.NotLeaderForPartition.Code} {
		topic := kmsg.FetchResponseTopic{Partitions: []kmsg.FetchResponseTopicPartition{{PreferredReadReplica: replica}}}
		if p, err := Partition(&kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{topic}}); err != nil || p.ErrorCode != want {
			t.Errorf("with preferred replica %d, got %+v and the error %v, want error code %d", replica, p, err, want)
		}
	}
}
