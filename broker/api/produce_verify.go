package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/broker/txn"
	"odradek/broker/txn/enlist"
)

// The Produce versions that change transaction semantics.
const (
	versionProduceAbortable = 11 // supports TRANSACTION_ABORTABLE
	versionProduceAdds      = 12 // adds the partition to the transaction (KIP-890)
)

// verifyRoundsMax limits how often one request asks the transaction coordinator to verify its
// partitions. Verification must be repeated if the previous transaction's marker reaches a
// partition in the meantime, because that invalidates the partition's commitlog.Guard.
const verifyRoundsMax = 4

// unverifiedPart describes a transactional batch whose partition may not be part of the transaction
// yet, because the batch may be the transaction's first in that partition.
type unverifiedPart struct {
	at        int // position in the request
	partition Partition
	name      txn.Partition
	producer  producerKey
	sequence  int32
}

// sequenceExpecter is a Partition that keeps a producer's batches in order while its transaction is
// being verified. The partitions of [Replicas] implement it.
type sequenceExpecter interface {
	ExpectSequence(producerID int64, epoch int16, sequence int32)
}

// producerKey is a producer ID and epoch.
type producerKey struct {
	id    int64
	epoch int16
}

// verify ensures that each partition is part of the transaction before its records are appended. It
// contacts the coordinator for the partitions that have no records of the transaction yet. This
// blocks the connection, because the producer's next request must be appended after this one.
func (p *pendingProduce) verify(ctx context.Context, img *metadata.Image) {
	p.verifications = make([]verification, len(p.results))
	parts := p.transactional(img)
	for range verifyRoundsMax {
		if parts = p.acquireGuards(parts); len(parts) == 0 {
			return
		}
		p.verifyParts(ctx, parts)
	}
}

// transactional returns the request's transactional batches. It omits those for partitions that the
// client may not write to or that this node does not host.
func (p *pendingProduce) transactional(img *metadata.Image) (parts []unverifiedPart) {
	at := -1
	for t := range p.req.Topics {
		topic, err := p.h.topicFor(p.call, OpWrite, img, p.call.Version >= 13, p.req.Topics[t].TopicID, p.req.Topics[t].Topic)
		for i := range p.req.Topics[t].Partitions {
			at++
			requested := &p.req.Topics[t].Partitions[i]
			batch, _, splitErr := record.Split(requested.Records)
			if err != nil || splitErr != nil || !batch.IsTransactional() {
				continue // nothing to verify, or collectParts rejects the partition later
			}
			if partition, err := p.h.partitionOf(topic, requested.Partition); err == nil {
				parts = append(parts, unverifiedPart{
					at, partition, txn.Partition{Topic: topic.Name, Index: requested.Partition},
					producerKey{batch.ProducerID(), batch.ProducerEpoch()}, batch.BaseSequence(),
				})
			}
		}
	}
	return parts
}

// acquireGuards obtains a commitlog.Guard for each partition that needs verification. The log
// accepts the first batch of a transaction only with that guard. acquireGuards returns the parts
// that got a new guard, which the transaction coordinator must now verify.
func (p *pendingProduce) acquireGuards(parts []unverifiedPart) (open []unverifiedPart) {
	for _, part := range parts {
		v := &p.verifications[part.at]
		guard, needed, err := part.partition.BeginVerification(part.producer.id, part.producer.epoch)
		if ordered, ok := part.partition.(sequenceExpecter); ok && needed {
			ordered.ExpectSequence(part.producer.id, part.producer.epoch, part.sequence)
		}
		if v.err != nil || err != nil || !needed || guard == v.guard || guard == commitlog.Unverified && p.call.Version < versionProduceAdds {
			continue
		}
		v.guard = guard
		open = append(open, part)
	}
	return open
}

// verifyParts asks the transaction coordinator to verify or add the partitions of parts, and
// records the results. A transactional ID has one producer, so the batches of any producer other
// than the first are rejected.
func (p *pendingProduce) verifyParts(ctx context.Context, parts []unverifiedPart) {
	producer := parts[0].producer
	r := enlist.Request{
		Claim:  txn.Claim{TransactionalID: *p.req.TransactionID, ProducerID: producer.id, ProducerEpoch: producer.epoch},
		Verify: p.call.Version < versionProduceAdds,
	}
	var same []unverifiedPart
	for _, part := range parts {
		if part.producer == producer {
			same, r.Partitions = append(same, part), append(r.Partitions, part.name)
		} else {
			p.verifications[part.at].err = kerr.InvalidProducerIDMapping
		}
	}
	for i, err := range p.h.callTxnCoordinator(ctx, r) {
		p.verifications[same[i].at].err = verificationError(err, p.call.Version >= versionProduceAbortable, p.call.Version >= versionProduceAdds)
	}
}

// callTxnCoordinator sends r to the transaction coordinator. Without a transactional ID there is no
// coordinator, and every partition gets INVALID_REQUEST.
func (h *Handler) callTxnCoordinator(ctx context.Context, r enlist.Request) []*kerr.Error {
	if r.TransactionalID != "" {
		return h.Enlist.Ask(ctx, r)
	}
	all := make([]*kerr.Error, len(r.Partitions))
	for i := range all {
		all[i] = kerr.InvalidRequest
	}
	return all
}
