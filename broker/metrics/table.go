package metrics

// Metrics of partitions and their replicas.
var (
	Replicas = define(Metric{Name: "odradek_replicas", Part: "Partitions",
		Help: "Replicas on this node."})
	ReplicasOffline = define(Metric{Name: "odradek_replicas_offline", Part: "Partitions",
		Help: "Replicas on this node whose log can't be used, because its disk failed or is full."})
	PartitionsLed = define(Metric{Name: "odradek_partitions_led", Part: "Partitions",
		Help: "Partitions that this node leads."})
	PartitionsUnderReplicated = define(Metric{Name: "odradek_partitions_under_replicated", Part: "Partitions",
		Help: "Partitions that this node leads and that have an out-of-sync replica."})
	PartitionsUnderMinISR = define(Metric{Name: "odradek_partitions_under_min_isr", Part: "Partitions",
		Help: "Partitions that this node leads with fewer in-sync replicas than min.insync.replicas. They reject produce requests with acks=all."})
	PartitionsAtMinISR = define(Metric{Name: "odradek_partitions_at_min_isr", Part: "Partitions",
		Help: "Partitions that this node leads with exactly min.insync.replicas in-sync replicas. If one more replica fails, they stop accepting produce requests with acks=all."})
	PartitionsOffline = define(Metric{Name: "odradek_partitions_offline", Part: "Partitions",
		Help: "Partitions of the cluster that have no leader. The active controller counts them; the other nodes report 0."})
	PartitionsNotPreferred = define(Metric{Name: "odradek_partitions_without_preferred_leader", Part: "Partitions",
		Help: "Partitions of the cluster that their first replica does not lead, which unbalances the load. The active controller counts them; the other nodes report 0."})
	ClusterTopics = define(Metric{Name: "odradek_cluster_topics", Part: "Partitions",
		Help: "Topics of the cluster, including internal ones. Only the active controller reports them."})
	ClusterPartitions = define(Metric{Name: "odradek_cluster_partitions", Part: "Partitions",
		Help: "Partitions of the cluster. Only the active controller reports them."})
	ReplicasAssigned = define(Metric{Name: "odradek_replicas_assigned", Part: "Partitions", Labels: []string{topicLabel}, ByPartition: true,
		Help: "Replicas, on any node, of the partitions that this node leads."})
	ReplicasOutOfSync = define(Metric{Name: "odradek_replicas_out_of_sync", Part: "Partitions", Labels: []string{topicLabel}, ByPartition: true,
		Help: "Out-of-sync replicas of the partitions that this node leads. Topics without any have no series."})
	FollowerLag = define(Metric{Name: "odradek_follower_lag_records", Part: "Partitions", Labels: []string{"follower"},
		Help: "Offsets that a follower node has yet to fetch, summed over the partitions that this node leads. Until the follower's first fetch from this leader, only the records since the election count."})
	ReplicaLagMax = define(Metric{Name: "odradek_replica_lag_max_records", Part: "Partitions",
		Help: "Largest number of offsets by which a follower replica on this node is behind the high watermark that its leader last sent. It is 0 while all are in sync."})
	UncleanElections = define(Metric{Name: "odradek_unclean_leader_elections_total", Kind: Counter, Part: "Partitions",
		Help: "Leaders that this node elected, as the active controller, although they may lack acknowledged records."})
	ISRShrinks = define(Metric{Name: "odradek_isr_shrinks_total", Kind: Counter, Part: "Partitions",
		Help: "Times that a replica left the in-sync replicas of a partition that this node leads."})
	ISRExpansions = define(Metric{Name: "odradek_isr_expansions_total", Kind: Counter, Part: "Partitions",
		Help: "Times that a replica joined the in-sync replicas of a partition that this node leads."})
)

// Metrics of the nodes and of the metadata quorum.
var (
	Ready = define(Metric{Name: "odradek_ready", Part: "Nodes and the metadata quorum",
		Help: "1 while the node can lead partitions, as reported by /readyz."})
	InvariantViolations = define(Metric{Name: "odradek_invariant_violations_total", Kind: Counter, Part: "Nodes and the metadata quorum", Labels: []string{"component"},
		Help: "Times that the process found its own state inconsistent, which is a bug in odradek. Components without violations have no series."})
	Nodes = define(Metric{Name: "odradek_nodes", Part: "Nodes and the metadata quorum", Labels: []string{"state"},
		Help: "Registered brokers of the cluster that are alive or fenced. Only the active controller reports them."})
	NodeUnhealthy = define(Metric{Name: "odradek_node_unhealthy", Part: "Nodes and the metadata quorum", Labels: []string{"node", "reason", "demoted"},
		Help: "1 for a node that runs but makes no progress: disk_stalled, unreachable, slow or stale_metadata. Only the active controller reports it, and healthy nodes have no series."})
	PeersImpaired = define(Metric{Name: "odradek_peers_impaired", Part: "Nodes and the metadata quorum", Labels: []string{"reason"},
		Help: "Live brokers that are unreachable or slow from this node. Its log names them."})
	ControllerActive = define(Metric{Name: "odradek_controller_active", Part: "Nodes and the metadata quorum",
		Help: "1 on the active controller, which leads the metadata quorum. The sum over all nodes must be 1."})
	QuorumLeader = define(Metric{Name: "odradek_quorum_leader_id", Part: "Nodes and the metadata quorum",
		Help: "ID of the metadata quorum's leader, as known to this node; -1 if there is none."})
	QuorumTerm = define(Metric{Name: "odradek_quorum_term", Part: "Nodes and the metadata quorum",
		Help: "Term of the metadata quorum. It increases with each election."})
	QuorumRole = define(Metric{Name: "odradek_quorum_role", Part: "Nodes and the metadata quorum", Labels: []string{"role"},
		Help: "1 for this node's role in the metadata quorum: leader, follower, observer (not a voter) or unattached (a voter that knows no leader)."})
	QuorumCommitDuration = define(Metric{Name: "odradek_quorum_commit_duration_seconds", Kind: Distribution, Part: "Nodes and the metadata quorum",
		Help: "Time that this node, as the active controller, took to commit a batch of metadata changes."})
	QuorumLast = define(Metric{Name: "odradek_quorum_last_index", Part: "Nodes and the metadata quorum",
		Help: "Last entry of the quorum's log on this node."})
	QuorumCommitted = define(Metric{Name: "odradek_quorum_committed_index", Part: "Nodes and the metadata quorum",
		Help: "Last entry of the quorum's log that this node knows to be committed."})
	QuorumApplied = define(Metric{Name: "odradek_quorum_applied_index", Part: "Nodes and the metadata quorum",
		Help: "Last entry of the quorum's log that this node has applied."})
	QuorumBehind = define(Metric{Name: "odradek_quorum_behind_versions", Part: "Nodes and the metadata quorum", Labels: []string{"node"},
		Help: "Number of metadata versions by which a node lagged at its last contact with the active controller. Only the active controller reports it."})
	QuorumLag = define(Metric{Name: "odradek_quorum_lag_seconds", Part: "Nodes and the metadata quorum", Labels: []string{"node"},
		Help: "Time since a node was last known to have all metadata. Only the active controller reports it."})
)

// Metrics of requests.
var (
	RequestDuration = define(Metric{Name: "odradek_request_duration_seconds", Kind: Distribution, Part: "Requests", Labels: []string{"api"},
		Help: "Time from a request's arrival to its response, by API key. Fetch includes the time spent waiting for records; FetchFollower covers fetches by other nodes."})
	RequestPhase = define(Metric{Name: "odradek_request_phase_seconds", Kind: Distribution, Part: "Requests", Labels: []string{"api", "phase"},
		Help: "Time that requests spent in each phase: queue, local, remote, response_queue, response_send, their total, and throttle. It covers Produce, Fetch, FetchFollower, ShareFetch, Metadata and OffsetCommit."})
	RequestsInFlight = define(Metric{Name: "odradek_requests_in_flight", Part: "Requests", Labels: []string{"listener", "state"},
		Help: "Current requests by state: queued (waiting for memory or for the connection's earlier requests), handling (including fetches that wait for records) or responding (the response is not written yet)."})
	RequestMemoryUsed = define(Metric{Name: "odradek_request_memory_used_ratio", Part: "Requests", Labels: []string{"pool"},
		Help: "Used fraction of the memory for requests (queued.max.request.bytes), for the pools of clients and of nodes. Above 0.5, each connection has only one request in flight; at 1, requests wait."})
	FetchSessions = define(Metric{Name: "odradek_fetch_sessions", Part: "Requests",
		Help: "Incremental fetch sessions; max.incremental.fetch.session.cache.slots limits them. A client without a session lists all its partitions in every fetch."})
	FetchSessionEvictions = define(Metric{Name: "odradek_fetch_session_evictions_total", Kind: Counter, Part: "Requests",
		Help: "Fetch sessions that were evicted from the full cache."})
	RequestErrors = define(Metric{Name: "odradek_request_errors_total", Kind: Counter, Part: "Requests", Labels: []string{"api", "error"},
		Help: "Errors in responses, by API key and Kafka's name of the error. A response can have several, such as one for each partition."})
	RequestsThrottled = define(Metric{Name: "odradek_requests_throttled_total", Kind: Counter, Part: "Requests", Labels: []string{"api"},
		Help: "Requests whose client was throttled by a quota."})
	RequestThrottle = define(Metric{Name: "odradek_request_throttle_seconds_total", Kind: Counter, Part: "Requests", Labels: []string{"api"},
		Help: "Total time for which quotas throttled clients."})
)

// Metrics of record traffic.
var (
	TopicReceived = define(Metric{Name: "odradek_topic_received_bytes_total", Kind: Counter, Part: "Traffic", Labels: []string{topicLabel},
		Help: "Bytes of records appended to partitions that this node leads, in the producer's compression."})
	TopicRecords = define(Metric{Name: "odradek_topic_received_records_total", Kind: Counter, Part: "Traffic", Labels: []string{topicLabel},
		Help: "Records that were appended to partitions which this node leads."})
	TopicSent = define(Metric{Name: "odradek_topic_sent_bytes_total", Kind: Counter, Part: "Traffic", Labels: []string{topicLabel},
		Help: "Bytes of records that consumers fetched from this node."})
	TopicAppends = define(Metric{Name: "odradek_topic_appends_total", Kind: Counter, Part: "Traffic", Labels: []string{topicLabel},
		Help: "Attempts to append to a partition that this node leads. A produce request counts once for each partition."})
	TopicAppendsFailed = define(Metric{Name: "odradek_topic_failed_appends_total", Kind: Counter, Part: "Traffic", Labels: []string{topicLabel},
		Help: "Appends that the leader rejected, for example for lack of in-sync replicas or disk space. Timeouts of replication are in odradek_request_errors_total."})
	TopicReads = define(Metric{Name: "odradek_topic_reads_total", Kind: Counter, Part: "Traffic", Labels: []string{topicLabel},
		Help: "Reads of a partition, including those for followers. A fetch that waits reads again when records arrive, and a fetch session skips idle partitions."})
	TopicReadsFailed = define(Metric{Name: "odradek_topic_failed_reads_total", Kind: Counter, Part: "Traffic", Labels: []string{topicLabel},
		Help: "Reads that failed with a storage error."})
	NodeReceived = define(Metric{Name: "odradek_received_bytes_total", Kind: Counter, Part: "Traffic",
		Help: "odradek_topic_received_bytes_total for all topics, including deleted ones."})
	NodeRecords = define(Metric{Name: "odradek_received_records_total", Kind: Counter, Part: "Traffic",
		Help: "odradek_topic_received_records_total for all topics, including deleted ones."})
	NodeSent = define(Metric{Name: "odradek_sent_bytes_total", Kind: Counter, Part: "Traffic",
		Help: "odradek_topic_sent_bytes_total for all topics, including deleted ones."})
	ReplicationReceived = define(Metric{Name: "odradek_replication_received_bytes_total", Kind: Counter, Part: "Traffic",
		Help: "Bytes of records that this node fetched from leaders on other nodes."})
	ReplicationSent = define(Metric{Name: "odradek_replication_sent_bytes_total", Kind: Counter, Part: "Traffic",
		Help: "Bytes of records that followers on other nodes fetched from this node."})
)

// Metrics of storage.
var (
	LogSize = define(Metric{Name: "odradek_log_size_bytes", Part: "Storage", Labels: []string{topicLabel}, ByPartition: true,
		Help: "Size of the logs on this node."})
	LogStartOffset = define(Metric{Name: "odradek_log_start_offset", Part: "Storage", Labels: []string{topicLabel}, ByPartition: true,
		Help: "Log start offset of a replica on this node. It has series only with metrics.partitions.enable."})
	LogEndOffset = define(Metric{Name: "odradek_log_end_offset", Part: "Storage", Labels: []string{topicLabel}, ByPartition: true,
		Help: "Log end offset of a replica on this node. It has series only with metrics.partitions.enable."})
	DiskSize = define(Metric{Name: "odradek_disk_size_bytes", Part: "Storage", Labels: []string{"dir"},
		Help: "Size of the file system that a data directory is on."})
	DiskFree = define(Metric{Name: "odradek_disk_free_bytes", Part: "Storage", Labels: []string{"dir"},
		Help: "Free space available to the node on a data directory's file system."})
	DiskFull = define(Metric{Name: "odradek_disk_full", Part: "Storage", Labels: []string{"dir"},
		Help: "1 while records are rejected because a data directory is full."})
	DisksFailed = define(Metric{Name: "odradek_disks_failed", Part: "Storage",
		Help: "Data directories that are offline after an I/O error."})
	ScrubBytes = define(Metric{Name: "odradek_scrub_bytes_total", Kind: Counter, Part: "Storage",
		Help: "Bytes of segments that the scrub has verified."})
	ScrubPasses = define(Metric{Name: "odradek_scrub_passes_total", Kind: Counter, Part: "Storage",
		Help: "Completed scrub passes, each over one data directory."})
	SegmentsRepaired = define(Metric{Name: "odradek_segments_repaired_total", Kind: Counter, Part: "Storage",
		Help: "Damaged segments that were replaced by repaired ones."})
	IndexesRebuilt = define(Metric{Name: "odradek_indexes_rebuilt_total", Kind: Counter, Part: "Storage",
		Help: "Offset, time and transaction index files that the scrub found wrong and rebuilt."})
	OffsetsDiscarded = define(Metric{Name: "odradek_discarded_offsets_total", Kind: Counter, Part: "Storage",
		Help: "Damaged offsets without an intact copy that were dropped, as log.repair.discard allowed."})
	OffsetsLost = define(Metric{Name: "odradek_offsets_without_intact_copy", Part: "Storage", Labels: []string{"range"},
		Help: "Number of offsets in each damaged range of which no replica has an intact copy. The label is TOPIC-PARTITION:FIRST-LAST. There are at most 100 series, and none without such damage."})
	StorageProblems = define(Metric{Name: "odradek_storage_problems", Part: "Storage", Labels: []string{"kind"},
		Help: "Current problems of this node's replicas and data directories, by kind, such as cleaner_failed, cleaner_disabled, retention_failed, move_failed, scrub_failed, scrub_disabled, segment_damaged, no_intact_copy, tiering_failed, leader_start_failed, store_failed, tier_damaged, upload_lag, backup_failed, purge_failed, bucket_versioned and store_mismatch. odradek doctor names the partitions and the causes."})
)

// Metrics of tiered storage. Only brokers with remote.log.storage.url report them.
var (
	TieredBytes = define(Metric{Name: "odradek_tier_size_bytes", Part: "Tiered storage",
		Help: "Size of the records in the object store, for the partitions that this node leads."})
	UploadLagBytes = define(Metric{Name: "odradek_tier_upload_lag_bytes", Part: "Tiered storage",
		Help: "Size of the records that are due for upload, in the partitions that this node leads. Records in the active segment count only once they are due."})
	UploadLagSeconds = define(Metric{Name: "odradek_tier_upload_lag_seconds", Part: "Tiered storage",
		Help: "Time for which the oldest record that waits for upload has been due, in the partitions that this node leads."})
	TierCacheBytes = define(Metric{Name: "odradek_tier_cache_bytes", Part: "Tiered storage",
		Help: "Memory that holds downloaded records and indexes; remote.log.cache.bytes limits it."})
	StoreRequests = define(Metric{Name: "odradek_object_store_requests_total", Kind: Counter, Part: "Tiered storage", Labels: []string{"operation"},
		Help: "Requests to the object store: put, get, copy, delete and list. A multipart upload or a listing of several pages counts once."})
	StoreErrors = define(Metric{Name: "odradek_object_store_errors_total", Kind: Counter, Part: "Tiered storage", Labels: []string{"operation"},
		Help: "Requests to the object store that failed or timed out. A missing object is not an error."})
	StoreBytes = define(Metric{Name: "odradek_object_store_bytes_total", Kind: Counter, Part: "Tiered storage", Labels: []string{"operation"},
		Help: "Bytes that were uploaded (put) and downloaded (get)."})
	BackupAge = define(Metric{Name: "odradek_backup_age_seconds", Part: "Tiered storage",
		Help: "Time since the last complete periodic backup of topics, settings, permissions and group offsets. Only the broker that makes the backups reports it, after its first one."})
)

// Metrics of connections.
var (
	Connections = define(Metric{Name: "odradek_connections", Part: "Connections", Labels: []string{"listener"},
		Help: "Open connections."})
	ConnectionsAccepted = define(Metric{Name: "odradek_connections_accepted_total", Kind: Counter, Part: "Connections", Labels: []string{"listener"},
		Help: "Connections that were accepted."})
	ConnectionsThrottled = define(Metric{Name: "odradek_connections_throttled", Part: "Connections", Labels: []string{"listener"},
		Help: "Connections whose next request is delayed by a quota."})
	ClientSoftware = define(Metric{Name: "odradek_client_software_connections", Part: "Connections", Labels: []string{"listener", "software_name", "software_version"},
		Help: "Open connections by the client library that they report, or unknown. A connection counts from its first request after the login."})
	AuthenticationFailures = define(Metric{Name: "odradek_authentication_failures_total", Kind: Counter, Part: "Connections", Labels: []string{"listener"},
		Help: "Connections that were closed because the client or node did not authenticate."})
	ConnectionsRejected = define(Metric{Name: "odradek_connections_rejected_total", Kind: Counter, Part: "Connections", Labels: []string{"reason"},
		Help: "Connections that were closed without a response: unsupported_version, unknown_api, malformed_request, request_size, unexpected_tls, connections_per_ip or connections_max. The reason failed_login counts rejected passwords."})
	CertificateExpiry = define(Metric{Name: "odradek_certificate_expiry_timestamp_seconds", Part: "Connections", Labels: []string{"listener"},
		Help: "When the node's certificate or one of its intermediate CAs expires, in seconds since 1970."})
)

// Metrics of consumer groups.
var (
	Groups = define(Metric{Name: "odradek_groups", Part: "Consumer groups", Labels: []string{"type", "state"},
		Help: "Groups that this node coordinates, by type (classic, consumer, share or streams) and state, such as Stable or PreparingRebalance."})
	GroupLag = define(Metric{Name: "odradek_group_lag_records", Part: "Consumer groups", Labels: []string{"group", topicLabel}, ByPartition: true,
		Help: "Records that a group has not read yet, without transaction markers and aborted or deleted records. The node that coordinates the group reports it, and recomputes it at most every 10 seconds. For a share group it is the number of unfinished offsets, as in Kafka, and each share coordinator reports its part, so sum over the nodes."})
	GroupLagSeconds = define(Metric{Name: "odradek_group_lag_seconds", Part: "Consumer groups", Labels: []string{"group", topicLabel}, ByPartition: true, Greatest: true,
		Help: "Age of the oldest unread record in a group's partitions; 0 if the group is caught up."})
	GroupMissed = define(Metric{Name: "odradek_group_missed_records", Part: "Consumer groups", Labels: []string{"group", topicLabel}, ByPartition: true,
		Help: "Offsets that were deleted before a group read them, until it commits again. A single one in a partition does not count, because it may be a transaction marker."})
	ConsumerMissed = define(Metric{Name: "odradek_consumer_missed_records_total", Kind: Counter, Part: "Consumer groups", Labels: []string{topicLabel},
		Help: "Offsets that were already deleted when a consumer fetched them from this leader. The nodes' logs name the client and the group."})
	GroupRetentionUsed = define(Metric{Name: "odradek_group_retention_used_ratio", Part: "Consumer groups", Labels: []string{"group", topicLabel}, ByPartition: true, Greatest: true,
		Help: "Age of a group's oldest unread record divided by retention.ms. From 1, that record can be deleted."})
	ConsumerGroupLag = define(Metric{Name: "kafka_consumergroup_lag", Part: "Consumer groups", Labels: []string{"consumergroup", topicLabel}, ByPartition: true,
		Help: "The same as odradek_group_lag_records, for dashboards and alerts that were made for kafka_exporter."})
	ShareGivenUp = define(Metric{Name: "odradek_share_given_up_records_total", Kind: Counter, Part: "Consumer groups", Labels: []string{"group", topicLabel},
		Help: "Records that reached a share group's delivery limit on this leader, with or without a dead letter. Rejected records don't count. A series ends a day after its last record."})
	DeadLettersBlocked = define(Metric{Name: "odradek_dead_letters_blocked", Part: "Consumer groups", Labels: []string{"group", topicLabel, "reason"},
		Help: "Records of a share group whose dead letters this node can't write. The reason is missing, misconfigured, denied, unavailable, rejected or unreadable."})
)

// Metrics of the mirrors that mirror.files configures.
var (
	MirrorLag = define(Metric{Name: "odradek_mirror_lag_seconds", Part: "Mirrors", Labels: []string{"mirror", topicLabel}, Greatest: true,
		Help: "Time since a mirror topic was last known to have all records of its source, measured every 10 seconds. It also grows while the source is unreachable. The topic is empty for a mirror that can't start."})
	MirrorGaps = define(Metric{Name: "odradek_mirror_gap_offsets", Part: "Mirrors", Labels: []string{"mirror", topicLabel}, ByPartition: true,
		Help: "Offsets that the source deleted before they were copied. The node that copies for a file of mirror.files reports it, labeled with the file's name. It survives restarts."})
)

// Metrics of the state that clients accumulate.
var (
	ClientStateItems = define(Metric{Name: "odradek_client_state_items", Part: "Budgets", Labels: []string{"kind"},
		Help: "Items of each kind of state. A producer counts once per partition. Connections are those of the busiest listener, and partitions at least the average of all brokers."})
	ClientStateBytes = define(Metric{Name: "odradek_client_state_bytes", Part: "Budgets", Labels: []string{"kind"},
		Help: "Estimated memory of each kind of state."})
	ClientStateRejections = define(Metric{Name: "odradek_client_state_rejections_total", Kind: Counter, Part: "Budgets", Labels: []string{"kind"},
		Help: "Times that a budget rejected new state."})
	BudgetUsed = define(Metric{Name: "odradek_budget_used_ratio", Part: "Budgets", Labels: []string{"budget"},
		Help: "Used fraction of the budget for memory, partitions or connections. Above 1, the clients that add the most are throttled."})
	BudgetConsumer = define(Metric{Name: "odradek_budget_consumer_items", Part: "Budgets", Labels: []string{"budget", "kind", "user", "client_id", "host"},
		Help: "Estimated items of the largest consumers of a budget. It has series only while at least 80% of the budget is used."})
)
