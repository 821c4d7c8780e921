package config

import (
	"slices"
	"strings"
	"time"
)

// Groups configures the group coordinator and offset storage.
type Groups struct {
	InitialRebalanceDelay  time.Duration
	SessionTimeoutMin      time.Duration
	SessionTimeoutMax      time.Duration
	SizeMax                int32 // members of a classic group
	MetadataBytesMax       int32 // of a committed offset
	CommitTimeout          time.Duration
	LoadBytes              int32
	RetentionCheckInterval time.Duration
	Retention              time.Duration
	TopicCodec             int8 // as in a batch's attributes
	TopicPartitions        int32
	TopicReplicationFactor int16 // reduced while there are too few nodes
	TopicSegmentBytes      int32
	Consumer               ConsumerGroups
	// ConsumerDisabled and StreamsDisabled turn a group protocol off, whatever its feature level.
	ConsumerDisabled, StreamsDisabled bool
}

// ConsumerGroups holds the settings for all KIP-848 consumer groups.
type ConsumerGroups struct {
	SizeMax   int32
	Assignors []string // at least one
	// Upgrade and Downgrade report whether a non-empty group may migrate to the consumer protocol,
	// and back to the classic one.
	Upgrade, Downgrade bool
}

const (
	migrationPolicy    = "group.consumer.migration.policy"
	rebalanceProtocols = "group.coordinator.rebalance.protocols"
)

var groupsKeys = table(func(g *Groups) []Key {
	return []Key{
		{Name: rebalanceProtocols, Type: List, Default: "classic,consumer,streams", Importance: Medium, Agreement: OfLeader,
			Doc: "Enabled group protocols. Omit consumer or streams to disable it. A list without classic has no effect."},
		{Name: "group.initial.rebalance.delay.ms", Field: &g.InitialRebalanceDelay, Type: Int, Default: "3000", Importance: Medium, Agreement: OfLeader,
			Doc: "How long the first rebalance of an empty group waits for more members."},
		{Name: "group.min.session.timeout.ms", Field: &g.SessionTimeoutMin, Type: Int, Default: "6000", Importance: Medium, Agreement: OfLeader,
			Doc: "Shortest session timeout that a member may request."},
		{Name: "group.max.session.timeout.ms", Field: &g.SessionTimeoutMax, Type: Int, Default: "1800000", Importance: Medium, Agreement: OfLeader,
			Doc: "Longest session timeout that a member may request."},
		{Name: "group.max.size", Field: &g.SizeMax, Type: Int, Default: "2147483647", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Largest number of members of a classic group."},
		{Name: "offset.metadata.max.bytes", Field: &g.MetadataBytesMax, Type: Int, Default: "4096", Importance: High, Agreement: OfLeader,
			Doc: "Longest metadata that can be committed with an offset."},
		{Name: "offsets.commit.timeout.ms", Field: &g.CommitTimeout, Type: Int, Default: "5000", Rule: atLeast(1), Importance: High, Agreement: Own,
			Doc: "How long a coordinator waits for its records to reach all in-sync replicas. After that, the client gets a retriable error."},
		{Name: "offsets.load.buffer.size", Field: &g.LoadBytes, Type: Int, Default: "5242880", Rule: atLeast(1), Importance: High, Agreement: Own,
			Doc: "Bytes of the offsets topic that are read at a time when a coordinator loads."},
		{Name: "offsets.retention.check.interval.ms", Field: &g.RetentionCheckInterval, Type: Long, Default: "600000", Rule: atLeast(1), Importance: High, Agreement: Own,
			Doc: "Time between two checks for expired offsets."},
		{Name: "offsets.retention.minutes", Field: &g.Retention, Type: Int, Default: "10080", Rule: atLeast(1), Importance: High, Agreement: OfLeader,
			Doc: "How long the offsets of a group without members are kept."},
		{Name: "offsets.topic.compression.codec", Field: &g.TopicCodec, Type: Int, Default: "0", Rule: between(0, 4), Importance: High, Agreement: Own,
			Doc: "Compression of the offsets topic: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd."},
		{Name: "offsets.topic.num.partitions", Field: &g.TopicPartitions, Type: Int, Default: "50", Rule: atLeast(1), Importance: High, Agreement: OfLeader,
			Doc: "Partitions of the offsets topic when it is created."},
		{Name: "offsets.topic.replication.factor", Field: &g.TopicReplicationFactor, Type: Short, Default: "3", Rule: atLeast(1), Importance: High, Agreement: OfLeader,
			Doc: "Replicas of the offsets topic. If there are fewer nodes when it is created, the other replicas are added later."},
		{Name: "offsets.topic.segment.bytes", Field: &g.TopicSegmentBytes, Type: Int, Default: "104857600", Rule: atLeast(1), Importance: High, Agreement: OfLeader,
			Doc: "Segment size of the offsets topic when it is created."},

		{Name: "group.consumer.max.size", Field: &g.Consumer.SizeMax, Type: Int, Default: "2147483647", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Largest number of members of a consumer group."},
		{Name: "group.consumer.assignors", Field: &g.Consumer.Assignors, Type: List, Default: "uniform,range", Rule: oneOf("uniform", "range"), Importance: Medium, Agreement: OfLeader,
			Doc: "Assignors that members of consumer groups may request; the first is the default."},
		{Name: migrationPolicy, Type: String, Default: "bidirectional", Rule: oneOf("disabled", "downgrade", "upgrade", "bidirectional"), Importance: Medium, Agreement: OfLeader,
			Doc: "Whether a group with members may switch from the classic to the consumer protocol (upgrade), and back (downgrade)."},
		{Name: "group.consumer.session.timeout.ms", Type: Int, Default: "45000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Default of a group's consumer.session.timeout.ms."},
		{Name: "group.consumer.min.session.timeout.ms", Type: Int, Default: "45000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Lower limit of a group's consumer.session.timeout.ms."},
		{Name: "group.consumer.max.session.timeout.ms", Type: Int, Default: "60000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Upper limit of a group's consumer.session.timeout.ms."},
		{Name: "group.consumer.heartbeat.interval.ms", Type: Int, Default: "5000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Default of a group's consumer.heartbeat.interval.ms."},
		{Name: "group.consumer.min.heartbeat.interval.ms", Type: Int, Default: "5000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Lower limit of a group's consumer.heartbeat.interval.ms."},
		{Name: "group.consumer.max.heartbeat.interval.ms", Type: Int, Default: "15000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Upper limit of a group's consumer.heartbeat.interval.ms."},
		{Name: "group.consumer.assignment.interval.ms", Type: Int, Default: "1000", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader, Dynamic: true,
			Doc: "Default of a group's consumer.assignment.interval.ms."},
		{Name: "group.consumer.min.assignment.interval.ms", Type: Int, Default: "0", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader,
			Doc: "Lower limit of a group's consumer.assignment.interval.ms."},
		{Name: "group.consumer.max.assignment.interval.ms", Type: Int, Default: "15000", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader,
			Doc: "Upper limit of a group's consumer.assignment.interval.ms."},
	}
})

// readProtocols disables the protocols that are not listed. Kafka rejects a list without the classic
// protocol. It is ignored here, because earlier releases start with any value.
func (g *Groups) readProtocols(protocols []string) {
	listed := func(name string) bool {
		return slices.ContainsFunc(protocols, func(p string) bool { return strings.EqualFold(p, name) })
	}
	if listed("classic") {
		g.ConsumerDisabled, g.StreamsDisabled = !listed("consumer"), !listed("streams")
	}
}

// readMigration sets Upgrade and Downgrade from the migration policy.
func (c *ConsumerGroups) readMigration(policy string) {
	c.Upgrade = policy == "upgrade" || policy == "bidirectional"
	c.Downgrade = policy == "downgrade" || policy == "bidirectional"
}

// ConsumerTimes holds the timeouts and intervals of a consumer, share or streams group.
type ConsumerTimes struct {
	SessionTimeout     time.Duration
	HeartbeatInterval  time.Duration
	AssignmentInterval time.Duration
}

// consumerGroupKeys are the keys of a consumer group's own configuration (KIP-848, resource type
// GROUP).
var consumerGroupKeys = table(func(t *ConsumerTimes) []Key {
	return []Key{
		{Name: "consumer.session.timeout.ms", Field: &t.SessionTimeout, Type: Int, Default: "45000", Importance: Medium, Dynamic: true,
			Fallbacks: from("group.consumer.session.timeout.ms"), Bounds: [2]string{"group.consumer.min.session.timeout.ms", "group.consumer.max.session.timeout.ms"},
			Doc: "A member that sends no heartbeat for this long is removed from the group."},
		{Name: "consumer.heartbeat.interval.ms", Field: &t.HeartbeatInterval, Type: Int, Default: "5000", Importance: Medium, Dynamic: true,
			Fallbacks: from("group.consumer.heartbeat.interval.ms"), Bounds: [2]string{"group.consumer.min.heartbeat.interval.ms", "group.consumer.max.heartbeat.interval.ms"},
			Doc: "Time between a member's heartbeats."},
		{Name: "consumer.assignment.interval.ms", Field: &t.AssignmentInterval, Type: Int, Default: "1000", Importance: Medium, Dynamic: true,
			Fallbacks: from("group.consumer.assignment.interval.ms"), Bounds: [2]string{"group.consumer.min.assignment.interval.ms", "group.consumer.max.assignment.interval.ms"},
			Doc: "Shortest time between two assignments of a consumer group."},
	}
})

// ConsumerTimes returns the timeouts and intervals of a consumer group, given its settings.
func (l Layers) ConsumerTimes(group map[string]string) (t ConsumerTimes) {
	fill(&t, consumerGroupKeys, l.ofGroup(group))
	return t
}

// ofGroup returns a function that resolves a group's keys, given its settings.
func (l Layers) ofGroup(group map[string]string) func(*Key) any {
	return func(k *Key) any { return l.topicValue(k, group) }
}

// GroupValue returns the value of a numeric group key, given the group's settings.
func (l Layers) GroupValue(name string, group map[string]string) int64 {
	return l.topicValue(groupIndex[name], group).(int64)
}

// CheckGroup validates a group's settings as a whole: numbers must be within the broker's bounds,
// and each heartbeat interval must be shorter than its session timeout. The individual values must
// already have passed Check.
func (l Layers) CheckGroup(group map[string]string) error {
	for _, k := range Keys(ScopeGroup) {
		if _, set := group[k.Name]; !set {
			continue
		}
		if k.Bounds[0] != "" && l.GroupValue(k.Name, group) < l.brokerValue(brokerIndex[k.Bounds[0]]).(int64) {
			return &Error{Kind: ErrInvalidValue, Key: k.Name, Text: k.Name + " must be greater than or equal to " + k.Bounds[0]}
		}
		if k.Bounds[1] != "" && l.GroupValue(k.Name, group) > l.brokerValue(brokerIndex[k.Bounds[1]]).(int64) {
			return &Error{Kind: ErrInvalidValue, Key: k.Name, Text: k.Name + " must be less than or equal to " + k.Bounds[1]}
		}
	}
	for _, protocol := range []string{"consumer", "share", "streams"} {
		heartbeat, session := protocol+".heartbeat.interval.ms", protocol+".session.timeout.ms"
		if l.GroupValue(heartbeat, group) >= l.GroupValue(session, group) {
			return &Error{Kind: ErrInvalidValue, Key: heartbeat, Text: heartbeat + " must be less than " + session}
		}
	}
	return nil
}

// DescribeGroup describes all keys of a group, sorted by name, given its settings.
func (l Layers) DescribeGroup(group map[string]string) []Entry {
	return l.describe(ScopeGroup, SourceGroup, group)
}
