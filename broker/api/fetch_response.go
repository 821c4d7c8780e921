package api

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/quota"
	"odradek/broker/replica"
	"odradek/broker/wire"
)

// respond encodes the response from the read results.
//
// If the client exceeds its quota, it instead gets an empty response with the throttle time, and
// fetches again. The records that were not sent are not charged to its quota. If the throttled
// request asked for a new session, the response has no session ID, so the client asks again with
// its next request.
func (r *fetchRun) respond(session *fetchSession) wire.Response {
	m := r.call.meter
	if m == nil || r.isNode() {
		return wire.EncodeFetch(r.call.Header, r.buildResponse(session))
	}
	bytes := 0
	for i := range r.results {
		bytes += recordBytes(&r.results[i])
	}
	m.record(quota.FetchBytes, bytes)
	wait := m.end()
	if wait == 0 {
		return wire.EncodeFetch(r.call.Header, r.buildResponse(session))
	}
	m.unrecord(quota.FetchBytes, bytes)
	resp := &wire.FetchResponse{ThrottleMs: throttleMs(wait)}
	if session.incremental {
		resp.SessionID = session.id
	}
	encoded := wire.EncodeFetch(r.call.Header, resp)
	encoded.Mute = wait
	return encoded
}

// buildResponse builds the response from the read results. An incremental response contains only
// the partitions that have something to report.
func (r *fetchRun) buildResponse(session *fetchSession) *wire.FetchResponse {
	resp := &wire.FetchResponse{SessionID: session.id}
	img := r.h.Controller.Image()
	partitions := make([]wire.FetchPartition, 0, len(r.entries))
	var leaders endpoints
	from := 0 // index in partitions where the current topic starts
	for i, entry := range r.entries {
		result := &r.results[i]
		if !session.mustReport(entry, result) {
			continue
		}
		if n := len(resp.Topics); n == 0 || resp.Topics[n-1].TopicID != entry.topicID || resp.Topics[n-1].Topic != entry.topic {
			resp.Topics = append(resp.Topics, wire.FetchTopic{Topic: entry.topic, TopicID: entry.topicID})
			from = len(partitions)
		}
		partitions = append(partitions, r.partitionResponse(entry, i))
		resp.Topics[len(resp.Topics)-1].Partitions = partitions[from:]
		if pointsToLeader(result) && r.call.Version >= 16 {
			leaders.add(r.call, img, result.CurrentLeaderID)
		}
	}
	resp.NodeEndpoints = leaders
	session.endRequest(r.results)
	r.keepsSession(r.verifyResponse(resp))
	return resp
}

func (r *fetchRun) partitionResponse(entry *fetchEntry, i int) wire.FetchPartition {
	result := &r.results[i]
	part := wire.NewFetchPartition(entry.partition)
	part.ErrorCode = codeFor(r.call, result.Err)
	r.countError(part.ErrorCode)
	if part.ErrorCode == kerr.OffsetOutOfRange.Code {
		r.noteSkip(entry, r.partitions[i])
	}
	part.HighWatermark, part.LastStableOffset, part.LogStartOffset = result.HighWatermark, result.LastStableOffset, result.LogStartOffset
	part.DivergingEpoch, part.PurgedOffset, part.ReplacedLogs = result.DivergingEpoch, result.PurgedOffset, result.ReplacedLogs
	part.PreferredReadReplica = result.PreferredReadReplica
	if pointsToLeader(result) {
		part.CurrentLeader = &wire.LeaderAndEpoch{LeaderID: result.CurrentLeaderID, LeaderEpoch: result.CurrentLeaderEpoch}
	}
	if r.isolation == replica.Committed && result.Err == nil {
		part.AbortedTransactions = abortedOf(result)
	}
	if n := recordBytes(result); n > 0 {
		result.Traffic.Sent(n, r.isNode())
		part.Records = result.Slice
		r.handedOff[i] = true
	}
	return part
}

func abortedOf(result *replica.FetchResult) []wire.AbortedTransaction {
	if len(result.AbortedTxns) == 0 {
		return noTransactions
	}
	aborted := make([]wire.AbortedTransaction, len(result.AbortedTxns))
	for i, each := range result.AbortedTxns {
		aborted[i] = wire.AbortedTransaction{ProducerID: each.ProducerID, FirstOffset: each.FirstOffset}
	}
	return aborted
}

// noTransactions is the empty, non-null list that tells a read_committed consumer that no
// transactions were aborted. A null list is for consumers that did not request read_committed.
var noTransactions = []wire.AbortedTransaction{}

// pointsToLeader reports whether the response should name the current leader, because the client
// sent the request to the wrong node or with an old leader epoch.
func pointsToLeader(result *replica.FetchResult) bool {
	return result.CurrentLeaderID >= 0 && (result.Err == error(kerr.NotLeaderForPartition) || result.Err == error(kerr.FencedLeaderEpoch))
}
