package api

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// unrecorded lists the APIs that make no administrative change.
var unrecorded = []kmsg.Key{
	// They only read. The node itself is the actor if FindCoordinator creates an internal topic.
	kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetFetch, kmsg.FindCoordinator, kmsg.DescribeGroups, kmsg.ListGroups, kmsg.ApiVersions,
	kmsg.OffsetForLeaderEpoch, kmsg.DescribeACLs, kmsg.DescribeConfigs, kmsg.DescribeLogDirs, kmsg.DescribeDelegationToken,
	kmsg.ListPartitionReassignments, kmsg.DescribeClientQuotas, kmsg.DescribeUserSCRAMCredentials, kmsg.DescribeQuorum, kmsg.DescribeCluster,
	kmsg.DescribeProducers, kmsg.ListConfigResources, kmsg.DescribeTransactions, kmsg.ListTransactions, kmsg.ConsumerGroupDescribe,
	kmsg.ShareGroupDescribe, kmsg.StreamsGroupDescribe, kmsg.DescribeShareGroupOffsets, kmsg.DescribeTopicPartitions,
	// They are the ordinary work of applications.
	kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.Produce, kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn,
	kmsg.TxnOffsetCommit, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat,
	kmsg.ShareFetch, kmsg.ShareAcknowledge,
	// Only brokers send them.
	kmsg.InitializeShareGroupState, kmsg.ReadShareGroupState, kmsg.WriteShareGroupState, kmsg.DeleteShareGroupState, kmsg.ReadShareGroupStateSummary,
}

func TestEveryAPIIsRecordedOrExempt(t *testing.T) {
	for _, h := range handlers {
		if recorded := actions[h.key] != ""; recorded == slices.Contains(unrecorded, h.key) {
			t.Errorf("%s must be in exactly one of actions and unrecorded", h.key.Name())
		}
	}
}
