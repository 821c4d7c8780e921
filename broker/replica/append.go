package replica

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/env/buggify"
	"odradek/broker/record"
)

// AppendResult is the result of an append.
type AppendResult struct {
	commitlog.AppendInfo
	// Err is nil or a *kerr.Error.
	Err error
	// InvalidRecords identifies the offending records if Err is kerr.InvalidRecord and only some
	// records were invalid.
	InvalidRecords *commitlog.InvalidRecordsError
	// Reason explains the error where the code alone is not enough.
	Reason string
	// CurrentLeaderID and CurrentLeaderEpoch identify the leader as far as this node knows, or are
	// -1. They redirect a client that contacted the wrong node (KIP-951).
	CurrentLeaderID    int32
	CurrentLeaderEpoch int32
}

// AppendRequest is a leader's append of one request's batches.
type AppendRequest struct {
	// Batches are modified in place; see commitlog.Log.Append.
	Batches []byte
	Origin  commitlog.Origin
	// Acks is 0, 1 or -1. Every origin but a client uses -1.
	Acks int16
	// Guard is the token that BeginVerification returned, for the first batch of a transaction.
	Guard commitlog.Guard
	// LeaderEpoch, unless it is nil, is the epoch in which this node must still lead. It is for
	// coordinators, whose records depend on the log's contents at the start of that epoch. In a
	// different epoch, another node may have written in between, so the result is
	// NOT_LEADER_OR_FOLLOWER.
	LeaderEpoch *int32
	// Source is required for commitlog.OriginMirror.
	Source MirrorSource
	// Done is called exactly once, from any goroutine and without a lock held, and must not block.
	// For errors and acks=0, it is called before Append returns. So it is for acks=1, unless
	// flush.messages requires every message to be flushed, or the node lacks its lease
	// (unconfirmed.go). Otherwise it is called when the records are as durable as requested or the
	// append has failed. For acks=-1, the calls are in offset order.
	Done func(AppendResult)
	// Pending is set by Append. Its Expire method ends the wait early.
	Pending interface{ Expire() }
}

// Append appends the requests in order, as the partition's leader. Several requests of producers
// share one disk write unless one of them is rejected. Their results may then be delivered after
// Append has returned, regardless of acks.
func (p *Partition) Append(requests []AppendRequest) {
	if len(requests) > 1 && p.appendTogether(requests) {
		return
	}
	for i := range requests {
		r := &requests[i]
		admitted, ok := p.admit(r)
		r.Pending = p.runAppend(r.Done, func(a *PendingAppend) (*kerr.Error, bool) {
			if !ok && p.leadsOnline() {
				admitted = p.log.Admit(r.Batches, r.Origin)
			}
			return p.append(a, r, admitted)
		})
	}
}

// admit validates a request's batches with commitlog.Log.Admit, without holding p.mu. ok is false
// if the replica is not an online leader.
func (p *Partition) admit(r *AppendRequest) (a commitlog.Admitted, ok bool) {
	p.mu.Lock()
	log, ok := p.log, p.leadsOnline()
	p.mu.Unlock()
	if ok {
		a = log.Admit(r.Batches, r.Origin)
	}
	return a, ok
}

// leadsOnline reports whether the replica is the leader and has a usable log. p.mu is held.
func (p *Partition) leadsOnline() bool { return p.checkOnline() == nil && p.lead != nil }

// runAppend calls f with p.mu held. Unless f has queued the append, it then calls done with the
// result.
func (p *Partition) runAppend(done func(AppendResult), f func(a *PendingAppend) (kafkaErr *kerr.Error, waiting bool)) *PendingAppend {
	a := &PendingAppend{partition: p, done: done}
	var waiting bool
	consistent := p.update(func() {
		var err *kerr.Error
		if err, waiting = f(a); !waiting {
			p.setResult(a, err)
		}
	})
	if !consistent && !waiting {
		a.result.Err = kerr.KafkaStorageError
	}
	if !waiting {
		done(a.result)
	}
	return a
}

// append implements Append for one request, with p.mu held. waiting reports that the append was
// queued and completes later.
func (p *Partition) append(a *PendingAppend, r *AppendRequest, admitted commitlog.Admitted) (kafkaErr *kerr.Error, waiting bool) {
	switch isMirror := p.lead != nil && p.settings.Mirror; {
	case r.LeaderEpoch != nil:
		if kafkaErr := p.checkOnline(); kafkaErr != nil {
			return kafkaErr, false
		}
		if p.lead == nil || p.lead.epoch != *r.LeaderEpoch {
			return kerr.NotLeaderForPartition, false
		}
	case r.Origin == commitlog.OriginMirror:
		return p.appendMirrored(a, r, admitted)
	case isMirror && r.Origin == commitlog.OriginClient:
		a.result.Reason = "The topic is a mirror (mirror.source) and does not accept records from producers."
		return kerr.PolicyViolation, false
	case isMirror && !p.log.InTransaction(record.Batch(r.Batches).ProducerID()):
		// The marker would end nothing, and would make the log diverge from its source.
		return nil, false
	}
	return p.write(a, r, admitted)
}

// write writes a request that the partition accepts from its origin to the log. p.mu is held.
func (p *Partition) write(a *PendingAppend, r *AppendRequest, admitted commitlog.Admitted) (kafkaErr *kerr.Error, waiting bool) {
	if kafkaErr := p.checkAppend(r.Acks); kafkaErr != nil {
		if kafkaErr != kerr.NotLeaderForPartition {
			p.traffic.CountAppend(true)
		}
		return kafkaErr, false
	}
	var info commitlog.AppendInfo
	err := p.dataDir.checkSpaceFor(p.topic)
	if err == nil {
		info, err = p.log.Append(admitted, p.lead.epoch, r.Guard)
	}
	p.dataDir.recordWrite(err)
	if err != nil {
		p.traffic.CountAppend(true)
		return p.appendError(a, err), false
	}
	p.countReceived(r.Batches, info)
	return nil, p.afterAppend(a, r.Acks, info)
}

// countReceived adds appended batches to the traffic metrics.
func (p *Partition) countReceived(batches []byte, info commitlog.AppendInfo) {
	p.traffic.CountAppend(false)
	if !info.Duplicate {
		p.traffic.Received(len(batches), info.LastOffset-info.FirstOffset+1)
	}
}

// checkAppend returns the reason why no records can be appended now, or nil. p.mu is held.
func (p *Partition) checkAppend(acks int16) *kerr.Error {
	if kafkaErr := p.checkOnline(); kafkaErr != nil {
		return kafkaErr
	}
	if p.lead == nil || p.tiering.leader != nil && p.tiering.leader.Adopting() {
		return kerr.NotLeaderForPartition
	}
	if acks == 1 && p.manager.isStopping() && p.isHeldUpBy(cutOff{p.lead.replicas, handoverWait}) {
		return kerr.NotEnoughReplicas // It would be stored without an acknowledgement, and then retried.
	}
	if acks == -1 && (p.lead.underMinISR() || buggify.Fires(buggify.RefuseAppend) || p.isStuck()) {
		return kerr.NotEnoughReplicas
	}
	return nil
}

// appendError returns the Kafka error for batches that the log rejected with err. p.mu is held.
func (p *Partition) appendError(a *PendingAppend, err error) *kerr.Error {
	a.result.InvalidRecords, _ = errors.AsType[*commitlog.InvalidRecordsError](err)
	if errors.Is(err, record.ErrInvalid) || errors.Is(err, record.ErrTooLarge) || errors.Is(err, commitlog.ErrOvertakes) {
		a.result.Reason = err.Error()
	}
	kafkaErr, fatal := toKafkaError(err)
	if fatal {
		p.fail(err)
	} else {
		p.resignOnDiskError(p.log, kafkaErr, err)
	}
	if kafkaErr == kerr.OutOfOrderSequenceNumber && !p.manager.cfg.Controller.InSession() {
		// This node is cut off from the controller, so the missing batches may be on a new leader
		// that it doesn't know about. OUT_OF_ORDER_SEQUENCE_NUMBER would make the producer consider
		// them lost and bump its epoch, and its retries would then be appended as duplicates.
		kafkaErr = kerr.LeaderNotAvailable
	}
	return kafkaErr
}

// injectedFailureDelay is the delay before the simulator's ForsakeAppend fault fails the waiting
// appends. It is long enough for some of them to be committed first.
const injectedFailureDelay = time.Millisecond

// afterAppend updates the partition for batches that are now in the log. waiting reports that the
// append was queued and completes later. p.mu is held.
func (p *Partition) afterAppend(a *PendingAppend, acks int16, info commitlog.AppendInfo) (waiting bool) {
	a.result.AppendInfo, a.acks = info, acks
	if p.tier.Active {
		a.result.LogStartOffset = p.logStart()
	}
	a.required = info.LastOffset + 1
	if acks == -1 {
		p.uncommitted.add(a)
		waiting = true
	}
	if !info.Duplicate {
		p.onLogGrowth()
	}
	if waiting {
		p.uncommitted.release(p.highWatermark, p.succeed)
		if buggify.Fires(buggify.ForsakeAppend) {
			time.AfterFunc(injectedFailureDelay, func() { a.abandon(kerr.NotEnoughReplicasAfterAppend) })
		}
		return true
	}
	if acks == 1 && p.settings.durable() && p.log.SyncedOffset() < a.required {
		p.unsynced.add(a)
		return true
	}
	return acks == 1 && p.awaitConfirmation(a)
}

// onLogGrowth wakes readers, schedules syncing and the lag check, and advances the high watermark
// after the leader has appended. p.mu is held.
func (p *Partition) onLogGrowth() {
	p.readers.wake()
	p.syncer.schedule()
	p.watchLag()
	p.advanceHighWatermark(time.Now())
}
