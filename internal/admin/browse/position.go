package browse

import "context"

// Position holds the offsets that a forward or backward search has not read yet. It is sent to the
// browser, which passes it back to continue the search.
type Position struct {
	Left Ranges `json:"left"`
	// EdgeMs bounds the timestamps of the unread records: from above in a backward search, and from
	// below in a forward search. Records with out-of-order timestamps may violate it.
	EdgeMs int64 `json:"edge"`
}

// Newest returns the position at the end of the topic, for a backward search.
func (t *Topic) Newest(ctx context.Context) (*Position, error) {
	return t.position(ctx, func(context.Context, Ranges) error { return nil }, maxTimestamp)
}

// Oldest returns the position at the start of the topic, for a forward search.
func (t *Topic) Oldest(ctx context.Context) (*Position, error) {
	return t.position(ctx, func(context.Context, Ranges) error { return nil }, 0)
}

// AtOffset returns the position at or after an offset in each partition, for a forward search.
func (t *Topic) AtOffset(ctx context.Context, offset int64) (*Position, error) {
	return t.position(ctx, func(_ context.Context, all Ranges) error {
		for index, each := range all {
			all[index] = Range{max(each.From, offset), each.To}
		}
		return nil
	}, 0)
}

// AtTime returns the position of each partition's first record at or after a Unix time in
// milliseconds, for a forward search.
func (t *Topic) AtTime(ctx context.Context, timeMs int64) (*Position, error) {
	return t.position(ctx, func(ctx context.Context, all Ranges) error {
		at, err := t.offsetsAt(ctx, all, max(timeMs, 0))
		for index, p := range at {
			if p.offset < 0 {
				delete(all, index)
			} else {
				all[index] = Range{max(all[index].From, p.offset), all[index].To}
			}
		}
		return err
	}, max(timeMs, 0))
}

// position returns the starting position of a search. It restricts the topic's readable ranges with
// narrow. It then sets EdgeMs to the latest timestamp if edgeMs is maxTimestamp, and otherwise to
// the earliest record timestamp at or after edgeMs.
func (t *Topic) position(ctx context.Context, narrow func(context.Context, Ranges) error, edgeMs int64) (*Position, error) {
	all, err := t.readableRanges(ctx)
	if err == nil {
		err = narrow(ctx, all)
	}
	if err != nil {
		return nil, err
	}
	p := &Position{Left: all.withoutEmpty(), EdgeMs: -1}
	if len(p.Left) < 2 {
		return p, nil // Pages of a single partition are found by offset alone.
	}
	at, err := t.offsetsAt(ctx, p.Left, edgeMs)
	for _, each := range at {
		switch {
		case each.offset < 0:
		case edgeMs == maxTimestamp:
			p.EdgeMs = max(p.EdgeMs, each.timeMs)
		case p.EdgeMs < 0 || each.timeMs < p.EdgeMs:
			p.EdgeMs = each.timeMs
		}
	}
	return p, err
}

// Resume sanitizes a position that came back from the browser, and therefore can't be trusted.
func (t *Topic) Resume(p *Position) *Position {
	left := Ranges{}
	for index, each := range p.Left {
		if _, known := t.leaders[index]; known && each.From >= 0 {
			left[index] = each
		}
	}
	return &Position{Left: left.withoutEmpty(), EdgeMs: min(max(p.EdgeMs, -1), distanceMax)}
}
