package api

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/aging"
	"odradek/broker/env/buggify"
	"odradek/broker/env/sometimes"
	"odradek/broker/metadata"
	"odradek/broker/metrics"
	"odradek/broker/protocol/topicname"
	"odradek/broker/replica"
	"odradek/broker/server"
)

// Fetch sessions (KIP-227)
//
// A session lets a client name its partitions once. Later requests list only the partitions whose
// fetch position changed or that the client wants to drop, and responses contain only the
// partitions with records, errors or new offsets. For that, the session keeps a fetchEntry per
// partition, with the client's position and the offsets last sent to it. An incremental request
// does not even visit idle partitions: see fetch_active.go.
//
// The session epoch numbers the requests, so that a lost or repeated request is detected, and the
// client starts over with a full fetch. Session ID 0 means no session. Epoch 0 requests a new
// session and epoch -1 a fetch without one; both close the session that they name.
//
// The sessionCache limits the number of sessions and their total number of partitions. A request
// that gets no session is served through a temporary fetchSession, so the fetch path is the same.
//
// Invariants:
//   - A session serves one request at a time, which holds its mu from enter to leave.
//   - sessionCache.partitions is the sum of the cached sessions' sizes.
//   - The subscriptions of a dropped session are cancelled, but never under sessionCache.mu.
const (
	noSession       int32 = 0
	epochNewSession int32 = 0
	epochNoSession  int32 = -1
)

// sessionPartitionsMax limits the total number of partitions in a node's sessions, and thus their
// memory to about 300 MB. It equals the maximum number of partitions in one request. A client whose
// partitions would exceed the limit is served without a session.
const sessionPartitionsMax = 1 << 20

// fetchSession is a fetch session in the cache. If its cache field is nil, it is instead a
// temporary session that holds the partitions of a single request.
type fetchSession struct {
	id       int32 // noSession when there is none
	cache    *sessionCache
	owner    server.Principal // for other users, the session does not exist
	byID     bool             // topics are identified by ID
	follower bool
	// incremental is set from the second request on. Responses then omit unchanged partitions.
	incremental bool

	// mu is held by the request in progress, from enter to leave. A session belongs to one client,
	// so mu is contended only if the client has abandoned its previous request.
	mu    sync.Mutex
	epoch int32 // the epoch expected in the next request
	// byKey holds all partitions. It is nil if the request asked for no session.
	byKey map[sessionKey]*fetchEntry
	// active holds the partitions that the next request reads; the others are idle (see
	// fetch_active.go). Invariant: active[i].slot == i.
	active []*fetchEntry
	// turns is the highest fetchEntry.turn assigned so far.
	turns uint64
	// subscriber collects the change notifications for idle partitions. It is nil for a temporary
	// session.
	subscriber *replica.Subscriber
	// reader describes the sender of the last request.
	reader fetchReader
	// reported holds the offsets that responses have reported for each partition. It is maintained
	// only while expensive assertions are enabled.
	reported map[sessionKey]reportedOffsets

	// dropped is set when the session has left the cache.
	dropped atomic.Bool

	// Guarded by cache.mu.
	created, used time.Time
	size          int
}

type sessionKey struct {
	topicID   metadata.UUID
	topic     string
	partition int32
}

// len returns the number of partitions.
func (s *fetchSession) len() int {
	if s.byKey == nil {
		return len(s.active)
	}
	return len(s.byKey)
}

// leave releases the session at the end of a request.
func (s *fetchSession) leave() {
	if s.cache != nil {
		s.mu.Unlock()
		s.releaseIfDropped()
	}
}

// releaseIfDropped cancels the subscriptions of a session that was removed from the cache, so that
// the replicas no longer keep the session in memory. It does nothing while a request holds the
// session; that request calls it again from leave.
func (s *fetchSession) releaseIfDropped() {
	if !s.dropped.Load() || !s.mu.TryLock() {
		return
	}
	defer s.mu.Unlock()
	s.activateAll()
}

// mustReport reports whether a result belongs in the response, and records its offsets as sent.
func (s *fetchSession) mustReport(entry *fetchEntry, result *replica.FetchResult) bool {
	changed := recordBytes(result) > 0 || result.Err != nil || result.DivergingEpoch != nil || result.PreferredReadReplica >= 0 ||
		result.HighWatermark != entry.sentHighWatermark || result.LogStartOffset != entry.sentLogStartOffset
	// A follower doesn't adopt the log start offset from a response that it ignores, so it gets the
	// offset again until it has.
	changed = changed || s.reader.replicaID >= 0 && result.LogStartOffset > entry.logStartOffset
	entry.sentHighWatermark, entry.sentLogStartOffset = result.HighWatermark, result.LogStartOffset
	if result.Err != nil {
		entry.sentHighWatermark = -1 // so that recovery from the error is reported too
	}
	if result.DivergingEpoch != nil {
		entry.sentLogStartOffset = -1 // the follower only truncates: see offsetsAdvanced
	}
	return changed || !s.incremental
}

// update applies the request's partitions: it adds new ones and updates the positions of known
// ones.
func (s *fetchSession) update(req *kmsg.FetchRequest) {
	var slab []fetchEntry // one allocation for all entries of a new session
	if s.len() == 0 {
		n := 0
		for t := range req.Topics {
			n += len(req.Topics[t].Partitions)
		}
		slab, s.active = make([]fetchEntry, n), make([]*fetchEntry, 0, n)
	}
	for t := range req.Topics {
		topic := &req.Topics[t]
		for i := range topic.Partitions {
			part := &topic.Partitions[i]
			key := sessionKey{partition: part.Partition}
			if s.byID {
				key.topicID = topic.TopicID
			} else {
				key.topic = topic.Topic
			}
			entry := s.byKey[key]
			if entry == nil {
				entry, slab = allocEntry(slab)
				*entry = fetchEntry{
					topicID: key.topicID, topic: key.topic, partition: key.partition, sentHighWatermark: -1, sentLogStartOffset: -1,
					turn: s.nextTurn(), slot: notActive,
				}
				if s.byKey != nil {
					s.byKey[key] = entry
				}
			}
			entry.subscription.Cancel()
			s.activate(entry)
			entry.currentLeaderEpoch, entry.lastFetchedEpoch = part.CurrentLeaderEpoch, part.LastFetchedEpoch
			entry.offset, entry.logStartOffset, entry.bytesMax = part.FetchOffset, part.LogStartOffset, part.PartitionMaxBytes
		}
	}
}

func allocEntry(slab []fetchEntry) (*fetchEntry, []fetchEntry) {
	if len(slab) == 0 {
		return new(fetchEntry), nil
	}
	return &slab[0], slab[1:]
}

// forget removes the request's forgotten partitions from the session.
func (s *fetchSession) forget(topics []kmsg.FetchRequestForgottenTopic) {
	dropped := false
	for t := range topics {
		for _, index := range topics[t].Partitions {
			key := sessionKey{partition: index}
			if s.byID {
				key.topicID = topics[t].TopicID
			} else {
				key.topic = topics[t].Topic
			}
			if entry := s.byKey[key]; entry != nil {
				entry.subscription.Cancel()
				entry.slot = forgotten
				delete(s.byKey, key)
				dropped = true
			}
		}
	}
	if dropped {
		s.active = slices.DeleteFunc(s.active, func(entry *fetchEntry) bool { return entry.slot == forgotten })
		s.sortActive(0)
	}
}

// sessionCache holds this node's fetch sessions: at most slots, with partitionsMax partitions in
// total.
type sessionCache struct {
	slots, partitionsMax int

	mu       sync.Mutex
	sessions map[int32]*fetchSession
	// partitions is the total number of partitions. Invariant: it is the sum of the sessions'
	// sizes.
	partitions int
	// dropped holds the sessions that were removed while mu was held. The unlock method cancels
	// their subscriptions.
	dropped []*fetchSession
	// expiredAt is when abandoned sessions were last removed.
	expiredAt time.Time
	// evictions counts the sessions that evict has removed.
	evictions uint64
}

func newSessionCache(slots int) *sessionCache {
	return &sessionCache{slots: slots, partitionsMax: sessionPartitionsMax, sessions: make(map[int32]*fetchSession)}
}

// enter finds or creates the request's session and applies the request's changes to it. On success,
// the caller must call leave. follower reports whether the user is authorized as a follower.
func (c *sessionCache) enter(user server.Principal, follower bool, version int16, req *kmsg.FetchRequest, now time.Time) (*fetchSession, error) {
	if namesImpossibleTopic(req) {
		return nil, kerr.InvalidTopicException
	}
	id, epoch := req.SessionID, req.SessionEpoch
	if version < 7 {
		id, epoch = noSession, epochNoSession
	}
	if epoch != epochNewSession && epoch != epochNoSession {
		return c.resume(user, id, epoch, version, req, now)
	}
	if id != noSession && c.find(user, id, now) != nil {
		c.remove(id)
	}
	session := &fetchSession{owner: user, byID: version >= 13, follower: follower}
	switch {
	case epoch == epochNewSession:
		session.byKey = make(map[sessionKey]*fetchEntry)
		session.update(req)
		c.admit(session, now)
	case len(req.Topics) == 1 && len(req.Topics[0].Partitions) == 1:
		session.update(req)
	default: // as in a session, a repeated partition is read only once
		session.byKey = scratchKeys.Get().(map[sessionKey]*fetchEntry)
		session.update(req)
		if len(session.byKey) <= scratchKeysMax {
			clear(session.byKey)
			scratchKeys.Put(session.byKey)
		}
		session.byKey = nil
	}
	return session, nil
}

// scratchKeys has empty maps for requests without a session. Those that grew beyond scratchKeysMax
// entries are not reused, because clearing them would slow down small requests.
var scratchKeys = sync.Pool{New: func() any { return map[sessionKey]*fetchEntry{} }}

const scratchKeysMax = 1024

// namesImpossibleTopic reports whether a request has a name that is too long for a topic. A session
// would keep that name, and hash it for each partition.
func namesImpossibleTopic(req *kmsg.FetchRequest) bool {
	return slices.ContainsFunc(req.Topics, func(t kmsg.FetchRequestTopic) bool { return len(t.Topic) > topicname.BytesMax }) ||
		slices.ContainsFunc(req.ForgottenTopics, func(t kmsg.FetchRequestForgottenTopic) bool { return len(t.Topic) > topicname.BytesMax })
}

// find returns a user's session and marks it as used, or returns nil.
func (c *sessionCache) find(user server.Principal, id int32, now time.Time) *fetchSession {
	c.mu.Lock()
	defer c.mu.Unlock()
	session := c.sessions[id]
	if session == nil || session.owner != user {
		return nil
	}
	session.used = now
	return session
}

// resume continues an existing session. The request must have the expected epoch.
func (c *sessionCache) resume(user server.Principal, id, epoch int32, version int16, req *kmsg.FetchRequest, now time.Time) (*fetchSession, error) {
	session := c.find(user, id, now)
	if session == nil {
		return nil, kerr.FetchSessionIDNotFound
	}
	session.mu.Lock()
	switch {
	case session.dropped.Load():
		session.leave()
		return nil, kerr.FetchSessionIDNotFound
	case session.epoch != epoch:
		session.leave()
		return nil, kerr.InvalidFetchSessionEpoch
	case session.byID != (version >= 13):
		session.leave()
		return nil, kerr.FetchSessionTopicIDError
	}
	session.incremental = true
	session.epoch = nextEpoch(epoch)
	session.update(req)
	session.forget(req.ForgottenTopics)
	if session.len() == 0 {
		// An empty session is closed, which the response signals with session ID 0.
		c.remove(id)
		session.leave()
		return &fetchSession{byID: session.byID}, nil
	}
	if !c.resize(session) {
		c.remove(id)
		session.leave()
		return nil, kerr.FetchSessionIDNotFound
	}
	return session, nil
}

// resize records a session's new size, and reports whether the cache is still within its limit.
func (c *sessionCache) resize(session *fetchSession) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.sessions[session.id] == session {
		c.partitions += session.len() - session.size
		session.size = session.len()
	}
	return c.partitions <= c.partitionsMax
}

func nextEpoch(epoch int32) int32 {
	if epoch == math.MaxInt32 {
		return 1
	}
	return epoch + 1
}

func (c *sessionCache) remove(id int32) {
	c.mu.Lock()
	c.drop(id)
	c.unlock()
}

// unlock unlocks c.mu, and then cancels the subscriptions of the sessions that were dropped while
// it was held. Cancelling must not happen under c.mu, because it acquires partition locks, which
// may be held during disk I/O.
func (c *sessionCache) unlock() {
	dropped := c.dropped
	c.dropped = nil
	c.mu.Unlock()
	for _, s := range dropped {
		s.releaseIfDropped()
	}
}

// drop removes a session from the cache. The caller must hold c.mu and release it with unlock.
func (c *sessionCache) drop(id int32) {
	if s := c.sessions[id]; s != nil {
		c.partitions -= s.size
		delete(c.sessions, id)
		s.dropped.Store(true)
		c.dropped = append(c.dropped, s)
	}
}

// admit adds a session to the cache, assigns its ID and locks it. If the cache is full, the session
// remains temporary and serves only the current request.
func (c *sessionCache) admit(session *fetchSession, now time.Time) {
	session.size = session.len()
	c.mu.Lock()
	defer c.unlock()
	c.expire(now)
	if session.size == 0 || c.partitions+session.size > c.partitionsMax || len(c.sessions) >= c.slots && !c.evict(session, now) {
		if session.size > 0 {
			sometimes.Reached(sometimes.SessionRefused)
		}
		return
	}
	c.partitions += session.size
	for session.id == noSession || c.sessions[session.id] != nil {
		session.id = rand.Int32N(math.MaxInt32) + 1
	}
	session.cache, session.epoch, session.subscriber = c, 1, replica.NewSubscriber()
	session.created, session.used = now, now
	session.mu.Lock()
	c.sessions[session.id] = session
}

// expire drops abandoned sessions, at most once per minute. Their subscriptions would keep the state
// of deleted partitions in memory. The caller holds c.mu, as for drop.
func (c *sessionCache) expire(now time.Time) {
	if !aging.FetchSessionSweep.ReachedBy(now.Sub(c.expiredAt)) {
		return
	}
	c.expiredAt = now
	for id, s := range c.sessions {
		if aging.FetchSessionIdleMax.ExceededBy(now.Sub(s.used)) {
			c.drop(id)
		}
	}
}

// evict tries to free a slot for newcomer. Following KIP-227, it evicts an idle session or one with
// lower priority: followers rank above consumers, and large sessions above small ones.
func (c *sessionCache) evict(newcomer *fetchSession, now time.Time) bool {
	if buggify.Fires(buggify.EvictEarly) {
		now = now.Add(aging.FetchSessionIdleMin.Value())
	}
	var victim *fetchSession
	for _, s := range c.sessions {
		if aging.FetchSessionIdleMin.ReachedBy(now.Sub(s.created)) && (victim == nil || s.evictsBefore(victim, now)) {
			victim = s
		}
	}
	if victim == nil || now.Sub(victim.used) <= aging.FetchSessionIdleMin.Value() && !victim.lowerPriority(newcomer) {
		return false
	}
	sometimes.Reached(sometimes.SessionEvicted)
	c.evictions++
	c.drop(victim.id)
	return true
}

// MeasureSessions adds the metrics of the fetch session cache.
func (h *Handler) MeasureSessions(m *metrics.Measures) {
	h.sessions.mu.Lock()
	defer h.sessions.unlock()
	m.Add(metrics.FetchSessions, float64(len(h.sessions.sessions)))
	m.Add(metrics.FetchSessionEvictions, float64(h.sessions.evictions))
}

// evictsBefore reports whether s should be evicted before other.
func (s *fetchSession) evictsBefore(other *fetchSession, now time.Time) bool {
	idle, otherIdle := now.Sub(s.used) > aging.FetchSessionIdleMin.Value(), now.Sub(other.used) > aging.FetchSessionIdleMin.Value()
	switch {
	case idle != otherIdle:
		return idle
	case idle && !s.used.Equal(other.used):
		return s.used.Before(other.used)
	case s.lowerPriority(other) != other.lowerPriority(s):
		return s.lowerPriority(other)
	}
	return s.id < other.id
}

func (s *fetchSession) lowerPriority(other *fetchSession) bool {
	if s.follower != other.follower {
		return other.follower
	}
	return s.size < other.size
}
