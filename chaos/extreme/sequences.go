package extreme

import "github.com/twmb/franz-go/pkg/kmsg"

// step is a request, with the values in which it differs from the typical ones.
type step struct {
	key     kmsg.Key
	version int16
	values  values
}

// sequences returns the ways to use an API. The last step of each sequence is a request of that API,
// and the others create the state that it works on.
func sequences(key kmsg.Key, version int16, names Names) [][]step {
	var (
		with  = func(v values) step { return step{key, version, v} }
		plain = with(nil)

		produce       = step{kmsg.Produce, 9, nil}
		commit        = step{kmsg.OffsetCommit, 8, values{"MemberID": ""}}
		join          = step{kmsg.JoinGroup, 3, values{"MemberID": ""}}
		sync          = step{kmsg.SyncGroup, 3, nil}
		joinConsumer  = step{kmsg.ConsumerGroupHeartbeat, 1, values{"Topics": empty{}}}
		joinShare     = step{kmsg.ShareGroupHeartbeat, 1, nil}
		joinStreams   = step{kmsg.StreamsGroupHeartbeat, 0, nil}
		resetShare    = step{kmsg.AlterShareGroupOffsets, 0, nil}
		acquire       = step{kmsg.ShareFetch, 1, values{"AcknowledgementBatches": empty{}, "MinBytes": 1, "MaxWaitMillis": 100}}
		acknowledge   = with(values{"ShareSessionEpoch": 1})
		initProducer  = step{kmsg.InitProducerID, 4, nil}
		addPartitions = step{kmsg.AddPartitionsToTxn, 3, nil}
	)
	switch key {
	case kmsg.Produce:
		return [][]step{{plain}, {initProducer, addPartitions, with(values{"TransactionID": names.TransactionalID})}}
	case kmsg.Fetch:
		open := with(values{"SessionEpoch": 0})
		return [][]step{{produce, plain}, {produce, open}, {open, with(values{"SessionEpoch": 1})}}
	case kmsg.ListOffsets, kmsg.DeleteRecords, kmsg.OffsetForLeaderEpoch:
		return [][]step{{produce, plain}}
	case kmsg.Metadata, kmsg.DeleteTopics:
		return [][]step{{with(values{"TopicID": nil})}, {with(values{"Topic": nil})}}
	case kmsg.CreateTopics:
		return [][]step{
			{with(values{"Topic": names.Group})},
			{with(values{"Topic": names.Group, "Topics.NumPartitions": -1, "Topics.ReplicationFactor": -1})},
		}
	case kmsg.DescribeConfigs, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs:
		return [][]step{{plain}, {with(values{"ResourceType": kmsg.ConfigResourceTypeGroupConfig, "Configs.Name": "consumer.session.timeout.ms"})}}
	case kmsg.OffsetCommit:
		return [][]step{{with(commit.values)}, {join, sync, plain}}
	case kmsg.OffsetFetch:
		return [][]step{{commit, plain}, {commit, with(values{"Topics": nil})}}
	case kmsg.OffsetDelete, kmsg.DeleteGroups, kmsg.ListGroups:
		return [][]step{{commit, plain}}
	case kmsg.JoinGroup:
		static := with(values{"MemberID": "", "InstanceID": "instance"}) // joins without asking for an ID first
		return [][]step{{static}, {join, sync, plain}, {joinConsumer, static}}
	case kmsg.SyncGroup:
		return [][]step{{join, plain}}
	case kmsg.Heartbeat, kmsg.DescribeGroups:
		return [][]step{{join, sync, plain}}
	case kmsg.LeaveGroup:
		return [][]step{{join, sync, plain}, {joinConsumer, plain}}
	case kmsg.ConsumerGroupHeartbeat:
		return [][]step{{with(joinConsumer.values)}, {joinConsumer, plain}}
	case kmsg.ConsumerGroupDescribe:
		return [][]step{{joinConsumer, plain}}
	case kmsg.ShareGroupHeartbeat, kmsg.InitProducerID:
		return [][]step{{plain}, {plain, plain}}
	case kmsg.ShareGroupDescribe:
		return [][]step{{joinShare, plain}}
	case kmsg.ShareFetch:
		return [][]step{{produce, resetShare, joinShare, with(acquire.values)}, {produce, resetShare, joinShare, acquire, acknowledge}}
	case kmsg.ShareAcknowledge:
		return [][]step{{produce, resetShare, joinShare, acquire, acknowledge}}
	case kmsg.DescribeShareGroupOffsets, kmsg.DeleteShareGroupOffsets:
		return [][]step{{resetShare, plain}}
	case kmsg.StreamsGroupHeartbeat:
		return [][]step{{plain}, {joinStreams, with(values{"Topology": nil})}}
	case kmsg.StreamsGroupDescribe:
		return [][]step{{joinStreams, plain}}
	case kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn:
		return [][]step{{initProducer, plain}}
	case kmsg.EndTxn, kmsg.DescribeTransactions, kmsg.ListTransactions:
		return [][]step{{initProducer, addPartitions, plain}}
	case kmsg.TxnOffsetCommit:
		return [][]step{{initProducer, {kmsg.AddOffsetsToTxn, 3, nil}, with(commit.values)}}
	case kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken, kmsg.DescribeDelegationToken:
		return [][]step{{{kmsg.CreateDelegationToken, 2, nil}, plain}}
	}
	return [][]step{{plain}}
}
