package config

import "time"

// Shares configures the coordination and state storage of share groups (KIP-932).
type Shares struct {
	WriteTimeout           time.Duration
	LoadBytes              int32
	TopicCodec             int8 // as in a batch's attributes
	TopicMinISR            int32
	TopicPartitions        int32
	TopicReplicationFactor int16 // reduced while there are too few nodes
	TopicSegmentBytes      int32
	GroupSizeMax           int32
	SessionsMax            int32
}

var sharesKeys = table(func(s *Shares) []Key {
	return []Key{
		{Name: "share.coordinator.write.timeout.ms", Field: &s.WriteTimeout, Type: Int, Default: "5000", Rule: atLeast(1), Importance: High, Agreement: Own,
			Doc: "How long a share coordinator waits for its records to reach all in-sync replicas. After that, the request must be retried."},
		{Name: "share.coordinator.load.buffer.size", Field: &s.LoadBytes, Type: Int, Default: "5242880", Rule: atLeast(1), Importance: Medium, Agreement: Own,
			Doc: "Bytes of the share state topic that are read at a time when a coordinator loads."},
		{Name: "share.coordinator.state.topic.compression.codec", Field: &s.TopicCodec, Type: Int, Default: "0", Rule: between(0, 4), Importance: Medium, Agreement: Own,
			Doc: "Compression of the share state topic: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd."},
		{Name: "share.coordinator.state.topic.min.isr", Field: &s.TopicMinISR, Type: Short, Default: "2", Rule: atLeast(1), Importance: High, Agreement: OfLeader,
			Doc: "min.insync.replicas of the share state topic when it is created."},
		{Name: "share.coordinator.state.topic.num.partitions", Field: &s.TopicPartitions, Type: Int, Default: "50", Rule: atLeast(1), Importance: High, Agreement: OfLeader,
			Doc: "Partitions of the share state topic when it is created."},
		{Name: "share.coordinator.state.topic.replication.factor", Field: &s.TopicReplicationFactor, Type: Short, Default: "3", Rule: atLeast(1), Importance: High, Agreement: OfLeader,
			Doc: "Replicas of the share state topic. If there are fewer nodes when it is created, the other replicas are added later."},
		{Name: "share.coordinator.state.topic.segment.bytes", Field: &s.TopicSegmentBytes, Type: Int, Default: "104857600", Rule: atLeast(1), Importance: High, Agreement: OfLeader,
			Doc: "Segment size of the share state topic when it is created."},
		{Name: "group.share.max.size", Field: &s.GroupSizeMax, Type: Int, Default: "200", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Largest number of members of a share group."},
		{Name: "group.share.max.share.sessions", Field: &s.SessionsMax, Type: Int, Default: "2000", Rule: atLeast(1), Importance: Medium, Agreement: Own,
			Doc: "Largest number of share sessions."},

		{Name: "group.share.session.timeout.ms", Type: Int, Default: "45000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Default of a group's share.session.timeout.ms."},
		{Name: "group.share.min.session.timeout.ms", Type: Int, Default: "45000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Lower limit of a group's share.session.timeout.ms."},
		{Name: "group.share.max.session.timeout.ms", Type: Int, Default: "60000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Upper limit of a group's share.session.timeout.ms."},
		{Name: "group.share.heartbeat.interval.ms", Type: Int, Default: "5000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Default of a group's share.heartbeat.interval.ms."},
		{Name: "group.share.min.heartbeat.interval.ms", Type: Int, Default: "5000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Lower limit of a group's share.heartbeat.interval.ms."},
		{Name: "group.share.max.heartbeat.interval.ms", Type: Int, Default: "15000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Upper limit of a group's share.heartbeat.interval.ms."},
		{Name: "group.share.assignment.interval.ms", Type: Int, Default: "1000", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader, Dynamic: true,
			Doc: "Default of a group's share.assignment.interval.ms."},
		{Name: "group.share.min.assignment.interval.ms", Type: Int, Default: "0", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader,
			Doc: "Lower limit of a group's share.assignment.interval.ms."},
		{Name: "group.share.max.assignment.interval.ms", Type: Int, Default: "15000", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader,
			Doc: "Upper limit of a group's share.assignment.interval.ms."},
		{Name: "group.share.record.lock.duration.ms", Type: Int, Default: "30000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Default of a group's share.record.lock.duration.ms."},
		{Name: "group.share.min.record.lock.duration.ms", Type: Int, Default: "15000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Lower limit of a group's share.record.lock.duration.ms."},
		{Name: "group.share.max.record.lock.duration.ms", Type: Int, Default: "60000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Upper limit of a group's share.record.lock.duration.ms."},
		{Name: "group.share.delivery.count.limit", Type: Int, Default: "5", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Default of a group's share.delivery.count.limit."},
		{Name: "group.share.min.delivery.count.limit", Type: Int, Default: "2", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Lower limit of a group's share.delivery.count.limit."},
		{Name: "group.share.max.delivery.count.limit", Type: Int, Default: "10", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Upper limit of a group's share.delivery.count.limit."},
		{Name: "group.share.redelivery.backoff.ms", Type: Int, Default: "10000", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader, WhenSet: true,
			Doc: "Default of a group's share.redelivery.backoff.ms. Not one of Kafka's keys."},
		{Name: "group.share.partition.max.record.locks", Type: Int, Default: "2000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Default of a group's share.partition.max.record.locks."},
		{Name: "group.share.min.partition.max.record.locks", Type: Int, Default: "100", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Lower limit of a group's share.partition.max.record.locks."},
		{Name: "group.share.max.partition.max.record.locks", Type: Int, Default: "4000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Upper limit of a group's share.partition.max.record.locks."},
	}
})

// ShareGroup is a share group's configuration.
type ShareGroup struct {
	ConsumerTimes
	ShareLimits
	Origin    Origin
	Committed bool // share.isolation.level is read_committed
	Renewable bool
}

// ShareLimits limit the delivery of records to a share group.
type ShareLimits struct {
	LockDuration  time.Duration
	DeliveriesMax int16
	Backoff       time.Duration // between the second and third delivery
	InFlightMax   int           // acquired records in a partition
	DeadLetters   bool          // the group has a dead-letter queue
}

// shareGroupKeys are the keys of a share group's own configuration.
var shareGroupKeys = table(func(s *ShareGroup) []Key {
	return []Key{
		{Name: "share.session.timeout.ms", Field: &s.ConsumerTimes.SessionTimeout, Type: Int, Default: "45000", Importance: Medium, Dynamic: true,
			Fallbacks: from("group.share.session.timeout.ms"), Bounds: [2]string{"group.share.min.session.timeout.ms", "group.share.max.session.timeout.ms"},
			Doc: "A share group's member that sends no heartbeat for this long is removed from the group."},
		{Name: "share.heartbeat.interval.ms", Field: &s.ConsumerTimes.HeartbeatInterval, Type: Int, Default: "5000", Importance: Medium, Dynamic: true,
			Fallbacks: from("group.share.heartbeat.interval.ms"), Bounds: [2]string{"group.share.min.heartbeat.interval.ms", "group.share.max.heartbeat.interval.ms"},
			Doc: "Time between the heartbeats of a share group's member."},
		{Name: "share.assignment.interval.ms", Field: &s.ConsumerTimes.AssignmentInterval, Type: Int, Default: "1000", Importance: Medium, Dynamic: true,
			Fallbacks: from("group.share.assignment.interval.ms"), Bounds: [2]string{"group.share.min.assignment.interval.ms", "group.share.max.assignment.interval.ms"},
			Doc: "Shortest time between two assignments of a share group."},
		{Name: "share.record.lock.duration.ms", Field: &s.ShareLimits.LockDuration, Type: Int, Default: "30000", Importance: Medium, Dynamic: true,
			Fallbacks: from("group.share.record.lock.duration.ms"), Bounds: [2]string{"group.share.min.record.lock.duration.ms", "group.share.max.record.lock.duration.ms"},
			Doc: "How long an acquired record is locked for its consumer."},
		{Name: "share.delivery.count.limit", Field: &s.ShareLimits.DeliveriesMax, Type: Int, Default: "5", Importance: Medium, Dynamic: true,
			Fallbacks: from("group.share.delivery.count.limit"), Bounds: [2]string{"group.share.min.delivery.count.limit", "group.share.max.delivery.count.limit"},
			Doc: "Maximum number of delivery attempts for a record."},
		{Name: "share.redelivery.backoff.ms", Field: &s.ShareLimits.Backoff, Type: Int, Default: "10000", Rule: atLeast(0), Importance: Medium, Dynamic: true, WhenSet: true,
			Fallbacks: from("group.share.redelivery.backoff.ms"),
			Doc:       "Time between a record's second and third delivery. It doubles for each of the next two. 0 redelivers immediately, as Kafka does. Not one of Kafka's keys."},
		{Name: "share.partition.max.record.locks", Field: &s.ShareLimits.InFlightMax, Type: Int, Default: "2000", Importance: Medium, Dynamic: true,
			Fallbacks: from("group.share.partition.max.record.locks"), Bounds: [2]string{"group.share.min.partition.max.record.locks", "group.share.max.partition.max.record.locks"},
			Doc: "Largest number of acquired records in a partition."},
		{Name: "share.renew.acknowledge.enable", Field: &s.Renewable, Type: Boolean, Default: "true", Importance: Medium, Dynamic: true,
			Doc: "Allows members to extend the locks of records that they have acquired."},
		{Name: "share.auto.offset.reset", Type: String, Default: "latest", Rule: originRule, Importance: Medium, Dynamic: true,
			Doc: "Where a share group starts in a partition that it has not read yet: latest, earliest, or by_duration:PnDTnHnMn.nS for records up to that age."},
		{Name: "share.isolation.level", Type: String, Default: "read_uncommitted", Rule: oneOf("read_uncommitted", "read_committed"), Importance: Medium, Dynamic: true,
			Doc: "With read_committed, a share group gets no records of open or aborted transactions."},
	}
})

// ShareGroup returns the configuration of a share group, given its settings.
func (l Layers) ShareGroup(group map[string]string) (s ShareGroup) {
	fill(&s, shareGroupKeys, l.ofGroup(group))
	r := reader{func(name string) any { return l.topicValue(groupIndex[name], group) }}
	s.Origin = originOf(r.string("share.auto.offset.reset"))
	s.DeadLetters = r.string(DeadLetterTopic) != ""
	s.Committed = r.string("share.isolation.level") == "read_committed"
	return s
}
