package config

import "time"

// streamsKeys are the broker's defaults and limits for streams groups (KIP-1071).
var streamsKeys = []Key{
	{Name: "group.streams.session.timeout.ms", Type: Int, Default: "45000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
		Doc: "Default of a group's streams.session.timeout.ms."},
	{Name: "group.streams.min.session.timeout.ms", Type: Int, Default: "45000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
		Doc: "Lower limit of a group's streams.session.timeout.ms."},
	{Name: "group.streams.max.session.timeout.ms", Type: Int, Default: "60000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
		Doc: "Upper limit of a group's streams.session.timeout.ms."},
	{Name: "group.streams.heartbeat.interval.ms", Type: Int, Default: "5000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
		Doc: "Default of a group's streams.heartbeat.interval.ms."},
	{Name: "group.streams.min.heartbeat.interval.ms", Type: Int, Default: "5000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
		Doc: "Lower limit of a group's streams.heartbeat.interval.ms."},
	{Name: "group.streams.max.heartbeat.interval.ms", Type: Int, Default: "15000", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
		Doc: "Upper limit of a group's streams.heartbeat.interval.ms."},
	{Name: "group.streams.assignment.interval.ms", Type: Int, Default: "1000", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader, Dynamic: true,
		Doc: "Default of a group's streams.assignment.interval.ms."},
	{Name: "group.streams.min.assignment.interval.ms", Type: Int, Default: "0", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader,
		Doc: "Lower limit of a group's streams.assignment.interval.ms."},
	{Name: "group.streams.max.assignment.interval.ms", Type: Int, Default: "15000", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader,
		Doc: "Upper limit of a group's streams.assignment.interval.ms."},
	{Name: "group.streams.initial.rebalance.delay.ms", Type: Int, Default: "3000", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader,
		Doc: "Default of a group's streams.initial.rebalance.delay.ms."},
	{Name: "group.streams.num.standby.replicas", Type: Int, Default: "0", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader,
		Doc: "Default of a group's streams.num.standby.replicas."},
	{Name: "group.streams.max.standby.replicas", Type: Int, Default: "2", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader,
		Doc: "Upper limit of a group's streams.num.standby.replicas."},
}

// StreamsGroup is a streams group's configuration.
type StreamsGroup struct {
	ConsumerTimes
	InitialDelay time.Duration // of the first assignment
	Standbys     int           // copies of each task's state
}

// streamsGroupKeys are the keys of a streams group's own configuration.
var streamsGroupKeys = table(func(s *StreamsGroup) []Key {
	return []Key{
		{Name: "streams.session.timeout.ms", Field: &s.ConsumerTimes.SessionTimeout, Type: Int, Default: "45000", Importance: Medium, Dynamic: true,
			Fallbacks: from("group.streams.session.timeout.ms"), Bounds: [2]string{"group.streams.min.session.timeout.ms", "group.streams.max.session.timeout.ms"},
			Doc: "A streams group's member that sends no heartbeat for this long is removed from the group."},
		{Name: "streams.heartbeat.interval.ms", Field: &s.ConsumerTimes.HeartbeatInterval, Type: Int, Default: "5000", Importance: Medium, Dynamic: true,
			Fallbacks: from("group.streams.heartbeat.interval.ms"), Bounds: [2]string{"group.streams.min.heartbeat.interval.ms", "group.streams.max.heartbeat.interval.ms"},
			Doc: "Time between the heartbeats of a streams group's member."},
		{Name: "streams.assignment.interval.ms", Field: &s.ConsumerTimes.AssignmentInterval, Type: Int, Default: "1000", Importance: Medium, Dynamic: true,
			Fallbacks: from("group.streams.assignment.interval.ms"), Bounds: [2]string{"group.streams.min.assignment.interval.ms", "group.streams.max.assignment.interval.ms"},
			Doc: "Shortest time between two assignments of a streams group."},
		{Name: "streams.initial.rebalance.delay.ms", Field: &s.InitialDelay, Type: Int, Default: "3000", Rule: atLeast(0), Importance: Medium, Dynamic: true,
			Fallbacks: from("group.streams.initial.rebalance.delay.ms"),
			Doc:       "How long the first assignment of a streams group waits for more members."},
		{Name: "streams.num.standby.replicas", Field: &s.Standbys, Type: Int, Default: "0", Rule: atLeast(0), Importance: Medium, Dynamic: true,
			Fallbacks: from("group.streams.num.standby.replicas"), Bounds: [2]string{"", "group.streams.max.standby.replicas"},
			Doc: "Standby copies of each task's state."},
	}
})

// StreamsGroup returns the configuration of a streams group, given its settings.
func (l Layers) StreamsGroup(group map[string]string) (s StreamsGroup) {
	fill(&s, streamsGroupKeys, l.ofGroup(group))
	return s
}
