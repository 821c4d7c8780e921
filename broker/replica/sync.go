package replica

import (
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/env/buggify"
)

// TopicSettings holds the topic configs that replication uses.
type TopicSettings struct {
	Log commitlog.Config
	// MinInsyncReplicas is min.insync.replicas.
	MinInsyncReplicas int
	Retention         TopicRetention
	// LeaderThrottled and FollowerThrottled are the throttled replicas.
	LeaderThrottled, FollowerThrottled ReplicaList
	// Moving lists the replicas that the controller is copying to rebalance the cluster.
	Moving ReplicaList
	// Mirror is set if the topic mirrors a topic of another cluster and accepts no other records
	// (mirror.source).
	Mirror  bool
	Tiering TopicTiering
}

// durable reports whether a record counts as stored only once it is synced (flush.messages=1).
func (s TopicSettings) durable() bool { return s.Log.FlushMessages == 1 }

// scheduleSync starts a sync if at least flush.messages records are unflushed, or if an append is
// waiting for a sync. Otherwise it starts the timer for flush.ms.
//
// One goroutine per partition syncs for as long as there is something to sync. Records that are
// appended during one fsync share the next (group commit). p.mu is held.
func (p *Partition) scheduleSync() {
	unflushed := p.log.EndOffset() - p.log.SyncedOffset()
	if unflushed == 0 {
		return
	}
	if unflushed >= p.settings.Log.FlushMessages || len(p.unsynced.waiting) > 0 {
		p.startSync()
		return
	}
	p.scheduleFlush()
}

func (p *Partition) startSync() {
	if !p.syncing {
		p.syncing = true
		go p.syncLoop()
	}
}

// scheduleFlush starts the timer for flush.ms unless it is running. p.mu is held.
func (p *Partition) scheduleFlush() {
	ms := p.settings.Log.FlushMs
	if p.flush != nil || ms < 0 || ms >= flushMsNever || p.log.EndOffset() == p.log.SyncedOffset() {
		return
	}
	p.flush = time.AfterFunc(time.Duration(ms)*time.Millisecond, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.flush = nil
		if p.state == online {
			p.startSync()
		}
	})
}

// flushMsNever is the threshold at or above which flush.ms disables time-based flushing, as
// negative values do. Kafka's default, the largest int64, would overflow a time.Duration.
const flushMsNever = int64(1) << 40

// syncBackoffMin and syncBackoffMax bound the delay after a sync that has failed without taking the
// replica offline. It doubles with each consecutive failure.
const syncBackoffMin, syncBackoffMax = 10 * time.Millisecond, time.Second

// syncLoop syncs the log. It repeats as long as at least flush.messages records were appended
// during the last sync, or that sync has failed.
func (p *Partition) syncLoop() {
	backoff := syncBackoffMin
	p.mu.Lock()
	for p.state == online && p.log.SyncedOffset() < p.log.EndOffset() {
		log, end := p.log, p.log.EndOffset()
		p.mu.Unlock()
		buggify.Rest(buggify.LateSync)
		err := log.Sync(end)
		p.mu.Lock()
		p.afterSync(log, err)
		// An error is expected, and needs no delay, if the log was truncated or replaced meanwhile.
		if err != nil && p.state == online && p.log == log && log.EndOffset() >= end && p.manager.ctx.Err() == nil {
			p.unlock()
			select {
			case <-time.After(backoff):
			case <-p.manager.ctx.Done():
			}
			backoff = min(2*backoff, syncBackoffMax)
			p.mu.Lock()
			continue
		}
		backoff = syncBackoffMin
		if p.state != online || p.log.EndOffset()-p.log.SyncedOffset() < p.settings.Log.FlushMessages {
			break
		}
		p.unlock()
		p.mu.Lock()
	}
	p.syncing = false
	if p.state == online {
		// Records may have arrived during the last fsync. A move or a roll may also have synced the
		// log, without completing the appends that wait for that.
		p.scheduleSync()
		p.afterSync(p.log, nil)
	}
	p.unlock()
}

// afterSync handles the result of a sync of log. A sync that was interrupted because the log was
// truncated or closed is not a failure. p.mu is held.
func (p *Partition) afterSync(log *commitlog.Log, err error) {
	if err != nil {
		if _, fatal := toKafkaError(err); fatal {
			p.failIfCurrent(log, err)
		}
		return
	}
	if p.log != log {
		return
	}
	p.unsynced.release(p.log.SyncedOffset(), p.succeed)
	if p.lead != nil {
		p.advanceHighWatermark(time.Now())
	}
}
