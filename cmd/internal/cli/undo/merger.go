package undo

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// mergeBytes is how much a merger fetches ahead. A fetch returns at least one batch, though.
const mergeBytes = 64 << 20

func mergeFetchBytes(partitions int) int32 {
	return int32(max(1, min(chunkBytes, mergeBytes/partitions)))
}

// merger merges partitions by timestamp, while each keeps its own order. A key has records in several
// partitions if its topic has grown. The order depends only on the records that remain, so a merger
// that starts at the offsets which another has reached continues that one's order.
type merger struct {
	// ready holds the readers that have a record, the earliest first, and unread the others.
	ready, unread []*reader
}

// next returns the next record, or nil at the end. It may be repeated after an error.
func (m *merger) next(ctx context.Context) (*kgo.Record, error) {
	for len(m.unread) > 0 {
		last := len(m.unread) - 1
		r := m.unread[last]
		if err := r.fill(ctx); err != nil {
			return nil, err
		}
		if m.unread = m.unread[:last]; len(r.records) > 0 {
			at, _ := slices.BinarySearchFunc(m.ready, r, func(a, b *reader) int {
				return cmp.Or(a.records[0].Timestamp.Compare(b.records[0].Timestamp), cmp.Compare(a.index, b.index))
			})
			m.ready = slices.Insert(m.ready, at, r)
		}
	}
	if len(m.ready) == 0 {
		return nil, nil
	}
	r := m.ready[0]
	record := r.records[0]
	r.records, m.ready, m.unread = r.records[1:], slices.Delete(m.ready, 0, 1), append(m.unread, r)
	return record, nil
}
