// Package skip finds the offset at which a group skips one record. Unlike package groups, it reads
// records, and so depends on the schema languages.
package skip

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/internal/admin/browse"
	"odradek/internal/admin/groups"
)

// ErrNoRecord reports that a group has no next record in a partition.
var ErrNoRecord = errors.New("there is no record to skip")

// Offset returns the offset that makes the group skip one record. The committed offset may
// be that of a marker, or of a record that was aborted or compacted.
func Offset(ctx context.Context, client *kgo.Client, p groups.Place) (int64, error) {
	if p.Committed < 0 {
		return 0, fmt.Errorf("%w: the group has no committed offset", ErrNoRecord)
	}
	if p.Committed < p.Start {
		return 0, fmt.Errorf("%w: the one at the group's offset %d is already deleted; reset the group to offset %d, where the log starts", ErrNoRecord, p.Committed, p.Start)
	}
	topic, err := browse.Open(ctx, client, p.Topic, []int32{p.Partition})
	if err != nil {
		return 0, err
	}
	first, err := topic.FirstRecord(ctx, p.Partition, browse.Range{From: p.Committed, To: p.End})
	if err == nil && first < 0 {
		err = fmt.Errorf("%w: the group has read all records", ErrNoRecord)
	}
	return first + 1, err
}

// Warning names the skipped record if it is not the one at the committed offset, and otherwise
// returns "". after is the result of Offset.
func Warning(p groups.Place, after int64) string {
	if after-1 <= p.Committed {
		return ""
	}
	return fmt.Sprintf("%s-%d: this skips the record at offset %d, because the group's offset %d was compacted, aborted or a transaction marker",
		p.Topic, p.Partition, after-1, p.Committed)
}

// Missed returns the offset of the group's next record if a shift moves forward, but not past that
// record, and otherwise -1. A shift must also work where records can't be read, so errors are ignored.
func Missed(ctx context.Context, client *kgo.Client, p groups.Place, shift int64) int64 {
	if shift <= 0 {
		return -1
	}
	if after, err := Offset(ctx, client, p); err == nil && shift < after-p.Committed {
		return after - 1
	}
	return -1
}
