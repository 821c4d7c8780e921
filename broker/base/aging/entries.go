package aging

import (
	"math"
	"time"
)

// The timers, with their normal and aged values. The timeouts of simulated clients and nodes are not
// scaled, so an aged timer must still exceed those that it exceeds in production.
var (
	// FetchSessionIdleMin has two roles in eviction. A session is never evicted until it is this old,
	// and a session counts as idle after this much time without a request.
	FetchSessionIdleMin = limit("fetch-session-idle", 2*time.Minute, 4*time.Second)
	// FetchSessionIdleMax is the time without a request after which a session counts as abandoned.
	FetchSessionIdleMax = limit("fetch-session-abandoned", 5*time.Minute, 10*time.Second)
	// FetchSessionSweep is the minimum time between two searches for abandoned sessions.
	FetchSessionSweep = limit("fetch-session-sweep", time.Minute, 2*time.Second)
	// ShareSessionIdleMax is how long an unused share session is kept, for example after its client
	// disappeared without closing it. Its acquisition locks expire much earlier.
	ShareSessionIdleMax = limit("share-session-abandoned", 5*time.Minute, 10*time.Second)
	// NewMemberTimeout limits how long a member that has not received its ID yet stays in the group.
	// It removes clients that joined with an old JoinGroup version and then disconnected.
	NewMemberTimeout = limit("new-member-timeout", 5*time.Minute, 10*time.Second)
	// ReauthorizeInterval is how often the topics that match a regular expression are authorized
	// again, even if no ACL has changed, because a custom authorizer does not report its changes. The
	// value is the default of Kafka's group.consumer.regex.refresh.interval.ms.
	ReauthorizeInterval = limit("regex-reauthorization", 10*time.Minute, 5*time.Second)
	// UnreadCheckInterval is how often a coordinator checks whether its groups lose unread records.
	UnreadCheckInterval = limit("unread-check", 5*time.Minute, 5*time.Second)

	// SuspectInterval is the minimum time before a failed read triggers another verification of the
	// same segment. Reads also fail for reasons that verification does not detect, such as a wrong index.
	SuspectInterval = limit("segment-suspected", 5*time.Minute, 5*time.Second)
	// CleanBackoffMax limits the delay before compaction is retried after it could not read a log.
	CleanBackoffMax = limit("compaction-backoff", time.Hour, 4*time.Second)
	// RepairBackoffMax limits the delay after a failed repair.
	RepairBackoffMax = limit("repair-backoff", time.Minute, 2*time.Second)

	// KeepWindow is how long a deleted topic is kept, unless log.segment.delete.delay.ms is set.
	KeepWindow = limit("kept-topic-expiry", time.Hour, 8*time.Second)
	// DemotionMemory is how long a node must be healthy for its demotions to be forgotten.
	DemotionMemory = limit("demotion-memory", time.Hour, 20*time.Second)
	// TakeoverTimeout is how long a node with an empty disk waits for another process that is
	// registered with its node ID to stop. It equals Kafka's default for
	// initial.broker.registration.timeout.ms.
	TakeoverTimeout = limit("takeover-timeout", time.Minute, 30*time.Second)
	// HistoryLossReported is how long dropped changes are reported as a problem.
	HistoryLossReported = limit("history-loss-report", 24*time.Hour, 20*time.Second)

	// BudgetRefill is the time in which a share of a budget that was used up becomes available again.
	BudgetRefill = limit("budget-refill", 6*time.Hour, 30*time.Second)
	// ThrottleReported is how long after a rejection an account is reported as throttled.
	ThrottleReported = limit("throttle-report", time.Minute, 5*time.Second)
	// WarningInterval is the time between two warnings about a lasting problem.
	WarningInterval = limit("warning-interval", time.Minute, 5*time.Second)
	// NoticePauseMax limits the growing time between two log messages about the same wait.
	NoticePauseMax = limit("notice-pause", 5*time.Minute, 10*time.Second)

	// UploadLagMax is the upload lag from which a node reports a problem. The alert OdradekUploadLag
	// uses the same value.
	UploadLagMax = limit("upload-lag", 15*time.Minute, 10*time.Second)
	// ConfirmDelayMax is the time from which a confirmation that the rate limit delays is reported.
	ConfirmDelayMax = limit("confirmation-delay", time.Minute, 5*time.Second)
	// StoreFailureMemory is how long a failed request to the store counts if nothing repeats it, in
	// addition to the time that a repetition may take to fail.
	StoreFailureMemory = limit("store-failure-memory", time.Minute, 12*time.Second)
	// StoreThrottlePatience is how long a request is repeated while the store throttles it.
	StoreThrottlePatience = limit("store-throttle-patience", 10*time.Minute, 20*time.Second)
	// PurgeRetryMax limits the delay after the objects of a deleted topic could not be deleted.
	PurgeRetryMax = limit("purge-backoff", time.Hour, time.Second)
	// VersioningInterval is the time between queries for a bucket's versioning. It is long because
	// the query is denied unless the broker has a permission that it does not otherwise need.
	VersioningInterval = limit("versioning-check", time.Hour, 10*time.Second)
)

// The limits of state that accumulates.
var (
	// HistoryBytesMax limits each part of the history of changes, to about 8,000 small ones.
	HistoryBytesMax = limit("history-size", 2<<20, 2<<10)
	// KeptPartitionsMax limits the metadata of deleted topics. Beyond it, the oldest expire early.
	KeptPartitionsMax = limit("kept-partitions", 100_000, 3)
	// RejectedBatchesMax is the size of one generation of the producers' batches that await a retry.
	RejectedBatchesMax = limit("rejected-batches", 65536, 64)
	// DeletedNamesMax is the size of one generation of the names of recently deleted topics.
	DeletedNamesMax = limit("deleted-topic-names", 1024, 1)
	// BranchesMax limits the number of history branches that a metadata image lists. Each controller
	// election starts a branch. If a node has missed more elections than this, its metadata can't be
	// checked for divergence.
	BranchesMax = limit("metadata-branches", 32, 3)
	// TopicChangesMax limits the batches of topic changes that a group coordinator remembers.
	TopicChangesMax = limit("topic-changes", 4096, 2)
	// MergedSegmentsMax limits how many segments compaction merges into one, because all their files
	// are open during the merge. Later rounds merge the results further.
	MergedSegmentsMax = limit("merged-segments", 256, 4)
	// UncheckpointedBytesMax is how much a log may append to its active segment before a checkpoint is due.
	UncheckpointedBytesMax = limit("active-segment-checkpoint", 64<<20, 3<<10)
	// UncheckpointedTotalMax is the same for all logs on a disk together. It is reached when a recovery
	// uses one of the light checkpoints that it causes.
	UncheckpointedTotalMax = limit("light-checkpoint", 512<<20, 3<<10)
	// WritebackWindowBytes is how much of a segment is passed to the disk at a time.
	WritebackWindowBytes = limit("writeback-window", 256<<10, 4<<10)
	// DigestPartBytesMax is the most of a compacted segment that is compared with one sum.
	DigestPartBytesMax = limit("digest-part-full", 8<<20, 128<<10)
)

// The counters. A broker chooses the first three. Offsets and sequence numbers start where the
// clients of a simulation put them.
var (
	// ProducerEpoch is the epoch of a transactional ID, which gets a new producer ID at the boundary.
	ProducerEpoch = counter("producer-epoch-exhausted", math.MaxInt16-1)
	ProducerID    = counter("producer-id-2^31", 1<<31)
	// LeaderEpoch never wraps: its 31 bits last for 68 years at one election per second.
	LeaderEpoch = counter("leader-epoch-2^16", 1<<16)
	Offset31    = counter("offset-2^31", 1<<31)
	Offset32    = counter("offset-2^32", 1<<32)
	Sequence    = counter("sequence-wrapped", 1<<31)
)

// The timers and limits that have a configuration key. Package config has their defaults. Plans
// choose those of retention and of the object store together with their topics.
var (
	OffsetsExpiry         = newProbe("offsets.retention.minutes") // see OffsetsRetention
	OffsetsCheck          = setting("offsets.retention.check.interval.ms", 500)
	TransactionalIDExpiry = setting("transactional.id.expiration.ms", 6000)
	TransactionalIDCheck  = setting("transaction.remove.expired.transaction.cleanup.interval.ms", 500)
	ProducerExpiry        = setting("producer.id.expiration.ms", 5000)
	ProducerCheck         = setting("producer.id.expiration.check.interval.ms", 500)
	SegmentRoll           = setting("log.roll.ms", 4000)
	TombstoneExpiry       = setting("log.cleaner.delete.retention.ms", 3000)
	RetentionCheck        = setting("log.retention.check.interval.ms", 1000)
	TruncatedExpiry       = setting("log.truncated.retention.ms", 5000)
	Scrub                 = setting("log.scrub.interval.ms", 8000)
	ConnectionIdle        = setting("connections.max.idle.ms", 9000)
	LeaderRebalance       = setting("leader.imbalance.check.interval.seconds", 7)
	MetadataSnapshot      = setting("internal.metadata.snapshot.entries", 16)
)
