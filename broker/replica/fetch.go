package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/env/buggify"
	"odradek/broker/env/sometimes"
	"odradek/broker/metadata"
	"odradek/broker/metrics"
	"odradek/broker/record"
	"odradek/broker/tier"
	"odradek/broker/wire"
)

// FetchRequest requests records of a partition.
type FetchRequest struct {
	Offset int64
	// CurrentLeaderEpoch is the leader epoch that the reader knows, or -1 if it sent none.
	CurrentLeaderEpoch int32
	// LastFetchedEpoch is the leader epoch of the record before Offset in the reader's log, or -1
	// if it sent none.
	LastFetchedEpoch int32
	// LogStartOffset is the follower's log start offset. It is -1 for consumers.
	LogStartOffset int64
	// MaxBytes limits the size of the records. AtLeastOne allows the first batch to exceed it.
	MaxBytes   int
	AtLeastOne bool
	Isolation  Isolation
	// ReplicaID is the follower's node ID, or -1 for a consumer. ReplicaEpoch is the follower's
	// broker epoch, or -1 if it sent none.
	ReplicaID    int32
	ReplicaEpoch int64
	// Again marks a repeated read for the same request, after a wait. It does not update the
	// follower's progress, because the follower may have fetched further on another connection
	// since.
	Again bool
	// Rack is the consumer's rack, or empty if it sent none.
	Rack string
	// AllowFollower lets a consumer read from a follower (KIP-392). It is set for Fetch version 11
	// and later.
	AllowFollower bool
	// OmitEmpty omits the batches that compaction has emptied, except at the end of the log.
	OmitEmpty bool
	// Repair marks the fetch of a replica that repairs its own log. Only Offset and MaxBytes apply,
	// and CurrentLeaderEpoch if it is positive.
	Repair bool
	// ReplacedLog names the log that a repair fetch reads, if that is not the current one.
	ReplacedLog string
	// Subscription, if set, is registered with the partition ("parked") when there is nothing to
	// read. The fetch session can then skip the partition until it changes; see FetchResult.Parked.
	Subscription *Subscription
	// NotifyHighWatermark makes a parked Subscription wake the waiting request even if only the
	// high watermark has moved.
	NotifyHighWatermark bool
	// AllowPrefetch lets a follower's fetch of old records return FetchResult.Prefetch instead.
	AllowPrefetch bool

	verified bool // the records have just been verified
}

// FetchResult is the result of a Fetch. Offsets are -1 if there is an error.
type FetchResult struct {
	// Slice holds the records, or is nil if there are none. The receiver must release it.
	Slice wire.Slice
	// Tiered reports that the records come from the object store.
	Tiered bool
	// StartMayLag reports that a follower may keep the records before LogStartOffset for any time,
	// because it must first confirm that the object store has them.
	StartMayLag bool
	// Download is set if there are no records because they are being downloaded from the object
	// store. The reader repeats the fetch when that has finished; a Watch does not wait for it.
	Download *tier.Pending
	// Prefetch is like Download, for records that are being read from the disk. It is done when the
	// read has finished.
	Prefetch context.Context
	// NextOffset is the offset after the last record in Slice. It is valid only if Slice is set.
	NextOffset       int64
	HighWatermark    int64
	LastStableOffset int64
	LogStartOffset   int64
	// AbortedTxns lists the aborted transactions with records in Slice, ordered by first offset. It
	// is set only for read_committed.
	AbortedTxns []commitlog.AbortedTxn
	// DivergingEpoch is set if the reader's log is not a prefix of this one. The logs can agree at
	// most up to the end of that epoch (KIP-595).
	DivergingEpoch *wire.EpochEndOffset
	// PreferredReadReplica is the replica to which the consumer is redirected instead of receiving
	// records (KIP-392), or -1.
	PreferredReadReplica int32
	// Traffic is the counter to which the caller adds Slice if it is sent.
	Traffic *metrics.TopicTraffic
	// Throttled reports that records are being withheld from the follower because of a replication
	// quota.
	Throttled bool
	// Parked reports that the request's Subscription was parked. The caller need not fetch this
	// partition again until Subscriber.TakeMarked returns the subscription.
	Parked bool
	// Err is nil or a *kerr.Error.
	Err error
	// CurrentLeaderID and CurrentLeaderEpoch are set for errors that indicate stale metadata, and
	// are -1 otherwise.
	CurrentLeaderID    int32
	CurrentLeaderEpoch int32
	// PurgedOffset is set for a follower that reads below it: see wire.PurgedOffsetOf.
	PurgedOffset int64
	// ReplacedLogs is set for a repair fetch: see wire.ReplacedLogsOf.
	ReplacedLogs string
}

func (r *FetchRequest) fromFollower() bool { return r.ReplicaID >= 0 }

// Fetch reads records. A follower's fetch also reports its log end offset to the leader. Fetch must
// therefore be called for every partition of a follower's request, including those that an
// incremental request omits, unless the partition's Subscription is parked. Otherwise the follower
// is removed from the ISR.
//
// A follower that reads while the leader steps down and truncates may receive batches of the next
// epoch. It rejects them by their leader epoch; see follower.go.
func (p *Partition) Fetch(req FetchRequest) FetchResult {
	if req.Repair && req.CurrentLeaderEpoch > 0 {
		return p.serveComparison(&req)
	}
	if req.Repair {
		return p.repairer.serveRepair(&req)
	}
	requested := req.Offset
	for {
		if sub := req.Subscription; sub != nil && sub.readers != &p.readers {
			sub.Cancel() // its topic may have been deleted and created again
		}
		var plan readPlan
		if !p.update(func() { p.planRead(&req, &plan) }) {
			p.traffic.CountRead(true)
			return failedFetch(kerr.KafkaStorageError)
		}
		done := true
		switch {
		case plan.log == nil:
		case req.OmitEmpty:
			done = p.readRecords(&req, &plan, requested)
		default:
			done = p.read(req, &plan)
		}
		if done {
			p.traffic.CountRead(plan.result.Err == error(kerr.KafkaStorageError))
			return plan.result
		}
	}
}

// readPlan is what a fetch decides under the lock, so that it can read without it.
type readPlan struct {
	result FetchResult
	log    *commitlog.Log // nil if there is nothing to read
	end    int64
	tier   tierView

	leads, countsAgainstQuota bool
}

// planRead decides what a fetch reads, or parks it if there is nothing. p.mu is held.
func (p *Partition) planRead(req *FetchRequest, plan *readPlan) {
	if req.Subscription != nil {
		p.readers.cancel(req.Subscription)
	}
	var err *kerr.Error
	plan.result, plan.end, err = p.prepareFetch(req)
	result := &plan.result
	served := err == nil && result.PreferredReadReplica < 0 && result.DivergingEpoch == nil
	switch {
	case served && req.Offset < plan.end:
		if p.awaitsPrefetch(req, result) {
			break
		}
		plan.log, plan.leads, plan.countsAgainstQuota = p.log, p.lead != nil, p.quotas.leaderThrottled && req.fromFollower()
		if !req.fromFollower() {
			plan.tier = p.tiering.view()
		}
	case served && req.Subscription != nil && result.Download == nil:
		result.Parked = p.readers.park(req)
	case err != nil:
		result.Err = err
		result.CurrentLeaderID, result.CurrentLeaderEpoch = p.leaderHint(err)
	}
	p.require(p.verifyFetch(req, result, plan.end))
}

// read adds the records to plan.result. It returns false if the fetch must be planned again,
// because local retention, a move or compaction has changed the log meanwhile.
func (p *Partition) read(req FetchRequest, plan *readPlan) (done bool) {
	result := &plan.result
	if buggify.Fires(buggify.FetchLittle) {
		req.MaxBytes = 1
	}
	if req.Offset < plan.tier.localStart {
		if req.Offset, done = plan.tier.read(&req, plan.end, result); done {
			result.Traffic = p.traffic
			return true
		}
	}
	purged := plan.log.PurgedOffset()
	if req.fromFollower() && req.Offset < purged {
		result.PurgedOffset = purged
	}
	*result = p.readLog(plan.log, &req, plan.end, *result)
	done = !plan.tier.isOutdated(plan.log, req.Offset) && !p.mover.wasReplaced(plan.log, result.Err) && plan.log.PurgedOffset() == purged
	switch {
	case result.Slice == nil:
	case !done:
		result.Slice.Release()
	case !plan.leads:
		sometimes.Reached(sometimes.ReadAtFollower)
	case plan.countsAgainstQuota:
		p.manager.throttles.leader.Record(result.Slice.Len(), time.Now())
	}
	return done
}

// readLog returns result with the log's records from req.Offset up to end.
func (p *Partition) readLog(log *commitlog.Log, req *FetchRequest, end int64, result FetchResult) FetchResult {
	if req.MaxBytes < record.HeaderSize && !req.AtLeastOne {
		return result // no batch fits, and finding the first one may read the disk
	}
	if req.fromFollower() && req.Offset < result.HighWatermark && req.MaxBytes > 0 && !req.verified {
		// Old records may have decayed, and a follower can't tell a wrong offset from a gap.
		if err := log.Verify(req.Offset, req.MaxBytes); err != nil {
			return p.readFailed(log, err)
		}
		req.verified = true
	}
	slice, readErr := log.Read(req.Offset, commitlog.ReadLimits{MaxBytes: req.MaxBytes, EndOffset: end, AtLeastOne: req.AtLeastOne, SkipCheck: req.verified})
	if readErr != nil {
		return p.readFailed(log, readErr)
	}
	if slice.Len() == 0 {
		slice.Release()
		return result
	}
	result.Slice, result.NextOffset, result.Traffic = slice, slice.NextOffset(), p.traffic
	if req.Isolation == Committed {
		if result.AbortedTxns, readErr = log.AbortedTransactions(req.Offset, slice.NextOffset()); readErr != nil {
			slice.Release()
			return p.readFailed(log, readErr)
		}
	}
	return result
}

// prepareFetch validates the request, records the follower's progress, and returns the offset up to
// which the request may read. p.mu is held.
func (p *Partition) prepareFetch(req *FetchRequest) (FetchResult, int64, *kerr.Error) {
	empty := emptyFetchResult
	if err := p.checkReadable(req.CurrentLeaderEpoch, req.fromFollower() || !req.AllowFollower); err != nil {
		return empty, 0, err
	}
	var follower *progress
	if req.fromFollower() {
		var err *kerr.Error
		if follower, err = p.followerOf(req); err != nil {
			return empty, 0, err
		}
	}
	if nearest := p.preferredReadReplica(req); nearest >= 0 {
		result := p.withOffsets(empty)
		result.PreferredReadReplica, result.LogStartOffset = nearest, p.logStart()
		return result, 0, nil
	}
	if follower == nil && p.consumerIsAhead(req) {
		return empty, 0, kerr.OffsetNotAvailable
	}
	if follower == nil && p.isTiered() {
		return p.tiering.prepareTieredFetch(req)
	}
	if req.LastFetchedEpoch >= 0 {
		diverging, err := p.checkDivergence(req)
		if err != nil {
			return empty, 0, err
		}
		empty.DivergingEpoch = diverging
	}
	if empty.DivergingEpoch == nil {
		if start, end, _ := p.log.Bounds(); req.Offset < start || req.Offset > end {
			if p.lead == nil {
				// franz-go falls back to the leader only if it learns that its offset is below the
				// log start offset.
				empty.LogStartOffset = start
			}
			return empty, 0, kerr.OffsetOutOfRange
		}
		if follower != nil && !req.Again {
			p.followerFetched(follower, req)
		}
	}
	result, end := p.withOffsets(empty), p.readableEnd(req.Isolation)
	if follower != nil && req.Offset < end && p.quotas.isThrottled(follower) {
		result.Throttled, end = true, req.Offset
	}
	return result, end, nil
}

// emptyFetchResult is a result in which every offset and ID is unknown.
var emptyFetchResult = FetchResult{
	HighWatermark: -1, LastStableOffset: -1, LogStartOffset: -1, PreferredReadReplica: -1, CurrentLeaderID: -1, CurrentLeaderEpoch: -1,
}

func failedFetch(err *kerr.Error) FetchResult {
	result := emptyFetchResult
	result.Err = err
	return result
}

// withOffsets fills in the high watermark, the last stable offset and the log start offset. p.mu is
// held.
func (p *replicaState) withOffsets(result FetchResult) FetchResult {
	result.HighWatermark = p.highWatermark
	result.LastStableOffset = p.lastStableOffset()
	result.LogStartOffset, result.StartMayLag = p.log.StartOffset(), p.isTiered()
	return result
}

// checkReadable checks that this replica may serve a reader that knows the given leader epoch. p.mu
// is held.
func (p *Partition) checkReadable(epoch int32, leaderOnly bool) *kerr.Error {
	if err := p.checkOnline(); err != nil {
		return err
	}
	if err := checkEpoch(epoch, p.leaderEpoch); err != nil {
		return err
	}
	if leaderOnly && p.lead == nil {
		return kerr.NotLeaderForPartition
	}
	if p.tiering.restart.delaysLeadership {
		return kerr.NotLeaderForPartition // its records are about to be discarded
	}
	return nil
}

// consumerIsAhead reports whether a consumer is ahead of this log and may have read the extra
// records from another leader. This is possible in two cases. If this node is cut off from the
// controller, there may be a new leader that it doesn't know about. If the partition has no leader,
// the consumer may have read from the previous one. OFFSET_OUT_OF_RANGE would make such a consumer
// reset its position. p.mu is held.
func (p *Partition) consumerIsAhead(req *FetchRequest) bool {
	if req.Offset <= p.log.EndOffset() && req.LastFetchedEpoch <= p.leaderEpoch {
		return false
	}
	return p.leaderID == metadata.NoLeader || p.lead != nil && !p.manager.cfg.Controller.InSession()
}

// followerOf returns the progress of the follower that sent req. p.mu is held.
func (p *Partition) followerOf(req *FetchRequest) (*progress, *kerr.Error) {
	follower := p.lead.follower(req.ReplicaID)
	if follower == nil {
		// The follower knows an assignment that has not reached this node yet, so it must retry.
		return nil, kerr.UnknownLeaderEpoch
	}
	if req.ReplicaEpoch >= 0 && p.manager.staleBroker(req.ReplicaID, req.ReplicaEpoch) {
		return nil, kerr.NotLeaderForPartition
	}
	return follower, nil
}

// checkDivergence compares the epoch of the reader's last record with this log's epoch history. The
// reader's log is a prefix of this one if and only if this log has that epoch and the epoch extends
// at least to the fetch offset. Otherwise the reader must truncate and fetch again. p.mu is held.
func (p *Partition) checkDivergence(req *FetchRequest) (*wire.EpochEndOffset, *kerr.Error) {
	epoch, end := p.log.EpochEndOffset(req.LastFetchedEpoch)
	if epoch < 0 || end < 0 || req.Offset < p.log.StartOffset() {
		return nil, kerr.OffsetOutOfRange
	}
	if epoch < req.LastFetchedEpoch || end < req.Offset {
		return &wire.EpochEndOffset{Epoch: epoch, EndOffset: end}, nil
	}
	return nil, nil
}

// followerFetched records a follower's progress, which may advance the high watermark, complete
// deletions and expand the ISR. p.mu is held.
func (p *Partition) followerFetched(f *progress, req *FetchRequest) {
	now := time.Now()
	before := f.logEndOffset
	p.readers.unparkFollower(f)
	if before < 0 && p.manager.cfg.RackAwareReads {
		p.readers.unparkEach(p.readers.parked.consumers) // they can be redirected to this follower from now on
	}
	f.fetched(req.Offset, req.LogStartOffset, p.log.EndOffset(), req.ReplicaEpoch, now)
	f.stalled = req.Offset == before && req.Offset < p.log.EndOffset() && !p.quotas.leaderThrottled
	if f.logEndOffset != before || f.stalled {
		p.advanceHighWatermark(now)
	}
	if f.logEndOffset < before {
		p.watchLag()
	}
	p.releaseDeletions()
	p.expandISR(f)
}

// expandISR proposes to add a follower to the ISR if it may join. p.mu is held.
func (p *Partition) expandISR(f *progress) {
	if slices.Contains(p.lead.isr.committed, f.id) || !p.hasStoredStart(f) {
		return
	}
	if change := p.lead.proposeExpand(f, p.highWatermark, p.mayJoin); change != nil {
		p.manager.alter.propose(p, change)
	}
}

// readFailed returns the result for a failed read of log. After a disk error, the replica may go
// offline.
func (p *Partition) readFailed(log *commitlog.Log, err error) FetchResult {
	if !p.failOnViolation(log, err) && errors.Is(err, commitlog.ErrDamaged) {
		return p.repairer.damagedFetch()
	}
	kafkaErr := toReadError(err)
	result := failedFetch(kafkaErr)
	p.update(func() {
		p.resignOnDiskError(log, kafkaErr, err)
		result.CurrentLeaderID, result.CurrentLeaderEpoch = p.leaderHint(kafkaErr)
	})
	return result
}
