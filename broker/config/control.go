package config

import "time"

// Control configures a node's cluster membership and the active controller's decisions.
type Control struct {
	TokenCheckInterval    time.Duration // between checks for expired delegation tokens
	SessionTimeout        time.Duration
	HeartbeatInterval     time.Duration
	QuorumFetchTimeout    time.Duration // for a voter that knows the quorum's leader
	QuorumElectionTimeout time.Duration // for a voter that knows no leader
	QuorumRequestTimeout  time.Duration // for the calls between the quorum's members
	LeaderRebalance       bool
	LeaderImbalanceCheck  time.Duration
	// LeaderRecoveryTimeout is how long an election waits for absent replicas that it does not
	// need.
	LeaderRecoveryTimeout time.Duration
	// UncleanRecoveryTimeout is how long an election waits for a missing volume, for a choice
	// between conflicting logs or, with min.insync.replicas=1, for absent replicas that may have been
	// in sync. It applies if the candidate may have lost records.
	UncleanRecoveryTimeout  time.Duration
	EmptyLeaderElection     bool  // elect a leader if all replicas have lost their disks
	MetadataSnapshotEntries int32 // 0 lets the controller decide
	NumPartitions           int32 // default for new topics
	ReplicationFactor       int16 // default for new topics
}

var controlKeys = table(func(c *Control) []Key {
	return []Key{
		{Name: "delegation.token.expiry.check.interval.ms", Field: &c.TokenCheckInterval, Type: Long, Default: "3600000", Rule: atLeast(1), Importance: Low, Agreement: Own,
			Doc: "Time between checks for expired delegation tokens."},
		{Name: "broker.session.timeout.ms", Field: &c.SessionTimeout, Type: Int, Default: "9000", Importance: Medium, Agreement: OfLeader,
			Doc: "The controller fences a node that has sent no heartbeat for this long. " +
				"If neither this key nor broker.heartbeat.interval.ms is set, a node that responds to no voter is fenced after about 3.5 seconds."},
		{Name: "broker.heartbeat.interval.ms", Field: &c.HeartbeatInterval, Type: Int, Default: "2000", Importance: Medium, Agreement: Own,
			Doc: "Time between a node's heartbeats to the controller. If neither this key nor broker.session.timeout.ms is set, they are sent twice as often."},
		{Name: "controller.quorum.fetch.timeout.ms", Field: &c.QuorumFetchTimeout, Type: Int, Default: "2000", Rule: atLeast(0), Importance: High, Agreement: Own,
			Doc: "Minimum time without contact with the quorum's leader before a voter starts an election."},
		{Name: "controller.quorum.election.timeout.ms", Field: &c.QuorumElectionTimeout, Type: Int, Default: "1000", Rule: atLeast(0), Importance: High, Agreement: Own,
			Doc: "Minimum time that a voter without a known leader waits before it starts or retries an election."},
		{Name: "controller.quorum.request.timeout.ms", Field: &c.QuorumRequestTimeout, Type: Int, Default: "2000", Rule: atLeast(0), Importance: Medium, Agreement: Own,
			Doc: "How long a request between the quorum's members may go without any data moving before it fails. It must exceed the duration of an fsync."},
		{Name: "auto.leader.rebalance.enable", Field: &c.LeaderRebalance, Type: Boolean, Default: "true", Importance: High, Agreement: OfLeader,
			Doc: "Periodically moves leadership back to the preferred replicas."},
		{Name: "leader.imbalance.check.interval.seconds", Field: &c.LeaderImbalanceCheck, Type: Long, Default: "300", Rule: atLeast(1), Importance: High, Agreement: OfLeader,
			Doc: "Time between two checks for partitions that are not led by their preferred replica."},
		{Name: "leader.recovery.timeout.ms", Field: &c.LeaderRecoveryTimeout, Type: Long, Default: "5000", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader, WhenSet: true,
			Doc: "How long a leaderless partition waits to compare the logs of absent replicas before it elects a leader without them. It waits longer only for its last in-sync replicas, and only if the candidate may be incomplete or may lack records with acks=1."},
		{Name: "unclean.recovery.timeout.ms", Field: &c.UncleanRecoveryTimeout, Type: Long, Default: "9223372036854775807", Rule: atLeast(0), Importance: Medium, Agreement: OfLeader, WhenSet: true,
			Doc: "How long a leaderless partition whose candidate may be incomplete waits for one of its last in-sync replicas that has returned with an empty disk, or for a choice between conflicting logs. With min.insync.replicas=1, it also limits the wait for absent replicas that may have been in sync, as after a restore of the metadata. It also limits the wait of a replica that stopped cleanly for a last leader that has acknowledged records with acks=1. By default there is no limit, because an absent replica may have acknowledged records that the others lack."},
		{Name: "empty.leader.election.enable", Field: &c.EmptyLeaderElection, Type: Boolean, Default: "false", Importance: Medium, Agreement: OfLeader, WhenSet: true,
			Doc: "Lets a partition continue without its records once all of its replicas have returned with empty disks, as Kafka does. Otherwise it stays offline, because a volume may just not be mounted. The development image enables it. Not one of Kafka's keys."},
		{Name: "internal.metadata.snapshot.entries", Field: &c.MetadataSnapshotEntries, Type: Int, Default: "0", Rule: atLeast(0), Importance: Low, Agreement: Own, Internal: true,
			Doc: "Number of metadata log entries between snapshots; 0 lets the controller decide."},
		{Name: "num.partitions", Field: &c.NumPartitions, Type: Int, Default: "1", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Default number of partitions for a new topic. The active controller's value applies, unless a broker that sets the key creates the topic automatically."},
		{Name: "default.replication.factor", Field: &c.ReplicationFactor, Type: Int, Default: "1", Importance: Medium, Agreement: OfLeader,
			Doc: "Default replication factor for a new topic. If it is unset in a cluster that was created by release 0.9.0 or later, a topic gets 3 replicas, or one on each broker until three have joined. The active controller's value applies, unless a broker that sets the key creates the topic automatically."},
	}
})
