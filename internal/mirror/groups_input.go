package mirror

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/pause"
	"odradek/internal/mirror/follow"
)

// A service may delete the input that it has processed. While its position on the target is earlier
// than on the source, it needs that input there. The copier therefore deletes nothing by itself, also
// after a restart. A round notes the source's log start offsets, then reads and copies the positions,
// and then allows those deletions that no position precedes. In this order, it has seen every commit
// that a deletion relies on.

// logStarts returns the source's log start offsets, as far as the copier knows them.
func (l *Link) logStarts() offsetSet {
	starts := offsetSet{}
	for _, s := range l.Status() {
		starts[s.Partition] = s.SourceStart
	}
	return starts
}

// allowDeletions lets the target delete up to starts, except for the input of groups that are behind
// there. v was read after starts, and commitErrs has the groups whose positions could not be committed.
func (l *Link) allowDeletions(starts offsetSet, v groupView, commitErrs map[string]error) {
	copier, deletes := l.copier.(*follow.Copier)
	if !deletes || v.transientFailure() != nil { // A group that was not read may be behind anywhere.
		return
	}
	for group, positions := range v.positions {
		// A group that the target uses itself does not resume from the source's positions. It would
		// hold deletions back forever, so only its output counts.
		err := commitErrs[group]
		settled := err == nil || isRejectedForMembers(err) || errors.Is(err, kerr.GroupIDNotFound)
		for _, p := range positions {
			at := p.got
			if settled && p.want >= 0 && !p.consumed {
				at = p.want
			}
			if at < p.source {
				starts[p.Partition] = min(starts[p.Partition], max(at, 0))
			}
		}
	}
	copier.AllowDeletions(starts)
}

// awaitDeletions waits for a sync round, and until the target has applied the deletions that it
// allows. It does not wait for a partition that fails.
func (l *Link) awaitDeletions(ctx context.Context) error {
	if err := l.awaitSync(ctx); err != nil {
		return err
	}
	for slices.ContainsFunc(l.Status(), func(s follow.Status) bool { return s.Deleting && s.Err == nil }) {
		if !pause.For(ctx, catchUpInterval) {
			return ctx.Err()
		}
	}
	return nil
}

// checkGapsPassed fails if a mirror topic that has caught up still ends before a gap.
func (l *Link) checkGapsPassed() error {
	for _, s := range l.Status() {
		if s.Skipped > 0 {
			return permanentf("%s can't reach the source's end offset: the source deleted its last %d offsets before they were copied, "+
				"and a group still needs the earlier ones on the target: stop the groups that read it, and repeat the switch", s.Partition, s.Skipped)
		}
	}
	return nil
}
