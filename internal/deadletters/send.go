package deadletters

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/internal/protocol/recordsize"
	"odradek/internal/protocol/rejection"
)

const (
	// stepRecordsMax is the number of records that are sent before their receipts, and therefore
	// the most that a crash repeats.
	stepRecordsMax = 100
	// stepBytesMax limits a step of several records. A source topic's limit may be lower.
	stepBytesMax = 256 << 10
)

// Send sends the ready letters back to their partitions with new timestamps, and returns how many
// were acknowledged. Each step may take up to wait. If ctx is done, Send finishes the current step,
// so that the next call repeats nothing.
func (q *Queue) Send(ctx context.Context, wait time.Duration) (sent int, err error) {
	known, err := q.prepareReceipts(ctx, wait)
	if err != nil {
		return 0, err
	}
	s := sender{receiptTopic: q.receiptTopic(), wait: wait, letters: map[*kgo.Record]Letter{}}
	s.client, err = kgo.NewClient(append(slices.Concat(q.client.Opts(), recordsize.Unlimited()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.UnknownTopicRetries(-1), kgo.AllowIdempotentProduceCancellation(), s.reasons.Observe(q.client.OptValue(kgo.Dialer).(rejection.Dialer)))...)
	if err != nil {
		return 0, err
	}
	defer s.client.Close()
	limits := map[string]int{}
	err = q.each(ctx, known, func(l Letter, r *kgo.Record) error {
		if l.State != Ready {
			return nil
		}
		if limits[r.Topic] == 0 {
			limits[r.Topic] = min(cmp.Or(recordsize.LimitOf(ctx, q.client, r.Topic).Bytes, stepBytesMax), stepBytesMax)
		}
		size := recordsize.Of(r)
		if len(s.records) == stepRecordsMax || s.bytes+size > limits[r.Topic] {
			if err := s.flush(ctx); err != nil {
				return err
			}
		}
		s.records, s.letters[r], s.bytes = append(s.records, r), l, s.bytes+size
		return nil
	})
	if err == nil {
		err = s.flush(ctx)
	}
	return s.sent, err
}

// sender collects the records of a step.
type sender struct {
	client       *kgo.Client
	reasons      rejection.Reasons
	receiptTopic string
	wait         time.Duration
	records      []*kgo.Record
	letters      map[*kgo.Record]Letter
	bytes, sent  int
}

// flush produces the collected records, and then the receipts of those that were acknowledged.
func (s *sender) flush(ctx context.Context) (err error) {
	if err := ctx.Err(); err != nil {
		return err
	}
	var receipts []*kgo.Record
	for _, result := range s.produce(s.records) {
		if l := s.letters[result.Record]; result.Err == nil {
			receipts = append(receipts, &kgo.Record{Topic: s.receiptTopic, Key: l.receipt[:], Value: fmt.Appendf(nil, "letter %v, source %v", l.Place, l.Source)})
		} else if err == nil {
			err = fmt.Errorf("sending letter %v to topic %s: %w", l.Place, l.Source.Topic, result.Err)
			if message := s.reasons.Message(result.Record, result.Err); message != "" {
				err = fmt.Errorf("%w (%s)", err, message)
			}
		}
	}
	s.sent, s.records, s.bytes = s.sent+len(receipts), nil, 0
	clear(s.letters)
	if failed := s.produce(receipts).FirstErr(); failed != nil {
		return errors.Join(err, fmt.Errorf("the last %d will be sent again, because writing to topic %s failed: %w", len(receipts), s.receiptTopic, failed))
	}
	return err
}

func (s *sender) produce(records []*kgo.Record) kgo.ProduceResults {
	ctx, cancel := context.WithTimeout(context.Background(), s.wait)
	defer cancel()
	return s.client.ProduceSync(ctx, records...)
}
