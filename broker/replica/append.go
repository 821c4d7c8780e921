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

// Append appends batches as the partition's leader. It writes the offsets and the leader epoch into
// batches in place.
//
// done is called exactly once, from any goroutine and without a lock held, and must not block. For
// errors and acks=0, it is called before Append returns. So it is for acks=1, unless flush.messages
// requires every message to be flushed, or the node lacks its lease (unconfirmed.go). Otherwise
// it is called when the records are as durable as requested or the append has failed. For acks=-1,
// the calls are in offset order.
//
// [PendingAppend.Expire] ends the wait early.
func (p *Partition) Append(batches []byte, acks int16, done func(AppendResult)) *PendingAppend {
	return p.AppendVerified(batches, acks, 0, done)
}

// AppendVerified is like Append for transactional batches. The first batch of a transaction
// requires guard, the token that BeginVerification returned.
func (p *Partition) AppendVerified(batches []byte, acks int16, guard commitlog.Guard, done func(AppendResult)) *PendingAppend {
	admitted, ok := p.validate(batches)
	return p.runAppend(done, func(a *PendingAppend) (*kerr.Error, bool) {
		if p.lead != nil && p.settings.Mirror {
			a.result.Reason = "The topic is a mirror (mirror.source) and does not accept records from producers."
			return kerr.PolicyViolation, false
		}
		return p.append(a, batches, acks, func(l *commitlog.Log, batches []byte, epoch int32) (commitlog.AppendInfo, error) {
			if !ok {
				return l.AppendVerified(batches, epoch, guard)
			}
			return l.AppendAdmitted(admitted, epoch, guard)
		})
	})
}

// validate validates a producer's batches with commitlog.Log.Admit, without holding p.mu. ok is
// false if the replica is not an online leader. The caller can still try the append, which then
// returns the error.
func (p *Partition) validate(batches []byte) (a commitlog.Admitted, ok bool) {
	p.mu.Lock()
	log := p.log
	ok = p.checkOnline() == nil && p.lead != nil
	p.mu.Unlock()
	if ok {
		a = log.Admit(batches)
	}
	return a, ok
}

// AppendMarker is like Append with acks=-1 for a control batch that ends a transaction. bumped
// means that the marker's producer epoch is one higher than its transaction's; see
// commitlog.Log.AppendMarker.
//
// A mirror appends a marker only if its log has an open transaction of that producer. Any other
// marker would end nothing, and would make the log diverge from its source.
func (p *Partition) AppendMarker(batch []byte, bumped bool, done func(AppendResult)) *PendingAppend {
	return p.runAppend(done, func(a *PendingAppend) (*kerr.Error, bool) {
		if p.lead != nil && p.settings.Mirror && !p.log.InTransaction(record.Batch(batch).ProducerID()) {
			return nil, false
		}
		return p.append(a, batch, -1, asMarker(bumped))
	})
}

// appendFunc appends batches to a log. There is one for each kind of writer.
type appendFunc func(l *commitlog.Log, batches []byte, leaderEpoch int32) (commitlog.AppendInfo, error)

func asCoordinator(guard commitlog.Guard) appendFunc {
	return func(l *commitlog.Log, batches []byte, epoch int32) (commitlog.AppendInfo, error) {
		return l.AppendCoordinator(batches, epoch, guard)
	}
}

func asMarker(bumped bool) appendFunc {
	return func(l *commitlog.Log, batch []byte, epoch int32) (commitlog.AppendInfo, error) {
		return l.AppendMarker(batch, epoch, bumped)
	}
}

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

// append implements Append with p.mu held. waiting reports that the append was queued and completes
// later.
func (p *Partition) append(a *PendingAppend, batches []byte, acks int16, write appendFunc) (kafkaErr *kerr.Error, waiting bool) {
	if kafkaErr := p.checkAppend(acks); kafkaErr != nil {
		if kafkaErr != kerr.NotLeaderForPartition {
			p.traffic.CountAppend(true)
		}
		return kafkaErr, false
	}
	var info commitlog.AppendInfo
	err := p.dataDir.checkSpaceFor(p.topic)
	if err == nil {
		info, err = write(p.log, batches, p.lead.epoch)
	}
	p.dataDir.recordWrite(err)
	if err != nil {
		p.traffic.CountAppend(true)
		return p.appendError(a, err), false
	}
	p.countReceived(batches, info)
	return nil, p.afterAppend(a, acks, info)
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
	if acks == -1 && (p.lead.underMinISR() || buggify.Fires(buggify.RefuseAppend)) {
		return kerr.NotEnoughReplicas
	}
	if acks != 0 && p.isStuck() {
		return kerr.NotEnoughReplicas
	}
	return nil
}

// appendError returns the Kafka error for batches that the log rejected with err. p.mu is held.
func (p *Partition) appendError(a *PendingAppend, err error) *kerr.Error {
	a.result.InvalidRecords, _ = errors.AsType[*commitlog.InvalidRecordsError](err)
	if errors.Is(err, record.ErrInvalid) || errors.Is(err, record.ErrTooLarge) {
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
