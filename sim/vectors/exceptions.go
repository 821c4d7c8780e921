package vectors

import (
	"encoding/base64"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// treatment is the way to compare a field that cannot be compared exactly.
type treatment int

const (
	exact         treatment = iota
	ignored                 // not compared
	presence                // only presence is compared; null, empty, 0 and -1 count as absent
	atLeast                 // must be present if the reference has it
	successes               // compared only if ErrorCode is 0
	subset                  // the reference may have additional elements
	anyOrder                // a list of strings is compared as a set
	wholeBatches            // a trailing partial batch is ignored
	sameRecords             // batches are compared after decompression
	sameProducers           // batches are compared without producer IDs and leader timestamps
	fencedInstead           // PRODUCER_FENCED may replace INVALID_TXN_STATE
)

// exceptions lists all fields that may differ from Kafka's responses, with the reason. pattern is a
// field path without list indexes. An entry applies to every path that ends with pattern, in the
// steps whose name starts with step. A pattern with the suffix " of NAME" applies only within
// structs whose Name field or API is NAME. The first matching entry applies.
var exceptions = []struct {
	step      string
	pattern   string
	treatment treatment
	reason    string
}{
	{"", ".Host", ignored, "depends on where the cluster runs"},
	{"", ".Port", ignored, "depends on where the cluster runs"},
	{"", ".ClientHost", ignored, "depends on where the client runs"},
	{"", ".ClusterID", presence, "generated when the cluster is created"},
	{"", ".ThrottleMillis", ignored, "quotas depend on time"},
	{"", ".ErrorMessage", atLeast, "free text, which the reference sometimes omits"},
	{"", ".SessionID", presence, "generated at random"},
	{"", ".ProducerID", presence, "depends on how many IDs other scripts have used"},
	{"", ".LastTimestamp", presence, "a wall-clock time"},
	{"", ".StartTimestamp", presence, "a wall-clock time"},
	{"committed: ", ".RecordBatches", ignored, "batches contain broker-assigned producer IDs"},
	{"committed: ", "ShareFetch.Topics[].Partitions[].Records", ignored, "batches contain broker-assigned producer IDs"},
	{"commit the aborted transaction v5", "EndTxn.ErrorCode", fencedInstead, "the reference predates Kafka's fix for KAFKA-20785"},
	{"end with the opposite result v5", "EndTxn.ErrorCode", fencedInstead, "the reference predates Kafka's fix for KAFKA-20785"},
	{"the quorum", "Partitions[].LeaderEpoch", ignored, "depends on the quorum's elections"},
	{"the quorum", "Partitions[].HighWatermark", presence, "depends on the size of the metadata log"},
	{"", ".LogEndOffset", presence, "depends on the size of the metadata log"},
	{"", ".LastFetchTimestamp", presence, "a wall-clock time"},
	{"", ".LastCaughtUpTimestamp", presence, "a wall-clock time"},
	{"", ".ReplicaDirectoryID", ignored, "generated at random; the reference returns it only with kraft.version 1"},
	{"", ".Documentation", presence, "each broker has its own texts"},
	{"", "request.ProducerIDFilters", ignored, "producer IDs are assigned by the broker"},
	{"", "request.Topics[].Partitions[].Records", ignored, "batches contain broker-assigned producer IDs"},
	{"drawn: ", "Fetch.Topics[].Partitions[].RecordBatches", sameProducers, "producer IDs are assigned by the broker"},
	{"drawn: ", "ShareFetch.Topics[].Partitions[].Records", sameProducers, "producer IDs are assigned by the broker"},
	{"drawn: ", "Produce.Topics[].Partitions[].LogAppendTime", ignored, "the leader's clock; for a duplicate batch, the reference returns the producer's timestamp"},
	{"drawn: create topic", "CreateTopics.Topics[].TopicID", ignored, "the reference generates an ID even for a topic that it does not create"},
	{"drawn: ", "ConsumerGroupDescribe.Groups[].Members[].SubscribedTopics", anyOrder, "the reference returns them in hash table order"},
	{"converted", "Fetch.Topics[].Partitions[].RecordBatches", sameRecords, "compressors produce different bytes, which changes the CRC and the length"},
	{"", "Fetch.Topics[].Partitions[].RecordBatches", wholeBatches, "the reference fills the size limit with a partial batch, which consumers skip"},
	{"", "Produce.Topics[].Partitions[].LogStartOffset", successes, "with an error, the reference sets it only for some exception classes"},
	{"repeated", "Produce.Topics[].Partitions[].LogAppendTime", ignored, "for a duplicate batch, the reference returns the producer's timestamp"},
	{"", "request.Dirs[].Dir", ignored, "the path of the data directory"},
	{"", "DescribeLogDirs.Dirs[].Dir", ignored, "the path of the data directory"},
	{"", "DescribeLogDirs.Dirs[].TotalBytes", ignored, "the size of the disk"},
	{"", "DescribeLogDirs.Dirs[].UsableBytes", ignored, "the size of the disk"},
	{"all", "DescribeLogDirs.Dirs[].Topics", ignored, "includes the topics of other scripts"},
	{"damaged", "Produce.Topics[].Partitions[].ErrorCode", ignored, "odradek returns INVALID_RECORD, which producers do not retry; the reference returns UNKNOWN_SERVER_ERROR"},
	{"stamped by the leader", "Produce.Topics[].Partitions[].LogAppendTime", presence, "the leader's clock"},
	{"validate only", "CreateTopics.Topics[].TopicID", ignored, "the reference generates an ID even for a topic that it does not create"},
	{"offsets, ", "DescribeShareGroupOffsets.Groups[].Topics[].Partitions[].StartOffset", atLeast, "the reference stores a new start offset only with the next acknowledgement"},
	{"", "ShareFetch.Topics[].Partitions[].CurrentLeader.LeaderID", presence, "the reference returns 0 for no leader, which clients mistake for a node ID"},
	{"", "ShareFetch.Topics[].Partitions[].CurrentLeader.LeaderEpoch", presence, "the reference returns 0 for no leader, which clients mistake for a node ID"},
	{"", "ShareAcknowledge.Topics[].Partitions[].CurrentLeader.LeaderID", presence, "the reference returns 0 for no leader, which clients mistake for a node ID"},
	{"", "ShareAcknowledge.Topics[].Partitions[].CurrentLeader.LeaderEpoch", presence, "the reference returns 0 for no leader, which clients mistake for a node ID"},
	{"no subscription", "JoinGroup.MemberID", presence, "generated at random"},
	{"gets a member ID", "JoinGroup.MemberID", presence, "generated at random"},
	{"joins with that ID", "JoinGroup.MemberID", presence, "generated at random"},
	{"joins with that ID", "request.MemberID", ignored, "generated at random"},
	{"leaves", "request.MemberID", ignored, "generated at random"},
	{"leaves", "request.Members[].MemberID", ignored, "generated at random"},
	{"leaves", "LeaveGroup.Members[].MemberID", presence, "generated at random"},
	{"describe one member", "ShareGroupDescribe.Groups[].GroupEpoch", ignored, "the reference bumps it again after initializing the partitions"},
	{"describe one member", "ShareGroupDescribe.Groups[].AssignmentEpoch", ignored, "follows the group epoch"},
	{"describe one member", "ShareGroupDescribe.Groups[].Members[].MemberEpoch", ignored, "follows the group epoch"},
	{"", "ConsumerGroupHeartbeat.HeartbeatIntervalMillis", presence, "odradek shortens the interval during a rebalance"},
	{"", "ShareGroupHeartbeat.HeartbeatIntervalMillis", presence, "odradek shortens the interval during a rebalance"},
	{"internal topics are missing", "StreamsGroupHeartbeat.Status[].StatusDetail", presence, "the reference lists topics in hash table order"},
	{"", "StreamsGroupHeartbeat.HeartbeatIntervalMillis", presence, "odradek shortens the interval during a rebalance"},
	{"static: ", "StreamsGroupHeartbeat.TaskOffsetIntervalMillis", ignored, "Kafka 4.4 requests task offsets for warm-up tasks"},
	{"describe static: an empty group", "Groups[].AssignmentEpoch", presence, "unlike Kafka 4.3, Kafka 4.4 raises it when the last member leaves"},
	{"", "ApiVersions.ApiKeys", subset, "odradek serves a subset of the APIs, in the same versions"},
	{"expects ", "ApiKeys[].MaxVersion of StreamsGroupHeartbeat", ignored, "version 1 is for topology descriptions and warm-up tasks"},
	{"expects ", "ApiKeys[].MaxVersion of StreamsGroupDescribe", ignored, "version 1 is for topology descriptions"},
	{"expects ", "ApiKeys[].MaxVersion", exact, "these steps were recorded from Kafka 4.4"},
	{"expects ", "Features", ignored, "the steps of earlier versions compare them"},
	{"", "ApiKeys[].MaxVersion of ApiVersions", ignored, "Kafka 4.3 lacks version 5"},
	{"", "ApiKeys[].MaxVersion of TxnOffsetCommit", ignored, "Kafka 4.3 lacks version 6"},
	{"", "ApiKeys[].MaxVersion of DeleteGroups", ignored, "Kafka 4.3 lacks version 3"},
	{"", "ApiVersions.SupportedFeatures", subset, "odradek lists only the features that it implements"},
	{"", "ApiVersions.SupportedFeatures[].MinVersion of metadata.version", ignored, "the reference also supports the versions of its older releases"},
	{"", "ApiVersions.SupportedFeatures[].MaxVersion of metadata.version", atLeast, "tiered storage needs a level that the reference does not have yet"},
	{"", "ApiVersions.FinalizedFeatures[].MinVersionLevel of metadata.version", atLeast, "a new cluster starts at the newest level"},
	{"", "ApiVersions.FinalizedFeatures[].MaxVersionLevel of metadata.version", atLeast, "a new cluster starts at the newest level"},
	{"", "ApiVersions.SupportedFeatures[].MaxVersion of share.version", atLeast, "dead-letter queues need the level of Kafka 4.4"},
	{"", "ApiVersions.FinalizedFeatures[].MinVersionLevel of share.version", atLeast, "a new cluster starts at the newest level"},
	{"", "ApiVersions.FinalizedFeatures[].MaxVersionLevel of share.version", atLeast, "a new cluster starts at the newest level"},
	{"", "ApiVersions.FinalizedFeatures", subset, "odradek lists only the features that it implements"},
	{"", "ApiVersions.FinalizedFeaturesEpoch", ignored, "an offset in the metadata log"},
	{"", "DescribeConfigs(broker).Resources[].Configs", subset, "only keys that have an effect are described"},
	{"", "DescribeConfigs(group).Resources[].Configs", subset, "only keys of protocols that are served are described"},
	{"", "(broker).Resources[].Configs[].ReadOnly of listeners", ignored, "read only at startup; the reference can change listeners at run time"},
	{"", "(broker).Resources[].Configs[].ReadOnly of listener.security.protocol.map", ignored, "read only at startup, like the listeners"},
	{"", "(broker).Resources[].Configs[].ReadOnly of num.recovery.threads.per.data.dir", ignored, "read only at startup; the reference also uses it later"},
	{"", "(broker).Resources[].Configs[].ReadOnly of sasl.enabled.mechanisms", ignored, "read only at startup, like the listeners"},
	{"", "(broker).Resources[].Configs[].ReadOnly of sasl.jaas.config", ignored, "read only at startup, like the listeners"},
	{"", "(broker).Resources[].Configs[].Value", ignored, "depends on the node's configuration"},
	{"", "(broker).Resources[].Configs[].Source", ignored, "depends on the node's configuration"},
	{"", "(broker).Resources[].Configs[].IsDefault", ignored, "depends on the node's configuration"},
	{"", "(broker).Resources[].Configs[].ConfigSynonyms", ignored, "depends on the node's configuration"},
}

func exceptionFor(step, pattern, name string) treatment {
	for _, e := range exceptions {
		if strings.HasPrefix(step, e.step) && (strings.HasSuffix(pattern, e.pattern) || strings.HasSuffix(pattern+" of "+name, e.pattern)) {
			return e.treatment
		}
	}
	return exact
}

// rejectsOvertakingBatch reports whether the reference started a log with a sequence number other
// than 0, which the other broker rejected. That is KAFKA-15591, which Kafka has up to version 4.4.
func rejectsOvertakingBatch(got, want Step) bool {
	if want.Key != int16(kmsg.Produce) {
		return false
	}
	text, _ := firstPartition(want.Request)["Records"].(string)
	records, err := base64.StdEncoding.DecodeString(text)
	var b kmsg.RecordBatch
	return err == nil && b.ReadFrom(records) == nil && b.FirstSequence > 0 && firstPartition(want.Response)["BaseOffset"] == 0.0 &&
		firstPartition(got.Response)["ErrorCode"] == float64(kerr.OutOfOrderSequenceNumber.Code)
}

// firstPartition returns the fields of the first partition of a message that was decoded from JSON.
func firstPartition(message any) map[string]any {
	fields, _ := message.(map[string]any)
	for _, name := range []string{"Topics", "Partitions"} {
		list, _ := fields[name].([]any)
		if len(list) == 0 {
			return nil
		}
		fields, _ = list[0].(map[string]any)
	}
	return fields
}
