package deadletters

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/protocol/recordsize"
	"odradek/broker/protocol/rejection"
)

const (
	// stepRecordsMax is the number of records that are sent before their receipts, and therefore
	// the most that a crash repeats.
	stepRecordsMax = 100
	// stepBytesMax limits a step of several records. A source topic's limit may be lower.
	stepBytesMax = 256 << 10
)

// Rejections is the error of a Send that has sent all letters except those that their topics reject.
// It has an error for each of these.
type Rejections []error

func (r Rejections) Error() string { return errors.Join(r...).Error() }

// Unwrap returns the errors of the letters.
func (r Rejections) Unwrap() []error { return r }

// Send sends the ready letters back to their partitions with new timestamps, and returns how many
// were acknowledged. Each step may take up to wait. If ctx is done, Send finishes the current step,
// so that the next call repeats nothing.
func (q *Queue) Send(ctx context.Context, wait time.Duration) (sent int, err error) {
	s, known, err := q.newSender(ctx, wait)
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
	if err == nil && len(s.rejections) > 0 {
		err = s.rejections
	}
	return s.sent, err
}

// Discard records that the ready and unsendable letters are not to be sent, and returns their number.
func (q *Queue) Discard(ctx context.Context, wait time.Duration) (discarded int, err error) {
	s, known, err := q.newSender(ctx, wait)
	if err != nil {
		return 0, err
	}
	defer s.client.Close()
	var receipts []*kgo.Record
	err = q.each(ctx, known, func(l Letter, _ *kgo.Record) error {
		if l.State == Ready || l.State == Unsendable {
			receipts = append(receipts, l.receiptRecord(s.receiptTopic, Discarded))
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	for step := range slices.Chunk(receipts, stepRecordsMax) {
		if err := cmp.Or(s.produce(step...).FirstErr(), ctx.Err()); err != nil {
			return discarded, fmt.Errorf("writing to topic %s: %w", s.receiptTopic, err)
		}
		discarded += len(step)
	}
	return discarded, nil
}

// newSender also returns the receipts so far. The caller closes the sender's client.
func (q *Queue) newSender(ctx context.Context, wait time.Duration) (*sender, ledger, error) {
	known, err := q.prepareReceipts(ctx, wait)
	if err != nil {
		return nil, nil, err
	}
	s := &sender{receiptTopic: q.receiptTopic(), wait: wait, letters: map[*kgo.Record]Letter{}}
	s.client, err = kgo.NewClient(append(slices.Concat(q.client.Opts(), recordsize.Unlimited()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.UnknownTopicRetries(-1), kgo.AllowIdempotentProduceCancellation(), s.reasons.Observe(q.client.OptValue(kgo.Dialer).(rejection.Dialer)))...)
	return s, known, err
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
	rejections   Rejections
}

// flush produces the collected records, and then the receipts of those that were acknowledged.
func (s *sender) flush(ctx context.Context) (err error) {
	if err := ctx.Err(); err != nil {
		return err
	}
	var receipts []*kgo.Record
	for _, result := range s.produce(s.records...) {
		l := s.letters[result.Record]
		if r := result.Record; isRejection(result.Err) && len(s.records) > 1 && err == nil {
			// One invalid record fails its whole batch.
			result = s.produce(&kgo.Record{Topic: l.Source.Topic, Partition: l.Source.Partition, Key: r.Key, Value: r.Value, Headers: r.Headers})[0]
		}
		if result.Err == nil {
			receipts = append(receipts, l.receiptRecord(s.receiptTopic, Sent))
			continue
		}
		failure := fmt.Errorf("sending letter %v to topic %s: %w", l.Place, l.Source.Topic, result.Err)
		if message := s.reasons.Message(result.Record, result.Err); message != "" {
			failure = fmt.Errorf("%w (%s)", failure, message)
		}
		if isRejection(failure) {
			s.rejections = append(s.rejections, failure)
		} else if err == nil {
			err = failure
		}
	}
	s.sent, s.records, s.bytes = s.sent+len(receipts), nil, 0
	clear(s.letters)
	if failed := s.produce(receipts...).FirstErr(); failed != nil {
		return errors.Join(err, fmt.Errorf("the last %d will be sent again, because writing to topic %s failed: %w", len(receipts), s.receiptTopic, failed))
	}
	return err
}

func (s *sender) produce(records ...*kgo.Record) kgo.ProduceResults {
	ctx, cancel := context.WithTimeout(context.Background(), s.wait)
	defer cancel()
	return s.client.ProduceSync(ctx, records...)
}

// isRejection reports whether a topic has rejected the content of a batch, and may accept others.
func isRejection(err error) bool {
	return errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
}
