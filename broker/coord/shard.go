package coord

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/env/sometimes"
	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/broker/replica"
)

// shard runs the machine of one partition, from the election of this node until the next leader
// change.
//
// Lock order: Runtime.mu, shard.mu, the partition's lock, commits.mu. shard.mu is held while an
// append is written, but never while waiting for replication.
type shard[M Machine] struct {
	runtime *Runtime[M]
	topicID metadata.UUID
	index   int32
	// commits holds the pending replies. It outlives the machine.
	commits commits
	// loadEnded is closed when the shard has been activated, or its load has been abandoned.
	loadEnded chan struct{}

	mu        sync.Mutex
	epoch     int32 // the leader epoch in which records are appended
	state     shardState
	partition Partition
	machine   M
	// deferred holds the operations without a caller that arrived during loading.
	deferred []func(m M, now time.Time) Effects
	// appended is the offset after the last record that the machine has applied.
	appended int64
	timer    *time.Timer
	// wakeAt is when the timer fires, or zero if it is not set.
	wakeAt time.Time

	// checker is the machine if it implements Checker, and nil otherwise. operations counts the
	// operations that were checked, so that every fullCheckInterval-th one gets a full check.
	checker    Checker
	operations int
	shadow     *shadow
	// offline is the offline period after the latest invariant violation. A reloaded shard inherits
	// it.
	offline offlinePeriod
}

type shardState int8

const (
	// loading means that the log is being replayed, or is not yet available or committed.
	loading shardState = iota
	// active means that the machine is serving requests.
	active
	// violated means that an invariant does not hold. The shard is about to be closed and reloaded.
	violated
	// shardClosed means that this node has lost leadership or the shard has failed.
	shardClosed
)

func newShard[M Machine](r *Runtime[M], topicID metadata.UUID, index, epoch int32) *shard[M] {
	return &shard[M]{runtime: r, topicID: topicID, index: index, epoch: epoch, loadEnded: make(chan struct{}), commits: commits{timeout: r.cfg.CommitTimeout}}
}

// advanceEpoch moves the shard to the next epoch of the same leader. It returns false if the shard
// must be reloaded instead.
func (s *shard[M]) advanceEpoch(epoch int32) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state == shardClosed || epoch < s.epoch || epoch > s.epoch+1 {
		return false
	}
	s.epoch = epoch
	if s.state == active {
		notifyElected(s.machine, epoch)
	}
	return true
}

// resign discards the machine and fails all pending requests with err.
func (s *shard[M]) resign(err *kerr.Error) {
	s.mu.Lock()
	if s.state == shardClosed {
		s.mu.Unlock()
		return
	}
	var waiting []Caller
	if s.state == active {
		if err := s.checkAll(time.Now()); err != nil {
			s.runtime.cfg.Logger.Error("unloaded coordinator had invalid state", "topic", s.runtime.cfg.Topic, "partition", s.index, "error", err)
		}
	}
	if s.state != loading {
		waiting = s.machine.Abandon()
	}
	s.state = shardClosed
	var none M
	s.machine, s.checker, s.shadow = none, nil, nil
	if s.timer != nil {
		s.timer.Stop()
	}
	s.mu.Unlock()
	s.commits.close(err)
	for _, caller := range waiting {
		caller.Refuse(err)
	}
}

// do calls decide and performs the resulting effects. If caller is nil and the shard is still
// loading, the call is deferred until loading finishes.
func (s *shard[M]) do(caller Caller, decide func(m M, now time.Time) Effects) {
	s.mu.Lock()
	var err *kerr.Error
	switch {
	case s.state == loading && caller == nil:
		s.deferred = append(s.deferred, decide)
	case s.state == loading:
		err = kerr.CoordinatorLoadInProgress
	case s.state != active:
		err = kerr.NotCoordinator
	default:
		now := time.Now()
		s.perform(decide(s.machine, now), now)
		s.finishOperation(now)
	}
	s.mu.Unlock()
	if err != nil && caller != nil {
		caller.Refuse(err)
	}
}

// view calls read if the shard is active.
func (s *shard[M]) view(read func(m M)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state == active {
		read(s.machine)
	}
}

// tick is the timer callback.
func (s *shard[M]) tick() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state != active {
		return
	}
	now := time.Now()
	s.wakeAt = time.Time{}
	for _, e := range s.machine.Tick(now) {
		s.perform(e, now)
	}
	s.finishOperation(now)
}

// finishOperation sets the timer and checks the state after all effects of an operation have been
// performed. s.mu must be held.
func (s *shard[M]) finishOperation(now time.Time) {
	if s.state == active {
		s.resetTimer(now)
		s.takeOfflineOn(s.checkState(now))
	}
}

// resetTimer schedules the machine's next Tick. s.mu must be held.
func (s *shard[M]) resetTimer(now time.Time) {
	next := s.machine.Next()
	if next.IsZero() || !s.wakeAt.IsZero() && !next.Before(s.wakeAt) {
		// If an earlier timer is already set, keep it: tick sets the next one.
		return
	}
	s.wakeAt = next
	wait := max(next.Sub(now), 0)
	if s.timer == nil {
		s.timer = time.AfterFunc(wait, s.tick)
		return
	}
	s.timer.Reset(wait)
}

// perform appends the records of e and sends or queues its replies. If an invariant has been
// violated, it fails the replies instead. s.mu must be held and the shard must be loaded.
func (s *shard[M]) perform(e Effects, now time.Time) {
	if s.state == active {
		s.takeOfflineOn(s.checkEffects(e))
	}
	if s.failIfViolated(e) {
		return
	}
	if e.marker != nil {
		if err := s.appendMarker(*e.marker, now); err != nil {
			s.handleAppendError(e, err, now)
			return
		}
	}
	for rest, isDeletion := e.Records, e.isDeletion(); len(rest) > 0; {
		records := rest
		if rest = nil; isDeletion {
			records, rest = cutBatch(records)
		}
		if err := s.append(e.Producer, records, now); err != nil {
			s.handleAppendError(e, err, now)
			return
		}
		if !e.Applied {
			for _, r := range records {
				s.replay(e.Producer, r)
			}
		}
	}
	if e.Postcondition != nil {
		s.takeOfflineOn(e.Postcondition())
	}
	if s.failIfViolated(e) {
		return
	}
	respondAll(e.Prompt)
	s.commits.await(s.appended, s.withCommitProbe(e), now)
}

// failIfViolated reports whether an invariant has been violated, and fails the replies of e if so.
func (s *shard[M]) failIfViolated(e Effects) bool {
	if s.state != violated {
		return false
	}
	failAll(e.Prompt, kerr.NotCoordinator)
	failAll(e.Replies, kerr.NotCoordinator)
	return true
}

// handleAppendError undoes e or fails its replies after a rejected append.
func (s *shard[M]) handleAppendError(e Effects, err *kerr.Error, now time.Time) {
	s.runtime.cfg.Logger.Warn("appending a coordinator's records failed", "topic", s.runtime.cfg.Topic, "partition", s.index, "error", err)
	if e.Applied {
		s.shadow = nil // the machine may keep changes that the log lacks
	}
	if e.Refused != nil {
		s.perform(e.Refused(err, now), now)
		return
	}
	failAll(e.Prompt, err)
	failAll(e.Replies, err)
}

// append appends records to the log, for a producer unless that is nil. It returns a coordinator
// error.
func (s *shard[M]) append(producer *Producer, records []Record, now time.Time) *kerr.Error {
	batches, err := s.encode(producer, records, now)
	if err != nil {
		s.runtime.cfg.Logger.Error("encoding a coordinator's records failed", "topic", s.runtime.cfg.Topic, "partition", s.index, "error", err)
		return kerr.UnknownServerError
	}
	a := &pendingAppend[M]{shard: s, end: s.appended + int64(len(records))}
	var guard commitlog.Guard
	if producer != nil {
		guard = producer.Guard
	}
	s.partition.Append([]replica.AppendRequest{{
		Batches: batches, Origin: commitlog.OriginCoordinator, Acks: -1, Guard: guard, LeaderEpoch: &s.epoch, Done: a.done,
	}})
	if err := a.markReturned(); err != nil {
		return coordinatorError(err)
	}
	s.appended = a.end
	s.shadow.replayAppended(batches)
	sometimes.Reached(sometimes.CoordinatorAppended)
	return nil
}

// pendingAppend tracks an append until it is committed, and distinguishes two kinds of failure. An
// error reported before Append returns means that the append was rejected and the log is
// unchanged. An error reported later means that the records are in the log but were not committed
// as expected.
type pendingAppend[M Machine] struct {
	shard *shard[M]
	end   int64 // the offset after the last record

	mu          sync.Mutex
	err         error
	hasReturned bool
}

// markReturned is called after Append returns. It returns the error if the append was
// rejected.
func (a *pendingAppend[M]) markReturned() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.hasReturned = true
	return a.err
}

// done is the partition's completion callback. It must not wait for the shard's lock.
func (a *pendingAppend[M]) done(result replica.AppendResult) {
	a.mu.Lock()
	a.err = result.Err
	late := a.hasReturned
	a.mu.Unlock()
	s := a.shard
	switch {
	case result.Err == nil && result.LastOffset+1 == a.end:
		s.commits.advance(a.end)
	case result.Err == nil:
		// Another writer appended to this partition, so the machine has missed records.
		s.runtime.cfg.Logger.Error("another writer appended to a coordinator's partition", "topic", s.runtime.cfg.Topic, "partition", s.index, "offset", result.LastOffset)
		s.fail()
	case late:
		s.fail()
	}
}

// fail fails the queued replies and reloads the shard in the background. It is called when the
// machine's state may differ from the log, for example after a leader change or a disk failure.
func (s *shard[M]) fail() {
	s.commits.close(kerr.NotCoordinator)
	s.runtime.spawn(func() { s.runtime.reload(s) })
}

func (s *shard[M]) replay(p *Producer, r Record) {
	producer := record.NoProducerID
	if p != nil {
		producer = p.ID
	}
	if err := replayOne(s.machine, producer, r); err != nil {
		s.runtime.cfg.Logger.Error("coordinator's record skipped", "topic", s.runtime.cfg.Topic, "partition", s.index, "error", err)
	}
}
