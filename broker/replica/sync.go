package replica

import (
	"time"

	"odradek/broker/base/invariant"
	"odradek/broker/base/pause"
	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/env/buggify"
	"odradek/broker/metadata"
)

// TopicSettings holds the topic configs that replication uses.
type TopicSettings struct {
	Log commitlog.Config
	// SyncSingleReplica lets the number of a partition's replicas decide Log.FlushMessages.
	SyncSingleReplica bool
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

// of returns the settings for one of the topic's partitions. No other copy protects a single replica's
// records from a power loss, so they are synced. That includes a reassignment from or to one replica.
func (s TopicSettings) of(reg *metadata.Partition) TopicSettings {
	if s.SyncSingleReplica {
		s.Log.FlushMessages = config.NeverMs
		if len(reg.Replicas)-max(len(reg.Adding), len(reg.Removing)) <= 1 {
			s.Log.FlushMessages = 1
		}
	}
	return s
}

// durable reports whether a record counts as stored only once it is synced (flush.messages=1).
func (s TopicSettings) durable() bool { return s.Log.FlushMessages == 1 }

// syncer syncs the log as flush.messages and flush.ms require.
type syncer struct {
	*replicaState
	host interface{ advanceHighWatermark(now time.Time) }

	running bool        // a goroutine runs loop
	flush   *time.Timer // for flush.ms; nil if it is not running
}

// schedule starts a sync if at least flush.messages records are unflushed, or if an append is
// waiting for a sync. Otherwise it starts the timer for flush.ms.
//
// One goroutine per partition syncs for as long as there is something to sync. Records that are
// appended during one fsync share the next (group commit). s.mu is held.
func (s *syncer) schedule() {
	unflushed := s.log.EndOffset() - s.log.SyncedOffset()
	if unflushed == 0 {
		return
	}
	if unflushed >= s.settings.Log.FlushMessages || len(s.unsynced.waiting) > 0 {
		s.start()
		return
	}
	s.scheduleFlush()
}

func (s *syncer) start() {
	if !s.running {
		s.running = true
		go s.loop()
	}
}

// scheduleFlush starts the timer for flush.ms unless it is running. s.mu is held.
func (s *syncer) scheduleFlush() {
	ms := s.settings.Log.FlushMs
	if s.flush != nil || ms < 0 || ms >= flushMsNever || s.log.EndOffset() == s.log.SyncedOffset() {
		return
	}
	s.flush = time.AfterFunc(time.Duration(ms)*time.Millisecond, func() {
		s.update(func() {
			s.flush = nil
			if s.life.Online() {
				s.start()
			}
		})
	})
}

// flushMsNever is the threshold at or above which flush.ms disables time-based flushing, as
// negative values do. Kafka's default, the largest int64, would overflow a time.Duration.
const flushMsNever = int64(1) << 40

// syncBackoffMin and syncBackoffMax bound the delay after a sync that has failed without taking the
// replica offline. It doubles with each consecutive failure.
const syncBackoffMin, syncBackoffMax = 10 * time.Millisecond, time.Second

// loop syncs the log. It repeats as long as at least flush.messages records were appended
// during the last sync, or that sync has failed.
func (s *syncer) loop() {
	for backoff, more := syncBackoffMin, true; more; {
		var log *commitlog.Log
		var end int64
		s.update(func() {
			log, end = s.log, s.log.EndOffset()
			more = s.continues(1)
		})
		if !more {
			return
		}
		buggify.Rest(buggify.LateSync)
		err := log.Sync(end)
		var failed bool
		s.update(func() {
			s.afterSync(log, err)
			// An error is expected, and needs no delay, if the log was truncated or replaced meanwhile.
			failed = err != nil && s.life.Online() && s.log == log && log.EndOffset() >= end && s.manager.ctx.Err() == nil
			more = failed || s.continues(s.settings.Log.FlushMessages)
		})
		if failed {
			pause.For(s.manager.ctx, backoff)
			backoff = min(2*backoff, syncBackoffMax)
		} else {
			backoff = syncBackoffMin
		}
	}
}

// continues reports whether at least the given number of records are unsynced. If not, the loop
// must exit. s.mu is held.
func (s *syncer) continues(records int64) bool {
	if s.life.Online() && s.log.EndOffset()-s.log.SyncedOffset() >= records {
		return true
	}
	s.running = false
	if s.life.Online() {
		// Records may have arrived during the last fsync. A move or a roll may also have synced the
		// log, without completing the appends that wait for that.
		s.schedule()
		s.afterSync(s.log, nil)
	}
	return false
}

func (s *syncer) stopFlush() {
	if s.flush != nil {
		s.flush.Stop()
	}
}

// afterSync handles the result of a sync of log. A sync that was interrupted because the log was
// truncated or closed is not a failure. s.mu is held.
func (s *syncer) afterSync(log *commitlog.Log, err error) {
	if err != nil {
		if _, fatal := toKafkaError(err); fatal {
			s.failIfCurrent(log, err)
		}
		return
	}
	if s.log != log {
		return
	}
	s.unsynced.release(s.log.SyncedOffset(), func(a *PendingAppend) {
		if !s.awaitConfirmation(a) {
			s.succeed(a)
		}
	})
	if s.lead != nil {
		s.host.advanceHighWatermark(time.Now())
	}
}

// needsSyncBeforeFetch reports whether the log must be synced before the next fetch, because the
// fetch offset acknowledges all earlier records.
func (s *syncer) needsSyncBeforeFetch() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.life.Online() && s.settings.durable() && s.log.SyncedOffset() < s.log.EndOffset()
}

// syncFollower syncs the log up to its end.
func (s *syncer) syncFollower() {
	log := s.onlineLog()
	if log == nil {
		return
	}
	err := log.Sync(log.EndOffset())
	s.update(func() { s.afterSync(log, err) })
}

// verify verifies that every sync that the settings or an append require is in progress or
// scheduled.
func (s *syncer) verify(now *snapshot) error {
	if s.running {
		return nil
	}
	cfg, unsynced := &s.settings.Log, now.end-s.log.SyncedOffset()
	timed := cfg.FlushMs >= 0 && cfg.FlushMs < flushMsNever
	if len(s.unsynced.waiting) > 0 || unsynced > 0 && (unsynced >= cfg.FlushMessages || timed && s.flush == nil) {
		return invariant.Violated("replica/sync-is-scheduled", "%s: no sync for %d records and %d waiting appends, with flush.messages %d and flush.ms %d",
			s, unsynced, len(s.unsynced.waiting), cfg.FlushMessages, cfg.FlushMs)
	}
	return nil
}
