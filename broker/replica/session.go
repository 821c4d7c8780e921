package replica

import (
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/aging"
	"odradek/broker/metadata"
)

// session is the follower's side of an incremental fetch session (KIP-227). It tracks the position
// that the leader has cached for each partition, and builds requests that contain only the changes.
//
// Each partition is in one of three states:
//   - due: its position may have changed, so the next request must examine it.
//   - delayed: it is left out of the leader's session after an error, while it is throttled, or
//     while it waits for its disk.
//   - neither: the leader's cached position is current.
type session struct {
	source int32
	// id is the session ID that the leader assigned, or 0 for none. epoch counts the session's
	// requests. If it is 0, the next request is a full one.
	id, epoch  int32
	partitions map[partitionKey]*sessionPartition
	due        []*sessionPartition
	delayed    []*sessionPartition
	// forgotten holds the partitions that the next request removes from the leader's session.
	forgotten []partitionKey
	// known is the number of partitions in the leader's session.
	known int
}

// sessionPartition is the state of one partition in a session.
type sessionPartition struct {
	partition *Partition
	// at is the position that was last sent.
	at position
	// known is set if the partition is in the leader's session.
	known bool
	// compared is set once the log is known to need no comparison with the leader's (reused.go).
	compared bool
	// queued is set if the partition is in session.due.
	queued bool
	// retryAt is when the partition leaves session.delayed. It is zero if it is not delayed.
	retryAt time.Time
	// delayedIndex is the index in session.delayed while retryAt is set.
	delayedIndex int
	// backoff is the last delay after an error, or 0 after a success.
	backoff time.Duration
	// warnAt is when the next error is logged as a warning. It is zero after a success.
	warnAt time.Time
	// job is set until the result of a background job has been handled (diskwait.go).
	job *followerJob
}

func newSession(source int32) session {
	return session{source: source, partitions: make(map[partitionKey]*sessionPartition)}
}

func (s *session) find(topicID metadata.UUID, index int32) *sessionPartition {
	return s.partitions[partitionKey{topicID, index}]
}

// change adds or refreshes a partition if fetch is set, and otherwise removes it.
func (s *session) change(p *Partition, fetch bool) {
	key := p.key()
	fe := s.partitions[key]
	switch {
	case fe != nil && fe.partition != p && !fetch:
		// This removes an earlier incarnation of the partition, which has already been replaced.
	case fe != nil && !fetch:
		s.forget(fe)
		s.undelay(fe)
		delete(s.partitions, key)
	case fe == nil && fetch:
		fe = &sessionPartition{partition: p}
		s.partitions[key] = fe
		s.requeue(fe)
	case fe != nil:
		fe.partition, fe.compared = p, false
		fe.job = nil
		fe.backoff = 0
		s.undelay(fe)
		s.requeue(fe)
	}
}

// requeue resets a partition's backoff and marks it as due.
func (s *session) requeue(fe *sessionPartition) {
	fe.backoff, fe.warnAt = 0, time.Time{}
	s.queue(fe)
}

// noteFailure records a failure, and reports whether it is due for a warning. Errors are normal for a
// moment after an election.
func (fe *sessionPartition) noteFailure(now time.Time) (warn bool) {
	if fe.warnAt.IsZero() {
		fe.warnAt = now.Add(partitionWarningDelay)
	}
	if now.Before(fe.warnAt) {
		return false
	}
	fe.warnAt = now.Add(aging.WarningInterval.Value())
	return true
}

// partitionWarningDelay is how long the replication of a partition fails before the first warning.
const partitionWarningDelay = 3 * time.Second

func (s *session) queue(fe *sessionPartition) {
	if !fe.queued && fe.retryAt.IsZero() {
		fe.queued = true
		s.due = append(s.due, fe)
	}
}

// delay leaves a partition out of the session for its next backoff, which it returns.
func (s *session) delay(fe *sessionPartition, now time.Time, limit time.Duration) time.Duration {
	fe.backoff = nextBackoff(fe.backoff, limit)
	s.hold(fe, now.Add(fe.backoff))
	return fe.backoff
}

// hold leaves a partition out of the session until the given time.
func (s *session) hold(fe *sessionPartition, until time.Time) {
	s.forget(fe)
	if fe.retryAt.IsZero() {
		fe.delayedIndex = len(s.delayed)
		s.delayed = append(s.delayed, fe)
	}
	fe.retryAt = until
}

func (s *session) undelay(fe *sessionPartition) {
	if fe.retryAt.IsZero() {
		return
	}
	fe.retryAt = time.Time{}
	last := len(s.delayed) - 1
	s.delayed[last].delayedIndex = fe.delayedIndex
	s.delayed[fe.delayedIndex], s.delayed[last] = s.delayed[last], nil
	s.delayed = s.delayed[:last]
}

// retry marks the partitions whose delay has passed as due.
func (s *session) retry(now time.Time) {
	waiting := s.delayed[:0]
	for _, fe := range s.delayed {
		if fe.retryAt.After(now) {
			fe.delayedIndex = len(waiting)
			waiting = append(waiting, fe)
			continue
		}
		fe.retryAt = time.Time{}
		s.queue(fe)
	}
	clear(s.delayed[len(waiting):])
	s.delayed = waiting
}

// untilRetry returns the time until the next delayed partition becomes due, or limit if that is
// shorter.
func (s *session) untilRetry(now time.Time, limit time.Duration) time.Duration {
	for _, fe := range s.delayed {
		limit = min(limit, fe.retryAt.Sub(now))
	}
	return max(limit, time.Millisecond)
}

// idle reports whether there is nothing to fetch.
func (s *session) idle() bool { return s.known == 0 && len(s.due) == 0 }

// forget schedules the removal of a partition from the leader's session.
func (s *session) forget(fe *sessionPartition) {
	if fe.known {
		fe.known = false
		s.known--
		s.forgotten = append(s.forgotten, fe.partition.key())
	}
}

// reset makes the next request a full one.
func (s *session) reset() {
	s.epoch = 0
	s.forgotten = nil
	s.known = 0
	for _, fe := range s.partitions {
		fe.known = false
		s.queue(fe)
	}
}

// syncDue syncs, in parallel, the logs that must be durable before the next request acknowledges
// their records.
func (s *session) syncDue() {
	var syncs sync.WaitGroup
	for _, fe := range s.due {
		if fe.partition.syncer.needsSyncBeforeFetch() {
			syncs.Go(fe.partition.syncer.syncFollower)
		}
	}
	syncs.Wait()
}

// request builds the next request.
func (s *session) request(now time.Time) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version = fetchVersion
	req.SessionID, req.SessionEpoch = s.id, s.epoch
	topics := make(map[metadata.UUID]int)
	for i, fe := range s.due {
		s.due[i] = nil
		fe.queued = false
		if s.partitions[fe.partition.key()] != fe || !fe.retryAt.IsZero() {
			continue
		}
		at, ok := fe.partition.followerPosition(s.source)
		if !ok { // the partition is being removed, or has another leader
			s.forget(fe)
			delete(s.partitions, fe.partition.key())
			continue
		}
		if wait := fe.partition.fetchDelay(now); wait > 0 {
			s.hold(fe, now.Add(min(wait, throttleWaitStep)))
			continue
		}
		if fe.known && at == fe.at {
			continue
		}
		fe.at = at
		if !fe.known {
			fe.known = true
			s.known++
		}
		s.add(req, topics, fe)
	}
	s.due = s.due[:0]
	s.addForgotten(req)
	return req
}

func (s *session) add(req *kmsg.FetchRequest, topics map[metadata.UUID]int, fe *sessionPartition) {
	id := fe.partition.topicID
	at, present := topics[id]
	if !present {
		at = len(req.Topics)
		topics[id] = at
		topic := kmsg.NewFetchRequestTopic()
		topic.TopicID = id
		req.Topics = append(req.Topics, topic)
	}
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition = fe.partition.index
	partition.CurrentLeaderEpoch = fe.at.leaderEpoch
	partition.FetchOffset = fe.at.offset
	partition.LastFetchedEpoch = fe.at.lastEpoch
	partition.LogStartOffset = fe.at.logStartOffset
	req.Topics[at].Partitions = append(req.Topics[at].Partitions, partition)
}

// addForgotten adds the partitions to remove from the leader's session, except those that the same
// request adds again.
func (s *session) addForgotten(req *kmsg.FetchRequest) {
	if s.epoch == 0 {
		s.forgotten = nil
	}
	for _, key := range s.forgotten {
		if fe := s.partitions[key]; fe != nil && fe.known {
			continue
		}
		topic := kmsg.NewFetchRequestForgottenTopic()
		topic.TopicID = key.topicID
		topic.Partitions = []int32{key.index}
		req.ForgottenTopics = append(req.ForgottenTopics, topic)
	}
	s.forgotten = nil
}

// handleResponse updates the session ID and epoch from a response. After an error, the caller must
// reset the session.
func (s *session) handleResponse(resp *kmsg.FetchResponse) error {
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		s.id = 0
		return err
	}
	switch {
	case s.epoch > 0 && resp.SessionID != s.id: // the leader has closed the session
		s.id = 0
		s.reset()
	case s.epoch > 0 && s.epoch < math.MaxInt32:
		s.epoch++
	case s.epoch > 0:
		s.epoch = 1
	case resp.SessionID != 0:
		s.id, s.epoch = resp.SessionID, 1
	default: // the leader created no session, so every request is a full one
		s.id = 0
		s.reset()
	}
	return nil
}
