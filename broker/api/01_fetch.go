package api

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/metrics"
	"odradek/broker/protocol/private"
	"odradek/broker/replica"
	"odradek/broker/wire"
)

// Fetch, key 1, versions 4 to 18, returns records to consumers and to followers, which identify
// themselves with a replica ID.
//
// The response is sent when min_bytes are available, when a partition cannot be read, or after
// max_wait_ms. The first batch of a response is always returned in full; the size limits apply to
// the rest.
//
// A node that fetches records to repair its own damaged log tags the request (wire.MarkRepair). It
// needs the same permissions as a follower.
//
//	v4   isolation level and last stable offset
//	v5   log start offset
//	v7   fetch sessions (KIP-227)
//	v9   current leader epoch (KIP-320)
//	v11  the client's rack (KIP-392)
//	v12  diverging epoch (KIP-595)
//	v13  topic IDs (KIP-516)
//	v15  replica state replaces the replica ID (KIP-903)
//	v16  addresses of the current leaders (KIP-951)
//	v17  replica directory ID (ignored)
//	v18  the follower's high watermark (ignored)
func (h *Handler) fetch(ctx context.Context, c call, req *kmsg.FetchRequest) {
	run := fetchRuns.Get().(*fetchRun)
	defer run.recycle()
	run.init(h, c, req)
	run.unauthorized = run.isNode() && !h.authorizeCluster(c, OpClusterAction)
	now := time.Now()
	if !run.isFollower() || run.unauthorized {
		h.admitFetchSession(c, req, now)
	}
	session, err := h.sessions.enter(c.peer.Principal, run.isFollower() && !run.unauthorized, c.Version, req, now)
	if err != nil {
		c.Reply(run.reject(err))
		return
	}
	defer session.leave()
	run.session = session
	session.beginRequest(run.reader(), now)
	if !run.keepsSession(session.verifyRequest(req)) {
		c.Reply(run.reject(kerr.FetchSessionIDNotFound))
		return
	}
	run.readable = session.len() - len(session.active)
	run.allowPrefetch = run.isFollower() && session.len() > 1 && private.IsNode([]byte(c.Header.ClientID))
	run.resolve()
	run.readUntilEnough(ctx)
	c.Reply(run.respond(session))
}

// fetchEntry holds the fetch position and session state of one partition.
type fetchEntry struct {
	topicID            metadata.UUID // version 13 and later
	topic              string        // before version 13
	partition          int32
	currentLeaderEpoch int32
	lastFetchedEpoch   int32
	offset             int64
	logStartOffset     int64
	bytesMax           int32
	// sentHighWatermark and sentLogStartOffset are the offsets last sent to the client, or -1 if
	// none were sent. An error resets sentHighWatermark to -1, so that the next response includes
	// the partition again.
	sentHighWatermark  int64
	sentLogStartOffset int64

	// subscription lets the replica notify the session when an idle partition changes. It is nil if
	// there is no session, and until the partition is first read.
	subscription *replica.Subscription
	// turn is the partition's position in the session's read order. The lowest turn is read first.
	turn uint64
	// slot is the entry's index in fetchSession.active. If the entry is not in that list, slot is
	// one of the constants notActive and forgotten.
	slot int
}

// fetchRun is the state of one fetch request in progress. fetchRuns are pooled to reuse their
// slices, which grow to the number of partitions in a request.
type fetchRun struct {
	h            *Handler
	call         call
	req          *kmsg.FetchRequest
	isolation    replica.Isolation
	replicaID    int32
	epoch        int64 // the follower's broker epoch, or -1 if the request has none
	repair       bool  // the sender is repairing its own replica
	unauthorized bool  // the sender claims to be a node but lacks the permission
	session      *fetchSession
	// allowPrefetch is set for the fetchers of this cluster's nodes if they have several partitions.
	// Tools that pose as followers may expect all records in the first response, as from Kafka.
	allowPrefetch bool

	// entries, partitions and results have one element for each of the session's active partitions,
	// in the order of session.active.
	entries    []*fetchEntry
	partitions []Partition // nil for a partition that failed before it could be read
	results    []replica.FetchResult
	// handedOff[i] is set once the response owns the records of results[i] and will release them.
	handedOff []bool
	// notifyHighWatermark marks the partitions for which the fetching follower needs high watermark
	// updates immediately, because consumers may fetch from that follower. It is never set for
	// internal topics, because the follower would then need two fetches for every record.
	notifyHighWatermark []bool

	// readable is the number of readable partitions, including idle ones that the request skips.
	readable int
	failed   bool // some partition has an error that must be reported without waiting

	waiter  *replica.Waiter // nil before the first wait
	watches []partitionWatch
	stale   []bool // for each partition, whether it has to be read again after a wait
}

// partitionWatch is a registration for new data in a partition, together with that partition's
// index in fetchRun.partitions.
type partitionWatch struct {
	watch     Watch
	partition int
}

var fetchRuns = sync.Pool{New: func() any { return new(fetchRun) }}

func (r *fetchRun) init(h *Handler, c call, req *kmsg.FetchRequest) {
	r.h, r.call, r.req = h, c, req
	r.replicaID, r.epoch = wire.FollowerOf(req)
	r.repair = wire.IsRepair(req)
	switch {
	case r.isFollower():
		r.isolation = replica.LogEnd
	case req.IsolationLevel == 1:
		r.isolation = replica.Committed
	default:
		r.isolation = replica.HighWatermark
	}
}

func (r *fetchRun) isFollower() bool { return r.replicaID >= 0 }

// isNode reports whether the sender is another node of the cluster rather than a consumer.
func (r *fetchRun) isNode() bool { return r.isFollower() || r.repair }

// reader returns the sender's identity and fetch settings. The session compares them with those of
// the previous request to decide whether it can skip idle partitions.
func (r *fetchRun) reader() fetchReader {
	reader := fetchReader{
		version: r.call.Version, isolation: r.isolation, replicaID: r.replicaID, replicaEpoch: r.epoch,
		rack: r.req.Rack, repair: r.repair, unauthorized: r.unauthorized,
	}
	if r.isNode() {
		return reader
	}
	reader.customAuthorizer = r.h.customAuthorizer
	if r.h.ACLs != nil {
		reader.action, reader.aclVersion = r.call.action(OpRead, ResourceTopic, ""), r.h.ACLs.Version()
	}
	return reader
}

// countError records an error code of the response in the request metrics.
func (r *fetchRun) countError(code int16) {
	key := r.call.Key
	if r.isFollower() {
		key = metrics.FollowerFetch
	}
	r.call.requests.Failed(key, code)
}

// recycle releases the records that no response owns, clears r's references, and returns r to the
// pool.
func (r *fetchRun) recycle() {
	r.release()
	clear(r.entries)
	clear(r.partitions)
	clear(r.results)
	*r = fetchRun{
		entries: r.entries[:0], partitions: r.partitions[:0], results: r.results[:0], handedOff: r.handedOff[:0], notifyHighWatermark: r.notifyHighWatermark[:0],
		watches: r.watches[:0], stale: r.stale[:0],
	}
	fetchRuns.Put(r)
}

// reject builds the response that fails the whole request. Versions before 7 have no top-level
// error code, so they get the error in every partition.
func (r *fetchRun) reject(err error) wire.Response {
	resp := &wire.FetchResponse{}
	code := codeFor(r.call, err)
	r.countError(code)
	if r.call.Version >= 7 {
		resp.ErrorCode = code
		return wire.EncodeFetch(r.call.Header, resp)
	}
	for i := range r.req.Topics {
		topic := wire.FetchTopic{Topic: r.req.Topics[i].Topic}
		for j := range r.req.Topics[i].Partitions {
			part := wire.NewFetchPartition(r.req.Topics[i].Partitions[j].Partition)
			part.ErrorCode = code
			topic.Partitions = append(topic.Partitions, part)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return wire.EncodeFetch(r.call.Header, resp)
}

// resolve adds to r the session's active partitions that are not in r.entries yet. It authorizes
// each one and looks up its local replica. A partition that fails either step gets an error result
// and is not read.
func (r *fetchRun) resolve() {
	first := len(r.entries)
	r.entries = append(r.entries, r.session.active[first:]...)
	img := r.h.Controller.Image()
	var topic *metadata.Topic
	var err error
	for i := first; i < len(r.entries); i++ {
		entry := r.entries[i]
		if i == first || entry.topicID != r.entries[i-1].topicID || entry.topic != r.entries[i-1].topic {
			topic, err = r.findTopic(img, entry)
		}
		result := failedFetch(err)
		if err == nil && topic.Partition(entry.partition) == nil {
			result.Err = kerr.UnknownTopicOrPartition
		}
		var partition Partition
		if result.Err == nil {
			partition = r.localReplica(topic, entry.partition, &result)
		}
		if partition == nil {
			entry.subscription.Cancel()
		}
		r.partitions = append(r.partitions, partition)
		r.stale = append(r.stale, true)
		r.results = append(r.results, result)
		r.handedOff = append(r.handedOff, false)
		r.notifyHighWatermark = append(r.notifyHighWatermark, r.isFollower() && r.h.node.RackAwareReads && partition != nil && !isInternal(topic.Name))
	}
}

// localReplica returns this node's replica of a partition. If there is none, it stores the error
// and the current leader in result, and makes the fetch respond without waiting.
func (r *fetchRun) localReplica(topic *metadata.Topic, index int32, result *replica.FetchResult) Partition {
	partition, err := r.h.partitionOf(topic, index)
	if err != nil {
		result.Err = err
		registered := topic.Partition(index)
		result.CurrentLeaderID, result.CurrentLeaderEpoch = registered.Leader, registered.LeaderEpoch
		r.failed = true
		return nil
	}
	r.readable++
	return partition
}

func (r *fetchRun) findTopic(img *metadata.Image, entry *fetchEntry) (*metadata.Topic, error) {
	if r.unauthorized {
		return nil, kerr.TopicAuthorizationFailed
	}
	if r.isNode() {
		return findTopic(img, r.call.Version >= 13, entry.topicID, entry.topic)
	}
	return r.h.topicFor(r.call, OpRead, img, r.call.Version >= 13, entry.topicID, entry.topic)
}

func failedFetch(err error) replica.FetchResult {
	return replica.FetchResult{
		Err: err, HighWatermark: -1, LastStableOffset: -1, LogStartOffset: -1, PreferredReadReplica: metadata.NoLeader,
		CurrentLeaderID: metadata.NoLeader, CurrentLeaderEpoch: -1,
	}
}
