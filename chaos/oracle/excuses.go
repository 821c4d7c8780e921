package oracle

// An Excuse names a reason why a missed limit is not a violation. It covers one subject: a partition,
// a topic, a group or a client. Package validate names the exceptions of the history checks.
type Excuse string

// The excuses. [Excuses] describes them.
const (
	AwaitsDownNode     Excuse = "awaits-down-node"
	LostLastReplicas   Excuse = "lost-last-replicas"
	LostEmptyLog       Excuse = "lost-empty-log"
	BlockedByOutage    Excuse = "blocked-by-outage"
	NotYetTiered       Excuse = "not-yet-tiered"
	KeptForUndo        Excuse = "kept-for-undo"
	EnabledLate        Excuse = "enabled-late"
	RepairFetch        Excuse = "repair-fetch"
	EmptiedUpload      Excuse = "emptied-upload"
	TooFewReplicas     Excuse = "too-few-replicas"
	AwaitsLogReport    Excuse = "awaits-log-report"
	NoController       Excuse = "no-controller"
	NoLeader           Excuse = "no-leader"
	InjectedError      Excuse = "injected-error"
	InjectedDelay      Excuse = "injected-delay"
	RetriesExhausted   Excuse = "retries-exhausted"
	AbandonedInit      Excuse = "abandoned-init"
	Throttled          Excuse = "throttled"
	DownloadQueue      Excuse = "download-queue"
	AbandonedDownload  Excuse = "abandoned-download"
	LongTransaction    Excuse = "long-transaction"
	DeletedTransaction Excuse = "deleted-transaction"
	LastCopyKept       Excuse = "last-copy-kept"
	UnverifiableCopy   Excuse = "unverifiable-copy"
	EligibleAgain      Excuse = "eligible-again"
	StaticRejoin       Excuse = "static-rejoin"
	GarbledHeader      Excuse = "garbled-header"
	UncopiedTail       Excuse = "uncopied-tail"
	OldAddresses       Excuse = "old-addresses"
	AwaitsOutsider     Excuse = "awaits-outsider"
	NoQuorum           Excuse = "no-quorum"
	NeverFormed        Excuse = "never-formed"
	MayOvertake        Excuse = "may-overtake"
	LeaderCrashed      Excuse = "leader-crashed"
	LeaderDisk         Excuse = "leader-disk"
	SessionExpired     Excuse = "session-expired"
	StoppedUncopied    Excuse = "stopped-uncopied"
	OlderLeader        Excuse = "older-leader"
)

// Excuses returns the condition of each excuse.
func Excuses() map[Excuse]string {
	return map[Excuse]string{
		AwaitsDownNode:     "The partition needs the log of one of its last in-sync replicas, whose node stays down. The run requests an unclean election, and requires recovery.",
		LostLastReplicas:   "Each of the partition's last in-sync replicas may have lost data, and one has lost its log or their logs conflict. The run requests an unclean election, and requires recovery.",
		LostEmptyLog:       "A restored partition has no records, and a power loss may have removed its last leader's empty log, which then counts as erased. The run requests an unclean election, and requires recovery.",
		BlockedByOutage:    "A client, group or transaction waited while a partition was offline for one of the reasons that need an unclean election.",
		NotYetTiered:       "A tiered partition compacts a segment only when its records and their transactions' markers are uploaded.",
		KeptForUndo:        "With the default segment size, compaction spares the newest closed segment of the offsets topic for an hour.",
		EnabledLate:        "Tiering was enabled during the run, and a follower had not learned of it yet. The consumer then returns to the leader, as on Kafka.",
		RepairFetch:        "A node that repairs its log asked for an offset before another replica's local log. Such a fetch never reads from the object store.",
		EmptiedUpload:      "Retention deleted all records of an upload while it waited, so its segment is empty and before the log start offset.",
		TooFewReplicas:     "The nodes that stay down, or are outside the core, leave the partition with fewer replicas than min.insync.replicas.",
		AwaitsLogReport:    "An election waited for the node that stays down, for less than leader.recovery.timeout.ms.",
		NoController:       "The absent node is the only voter, or a restored voter needs its vote.",
		NoLeader:           "The partition has no leader, so a replica can't advance its high watermark to the end of the tiered records.",
		InjectedError:      "An enabled buggify point fails requests.",
		InjectedDelay:      "An enabled buggify point delays requests, and the limit was exceeded by less than six seconds.",
		RetriesExhausted:   "A producer with few retries stopped sending between two errors.",
		AbandonedInit:      "No producer repeated InitProducerID between two errors, and a transaction of that ID ended successfully meanwhile.",
		Throttled:          "A quota delayed the client between two errors, so it could not react to the first.",
		DownloadQueue:      "The store is slow, and the node has at most two reader threads or a small cache.",
		AbandonedDownload:  "The node has a small cache, and another reader has just left a download unread.",
		LongTransaction:    "The transaction's timeout may be more than 20 seconds away.",
		DeletedTransaction: "An open transaction starts before another replica's log. That replica may not know it, and so has a higher last stable offset.",
		LastCopyKept:       "The partition's objects may be the last copy of records that an unclean election discarded.",
		UnverifiableCopy:   "Faults damaged an unused segment of a compacted partition and also its index, so the leader can't tell it from the last copy of other records.",
		EligibleAgain:      "The restarted node lost its eligibility as required, and regained it through the ISR before it reported that it was ready.",
		GarbledHeader:      "The node's disk corrupts some reads. A batch whose header seems corrupt is sent as it is, and the read for the response may be intact.",
		UncopiedTail:       "The partition's leader keeps its session, and has acknowledged a record with acks=1 that its fault keeps from being replicated. As in Kafka, it is not replaced.",
		OldAddresses:       "All nodes have changed their addresses. Each producer of the topic waits so long between attempts that it can't try every old address, and then a bootstrap server, before the heal phase ends.",
		AwaitsOutsider:     "The partition needs the log of one of its last in-sync replicas, whose node is outside the core.",
		NoQuorum:           "The core lacks a majority of the voters. It then only has to accept writes with acks=1, on leaders that have kept running.",
		NeverFormed:        "The cluster has never had a controller. Forming it needs all of its first voters, and one of them is outside the core.",
		MayOvertake:        "The partition did not know the producer, and made it retry a batch that might have overtaken a rejected one.",
		LeaderCrashed:      "The partition's leader crashed before its followers had copied a record with acks=1.",
		LeaderDisk:         "The disk of the partition's leader had a fault before its followers had copied a record with acks=1.",
		SessionExpired:     "The partition's leader was paused, or cut off from the controller, for so long that its session may have expired.",
		StoppedUncopied:    "The partition's leader was stopped while another fault may have kept its followers from copying a record with acks=1. Their own stop counts only if the partition could not wait for the leader's return.",
		OlderLeader:        "The partition's leader ran the previous release, which does not hand over before a planned change of leader.",
		StaticRejoin:       "A partition was added to a topic of a classic group whose static members restart, and was never processed. As in Kafka, a static leader that restarts gets no rebalance, so it can miss the partition until the next one.",
	}
}
