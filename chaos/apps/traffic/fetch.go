package traffic

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetchOffsets holds the requested offset of each partition of a fetch.
type fetchOffsets map[wirePartition]int64

// A sessionKey identifies one of a client's incremental fetch sessions (KIP-227). A session outlives
// its connection, and its requests list only the partitions whose offset has changed.
type sessionKey struct {
	broker string
	id     int32
}

// A replica is a partition's log on one broker.
type replica struct {
	broker    string
	partition Partition
}

func (c *Conn) onFetch(at time.Duration, req *kmsg.FetchRequest) responseHandler {
	const replicaStateVersion, readCommitted = 15, 1
	follower := req.Version < replicaStateVersion && req.ReplicaID >= 0 || req.Version >= replicaStateVersion && req.ReplicaState.ID >= 0
	if c.fromBroker && !follower {
		return nil // a broker repairs a damaged segment
	}
	offsets := c.requestedOffsets(req)
	if follower {
		c.detectTruncations(at, req)
	}
	event := Fetch{Client: c.client, Broker: c.broker, Follower: follower, ReadCommitted: req.IsolationLevel == readCommitted, Sent: at}
	opensSession := req.SessionEpoch == 0
	return handle(func(at time.Duration, resp *kmsg.FetchResponse) {
		if c.Orphaned() || resp.ErrorCode != 0 {
			return
		}
		if opensSession && resp.SessionID != 0 && c.observer.reserve(at, eventBytes+len(offsets)*recordBytes) {
			c.process.sessions[sessionKey{c.broker, resp.SessionID}] = offsets
		}
		for _, topic := range resp.Topics {
			for _, part := range topic.Partitions {
				if part.ErrorCode != 0 || len(part.RecordBatches) == 0 {
					continue
				}
				w := wirePartition{topic.Topic, topic.TopicID, part.Partition}
				offset, known := offsets[w]
				if !known && !c.observer.events.exhausted() {
					c.observer.MarkIncomplete(c.client + " continued a fetch session whose start was not observed")
				}
				event.Answered, event.Offset, event.HighWatermark = at, offset, part.HighWatermark
				c.recordFetch(event, w, part.RecordBatches, part.AbortedTransactions, func(o int64) bool { return known && o >= offset })
			}
		}
	})
}

// requestedOffsets applies a request to its session, if it has one, and returns the offsets of all
// partitions that it may cover. Forgotten partitions and closed sessions are kept, because the request
// may never arrive, and an earlier one may still get its response.
func (c *Conn) requestedOffsets(req *kmsg.FetchRequest) fetchOffsets {
	offsets := c.process.sessions[sessionKey{c.broker, req.SessionID}]
	if req.SessionEpoch <= 0 || offsets == nil {
		offsets = fetchOffsets{}
	}
	for _, topic := range req.Topics {
		for _, part := range topic.Partitions {
			offsets[wirePartition{topic.Topic, topic.TopicID, part.Partition}] = part.FetchOffset
		}
	}
	return offsets
}

// detectTruncations compares a follower's fetch offsets, which are its log end offsets, with what it
// had fetched or acknowledged before. That gives the exact offset, whereas the diverging epoch in a
// response is only an upper bound, and it also shows records that a power loss destroyed.
func (c *Conn) detectTruncations(at time.Duration, req *kmsg.FetchRequest) {
	o := c.observer
	for _, topic := range req.Topics {
		for _, part := range topic.Partitions {
			p, ok := c.resolve(wirePartition{topic.Topic, topic.TopicID, part.Partition})
			if !ok {
				continue
			}
			follower := replica{c.client, p}
			end, known := o.logEnds[follower]
			truncated := known && part.FetchOffset < end
			if (truncated || !known) && !o.reserve(at, eventBytes) {
				return
			}
			if truncated {
				o.log.Truncations = append(o.log.Truncations, Truncation{At: at, Broker: c.client, Partition: p, Offset: part.FetchOffset})
			}
			o.logEnds[follower] = part.FetchOffset
		}
	}
}

func (c *Conn) onShareFetch(sent time.Duration, req *kmsg.ShareFetchRequest) responseHandler {
	acknowledgements := acknowledgementsOf(req)
	return handle(func(at time.Duration, resp *kmsg.ShareFetchResponse) {
		if resp.ErrorCode != 0 {
			return
		}
		c.observer.onShareFetched(at, req)
		event := Fetch{Client: c.client, Broker: c.broker, Share: true, Sent: sent, Answered: at, Offset: -1, HighWatermark: -1}
		for _, topic := range resp.Topics {
			for _, part := range topic.Partitions {
				w := wirePartition{id: topic.TopicID, index: part.Partition}
				c.onAcknowledged(at, acknowledgements, w, part.AcknowledgeErrorCode)
				if c.Orphaned() || part.ErrorCode != 0 || len(part.Records) == 0 {
					continue
				}
				c.recordFetch(event, w, part.Records, nil, func(offset int64) bool {
					return slices.ContainsFunc(part.AcquiredRecords, func(r kmsg.ShareFetchResponseTopicPartitionAcquiredRecord) bool {
						return r.FirstOffset <= offset && offset <= r.LastOffset
					})
				})
			}
		}
	})
}

type abortedTransaction = kmsg.FetchResponseTopicPartitionAbortedTransaction

// recordFetch completes an event with the wanted records in data, and records it if there are any.
func (c *Conn) recordFetch(event Fetch, w wirePartition, data []byte, aborted []abortedTransaction, wanted func(offset int64) bool) {
	o := c.observer
	var ok bool
	if event.Partition, ok = c.resolve(w); !ok {
		return
	}
	if !event.ReadCommitted {
		aborted = nil
	}
	slices.SortFunc(aborted, func(a, b abortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	aborting := map[int64]bool{} // the producers whose current transaction is aborted
	total := 0
	for b, err := range batches(data) {
		if err != nil {
			c.skipBatch(event.Partition, err)
			break
		}
		for ; len(aborted) > 0 && aborted[0].FirstOffset < b.end(); aborted = aborted[1:] {
			aborting[aborted[0].ProducerID] = true
		}
		if b.has(controlFlag) {
			delete(aborting, b.ProducerID)
			continue
		}
		total += int(b.NumRecords)
		if b.has(transactionalFlag) && aborting[b.ProducerID] {
			continue
		}
		records, _ := c.observedRecords(event.Answered, b, event.Partition)
		for _, r := range records {
			if r.Offset += b.FirstOffset; wanted(r.Offset) && o.reserve(event.Answered, recordBytes) {
				event.Records = append(event.Records, r)
			}
		}
	}
	if !event.Follower {
		o.count(event.Answered, c.client, 0, total)
	}
	if len(event.Records) > 0 && o.reserve(event.Answered, eventBytes) {
		o.log.Fetches = append(o.log.Fetches, event)
		c.report(Event{At: event.Answered, Kind: Fetched})
	}
}
