package replica

import (
	"errors"
	"fmt"

	"odradek/broker/commitlog"
	"odradek/broker/protocol/problem"
)

// shortening records that a log may have lost its last committed records. They are lost permanently if
// the replica leads without them, or if a later leader lacks them too.
type shortening struct {
	committed int64 // the high watermark before the loss; 0 if there was no loss
	epoch     int32 // the leader epoch when the loss was found; records of later epochs are others
}

// noteShortened inspects the result of an attempt to open the log. o.mu is held.
func (o *opener) noteShortened(log *commitlog.Log, err error) {
	mark := max(o.highWatermark, o.dataDir.checkpoint.peek(o.name()))
	if mark > o.shortened.committed && (errors.Is(err, errLost) || err == nil && log.EndOffset() < mark) {
		o.shortened = shortening{mark, o.registration.LeaderEpoch}
	}
}

// problems returns the committed offsets that the replica has not got back, unless it is still
// catching up. o.mu is held and the log is open.
func (o *opener) problems() []problem.Problem {
	if o.shortened.committed == 0 || o.hasOtherLeader() && !o.caughtUp {
		return nil
	}
	_, end := o.log.EpochEndOffset(o.shortened.epoch)
	if end < 0 {
		end = o.log.EndOffset()
	}
	if end = max(end, o.tier.End); end >= o.shortened.committed {
		return nil
	}
	return []problem.Problem{o.problem(problem.LogShortened, 0, 0, fmt.Sprintf("offsets %v are lost", offsetRange{end, o.shortened.committed}))}
}
