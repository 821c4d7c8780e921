package browse

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/protocol/recordsize"
)

// Pick calls visit with the records at some offsets of a partition, which must be sorted. It reads
// through short gaps between them, and starts a new fetch after a long one.
func (t *Topic) Pick(ctx context.Context, partition int32, offsets []int64, visit func(StoredRecord) error) error {
	errGap := errors.New("gap")
	for len(offsets) > 0 {
		passed := 0 // bytes since the last wanted record
		reaches := func(last int64) (isWanted bool) {
			for ; len(offsets) > 0 && offsets[0] <= last; offsets = offsets[1:] {
				isWanted = offsets[0] == last
			}
			return isWanted
		}
		err := t.read(ctx, Ranges{partition: {offsets[0], offsets[len(offsets)-1] + 1}}, func(b batch) error {
			return b.each(ctx, largeBatch, func(r *kgo.Record, outcome Outcome) error {
				if reaches(r.Offset) {
					passed = 0
					return visit(StoredRecord{Detach(r), outcome})
				}
				if passed += recordsize.Of(r); passed > partitionMax {
					return errGap
				}
				return nil
			}, func(unread Range) error {
				if reaches(unread.From - 1); len(offsets) > 0 && offsets[0] < unread.To {
					return tooLarge(partition, unread)
				}
				return nil
			})
		})
		if !errors.Is(err, errGap) {
			return err
		}
	}
	return nil
}
