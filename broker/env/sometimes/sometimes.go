// Package sometimes marks rare states of the broker that simulations should reach: an ISR of one, a
// truncated log, a transaction that timed out. Each such mark is called a probe. A campaign (a
// series of simulations) reports the probes that none of its simulations reached, because those
// code paths went untested. (The name is Antithesis's; FoundationDB calls this a code probe.)
//
// A probe is not an assertion: reaching it is not an error. In native builds, [Reached] is empty
// and the compiler removes it. In a simulation it does nothing until Start is called.
//
// The simulator can inject a fault as soon as a node reaches a probe. Put a probe between two
// related steps, where a crash, a lost connection or a leader change would do most harm. The node
// may be killed inside Reached.
package sometimes

// A Probe names a rare state that simulations should reach.
type Probe string

// The probes, and when each counts as reached.
const (
	// ISROfOne: the leader of a partition with several replicas learns that it is the only one in
	// sync.
	ISROfOne Probe = "isr-of-one"
	// AppendOutlivedISR: the ISR shrank below its minimum size while an append was waiting for it.
	AppendOutlivedISR Probe = "append-outlived-isr"
	// ELRElection: a leader was elected from the eligible leader replicas, outside the ISR
	// (KIP-966).
	ELRElection Probe = "elr-election"
	// LastLeaderElection: with ISR and ELR empty, the last known leader was elected.
	LastLeaderElection Probe = "last-leader-election"
	// StaleDecision: a controller decision was rejected because the metadata image had changed in
	// the meantime.
	StaleDecision Probe = "stale-decision"
	// SnapshotRestored: a node's metadata came from a snapshot, its own or the leader's.
	SnapshotRestored Probe = "snapshot-restored"
	// Truncated: a follower truncated records that its leader does not have.
	Truncated Probe = "truncated"
	// StartedOver: a follower discarded its log because the leader's log starts after the
	// follower's log end offset.
	StartedOver Probe = "started-over"
	// ReplicaLost: a replica went offline because its disk failed.
	ReplicaLost Probe = "replica-lost"
	// TailCut: recovery found data after the log's last complete batch.
	TailCut Probe = "tail-cut"
	// SwapCompleted: recovery completed a segment replacement that a crash had interrupted.
	SwapCompleted Probe = "swap-completed"
	// CompactionRaced: compaction replaced a segment that a fetch was still reading from.
	CompactionRaced Probe = "compaction-raced"
	// RetryRecognised: a producer retried a batch that was already in the log.
	RetryRecognised Probe = "retry-recognised"
	// AppendedTogether: batches from several requests were appended to a partition in one write.
	AppendedTogether Probe = "appended-together"
	// CoordinatorReloaded: a coordinator shard was loaded from a non-empty log.
	CoordinatorReloaded Probe = "coordinator-reloaded"
	// TransactionTimedOut: the coordinator aborted a transaction that took too long.
	TransactionTimedOut Probe = "transaction-timed-out"
	// ProducerFenced: a new producer with the same transactional ID ended its predecessor's open
	// transaction.
	ProducerFenced Probe = "producer-fenced"
	// MarkersSentAgain: writing a transaction marker to a partition had to be retried.
	MarkersSentAgain Probe = "markers-sent-again"
	// MemberTimedOut: a group member's session expired, or it did not rejoin in time.
	MemberTimedOut Probe = "member-timed-out"
	// StaticMemberReplaced: a new instance of a static member replaced one that was still in the
	// group.
	StaticMemberReplaced Probe = "static-member-replaced"
	// ShareLockEnded: a share group record was released because its acquisition lock expired.
	ShareLockEnded Probe = "share-lock-ended"
	// SessionRefused: a fetch got no session because the session cache was full.
	SessionRefused Probe = "fetch-session-refused"
	// SessionEvicted: a fetch session was evicted in favour of a new one.
	SessionEvicted Probe = "fetch-session-evicted"
	// ReadAtFollower: a consumer fetched records from a follower (KIP-392).
	ReadAtFollower Probe = "read-at-follower"
	// ReplicaMoved: a replica was moved to another log directory.
	ReplicaMoved Probe = "replica-moved"
	// MoveResumed: a restarted node resumed a replica move between its log directories.
	MoveResumed Probe = "move-resumed"
	// DirectoryFailed: a node took a log directory offline and continued with the others.
	DirectoryFailed Probe = "directory-failed"
	// RequestAwaitedMemory: a request had to wait until other requests released memory.
	RequestAwaitedMemory Probe = "request-awaited-memory"
	// MirrorElsewhere: a mirror topic's log end offset differed from what the mirroring process
	// expected.
	MirrorElsewhere Probe = "mirror-elsewhere"
	// ClientThrottled: a client had to wait because of a quota.
	ClientThrottled Probe = "client-throttled"

	// LeaderBegan: a node became leader of a non-empty partition and has not yet committed anything
	// in its epoch.
	LeaderBegan Probe = "leader-began"
	// ISRChangeSent: a leader is about to send an ISR change to the controller.
	ISRChangeSent Probe = "isr-change-sent"
	// ReassignmentUnderWay: a leader learns of a reassignment whose new replicas have not caught up
	// yet.
	ReassignmentUnderWay Probe = "reassignment-under-way"
	// ReassignmentDecided: the controller has decided to remove the old replicas, because the new
	// ones are in sync. The decision is not committed yet.
	ReassignmentDecided Probe = "reassignment-decided"
	// LogStartMoved: a log's new start offset is on disk but has not been published.
	LogStartMoved Probe = "log-start-moved"
	// TruncationBegun: the recovery point was moved back for a truncation, but the files are not
	// truncated yet.
	TruncationBegun Probe = "truncation-begun"
	// SegmentRolled: a log has a new segment. The index of the previous one is not written yet.
	SegmentRolled Probe = "segment-rolled"
	// SegmentsHalfReplaced: the old segments are deleted, but the compacted segments do not have
	// their final names yet.
	SegmentsHalfReplaced Probe = "segments-half-replaced"
	// ReplicaHalfMoved: a moved replica's old log is deleted, but the copy in the new directory is
	// not renamed yet.
	ReplicaHalfMoved Probe = "replica-half-moved"
	// ReplicaHalfDeleted: a log directory was renamed for deletion and still contains all its
	// files.
	ReplicaHalfDeleted Probe = "replica-half-deleted"
	// ControllerBegan: a new active controller has loaded all metadata and has made no decision
	// yet.
	ControllerBegan Probe = "controller-began"
	// NodeFenced: the active controller is about to fence a node whose heartbeats have stopped.
	NodeFenced Probe = "node-fenced"
	// NodeLeaving: a node in controlled shutdown has asked the controller to move its leaderships.
	NodeLeaving Probe = "node-leaving"
	// SnapshotHalfWritten: a metadata snapshot was written but is not committed yet.
	SnapshotHalfWritten Probe = "snapshot-half-written"
	// SnapshotHalfSent: the quorum's leader has announced a snapshot to a member, and not sent its content.
	SnapshotHalfSent Probe = "snapshot-half-sent"
	// QuorumHandingOver: the quorum's leader has stopped proposing, and its successor has not started
	// an election.
	QuorumHandingOver Probe = "quorum-handing-over"
	// MetadataCut: a controller has truncated uncommitted entries from its metadata log.
	MetadataCut Probe = "metadata-cut"
	// CoordinatorAppended: a coordinator's records are in the leader's log but not committed, and
	// the client has no response yet.
	CoordinatorAppended Probe = "coordinator-appended"
	// CoordinatorReplayed: a new coordinator has replayed its log and waits for all of it to be
	// committed.
	CoordinatorReplayed Probe = "coordinator-replayed"
	// GroupRebalancing: a group has members, and waits for them to join again.
	GroupRebalancing Probe = "group-rebalancing"
	// GroupAwaitsAssignment: all members of a group have joined, and wait for the leader's assignment.
	GroupAwaitsAssignment Probe = "group-awaits-assignment"
	// PartitionsRevoked: a consumer group member must revoke partitions before they are assigned to
	// others.
	PartitionsRevoked Probe = "partitions-revoked"
	// TransactionDecided: the outcome of a transaction is committed, and no partition has its marker.
	TransactionDecided Probe = "transaction-decided"
	// MarkersHalfWritten: some partitions of a transaction have its marker, and others don't.
	MarkersHalfWritten Probe = "markers-half-written"
	// TransactionUnrecorded: all partitions of a transaction have its marker, but the coordinator
	// has not written the Complete record yet.
	TransactionUnrecorded Probe = "transaction-unrecorded"
	// ManifestSaved: a new manifest and its segments are in the object store, but not committed.
	ManifestSaved Probe = "manifest-saved"
	// ManifestCommitted: a manifest is committed, and the objects that it replaces still exist.
	ManifestCommitted Probe = "manifest-committed"
)

// Probes returns all probes.
func Probes() []Probe {
	return []Probe{
		ISROfOne, AppendOutlivedISR, ELRElection, LastLeaderElection, StaleDecision, SnapshotRestored, Truncated, StartedOver, ReplicaLost,
		TailCut, SwapCompleted, CompactionRaced, RetryRecognised, AppendedTogether, CoordinatorReloaded, TransactionTimedOut, ProducerFenced, MarkersSentAgain,
		MemberTimedOut, StaticMemberReplaced, ShareLockEnded, SessionRefused, SessionEvicted,
		ReadAtFollower, ReplicaMoved, MoveResumed, DirectoryFailed, RequestAwaitedMemory, MirrorElsewhere, ClientThrottled,
		LeaderBegan, ISRChangeSent, ReassignmentUnderWay, ReassignmentDecided, LogStartMoved, TruncationBegun, SegmentRolled, SegmentsHalfReplaced,
		ReplicaHalfMoved, ReplicaHalfDeleted, ControllerBegan, NodeFenced, NodeLeaving, SnapshotHalfWritten, SnapshotHalfSent, QuorumHandingOver,
		MetadataCut, CoordinatorAppended, CoordinatorReplayed, GroupRebalancing, GroupAwaitsAssignment, PartitionsRevoked, TransactionDecided, MarkersHalfWritten, TransactionUnrecorded,
		ManifestSaved, ManifestCommitted,
	}
}
