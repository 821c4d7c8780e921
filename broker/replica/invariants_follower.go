package replica

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant"
	"odradek/broker/metadata"
)

// truncationPermit records, for the assertions, which truncation the leader's latest response
// justifies.
//
// A truncation below the high watermark is not a violation in itself: after an unclean election or
// the loss of its disk, a leader lacks committed records. But a follower may truncate only records
// that the leader has just reported not to have, and must first copy committed records to a backup
// (truncated.go).
type truncationPermit struct {
	// If granted is set, the leader lacks the records at and after offset.
	offset  int64
	granted bool
	// used is set once the log is being truncated.
	used bool
}

// permitTruncation records that the leader lacks this log's records from offset on.
func (a *audit) permitTruncation(offset int64) {
	a.truncation = truncationPermit{offset: offset, granted: true}
}

// verifyTruncationPoint checks to, the offset to which a follower is about to truncate. epoch is
// the leader's largest epoch that is not above the follower's last one, and epochEnd is where it
// ends on the leader. The truncation must remove exactly the records of later epochs, and those of
// that epoch at or after epochEnd.
func (p *Partition) verifyTruncationPoint(to int64, epoch int32, epochEnd int64) error {
	start, end, _ := p.log.Bounds()
	kept, removed := int32(-1), p.log.EpochAt(to)
	if to > start {
		kept = p.log.EpochAt(to - 1)
	}
	tooMuch := to < end && to < epochEnd && removed <= epoch
	tooLittle := to > end || kept > epoch || kept == epoch && to > epochEnd
	if tooMuch || tooLittle {
		return invariant.Violated("replica/truncation-at-divergence", "%s: truncating to %d of %d, between epochs %d and %d; the leader's epoch %d ends at %d",
			p, to, end, kept, removed, epoch, epochEnd)
	}
	p.audit.permitTruncation(to)
	return nil
}

// verifyTruncation is the precondition of a truncation. copied describes the records that were set
// aside for it.
func (p *Partition) verifyTruncation(to int64, copied truncation) error {
	permit := &p.audit.truncation
	if p.lead != nil || !permit.granted || to != permit.offset {
		return invariant.Violated("replica/truncation-follows-leader", "%s: truncating to %d with leader %d, whose response allows %+v", p, to, p.leaderID, *permit)
	}
	from := max(to, p.log.StartOffset())
	if from < p.highWatermark && p.manager.cfg.TruncatedRetention != 0 && (copied.StartOffset > from || copied.EndOffset < p.highWatermark) {
		return invariant.Violated("replica/committed-is-set-aside", "%s: truncating to %d below high watermark %d, but only offsets from %d to %d were set aside",
			p, to, p.highWatermark, copied.StartOffset, copied.EndOffset)
	}
	permit.used = true
	return nil
}

// verifyReset is the precondition for discarding the log and restarting it at the given offset. The
// offset must be past the log's end, which means that the leader has deleted all of the log's
// records.
func (p *Partition) verifyReset(at int64) error {
	if end := p.log.EndOffset(); at <= end {
		return invariant.Violated("replica/reset-discards-deleted", "%s: restarting at %d, but the log reaches %d", p, at, end)
	}
	return nil
}

// verifyReplicated is the postcondition of applying a response to a fetch at position at.
// startBefore is the previous result of acceptedStart, and appended reports whether it had records.
func (p *Partition) verifyReplicated(at position, resp *kmsg.FetchResponseTopicPartition, startBefore int64, appended bool) error {
	before, start := &p.audit.last, p.acceptedStart()
	_, end, lastEpoch := p.log.Bounds()
	if p.lead != nil || p.leaderEpoch != at.leaderEpoch || before.end != at.offset || appended != (end > at.offset) || appended && lastEpoch > at.leaderEpoch {
		return invariant.Violated("replica/response-matches-position", "%s: applied a response for %+v to a log that ended at %d, in leader epoch %d; it now ends at %d in epoch %d",
			p, at, before.end, p.leaderEpoch, end, lastEpoch)
	}
	wantMark, wantStart := max(before.highWatermark, min(resp.HighWatermark, end)), startBefore
	if resp.LogStartOffset <= wantMark {
		wantStart = max(wantStart, resp.LogStartOffset)
	}
	if p.isTiered() && max(startBefore, min(wantStart, p.tier.Start)) <= start {
		wantStart = min(wantStart, start) // it keeps the tiered records that are not confirmed yet
	}
	if p.highWatermark != wantMark || start != wantStart || p.caughtUp != (end >= resp.HighWatermark) {
		return invariant.Violated("replica/follower-adopts-offsets", "%s: log start %d, high watermark %d, caught up %t; want %d and %d for the leader's %d and %d, with log end %d",
			p, start, p.highWatermark, p.caughtUp, wantStart, wantMark, resp.LogStartOffset, resp.HighWatermark, end)
	}
	return nil
}

// verifyFetcher checks that the replica is assigned to its leader's fetcher if it has a leader to
// follow, and to no fetcher otherwise.
func (p *Partition) verifyFetcher() error {
	s := p.manager.fetchers
	s.mu.Lock()
	defer s.mu.Unlock()
	got, want := metadata.NoLeader, metadata.NoLeader
	f := s.assigned[p]
	if f != nil {
		got = f.source
	}
	if p.life.Online() && p.lead == nil {
		want = p.leaderID
	}
	if (got != want || f != nil && s.bySource[got] != f) && !p.manager.isClosed() {
		return invariant.Violated("replica/follower-has-fetcher", "%s: fetched from node %d, want %d", p, got, want)
	}
	return nil
}

// fetcherAudit is the state of a fetcher's expensive assertions.
type fetcherAudit struct {
	// sent models the leader's side of the fetch session. It holds the positions that result from
	// applying all requests since the last full one, and is nil until a full request has been sent.
	sent map[partitionKey]position
	// unscanned counts the requests since the last scan.
	unscanned int
}

// verifyRequest applies req to the model of the leader's session, and periodically compares that
// model with the fetcher's session and the partitions. After a violation, the fetcher must start a
// new session.
func (f *fetcher) verifyRequest(req *kmsg.FetchRequest) error {
	a := &f.audit
	if !invariant.Expensive() {
		a.sent = nil
		return nil
	}
	if req.SessionEpoch == 0 {
		a.sent = make(map[partitionKey]position)
	}
	if a.sent == nil {
		return nil
	}
	for _, topic := range req.Topics {
		for i := range topic.Partitions {
			part := &topic.Partitions[i]
			a.sent[partitionKey{topic.TopicID, part.Partition}] = position{part.FetchOffset, part.LogStartOffset, part.LastFetchedEpoch, part.CurrentLeaderEpoch}
		}
	}
	for _, topic := range req.ForgottenTopics {
		for _, index := range topic.Partitions {
			delete(a.sent, partitionKey{topic.TopicID, index})
		}
	}
	if a.unscanned++; a.unscanned < len(f.session.partitions) {
		return nil
	}
	a.unscanned = 0
	err := f.scanSession()
	if err != nil {
		f.manager.cfg.Logger.Error("assertion failed: restarting the fetch session", "leader", f.source, "error", err)
	}
	return err
}

// scanSession verifies a session whose next request has just been built.
func (f *fetcher) scanSession() error {
	s, sent := &f.session, f.audit.sent
	for i, fe := range s.delayed {
		if fe.delayedIndex != i || fe.retryAt.IsZero() {
			return invariant.Violated("replica/session-tracks-partitions", "%s: delayed partition %d has index %d and retries at %v", fe.partition, i, fe.delayedIndex, fe.retryAt)
		}
	}
	known := 0
	for key, fe := range s.partitions {
		at, cached := sent[key]
		delayed := fe.delayedIndex < len(s.delayed) && s.delayed[fe.delayedIndex] == fe
		if fe.queued || delayed == fe.retryAt.IsZero() || !fe.known && !delayed || fe.known != cached || cached && at != fe.at {
			return invariant.Violated("replica/session-tracks-partitions", "%s: known %t at %+v, queued %t, delayed %t; in the leader's session %t at %+v",
				fe.partition, fe.known, fe.at, fe.queued, delayed, cached, at)
		}
		if fe.known {
			known++
		}
		if p := fe.partition; fe.known && !delayed {
			p.tryUpdate(func() {
				if changed, _ := f.inbox.peek(p); !changed && f.ctx.Err() == nil {
					p.require(p.verifyPosition(at))
				}
			})
		}
	}
	if known != s.known || known != len(sent) {
		return invariant.Violated("replica/session-tracks-partitions", "%d partitions are known to node %d, counted as %d; its session has %d", known, f.source, s.known, len(sent))
	}
	f.manager.fetchers.mu.Lock()
	defer f.manager.fetchers.mu.Unlock()
	if _, changes := f.inbox.peek(nil); changes == 0 && f.ctx.Err() == nil && f.size != len(s.partitions) {
		return invariant.Violated("replica/session-tracks-partitions", "%d partitions are fetched from node %d, but %d are assigned", len(s.partitions), f.source, f.size)
	}
	return nil
}

// peek reports whether the inbox has a change of p, and how many changes it has.
func (b *inbox) peek(p *Partition) (changed bool, changes int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, changed = b.changes[p]
	return changed, len(b.changes)
}

// verifyPosition checks at, the position that the leader has cached for this follower. The leader
// treats it as an acknowledgment of all earlier records, so it must match the log.
func (p *Partition) verifyPosition(at position) error {
	if !p.life.Online() {
		return invariant.Violated("replica/position-is-current", "%s: fetching in state %q", p, p.life.State())
	}
	want := position{lastEpoch: -1, leaderEpoch: p.leaderEpoch}
	if !p.partialLog() {
		want.logStartOffset, want.offset, want.lastEpoch = p.log.Bounds()
	}
	// storeStart may have finished since the request was built. The leader then knows an earlier start,
	// and includes the partition in its responses until it has the new one.
	if s := &p.followerStart; s.leaderEpoch == p.leaderEpoch && at.logStartOffset < want.logStartOffset && want.logStartOffset <= s.offset {
		want.logStartOffset = at.logStartOffset
	}
	if at != want {
		return invariant.Violated("replica/position-is-current", "%s: the leader has position %+v, but it is %+v", p, at, want)
	}
	if synced := p.log.SyncedOffset(); p.settings.Log.FlushMessages == 1 && at.offset > max(synced, p.audit.durableFrom) {
		return invariant.Violated("replica/acknowledged-is-synced", "%s: fetching at %d, but synced only up to %d", p, at.offset, synced)
	}
	return nil
}
