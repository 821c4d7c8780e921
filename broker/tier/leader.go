package tier

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"odradek/broker/base/broadcast"
	"odradek/broker/base/pause"
	"odradek/broker/commitlog"
	"odradek/broker/commitlog/cleaner"
	"odradek/broker/metadata"
	"odradek/broker/tier/format"
)

// ErrStopped means that the node no longer leads the partition in the Leader's epoch.
var ErrStopped = errors.New("the partition's leadership has ended")

// ErrNotCopying means that the topic is not tiered.
var ErrNotCopying = errors.New("uploads are disabled for the topic")

// Leadership identifies a partition that the node leads in one epoch.
type Leadership struct {
	Partition format.Partition
	// Name is the topic's name.
	Name  string
	Epoch int32
	// Status returns the replica's current state. It is called without any lock of this package.
	Status func() Status
	// Damaged, if set, is called after each round that has left records damaged. It is called
	// without any lock of this package.
	Damaged func()
}

// Status is the state of a leader's replica at one moment.
type Status struct {
	// Log is nil if the replica no longer leads in the epoch.
	Log              *commitlog.Log
	Tier             metadata.Tier
	HighWatermark    int64
	LastStableOffset int64
	Policy           Policy
	Origin           format.Origin
}

// Policy holds the topic settings that concern tiering.
type Policy struct {
	// Tiered is remote.storage.enable, and CopyDisabled is remote.log.copy.disable.
	Tiered, CopyDisabled bool
	Compacted            bool
	// Delete is set if Retention applies, which limits tiered and local records together.
	Delete    bool
	Retention cleaner.Retention
	// LocalRetention limits the local log. The replica applies it; here it only makes an upload due.
	LocalRetention cleaner.Retention
	SegmentMs      int64
}

func (p Policy) limitsLocalLog() bool { return p.LocalRetention.Ms >= 0 || p.LocalRetention.Bytes >= 0 }

func (p Policy) retention() *format.Retention {
	if !p.Delete {
		return &format.Retention{Ms: -1, Bytes: -1}
	}
	return &format.Retention{Ms: p.Retention.Ms, Bytes: p.Retention.Bytes}
}

// Leader maintains and reads the tiered records of a partition during one leader epoch. Methods
// without a context never block, and may be called with the replica's lock held.
type Leader struct {
	node      *Node
	partition format.Partition
	topic     string
	epoch     int32
	status    func() Status
	damaged   func()
	ctx       context.Context
	cancel    context.CancelFunc
	element   *list.Element // in node.leaders
	// woken is sent by Wake, and progressed after each change of the tier and each round of
	// maintenance. A round never ends while producers outpace the uploads.
	woken, progressed broadcast.Signal
	adopting          atomic.Bool

	// schedule is used only by the goroutine that maintains the partition.
	schedule schedule

	mu sync.Mutex
	// maintaining is set while that goroutine runs, and again if it must run another round.
	maintaining, again bool
	// wantedStart is the highest start offset that was requested. advancing is set while a goroutine
	// commits it.
	wantedStart int64
	advancing   bool
	// flushTo is the offset up to which records are uploaded even from the active segment.
	flushTo   int64
	manifests manifests
	// extending is the committed manifest while an upload for its successor waits or runs, or nil.
	extending *format.Manifest
	// compactionUploaded is the result of CompactionUploaded.
	compactionUploaded bool
	damage             damageList
	// emptyRanges maps the start of a range without records to its end.
	emptyRanges map[int64]int64
	// Flush increments checksRequested. checksDone is its value at the start of the last sweep that
	// compared the store with the manifest.
	checksRequested, checksDone int64
	// displaced explains why no object may be deleted, or is nil.
	displaced error
	rest      rest
	backlog   backlog

	failure      error
	failingSince time.Time
	tieredBytes  int64
	lagBytes     int64
	lagSince     time.Time
}

// Lead starts to maintain a partition. The caller stops the Leader when the epoch ends.
func (n *Node) Lead(of Leadership) *Leader {
	l := &Leader{node: n, partition: of.Partition, topic: of.Name, epoch: of.Epoch, status: of.Status, damaged: of.Damaged}
	l.backlog.inheritedEnd = -1
	l.ctx, l.cancel = context.WithCancel(n.ctx)
	n.mu.Lock()
	l.element = n.leaders.PushBack(l)
	n.mu.Unlock()
	l.Wake()
	return l
}

// Stop cancels the leader's work. It does not wait for it.
func (l *Leader) Stop() {
	l.cancel()
	l.node.mu.Lock()
	defer l.node.mu.Unlock()
	l.node.leaders.Remove(l.element)
}

// String returns the partition's name in the form topic-index.
func (l *Leader) String() string { return fmt.Sprintf("%s-%d", l.topic, l.partition.Index) }

// Wake schedules a round of maintenance. Call it when the partition's Tier or Policy has changed.
func (l *Leader) Wake() {
	l.woken.Send()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.again = true
	if !l.maintaining {
		l.maintaining = l.node.spawn(l.maintain)
	}
}

// flushRetry is the delay after which Flush retries a round that did not upload everything.
const flushRetry = 500 * time.Millisecond

// Flush uploads all records below the current last stable offset, including those of the active
// segment, and returns the offset before which all records are tiered. It also compares the store
// with the manifest, and returns a *Loss for damage that it can't repair. It retries other failures
// until ctx is done, and then returns the last one. With remote.log.copy.disable, it only compares.
func (l *Leader) Flush(ctx context.Context) (end int64, err error) {
	l.mu.Lock()
	l.checksRequested++
	target, check := int64(-1), l.checksRequested
	l.mu.Unlock()
	for attempt := 0; ; attempt++ {
		progressed := l.progressed.Next()
		st, err := l.currentStatus()
		if err != nil {
			return 0, err
		}
		if !st.Policy.Tiered {
			return 0, ErrNotCopying
		}
		if st.Policy.CopyDisabled {
			target = 0
		} else if target < 0 {
			target = st.LastStableOffset
		}
		uploaded := st.Tier.Next() >= target || st.Tier.LogStart(st.Log.StartOffset()) >= target
		l.mu.Lock()
		l.flushTo = max(l.flushTo, target)
		checked, failure, displaced := l.checksDone >= check, l.failure, l.displaced
		intact, loss := l.damage.isEmpty(), l.damage.asError()
		beyondRepair := l.damage.beyondRepair || st.Policy.CopyDisabled && l.damage.manifest == nil
		final := l.damage.blocksUploads || uploaded && checked && beyondRepair
		l.mu.Unlock()
		switch {
		case uploaded && checked && displaced != nil:
			return 0, displaced
		case uploaded && checked && intact:
			return max(st.Tier.Next(), target), nil
		case loss != nil && final && attempt > 0 && st.Policy.CopyDisabled:
			return 0, fmt.Errorf("%w; nothing is repaired while remote.log.copy.disable is set", loss)
		case loss != nil && final && attempt > 0:
			return 0, errors.Join(loss, displaced)
		case loss != nil:
			failure = errors.Join(loss, failure)
		}
		awaitsSweep := uploaded && failure == nil
		if attempt > 0 && !awaitsSweep && !pause.For(ctx, flushRetry) || ctx.Err() != nil {
			return 0, errors.Join(failure, ctx.Err())
		}
		l.Wake()
		select {
		case <-progressed:
		case <-ctx.Done():
		case <-l.ctx.Done():
		}
	}
}

// currentStatus returns the replica's state, or ErrStopped.
func (l *Leader) currentStatus() (Status, error) {
	st := l.status()
	if st.Log == nil || l.ctx.Err() != nil {
		return Status{}, ErrStopped
	}
	return st, nil
}
