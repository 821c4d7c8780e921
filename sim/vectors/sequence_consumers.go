package vectors

import "github.com/twmb/franz-go/pkg/kmsg"

// Heartbeat options for consumer groups and share groups.
var (
	heartbeatEpochs  = []string{"0", "current", "before", "after", "-1", "-2", "-3"}
	heartbeatMembers = []string{"a", "b", ""}
	subscriptions    = []string{"t0", "t0 and t1", "t2", "none", "null"}
)

var consumerMoves = []Kind{
	{"consumer's heartbeat", kmsg.ConsumerGroupHeartbeat, dims("group", groupNames, "member", heartbeatMembers, "epoch", heartbeatEpochs, "topics", subscriptions, "owns", []string{"nothing", "null", "0", "all"}, "instance", instanceNames, "regex", []string{"none", "t.*", "[", ""}, "assignor", []string{"none", "range", "other"}, "timeout", []string{"30000", "-1"}), (*sequencer).consumerHeartbeat},
	{"describe consumers", kmsg.ConsumerGroupDescribe, dims("group", groupNames), (*sequencer).describeConsumerGroup},
}

// Kafka initializes a share group's partitions asynchronously, so its responses about them depend
// on timing. Generated sequences therefore never cause that initialization; script_share.go covers
// active share groups instead. They also avoid unknown partitions, for which Kafka never responds.
var (
	shareGroupNames = []string{"s0", "g0"}
	sharePartitions = []string{"0"}
)

var shareMoves = []Kind{
	{"share heartbeat", kmsg.ShareGroupHeartbeat, dims("group", append([]string{""}, shareGroupNames...), "member", heartbeatMembers, "epoch", heartbeatEpochs, "topics", []string{"t2", "none", "null"}, "rack", []string{"none", "", "r"}), (*sequencer).shareHeartbeat},
	{"describe sharers", kmsg.ShareGroupDescribe, dims("group", append([]string{""}, shareGroupNames...)), (*sequencer).describeShareGroup},
	{"alter share offsets", kmsg.AlterShareGroupOffsets, dims("group", shareGroupNames, "topic", topicNames, "partition", sharePartitions, "offset", []string{"0", "3", "-1"}), (*sequencer).alterShareOffsets},
	{"describe share offsets", kmsg.DescribeShareGroupOffsets, dims("group", shareGroupNames, "topic", topicNames, "partition", sharePartitions), (*sequencer).describeShareOffsets},
	{"delete share offsets", kmsg.DeleteShareGroupOffsets, dims("group", append([]string{""}, shareGroupNames...), "topic", topicNames), (*sequencer).deleteShareOffsets},
	{"share fetch", kmsg.ShareFetch, dims("group", []string{"s0", ""}, "member", heartbeatMembers, "epoch", []string{"1", "-1", "7"}, "topic", topicNames, "partition", partitionNames, "acknowledges", []string{"nothing", "1", "9"}, "bytes", []string{"1000000", "0", "-1"}), (*sequencer).shareFetch},
	{"share acknowledge", kmsg.ShareAcknowledge, dims("group", []string{"s0", ""}, "member", heartbeatMembers, "epoch", []string{"0", "1", "-1", "7"}, "topic", topicNames, "partition", partitionNames, "type", []string{"1", "2", "3", "0", "9"}), (*sequencer).shareAcknowledge},
}

// Client-generated member IDs.
const (
	clientMemberIDA = "QUFBQUFBQUFBQUFBQUFBQQ"
	clientMemberIDB = "QkJCQkJCQkJCQkJCQkJCQg"
)

// clientMemberID returns the ID of a named member, which is the same in every group.
func (s *sequencer) clientMemberID(name string) string {
	return map[string]string{"a": clientMemberIDA, "b": clientMemberIDB}[name]
}

// epoch returns the epoch that a member sends, given the last one that it received.
func (o options) epoch(last int32) int32 {
	switch o["epoch"] {
	case "current":
		return last
	case "before":
		return last - 1
	case "after":
		return last + 1
	}
	return int32(o.number("epoch"))
}

func (s *sequencer) subscription(with options) []string {
	switch with["topics"] {
	case "t0 and t1":
		return []string{s.topic("t0"), s.topic("t1")}
	case "none":
		return []string{}
	case "null":
		return nil
	}
	return []string{s.topic(with["topics"])}
}

func (s *sequencer) consumerHeartbeat(version int16, with options) {
	c := consumerGroup{s.player, s.group(with["group"]), version}
	if c.group != "" && !s.delayDisabled[c.group] {
		s.delayDisabled[c.group] = true
		c.disableAssignmentDelay()
		s.barrier()
	}
	key := with["group"] + "/" + with["member"]
	resp := c.beat(s.stepName, s.clientMemberID(with["member"]), with.epoch(s.consumers[key].generation), func(r *consumerHeartbeatRequest) {
		r.RebalanceTimeoutMillis, r.SubscribedTopicNames, r.InstanceID = int32(with.number("timeout")), s.subscription(with), with.instance()
		if name := with["regex"]; name != "none" {
			r.SubscribedTopicRegex = &name
		}
		if name := with["assignor"]; name != "none" {
			r.ServerAssignor = &name
		}
		switch with["owns"] {
		case "nothing":
			c.owns(s.topic("t0"))(r)
		case "0":
			c.owns(s.topic("t0"), 0)(r)
		case "all":
			c.owns(s.topic("t0"), 0, 1, 2)(r)
		}
	})
	if resp != nil && resp.ErrorCode == 0 {
		s.consumers[key] = member{s.clientMemberID(with["member"]), resp.MemberEpoch}
		s.consumers[with["group"]] = s.consumers[key]
	}
}

func (s *sequencer) describeConsumerGroup(version int16, with options) {
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = []string{s.group(with["group"])}
	s.sendMove(version, req)
}

func (s *sequencer) shareHeartbeat(version int16, with options) {
	key := with["group"] + "/" + with["member"]
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.GroupID, req.MemberID, req.SubscribedTopicNames = s.group(with["group"]), s.clientMemberID(with["member"]), s.subscription(with)
	req.MemberEpoch = with.epoch(s.consumers[key].generation)
	if rack := with["rack"]; rack != "none" {
		req.RackID = &rack
	}
	resp, _ := s.sendMove(version, req).(*kmsg.ShareGroupHeartbeatResponse)
	if resp != nil && resp.ErrorCode == 0 {
		s.consumers[key] = member{req.MemberID, resp.MemberEpoch}
	}
}

func (s *sequencer) describeShareGroup(version int16, with options) {
	req := kmsg.NewPtrShareGroupDescribeRequest()
	req.GroupIDs = []string{s.group(with["group"])}
	s.sendMove(version, req)
}

func (s *sequencer) alterShareOffsets(version int16, with options) {
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = s.group(with["group"])
	t := kmsg.NewAlterShareGroupOffsetsRequestTopic()
	t.Topic = s.topic(with["topic"])
	one := kmsg.NewAlterShareGroupOffsetsRequestTopicPartition()
	one.Partition, one.StartOffset = with.partition(), with.number("offset")
	t.Partitions = append(t.Partitions, one)
	req.Topics = append(req.Topics, t)
	s.sendMove(version, req)
}

func (s *sequencer) describeShareOffsets(version int16, with options) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	one := kmsg.NewDescribeShareGroupOffsetsRequestGroup()
	one.GroupID = s.group(with["group"])
	one.Topics = []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: s.topic(with["topic"]), Partitions: []int32{with.partition()}}}
	req.Groups = append(req.Groups, one)
	s.sendMove(version, req)
}

func (s *sequencer) deleteShareOffsets(version int16, with options) {
	req := kmsg.NewPtrDeleteShareGroupOffsetsRequest()
	req.GroupID = s.group(with["group"])
	req.Topics = []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: s.topic(with["topic"])}}
	s.sendMove(version, req)
}

func (s *sequencer) shareFetch(version int16, with options) {
	group, who := s.group(with["group"]), s.clientMemberID(with["member"])
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch = &group, &who, int32(with.number("epoch"))
	req.MinBytes, req.MaxBytes, req.MaxRecords, req.BatchSize = 1, int32(with.number("bytes")), 100, 100
	var acks []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch
	if kind := with["acknowledges"]; kind != "nothing" {
		acks = append(acks, ack(0, 0, int8(with.number("acknowledges"))))
	}
	shareGroup{s.player, group, s.topic(with["topic"])}.withPartition(with.partition(), acks...)(req)
	s.sendMove(version, req)
}

func (s *sequencer) shareAcknowledge(version int16, with options) {
	group, who := s.group(with["group"]), s.clientMemberID(with["member"])
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch = &group, &who, int32(with.number("epoch"))
	t := kmsg.NewShareAcknowledgeRequestTopic()
	t.TopicID = s.id(s.topic(with["topic"]))
	one := kmsg.NewShareAcknowledgeRequestTopicPartition()
	one.Partition = with.partition()
	b := kmsg.NewShareAcknowledgeRequestTopicPartitionAcknowledgementBatch()
	b.LastOffset, b.AcknowledgeTypes = 1, []int8{int8(with.number("type"))}
	one.AcknowledgementBatches = append(one.AcknowledgementBatches, b)
	t.Partitions = append(t.Partitions, one)
	req.Topics = append(req.Topics, t)
	s.sendMove(version, req)
}
