package follow

import (
	"context"
	"fmt"
	"time"
)

// Gap is a range of offsets, [From, To), that the source deleted before they were copied.
type Gap struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
	// AtTarget marks the opposite case: the offsets were copied and the source still has them, but
	// the target has deleted its copies.
	AtTarget bool `json:"at_target,omitempty"`
}

func (g Gap) String() string {
	if g.AtTarget {
		return fmt.Sprintf("%s-%d: the target has deleted its copies of offsets %d to %d, which the source still has", g.Topic, g.Partition, g.From, g.To-1)
	}
	return fmt.Sprintf("%s-%d: the source deleted offsets %d to %d before they were copied", g.Topic, g.Partition, g.From, g.To-1)
}

// GapRecorder records a gap durably. A copier skips the gap only after the GapRecorder has returned
// nil, because afterwards neither log shows that records are missing.
type GapRecorder func(context.Context, Gap) error

// unrecordedGap returns the offsets that the next write would skip because the source has deleted
// them. ok is false if there are none, or if that gap is already recorded.
func (p *part) unrecordedGap() (gap Gap, ok bool) {
	resume := max(p.next, p.startToSend())
	if len(p.chunks) > 0 {
		resume = p.chunks[0].from
	}
	gap = Gap{Topic: p.Topic, Partition: p.Index, From: p.end, To: resume}
	return gap, p.end >= 0 && resume > p.end && (p.recorded.From > gap.From || p.recorded.To < gap.To)
}

// endsInGap reports whether the source has deleted everything after the mirror's end. The mirror
// can pass such a gap only by deleting all of its own records, which startMax may forbid.
func (p *part) endsInGap() bool { return len(p.chunks) == 0 && p.next > p.end && p.next >= p.high }

// gapReport is a gap that the copier must record.
type gapReport struct {
	part *part
	gap  Gap
}

// handleGapRecorded handles the result of recording a gap.
func (m *machine) handleGapRecorded(r gapReport, err error, now time.Time) {
	if r.part.writing = false; err != nil {
		m.backOff(r.part, fmt.Errorf("%s, which can't be recorded: %w", r.gap, err), now)
		return
	}
	r.part.recorded = r.gap
}

func (c *Copier) recordGap(ctx context.Context, r gapReport) {
	var err error
	if c.RecordGap != nil {
		err = c.RecordGap(ctx, r.gap)
	}
	if ctx.Err() != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.machine.handleGapRecorded(r, err, time.Now())
	c.signal()
}
