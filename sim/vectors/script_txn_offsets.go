package vectors

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// txnCommitRequest returns a request that commits an offset in the transaction.
func (t *txnProducer) txnCommitRequest(group, topic string, offset int64, partitions ...int32) *kmsg.TxnOffsetCommitRequest {
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group, req.Generation = t.id, t.producer, t.epoch, group, -1
	reqTopic := kmsg.NewTxnOffsetCommitRequestTopic()
	if reqTopic.Topic = topic; t.byID {
		reqTopic.TopicID = t.player.id(topic)
	}
	for _, i := range partitions {
		one := kmsg.NewTxnOffsetCommitRequestTopicPartition()
		one.Partition, one.Offset, one.LeaderEpoch, one.Metadata = i, offset, 2, text("said")
		reqTopic.Partitions = append(reqTopic.Partitions, one)
	}
	req.Topics = append(req.Topics, reqTopic)
	return req
}

func (t *txnProducer) addGroup(group string) {
	req := kmsg.NewPtrAddOffsetsToTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = t.id, t.producer, t.epoch, group
	t.do("add group", 3, req)
}

// fetchOffsets fetches a group's offsets, with and without RequireStable.
func (t *txnProducer) fetchOffsets(name, group, topic string) {
	for _, stable := range []bool{false, true} {
		req := kmsg.NewPtrOffsetFetchRequest()
		req.RequireStable = stable
		one := kmsg.NewOffsetFetchRequestGroup()
		reqTopic := kmsg.NewOffsetFetchRequestGroupTopic()
		reqTopic.Topic, reqTopic.Partitions = topic, []int32{0, 1}
		one.Group, one.Topics = group, append(one.Topics, reqTopic)
		req.Groups = append(req.Groups, one)
		t.do(fmt.Sprintf("offsets %s, stable %v", name, stable), 9, req)
	}
}

func txnOffsetCommit(p *player) {
	p.setUpTopic("txo-t", 2)
	p.awaitGroupCoordinator()
	for v := int16(0); v <= 5; v++ {
		p.commitInTransactions(v, "txo-t")
	}
}

// txnOffsetCommitByID covers version 6, and the errors in which it differs from version 5.
func txnOffsetCommitByID(p *player) {
	const topic = "txo-u"
	p.createTopic(topic, 2)
	p.awaitGroupCoordinator()
	p.commitInTransactions(6, topic)
	const consumers = "txo-consumers"
	join := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	join.Group, join.MemberID = consumers, "a"
	initialHeartbeat(topic)(join)
	p.expectCode("join", call[*kmsg.ConsumerGroupHeartbeatResponse](p, 1, join).ErrorCode, nil)
	t := p.newTxnProducer(consumers)
	for v := int16(5); v <= 6; v++ {
		t.byID = v >= 6
		for _, group := range []string{consumers, "txo-none"} {
			req := t.txnCommitRequest(group, topic, 61, 0)
			req.MemberID, req.Generation = "a", 9
			t.do("wrong epoch in "+group, v, req)
		}
	}
	req := t.txnCommitRequest(consumers, topic, 62, 0, 7)
	req.Topics = append(req.Topics, t.txnCommitRequest(consumers, "txo-unknown", 62, 0).Topics[0], kmsg.TxnOffsetCommitRequestTopic{Partitions: req.Topics[0].Partitions})
	t.do("known, unknown and zero IDs", 6, req)
	t.end("commit", 5, true, nil)
	t.fetchOffsets("committed", consumers, topic)
}

func (p *player) commitInTransactions(v int16, topic string) {
	group := fmt.Sprint("txo-", v)
	t := p.newTxnProducer(group)
	t.byID = v >= 6
	commit(p, "commit outside", 8, group, "", -1, topic, 0)
	t.do("without a transaction", v, t.txnCommitRequest(group, topic, 20, 0))
	t.addGroup(group)
	t.do("commit", v, t.txnCommitRequest(group, topic, 21, 0, 1))
	t.do("commit again", v, t.txnCommitRequest(group, topic, 22, 0))
	t.do("unknown topic", v, t.txnCommitRequest(group, "txo-unknown", 22, 0))
	t.do("unknown partition", v, t.txnCommitRequest(group, topic, 22, 0, 7))
	t.do("no group", v, t.txnCommitRequest("", topic, 22, 0))
	if v >= 3 {
		member := t.txnCommitRequest(group, topic, 23, 0)
		member.MemberID, member.Generation = "who", 3
		t.do("unknown member", v, member)
		generation := t.txnCommitRequest(group, topic, 23, 0)
		generation.Generation = 3
		t.do("generation for an unknown group", v, generation)
	}
	for name, change := range t.invalidIdentities() {
		req := t.txnCommitRequest(group, topic, 24, 0)
		change(&req.TransactionalID, &req.ProducerID, &req.ProducerEpoch)
		t.do(name, v, req)
	}
	t.fetchOffsets("during the transaction", group, topic)
	t.end("commit", 3, true, nil)
	t.fetchOffsets("committed", group, topic)
	t.addGroup(group)
	t.do("commit", v, t.txnCommitRequest(group, topic, 31, 0))
	t.end("abort", 3, false, nil)
	t.fetchOffsets("aborted", group, topic)
	t.addGroup(group)
	t.do("commit", v, t.txnCommitRequest(group, topic, 41, 0))
	commit(p, "commit outside, later", 8, group, "", -1, topic, 0)
	t.end("commit", 3, true, nil)
	t.fetchOffsets("committed before others", group, topic)
	if v >= 3 {
		t.commitAsMember(v, topic)
	}
}

// commitAsMember commits as a valid member of a group, and as invalid ones.
func (t *txnProducer) commitAsMember(v int16, topic string) {
	m := membership{t.player, fmt.Sprint("txo-member-", v)}
	id, generation := m.joined(4, nil)
	t.addGroup(m.group)
	send := func(name, member string, generation int32, instance *string) {
		req := t.txnCommitRequest(m.group, topic, 51, 0)
		req.MemberID, req.Generation, req.InstanceID = member, generation, instance
		t.do(name, v, req)
	}
	send("before the assignment", id, generation, nil)
	m.sync("sync", 4, id, generation)
	send("as a member", id, generation, nil)
	send("old generation", id, generation-1, nil)
	send("unknown member", "who", generation, nil)
	send("without membership", "", -1, nil)
	send("unknown instance", id, generation, text("nobody"))
	t.end("abort", 3, false, nil)
	m.leave("leave", 5, leavingMember(id, nil))
}

func writeTxnMarkers(p *player) {
	p.setUpTopic("markers-t", 2)
	p.awaitGroupCoordinator()
	for v := int16(1); v <= 2; v++ {
		t := p.newTxnProducer(fmt.Sprint("markers-", v))
		t.init("next epoch", 5, nil)
		t.add("markers-t", 0)
		t.do("produce", 9, t.txnProduceRequest("markers-t", 0, 0))
		send := func(name string, epoch int16, coordinator int32, commit bool, topic string, partitions ...int32) {
			req := kmsg.NewPtrWriteTxnMarkersRequest()
			m := kmsg.NewWriteTxnMarkersRequestMarker()
			m.ProducerID, m.ProducerEpoch, m.Committed, m.CoordinatorEpoch = t.producer, epoch, commit, coordinator
			m.Topics = []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topic, Partitions: partitions}}
			req.Markers = append(req.Markers, m)
			t.do(name, v, req)
		}
		send("unknown topic", t.epoch, 0, true, "markers-unknown", 0)
		send("unknown partition", t.epoch, 0, true, "markers-t", 0, 9)
		send("abort without a transaction", t.epoch, 0, false, "markers-t", 1)
		send("old epoch", t.epoch-1, 0, false, "markers-t", 0)
		send("later coordinator", t.epoch, 5, false, "markers-t", 0)
		send("older coordinator", t.epoch, 4, false, "markers-t", 0)
		send("epoch too high", t.epoch+1, 5, false, "markers-t", 0)
		send("internal topic", t.epoch, 0, false, "__consumer_offsets", 0)
	}
}
