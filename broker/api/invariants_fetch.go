package api

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant"
	"odradek/broker/wire"
)

// This file holds the assertions about fetch sessions. They run only if invariant.Expensive reports
// true. A session that violates one is dropped, so that its client starts over with a full fetch.

// sessionScanInterval is how often, in requests, a session's partitions are all checked by scan.
const sessionScanInterval = 16

// reportedOffsets is what a session's responses have last reported about a partition.
type reportedOffsets struct {
	highWatermark, logStartOffset int64
	// epoch is the session's epoch at the time of the response that reported the offsets.
	epoch int32
}

// keepsSession handles the result of an assertion. If violation is nil, it returns true. Otherwise
// it logs the violation, drops the request's session and returns false.
func (r *fetchRun) keepsSession(violation error) bool {
	if violation != nil {
		r.h.Logger.Error("assertion failed: dropping a fetch session", "session", r.session.id, "error", violation)
		r.session.cache.remove(r.session.id)
	}
	return violation == nil
}

func (s *fetchSession) keyOf(topicID [16]byte, topic string, partition int32) sessionKey {
	if s.byID {
		return sessionKey{topicID: topicID, partition: partition}
	}
	return sessionKey{topic: topic, partition: partition}
}

// verifyRequest asserts that the session reflects req: the epoch has advanced, forgotten partitions
// are gone, and every partition in req is active at the requested position.
func (s *fetchSession) verifyRequest(req *kmsg.FetchRequest) error {
	if s.cache == nil || !invariant.Expensive() {
		return nil
	}
	if s.epoch != req.SessionEpoch%math.MaxInt32+1 || s.incremental != (req.SessionEpoch > 0) {
		return invariant.Violated("api/session-applies-request", "epoch %d after a request with epoch %d; incremental %t", s.epoch, req.SessionEpoch, s.incremental)
	}
	// If a request names a partition twice, the last mention counts.
	named := make(map[sessionKey]bool)
	for _, topic := range req.ForgottenTopics {
		for _, index := range topic.Partitions {
			key := s.keyOf(topic.TopicID, topic.Topic, index)
			if named[key] = s.incremental; s.incremental && s.byKey[key] != nil {
				return invariant.Violated("api/session-applies-request", "the session still has the forgotten partition %+v", key)
			}
		}
	}
	for _, topic := range slices.Backward(req.Topics) {
		for _, part := range slices.Backward(topic.Partitions) {
			key := s.keyOf(topic.TopicID, topic.Topic, part.Partition)
			if named[key] {
				continue
			}
			named[key] = true
			e := s.byKey[key]
			if e == nil || e.slot < 0 || e.offset != part.FetchOffset || e.logStartOffset != part.LogStartOffset || e.bytesMax != part.PartitionMaxBytes ||
				e.currentLeaderEpoch != part.CurrentLeaderEpoch || e.lastFetchedEpoch != part.LastFetchedEpoch {
				return invariant.Violated("api/session-applies-request", "the session has %+v for the requested %+v", e, part)
			}
		}
	}
	for i, e := range s.active {
		if e.slot != i || i > 0 && e.turn <= s.active[i-1].turn {
			return invariant.Violated("api/session-orders-partitions", "active partition %d has slot %d and turn %d", i, e.slot, e.turn)
		}
	}
	if s.epoch%sessionScanInterval != 1 {
		return nil
	}
	return s.scan()
}

// scan asserts that s.byKey and s.active agree, and that the cache's partition count matches its
// sessions.
func (s *fetchSession) scan() error {
	active := 0
	for key, e := range s.byKey {
		if key == (sessionKey{e.topicID, e.topic, e.partition}) && e.slot == notActive {
			continue
		}
		if active++; e.slot < 0 || e.slot >= len(s.active) || s.active[e.slot] != e {
			return invariant.Violated("api/session-orders-partitions", "partition %+v has slot %d of %d", key, e.slot, len(s.active))
		}
	}
	if active != len(s.active) {
		return invariant.Violated("api/session-orders-partitions", "%d partitions are active, but %d of them are in the session", len(s.active), active)
	}
	c := s.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	total := 0
	for _, each := range c.sessions {
		total += each.size
	}
	if total != c.partitions || len(c.sessions) > c.slots || c.sessions[s.id] == s && s.size != len(s.byKey) {
		return invariant.Violated("api/session-cache-counts", "%d sessions in %d slots have %d partitions, counted as %d; this one has %d, counted as %d",
			len(c.sessions), c.slots, total, c.partitions, len(s.byKey), s.size)
	}
	return nil
}

// verifyResponse asserts that a client that has applied all of the session's responses, including
// resp, knows the result of every read. It also asserts that a partition became inactive only if
// its read parked its subscription.
func (r *fetchRun) verifyResponse(resp *wire.FetchResponse) error {
	s := r.session
	if s.cache == nil || !invariant.Expensive() {
		s.reported = nil
		return nil
	}
	if !s.incremental {
		s.reported = make(map[sessionKey]reportedOffsets)
	}
	if s.reported == nil {
		return nil
	}
	for _, topic := range resp.Topics {
		for i := range topic.Partitions {
			part := &topic.Partitions[i]
			s.reported[s.keyOf(topic.TopicID, topic.Topic, part.Partition)] = reportedOffsets{part.HighWatermark, part.LogStartOffset, s.epoch}
		}
	}
	for i, e := range r.entries {
		result, key := &r.results[i], sessionKey{e.topicID, e.topic, e.partition}
		reported, known := s.reported[key]
		news := recordBytes(result) > 0 || result.Err != nil || result.DivergingEpoch != nil || result.PreferredReadReplica >= 0
		if !known || reported.highWatermark != result.HighWatermark || reported.logStartOffset != result.LogStartOffset || news && reported.epoch != s.epoch {
			return invariant.Violated("api/session-reports-changes", "partition %+v was read with %+v in epoch %d, but last reported with %+v", key, *result, s.epoch, reported)
		}
		if (e.slot == notActive) != result.Parked {
			return invariant.Violated("api/session-skips-only-parked", "partition %+v has slot %d; parked %t", key, e.slot, result.Parked)
		}
	}
	return nil
}
