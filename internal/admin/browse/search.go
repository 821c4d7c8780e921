package browse

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Search specifies the records to find, and the callbacks that receive them.
type Search struct {
	// Newest searches backward in time. The default is forward.
	Newest bool
	// Limit is the number of rows to find. A search may return somewhat more.
	Limit int
	// Row converts a record for display, or returns nil if it does not match. All must be true only
	// if every record matches.
	Row func(*kgo.Record) *Row
	All bool
	// Found receives the rows in search order.
	Found func([]*Row) error
	// Passed, if not nil, is called after each chunk of offsets is read, with the position from
	// which the search could be resumed.
	Passed func(*Position) error
	// Progress is called several times per second.
	Progress func(Progress) error

	watch *decodeWatch // set by NewSearch
}

// Progress describes how much a search has read. Read is the number of offsets read so far, and Of
// is the total number that were unread at the start position.
type Progress struct {
	Read  int64 `json:"read"`
	Of    int64 `json:"of"`
	Bytes int64 `json:"bytes"`
	// Omitted is the number of offsets in Read whose batches were too large to search.
	Omitted int64 `json:"omitted,omitempty"`
	// Undecoded is the number of records that name a schema, but could only be searched as bytes.
	// Problem is the reason for the first of them.
	Undecoded int64  `json:"undecoded,omitempty"`
	Problem   string `json:"problem,omitempty"`
}

// A search reads one chunk of offsets at a time, and sorts each chunk's matching rows by timestamp.
// The chunk size adapts so that reading a chunk takes about chunkDuration.
const (
	chunkFirst = 2000
	// chunkPerPartition is the minimum average number of offsets per partition in the first chunk.
	// Smaller chunks would be inefficient, because locating a chunk takes several ListOffsets
	// lookups for each partition.
	chunkPerPartition = 10
	chunkMax          = 2_000_000
	chunkDuration     = time.Second
	// rowsMax is the maximum number of rows in a chunk, as a multiple of Search.Limit. A chunk with
	// more is read again in smaller chunks.
	rowsMax = 4
	// progressInterval is the minimum time between progress reports.
	progressInterval = 200 * time.Millisecond
)

var errTooMany = errors.New("too many rows in this chunk")

// Run searches from a position until it has found enough rows or reached the end. It returns the
// position at which to resume.
func (t *Topic) Run(ctx context.Context, from *Position, s Search) (*Position, error) {
	r := run{topic: t, Search: s, progress: Progress{Of: from.Left.Count()}}
	size := int64(max(chunkFirst, chunkPerPartition*len(from.Left)))
	if s.All {
		size = int64(s.Limit)
	}
	for left := from; ; {
		if r.found >= s.Limit || len(left.Left) == 0 {
			return left, r.report(true)
		}
		chunk, rest, err := t.nextPage(ctx, left, size, s.Newest)
		if err != nil {
			return left, err
		}
		start, before := time.Now(), r.progress
		rows, err := r.read(ctx, chunk)
		if errors.Is(err, errTooMany) && size > int64(s.Limit) {
			size, r.progress = max(size/16, int64(s.Limit)), before
			continue
		}
		if err != nil {
			return left, err
		}
		r.found += len(rows)
		if len(rows) > 0 {
			if err := s.Found(rows); err != nil {
				return left, err
			}
		}
		left = rest
		if s.Passed != nil {
			if err := s.Passed(left); err != nil {
				return left, err
			}
		}
		switch elapsed := time.Since(start); {
		case s.All:
		case elapsed < chunkDuration/2:
			size = min(size*4, chunkMax)
		case elapsed > 2*chunkDuration:
			size = max(size/2, chunkFirst)
		}
	}
}

// run is a search in progress.
type run struct {
	Search
	topic    *Topic
	found    int
	progress Progress
	reported time.Time
}

// read returns the rows of a chunk in search order.
func (r *run) read(ctx context.Context, chunk Ranges) ([]*Row, error) {
	var rows []*Row
	err := r.topic.read(ctx, chunk, func(b batch) error {
		err := b.each(ctx, largeBatch, func(record *kgo.Record, outcome Outcome) error {
			if row := r.row(record, &r.progress); row != nil {
				row.Transaction = outcome
				rows = append(rows, row)
			}
			if len(rows) > rowsMax*r.Limit {
				return errTooMany
			}
			return nil
		}, func(offsets Range) error {
			r.progress.Omitted += offsets.To - offsets.From
			return nil
		})
		if err != nil {
			return err
		}
		r.progress.Read, r.progress.Bytes = r.progress.Read+b.offsets, r.progress.Bytes+int64(b.bytes)
		return r.report(false)
	})
	slices.SortFunc(rows, func(a, b *Row) int { return a.compare(b) })
	if r.Newest {
		slices.Reverse(rows)
	}
	return rows, err
}

func (r *run) report(last bool) error {
	if r.Progress == nil || !last && time.Since(r.reported) < progressInterval {
		return nil
	}
	r.reported = time.Now()
	return r.Progress(r.progress)
}

func (r *Row) compare(other *Row) int {
	return cmp.Or(cmp.Compare(r.TimeMs, other.TimeMs), cmp.Compare(r.Partition, other.Partition), cmp.Compare(r.Offset, other.Offset))
}

const (
	// followedMax is the maximum number of live rows per second. The rest are only counted.
	followedMax = 200
	// followPause is how long live rows are collected before they are delivered.
	followPause = 250 * time.Millisecond
)

// Follow delivers the rows of new records in arrival order until ctx is done. It drops matches beyond
// followedMax per second, and reports their number to skipped. The first call of s.Progress reports
// that it has started.
func (t *Topic) Follow(ctx context.Context, s Search, skipped func(int) error) error {
	var rows []*Row
	var start, second time.Time // of the rows that are being collected, and of those in delivered
	delivered, dropped := 0, 0
	progress, reported := Progress{}, Progress{Read: -1}
	flush := func() error {
		if s.Progress != nil && progress != reported {
			reported = progress
			if err := s.Progress(progress); err != nil {
				return err
			}
		}
		if dropped > 0 {
			if err := skipped(dropped); err != nil {
				return err
			}
		}
		if len(rows) > 0 {
			if err := s.Found(rows); err != nil {
				return err
			}
		}
		rows, dropped, start = nil, 0, time.Now()
		return nil
	}
	return t.follow(ctx, func(b batch) error {
		if time.Since(second) >= time.Second {
			second, delivered = time.Now(), 0
		}
		err := b.each(ctx, largeBatch, func(record *kgo.Record, outcome Outcome) error {
			if delivered == followedMax && s.All { // Formatting the row would be wasted.
				dropped++
				return nil
			}
			switch row := s.row(record, &progress); {
			case row == nil:
			case delivered == followedMax:
				dropped++
			default:
				row.Transaction = outcome
				rows, delivered = append(rows, row), delivered+1
			}
			return nil
		}, func(offsets Range) error {
			progress.Omitted += offsets.To - offsets.From
			return nil
		})
		if err != nil || time.Since(start) < followPause {
			return err
		}
		return flush()
	})
}
