package config

import "time"

// Control is how a node takes part in the cluster, and what the active controller decides by.
type Control struct {
	TokenCheckInterval      time.Duration // between two searches for expired delegation tokens
	SessionTimeout          time.Duration
	HeartbeatInterval       time.Duration
	QuorumFetchTimeout      time.Duration // of a voter that knows the quorum's leader
	QuorumElectionTimeout   time.Duration // of a voter that knows no leader
	LeaderRebalance         bool
	LeaderImbalanceCheck    time.Duration
	LeaderRecoveryTimeout   time.Duration // the wait for absent replicas, with an eligible leader replica
	UncleanRecoveryTimeout  time.Duration // the same with only the last known leader
	MetadataSnapshotEntries int32         // 0: as many as the controller finds right
	NumPartitions           int32         // of a new topic, unless its request says how many
	ReplicationFactor       int16         // likewise
}

var controlKeys = table(func(c *Control) []Key {
	return []Key{
		{Name: "delegation.token.expiry.check.interval.ms", Field: &c.TokenCheckInterval, Type: Long, Default: "3600000", Rule: atLeast(1), Importance: Low, Agreement: Own,
			Doc: "Time between two searches for expired delegation tokens."},
		{Name: "broker.session.timeout.ms", Field: &c.SessionTimeout, Type: Int, Default: "9000", Importance: Medium, Agreement: OfLeader,
			Doc: "The controller fences a node that has sent no heartbeat for this long."},
		{Name: "broker.heartbeat.interval.ms", Field: &c.HeartbeatInterval, Type: Int, Default: "2000", Importance: Medium, Agreement: Own,
			Doc: "Time between a node's heartbeats to the controller."},
		{Name: "controller.quorum.fetch.timeout.ms", Field: &c.QuorumFetchTimeout, Type: Int, Default: "2000", Rule: atLeast(0), Importance: High, Agreement: Own,
			Doc: "Shortest time without contact to the quorum's leader after which a voter starts an election."},
		{Name: "controller.quorum.election.timeout.ms", Field: &c.QuorumElectionTimeout, Type: Int, Default: "1000", Rule: atLeast(0), Importance: High, Agreement: Own,
			Doc: "Shortest time that a voter waits without a known leader before it starts an election, or the next one."},
		{Name: "auto.leader.rebalance.enable", Field: &c.LeaderRebalance, Type: Boolean, Default: "true", Importance: High, Agreement: OfLeader,
			Doc: "Returns leadership to preferred replicas at intervals."},
		{Name: "leader.imbalance.check.interval.seconds", Field: &c.LeaderImbalanceCheck, Type: Long, Default: "300", Rule: atLeast(1), Importance: High, Agreement: OfLeader,
			Doc: "Time between two checks for partitions that are not led by their preferred replica."},
		{Name: "leader.recovery.timeout.ms", Field: &c.LeaderRecoveryTimeout, Type: Long, Default: "5000", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader, WhenSet: true,
			Doc: "How long a leaderless partition waits to compare the logs of absent replicas before it elects an eligible leader replica that has restarted."},
		{Name: "unclean.recovery.timeout.ms", Field: &c.UncleanRecoveryTimeout, Type: Long, Default: "300000", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader, WhenSet: true,
			Doc: "How long a leaderless partition without eligible leader replicas waits to compare the logs of absent replicas before it elects its last known leader, which may have lost records."},
		{Name: "internal.metadata.snapshot.entries", Field: &c.MetadataSnapshotEntries, Type: Int, Default: "0", Rule: atLeast(0), Importance: Low, Agreement: Own, Internal: true,
			Doc: "Entries of the metadata log after which a snapshot replaces them; 0 lets the controller decide."},
		{Name: "num.partitions", Field: &c.NumPartitions, Type: Int, Default: "1", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Partitions of a new topic, unless the request says how many."},
		{Name: "default.replication.factor", Field: &c.ReplicationFactor, Type: Int, Default: "1", Importance: Medium, Agreement: OfLeader,
			Doc: "Replicas of a new topic, unless the request says how many."},
	}
})
