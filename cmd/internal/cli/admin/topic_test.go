package admin

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
)

// A broker may still list a deleted topic. Deleting it again by pattern is not an error.
func TestDeleteTopicsCanIgnoreMissingTopics(t *testing.T) {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokertest.Start(t).Bootstrap()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := deleteTopics(t.Context(), kadm.NewClient(client), []string{"gone"}, true, io.Discard); err != nil {
		t.Error(err)
	}
	if err := deleteTopics(t.Context(), kadm.NewClient(client), []string{"gone"}, false, io.Discard); !errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.Errorf("got error %v, want UNKNOWN_TOPIC_OR_PARTITION", err)
	}
}

// Each --describe filter selects the right partitions. The cluster has brokers 1 to 3.
func TestDescribeFiltersSelectPartitions(t *testing.T) {
	partition := func(leader int32, replicas, isr, adding []int32) describedPartition {
		return describedPartition{PartitionDetail: kadm.PartitionDetail{Leader: leader, Replicas: replicas, ISR: isr}, AddingReplicas: adding}
	}
	all := []int32{1, 2, 3}
	for name, c := range map[string]struct {
		partition describedPartition
		shownBy   string
	}{
		"in sync":           {partition(1, all, all, nil), ""},
		"one missing":       {partition(1, all, []int32{1, 2}, nil), "under-replicated at-min"},
		"two missing":       {partition(1, all, []int32{1}, nil), "under-replicated under-min"},
		"without a leader":  {partition(-1, all, []int32{1}, nil), "under-replicated unavailable under-min"},
		"its leader left":   {partition(4, all, all, nil), "unavailable"},
		"a replica is new":  {partition(1, []int32{1, 2, 3, 4}, all, []int32{4}), ""},
		"a single replica ": {partition(1, []int32{1}, []int32{1}, nil), "under-min"},
	} {
		for report, choice := range map[string]topicReports{
			"under-replicated": {underReplicated: true}, "unavailable": {unavailable: true}, "under-min": {underMinISR: true}, "at-min": {atMinISR: true},
		} {
			brokers := kadm.BrokerDetails{{NodeID: 1}, {NodeID: 2}, {NodeID: 3}}
			if want := strings.Contains(" "+c.shownBy+" ", " "+report+" "); choice.includes(c.partition, 2, brokers) != want {
				t.Errorf("%s: %s shows it: %v, want %v", name, report, !want, want)
			}
		}
	}
}
