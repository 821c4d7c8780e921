package coord

import (
	"bytes"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/invariant"
	"odradek/broker/record"
)

// Checker is a Machine that checks its own invariants. An error from any of its methods takes the
// shard offline.
type Checker interface {
	// CheckEffects checks e before the shard appends its records or sends its replies. It also
	// returns any violation that the machine found while it produced e. It takes constant time
	// unless the expensive assertions are enabled.
	CheckEffects(e Effects) error
	// CheckState is called between operations if the expensive assertions are enabled. It checks
	// the state that has changed since the last call, or the entire state if all is set.
	CheckState(all bool, now time.Time) error
	// CheckReplayed compares the machine's durable state with that of replayed, a machine of the
	// same type that was built only by replaying the shard's records.
	CheckReplayed(replayed Machine) error
}

// fullCheckInterval is the number of operations between two checks of a machine's entire state.
const fullCheckInterval = 32

// checkEffects runs the assertions that precede an append. s.mu must be held.
func (s *shard[M]) checkEffects(e Effects) error {
	if s.checker == nil {
		return nil
	}
	return s.checker.CheckEffects(e)
}

// checkState runs the assertions that follow an operation. s.mu must be held.
func (s *shard[M]) checkState(now time.Time) error {
	if next := s.machine.Next(); !next.IsZero() && (s.timer == nil || s.wakeAt.IsZero() || next.Before(s.wakeAt)) {
		return invariant.Violated("coord/timer-set", "the machine is due at %v, but the timer is set to %v", next, s.wakeAt)
	}
	if err := s.commits.check(s.appended); err != nil {
		return err
	}
	if s.checker == nil || !invariant.Expensive() {
		return nil
	}
	s.operations++
	if s.operations%fullCheckInterval == 1 {
		return s.checkAll(now)
	}
	return s.checker.CheckState(false, now)
}

// checkAll checks the machine's entire state, and compares it with the shadow machine, which has
// only replayed the shard's records. s.mu must be held.
func (s *shard[M]) checkAll(now time.Time) error {
	if s.checker == nil || !invariant.Expensive() {
		return nil
	}
	if err := s.checker.CheckState(true, now); err != nil || s.shadow == nil {
		return err
	}
	if s.shadow.end != s.appended {
		return invariant.Violated("coord/log-end", "the shard is at offset %d, but its records end at %d", s.appended, s.shadow.end)
	}
	return s.checker.CheckReplayed(s.shadow.machine)
}

// check verifies that all queued replies wait for offsets that are appended but not yet committed.
// appended is the offset after the machine's last record.
func (c *commits) check(appended int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.committed > appended {
		return invariant.Violated("coord/committed-in-log", "committed offset %d, appended offset %d", c.committed, appended)
	}
	if len(c.waiting) == 0 {
		return nil
	}
	first, last := c.waiting[0].offset, c.waiting[len(c.waiting)-1].offset
	if first <= c.committed || last < first || last > appended || c.timer == nil || c.closeErr != nil {
		return invariant.Violated("coord/waiting-replies", "replies wait for offsets %d to %d; committed %d, appended %d, timer set %t, closed %t",
			first, last, c.committed, appended, c.timer != nil, c.closeErr != nil)
	}
	return nil
}

// shadow is a second machine that assertions compare with the shard's machine. It handles no
// requests, and only replays the batches that the shard loads and appends. It therefore has the
// state that the next coordinator would load.
//
// The assertions do not read the log again instead, because that is impossible after a leader
// change, and because they would report a damaged log as a bug.
//
// A shadow exists only if the expensive assertions are enabled. Its methods do nothing on a nil
// receiver.
type shadow struct {
	machine Machine
	end     int64 // the offset after the last batch
}

func (s *shard[M]) newShadow() *shadow {
	if !invariant.Expensive() {
		return nil
	}
	return &shadow{machine: s.runtime.cfg.New()}
}

// startAt sets the offset at which the log starts.
func (s *shadow) startAt(offset int64) {
	if s != nil {
		s.end = offset
	}
}

// replayLoaded applies batches that were read from the log.
func (s *shadow) replayLoaded(batches []byte) {
	s.replay(batches, func(b record.Batch) { s.end = b.NextOffset() })
}

// replayAppended applies batches that were just appended.
func (s *shadow) replayAppended(batches []byte) {
	s.replay(batches, func(b record.Batch) { s.end += int64(b.NumRecords()) })
}

// replay applies batches up to the first one that cannot be parsed. It deliberately shares no code
// with the shard's own loading.
func (s *shadow) replay(batches []byte, advance func(record.Batch)) {
	if s == nil {
		return
	}
	transactional, _ := s.machine.(Transactional)
	for len(batches) > 0 {
		batch, rest, err := record.Split(batches)
		if err != nil {
			return
		}
		batches = rest
		advance(batch)
		for r, err := range batch.Records(recordsBytesMax) {
			// Like the shard's machine, the shadow skips records that it cannot decode.
			switch own := (Record{bytes.Clone(r.Key), bytes.Clone(r.Value)}); {
			case err != nil:
			case batch.IsControl():
				if marker, ok, _ := record.ParseMarker(r); ok && transactional != nil {
					transactional.ReplayEnd(batch.ProducerID(), marker.Type == record.ControlCommit)
				}
			case batch.IsTransactional() && transactional != nil:
				_ = transactional.ReplayPending(batch.ProducerID(), own)
			default:
				_ = s.machine.Replay(own)
			}
		}
	}
}

// watermarked is an optional interface of a Partition that lets commitProbe read the high
// watermark. *replica.Partition implements it.
type watermarked interface {
	HighWatermark() int64
	LeaderAndEpoch() (leader, epoch int32)
}

// commitProbe is an assertion in the form of a Caller. It is queued with the replies to an append,
// and checks that they are not sent before the records are below the high watermark.
type commitProbe[M Machine] struct {
	shard     *shard[M]
	partition watermarked
	epoch     int32
	end       int64
}

// withCommitProbe returns the replies of e, preceded by a commitProbe if one is needed. s.mu must be
// held.
func (s *shard[M]) withCommitProbe(e Effects) []Reply {
	if !invariant.Expensive() || len(e.Replies) == 0 || len(e.Records) == 0 && e.marker == nil {
		return e.Replies
	}
	partition, ok := s.partition.(watermarked)
	if !ok {
		return e.Replies
	}
	return append([]Reply{{To: commitProbe[M]{s, partition, s.epoch, s.appended}}}, e.Replies...)
}

func (p commitProbe[M]) Answer(any) {
	highWatermark := p.partition.HighWatermark()
	leader, epoch := p.partition.LeaderAndEpoch()
	if highWatermark < p.end && leader == p.shard.runtime.cfg.NodeID && epoch == p.epoch {
		err := invariant.Violated("coord/reply-after-commit", "a reply depends on offset %d, but the high watermark is %d", p.end-1, highWatermark)
		p.shard.runtime.spawn(func() {
			p.shard.mu.Lock()
			defer p.shard.mu.Unlock()
			p.shard.takeOfflineOn(err)
		})
	}
}

func (p commitProbe[M]) Refuse(*kerr.Error) {}

// Len returns the number of timers.
func (t *Timers) Len() int { return len(t.heap) }

// Has reports whether a key has a timer at a time. It takes linear time.
func (t *Timers) Has(at time.Time, key string) bool {
	return slices.ContainsFunc(t.heap, func(each timer) bool { return each.key == key && each.at.Equal(at) })
}

// Len returns the number of deadlines.
func (d *Deadlines) Len() int { return len(d.heap) }

// Get returns the deadline of a key. ok is false if it has none.
func (d *Deadlines) Get(key string) (at time.Time, ok bool) {
	known := d.byKey[key]
	if known == nil || known.index >= len(d.heap) || d.heap[known.index] != known {
		return time.Time{}, false
	}
	return known.at, true
}
