package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/commitlog"
	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/metadata"
	"odradek/broker/txn"
	"odradek/broker/txn/enlist"
)

// The TxnOffsetCommit versions that change its semantics.
const (
	versionCommitAbortable = 4 // supports TRANSACTION_ABORTABLE
	versionCommitAdds      = 5 // adds the group to the transaction (KIP-890)
	versionCommitByID      = 6 // identifies topics by ID (KIP-1319)
)

// TxnOffsetCommit, key 28, versions 0 to 6, commits offsets as part of a transaction. The group
// coordinator first verifies that the group is part of the transaction or, for transaction version
// 2, adds it.
//
//	v2  the leader epoch of the offset
//	v3  the committing member (KIP-447)
//	v4  TRANSACTION_ABORTABLE
//	v5  transaction version 2 (KIP-890)
//	v6  topic IDs, GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH (KIP-1319)
func (h *Handler) txnOffsetCommit(ctx context.Context, c call, req *kmsg.TxnOffsetCommitRequest) {
	reject := func(err *kerr.Error) { c.reply(group.TxnCommitResponse(req, err)) }
	if !h.authorizeTransactionalID(c, OpWrite, req.TransactionalID) {
		reject(kerr.TransactionalIDAuthorizationFailed)
		return
	}
	if err := h.checkGroupWrite(c, req.Group); err != nil {
		reject(err)
		return
	}
	known := *req
	var rejected []kmsg.TxnOffsetCommitResponseTopic
	known.Topics, rejected = txnOffsetCommitTopics.separate(h, c, c.Version >= versionCommitByID, req.Topics)
	to := completer[*kmsg.TxnOffsetCommitResponse]{
		responder[*kmsg.TxnOffsetCommitResponse]{c, func(err *kerr.Error) *kmsg.TxnOffsetCommitResponse { return group.TxnCommitResponse(&known, err) }},
		func(resp *kmsg.TxnOffsetCommitResponse) {
			resp.Topics = txnOffsetCommitTopics.join(rejected, resp.Topics)
		},
	}
	if len(known.Topics) == 0 {
		to.Answer(kmsg.NewPtrTxnOffsetCommitResponse())
		return
	}
	if req.Group == "" {
		to.Refuse(kerr.InvalidGroupID)
		return
	}
	producer, err := h.enlistGroup(ctx, c, req)
	if err != nil {
		to.Refuse(err)
		return
	}
	h.Groups.Do(req.Group, to, func(m *group.Machine, now time.Time) coord.Effects {
		if !h.admitToGroup(to.call, to.Refuse, m, req.Group, newTxnOffsets(m, &known)) {
			return coord.Effects{}
		}
		return m.CommitInTransaction(to, &known, producer, now)
	})
}

// enlistGroup ensures that the group's partition of the offsets topic is part of the producer's
// transaction. If necessary, it asks the transaction coordinator to verify that or, from version 5,
// to add the partition.
func (h *Handler) enlistGroup(ctx context.Context, c call, req *kmsg.TxnOffsetCommitRequest) (coord.Producer, *kerr.Error) {
	producer := coord.Producer{ID: req.ProducerID, Epoch: req.ProducerEpoch}
	adds := c.Version >= versionCommitAdds
	for round := range verifyRoundsMax {
		index, guard, needed, err := h.Groups.BeginVerification(req.Group, req.ProducerID, req.ProducerEpoch)
		if err != nil {
			return producer, err.(*kerr.Error)
		}
		verified := !needed || guard == producer.Guard || guard == commitlog.Unverified && !adds
		// Even if the log needs no verification, only the transaction coordinator knows whether the
		// producer ID belongs to the authorized transactional ID.
		checksOwner := verified && round == 0 && h.ACLs != nil
		if verified && !checksOwner {
			break
		}
		producer.Guard = guard
		errs := h.callTxnCoordinator(ctx, enlist.Request{
			Claim:  txn.Claim{TransactionalID: req.TransactionalID, ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch},
			Verify: !adds || checksOwner, Partitions: []txn.Partition{{Topic: GroupTopic, Index: index}},
		})
		// TRANSACTION_ABORTABLE means that the owner is right, but has not added the partition.
		if errs[0] != nil && (!checksOwner || errs[0] != kerr.TransactionAbortable) {
			return producer, toCoordinatorError(verificationError(errs[0], c.Version >= versionCommitAbortable, adds))
		}
	}
	return producer, nil
}

// toCoordinatorError maps a partition error to the equivalent coordinator error.
func toCoordinatorError(err *kerr.Error) *kerr.Error {
	switch err {
	case kerr.NotEnoughReplicas, kerr.UnknownTopicOrPartition:
		return kerr.CoordinatorNotAvailable
	}
	return err
}

var txnOffsetCommitTopics = offsetTopics[kmsg.TxnOffsetCommitRequestTopic, kmsg.TxnOffsetCommitRequestTopicPartition, kmsg.TxnOffsetCommitResponseTopic, kmsg.TxnOffsetCommitResponseTopicPartition]{
	requestFields: func(t *kmsg.TxnOffsetCommitRequestTopic) (*metadata.UUID, *string, *[]kmsg.TxnOffsetCommitRequestTopicPartition) {
		return (*metadata.UUID)(&t.TopicID), &t.Topic, &t.Partitions
	},
	index: func(p *kmsg.TxnOffsetCommitRequestTopicPartition) int32 { return p.Partition },
	newResponse: func(id metadata.UUID, name string) kmsg.TxnOffsetCommitResponseTopic {
		return kmsg.TxnOffsetCommitResponseTopic{TopicID: id, Topic: name}
	},
	responseFields: func(t *kmsg.TxnOffsetCommitResponseTopic) (metadata.UUID, string, *[]kmsg.TxnOffsetCommitResponseTopicPartition) {
		return t.TopicID, t.Topic, &t.Partitions
	},
	failedPartition: func(partition int32, code int16) kmsg.TxnOffsetCommitResponseTopicPartition {
		return kmsg.TxnOffsetCommitResponseTopicPartition{Partition: partition, ErrorCode: code}
	},
}
