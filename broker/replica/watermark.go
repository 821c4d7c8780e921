package replica

import "time"

// highWatermark returns the offset below which every record is on all in-sync replicas, and whether that
// commits them. localEnd is the leader's own end offset, or its synced offset if the topic requires
// that. The result may be below the current high watermark, for example when an ISR member has not
// fetched yet, so the caller keeps the larger value.
//
// The result is the minimum log end offset over the ISR, with three refinements:
//   - While the ISR is smaller than min.insync.replicas, nothing is committed (KIP-966). A replica
//     that left the ISR then still has all committed records, and can be elected without loss.
//   - A follower that is being added counts as a member; see isrState.inMaximal.
//   - An eligible follower that is keeping up counts too. Otherwise the high watermark of a busy
//     partition would be ahead of that follower at every fetch, and it could never join the ISR.
//     A stalled one does not count, because nothing could remove it.
func (l *leaderState) highWatermark(localEnd int64, now time.Time, lagMax time.Duration, eligible eligibility) (mark int64, commits bool) {
	mark = localEnd
	for _, f := range l.followers {
		if f.logEndOffset >= mark {
			continue
		}
		if l.isr.inMaximal(f.id) || !f.stalled && f.caughtUp(localEnd, now, lagMax) && eligible(f.id, f.brokerEpoch) {
			mark = f.logEndOffset
		}
	}
	return mark, !l.underMinISR()
}

// underMinISR reports whether the committed ISR is too small to advance the high watermark and to
// accept appends with acks=-1.
func (l *leaderState) underMinISR() bool {
	return len(l.isr.committed) < minISR(l.minISR, l.replicas)
}
