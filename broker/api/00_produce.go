package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
	"odradek/broker/record"
	"odradek/broker/replica"
)

// Produce, key 0, versions 3 to 13 (advertised from 0).
//
// With acks=0 there is no response, and an error closes the connection, because the producer has no
// other way to learn of it. With acks=1 the response is sent once the leader has the records, unless
// it may have been replaced. Then, and with acks=-1, it is sent once every in-sync replica has them,
// or after timeout_ms with REQUEST_TIMED_OUT, in which case the records may still be committed later.
//
// Further produce requests that have already arrived on the connection are handled in the same
// call, so that small batches for one partition share a write. For a busy producer, the server waits
// for them (server.Call.Following). Requests from a mirror take a separate path: see routeProduce.
// During an undo, a request may wait: see produce_hold.go.
//
//	v8   per-record errors, such as a missing key in a compacted topic (KIP-467)
//	v10  NOT_LEADER_OR_FOLLOWER includes the current leader and its address (KIP-951)
//	v11  TRANSACTION_ABORTABLE if the partition is not part of the transaction (KIP-890)
//	v12  the request adds the partition to the transaction
//	v13  topic IDs (KIP-516)
func (h *Handler) produce(ctx context.Context, c call, req *kmsg.ProduceRequest) {
	var few [1]*pendingProduce
	requests, parts := few[:0], []producedPart(nil)
	for {
		img := h.Controller.Image()
		held, closes := h.checkHolds(ctx, c, req, img)
		if held != "" && !closes {
			h.startAppends(requests, parts)
			requests, parts = nil, nil
			h.awaitRelease(ctx, c, req, held)
			img, closes = h.Controller.Image(), req.Acks != 0
		}
		if closes {
			c.Disconnect(errHeld)
			break
		}
		p := newPendingProduce(h, c, req)
		if err := h.checkProduce(c, req); err != nil {
			p.rejectAll(err)
		} else {
			parts = p.collectParts(ctx, img, parts)
			requests = append(requests, p)
		}
		if c.meter != nil || req.TransactionID != nil || len(parts) >= coalescedPartsMax {
			// Stop batching requests together. A request that counts against a quota must be
			// measured on its own.
			break
		}
		next := c.Following()
		if next == nil {
			break
		}
		c, req = h.callOf(next), next.Request.(*kmsg.ProduceRequest)
	}
	h.startAppends(requests, parts)
}

// startAppends appends the parts that were collected from the requests.
func (h *Handler) startAppends(requests []*pendingProduce, parts []producedPart) {
	h.appends.run(len(parts), func() { appendAll(parts, len(requests) > 1) })
	for _, p := range requests {
		p.allStarted()
	}
}

// collectParts validates each partition of the request and appends the data of the valid ones to
// parts. For an invalid partition, it records the error as that partition's result.
func (p *pendingProduce) collectParts(ctx context.Context, img *metadata.Image, parts []producedPart) []producedPart {
	c, req := p.call, p.req
	if req.TransactionID != nil {
		p.verify(ctx, img)
	}
	parts = slices.Grow(parts, len(p.results))
	for t := range req.Topics {
		topic, topicErr := p.h.topicFor(c, OpWrite, img, c.Version >= 13, req.Topics[t].TopicID, req.Topics[t].Topic)
		if topicErr == nil && isInternal(topic.Name) {
			// Only coordinators may write to internal topics, because their state machines must see
			// every record.
			topicErr = kerr.InvalidTopicException
		}
		if topicErr == nil && kept.IsDisplaced(img, topic) {
			topicErr = kerr.InvalidTopicException
			if c.Version >= 13 {
				topicErr = kerr.UnknownTopicID // the producer looks up the name again
			}
		}
		name := p.nameOf(img, &req.Topics[t], topic)
		held := topicErr == nil && isHeld(img, c, topic.Name)
		for i := range req.Topics[t].Partitions {
			data := &req.Topics[t].Partitions[i]
			part := producedPart{request: p, at: p.next, records: data.Records}
			p.next++
			if name != "" {
				part.sequences = replica.SequencesOf(name, data.Partition, data.Records)
			}
			var err error
			if part.partition, err = p.checkPartition(data, topic, topicErr); err != nil {
				part.done(failedAppend(err))
				continue
			}
			if held {
				result := failedAppend(kerr.NotEnoughReplicas) // All clients retry this error.
				result.Reason = "odradek undo holds this topic's producers until it has appended the earlier records."
				part.done(result)
				continue
			}
			if p.h.Schemas != nil {
				if rejection := p.h.checkSchemas(ctx, img, topic.Name, data.Records); rejection != nil {
					part.done(*rejection)
					continue
				}
			}
			if err := p.h.admitProducer(c, part.partition, data.Records); err != nil {
				// All clients retry this error. librdkafka discards records after THROTTLING_QUOTA_EXCEEDED.
				result := failedAppend(kerr.NotEnoughReplicas)
				result.Reason = err.Error()
				part.done(result)
				continue
			}
			parts = append(parts, part)
		}
	}
	return parts
}

// nameOf returns the name by which the producer knows a topic of its request, or "". topic is nil if it
// does not exist. The producer still uses the former name of a topic that was deleted or displaced.
func (p *pendingProduce) nameOf(img *metadata.Image, requested *kmsg.ProduceRequestTopic, topic *metadata.Topic) string {
	if p.call.Version < 13 {
		return requested.Topic
	}
	if topic != nil && !kept.IsDisplaced(img, topic) {
		return topic.Name
	}
	former := kept.Find(img, requested.TopicID)
	if name := cmp.Or(former.DisplacedFrom(), former.Name()); name != "" && p.h.authorize(p.call, OpWrite, ResourceTopic, name, acl.Told) {
		return name
	}
	return ""
}

// checkProduce returns the error that rejects the whole request, if any.
func (h *Handler) checkProduce(c call, req *kmsg.ProduceRequest) error {
	transactional, err := anyTransactional(req)
	switch {
	case err != nil:
		return err
	case transactional && (req.TransactionID == nil || !h.authorizeTransactionalID(c, OpWrite, *req.TransactionID)):
		return kerr.TransactionalIDAuthorizationFailed
	}
	return nil
}

// anyTransactional reports whether the request contains transactional records. It runs before all
// other checks: data that does not start with a batch header fails the whole request, regardless of
// any other errors.
func anyTransactional(req *kmsg.ProduceRequest) (bool, error) {
	for t := range req.Topics {
		for i := range req.Topics[t].Partitions {
			records := req.Topics[t].Partitions[i].Records
			if err := record.CheckBeginning(records); err != nil {
				return false, fmt.Errorf("%w: %w", kerr.CorruptMessage, err)
			}
			if batch, _, err := record.Split(records); err == nil && batch.IsTransactional() {
				return true, nil
			}
		}
	}
	return false, nil
}

// checkPartition validates one partition of the request and returns the replica to append to.
// topicErr is the error from resolving and authorizing the topic, if any.
func (p *pendingProduce) checkPartition(part *kmsg.ProduceRequestTopicPartition, topic *metadata.Topic, topicErr error) (partition Partition, err error) {
	err = topicErr
	if err == nil && topic.Partition(part.Partition) == nil {
		err = kerr.UnknownTopicOrPartition
	}
	var batch record.Batch
	if err == nil {
		batch, err = checkRecords(part.Records, p.call.Version)
	}
	if err == nil && (p.req.Acks < -1 || p.req.Acks > 1) {
		err = kerr.InvalidRequiredAcks
	}
	if err == nil {
		partition, err = p.h.partitionOf(topic, part.Partition)
	}
	if err == nil && (batch.IsControl() || batch.NumRecords() == 0 || batch.BaseOffset() != 0) {
		err = kerr.InvalidRecord
	}
	return partition, err
}

func failedAppend(err error) replica.AppendResult {
	result := replica.AppendResult{Err: err, CurrentLeaderID: metadata.NoLeader, CurrentLeaderEpoch: -1}
	return result
}

// versionZstd is the first Produce version that allows zstd compression (KIP-110).
const versionZstd = 7

// checkRecords enforces Kafka's requirements for a partition's data in a produce request: exactly
// one batch, with magic 2 and a codec that the request version supports. The partition leader
// validates the rest of the batch.
func checkRecords(records []byte, version int16) (record.Batch, error) {
	batch, rest, err := record.Split(records)
	switch {
	case errors.Is(err, record.ErrTruncated), errors.Is(err, record.ErrUnsupportedMagic):
		return batch, kerr.InvalidRecord
	case err != nil:
		return batch, fmt.Errorf("%w: %w", kerr.CorruptMessage, err)
	case len(rest) > 0:
		return batch, kerr.InvalidRecord
	case batch.Codec() == record.Zstd && version < versionZstd:
		return batch, kerr.UnsupportedCompressionType
	}
	return batch, nil
}

// startTimeout starts the timer that expires the pending appends after timeout_ms.
func (p *pendingProduce) startTimeout() {
	timeout := time.Duration(max(p.req.TimeoutMillis, 0)) * time.Millisecond
	p.timer = time.AfterFunc(timeout, func() {
		for _, each := range p.pending {
			each.Expire()
		}
	})
}

// errProduceFailed is the reason for closing a connection after a failed produce with acks=0.
var errProduceFailed = errors.New("produce with acks=0 failed")

func produceFailure(topic string, partition int32, code int16) error {
	return fmt.Errorf("%w: %s-%d: %w", errProduceFailed, topic, partition, kerr.ErrorForCode(code))
}
