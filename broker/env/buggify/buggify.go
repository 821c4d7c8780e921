// Package buggify marks points at which a simulation may choose a behaviour that is legal but rare:
// roll a segment early, reject a request with a retriable error, or return less data than possible.
// That makes rare code paths common. (The idea and the name are FoundationDB's.) A point must never
// do anything that would be wrong in production.
//
// In native builds, [Fires] is a constant false, and the compiler removes the code that it guards.
// In a simulation it returns false until [Start] is called. Points that only inject a delay use
// [Rest].
package buggify

// A Point names a place in the broker where rare behaviour can be injected.
type Point string

// The points, and what the broker does there when they fire.
const (
	// RollEarly: the log rolls a new segment although the active one is not full.
	RollEarly Point = "roll-early"
	// RefuseAppend: a leader rejects an append up front, as if too few replicas were in sync.
	RefuseAppend Point = "refuse-append"
	// ForsakeAppend: a leader fails the requests that wait for an append, as if the ISR had briefly
	// been too small.
	ForsakeAppend Point = "forsake-append"
	// SipFetched: a follower appends only the first batch of a fetch response.
	SipFetched Point = "sip-fetched"
	// FetchLittle: a leader returns the minimum amount of data for a fetch.
	FetchLittle Point = "fetch-little"
	// SkipHeartbeat: a node does not send the heartbeat that is due, if the next one still renews its session.
	SkipHeartbeat Point = "skip-heartbeat"
	// LateMetadata: a metadata change is delivered late to the node's components (Rest).
	LateMetadata Point = "late-metadata"
	// LateSync: syncing a log to disk is delayed (Rest).
	LateSync Point = "late-sync"
	// SlowCompaction: the cleaner pauses in the middle of a log (Rest).
	SlowCompaction Point = "slow-compaction"
	// LateMarkers: a coordinator delays the markers of a decided transaction (Rest).
	LateMarkers Point = "late-markers"
	// SkipSnapshot: a segment gets no producer snapshot, as if the log had very many producers.
	SkipSnapshot Point = "skip-snapshot"
	// LoseTierCommit: the response to a change of a partition's tier is lost after it was applied.
	LoseTierCommit Point = "lose-tier-commit"
	// SmallPages: a manifest moves its segments to pages, as if there were very many.
	SmallPages Point = "small-pages"
	// LateRequest: an ISR change, a verification or a marker is delayed after it was prepared (Rest).
	LateRequest Point = "late-request"
	// LateResponse: a node is slow to act on an ISR change, a verification, or a leader's response
	// that requires a truncation (Rest).
	LateResponse Point = "late-response"
	// FailVerification: a transaction coordinator's response to a partition leader is lost.
	FailVerification Point = "fail-verification"
	// LateFence: the active controller stalls while it decides to fence a node (Rest).
	LateFence Point = "late-fence"
	// SlowSeek: a read stalls while it scans a segment for its first batch (Rest).
	SlowSeek Point = "slow-seek"
	// EvictEarly: a full cache of fetch sessions evicts one, as if all had been idle for minutes.
	EvictEarly Point = "evict-early"
	// Linger: a produce request waits for those that follow it, as if its connection were busy.
	Linger Point = "linger"
)

// Points returns all points.
func Points() []Point {
	return []Point{
		RollEarly, RefuseAppend, ForsakeAppend, SipFetched, FetchLittle, SkipHeartbeat, LateMetadata, LateSync, SlowCompaction, LateMarkers,
		SkipSnapshot, LoseTierCommit, SmallPages, LateRequest, LateResponse, FailVerification, LateFence, SlowSeek, EvictEarly, Linger,
	}
}
