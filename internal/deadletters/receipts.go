package deadletters

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/base/passing"
	"odradek/internal/topicinfo"
)

// receipt identifies a failed record, and is the key in the receipt topic. It is stored, so its
// computation must not change.
type receipt [sha256.Size]byte

// receiptOf leaves out the group, because all groups receive a record that is sent back once. The
// topic's ID and the letter's content distinguish the records of a recreated topic.
func receiptOf(topicID [16]byte, at Source, stored *kgo.Record) receipt {
	return sha256.Sum256(fmt.Appendf(topicID[:], "%s %d %d %x %x", at.Topic, at.Partition, at.Offset, sha256.Sum256(stored.Key), sha256.Sum256(stored.Value)))
}

func (q *Queue) receiptTopic() string { return q.name + ".odradek-sent" }

// readReceipts returns a usable map even with an error.
func (q *Queue) readReceipts(ctx context.Context) (map[receipt]State, error) {
	known := map[receipt]State{}
	receipts, err := Open(ctx, q.client, q.receiptTopic())
	if err != nil {
		return known, err
	}
	return known, receipts.scan(ctx, func(r *kgo.Record) error {
		if len(r.Key) == len(receipt{}) {
			known[receipt(r.Key)] = Sent
		}
		if q.ReceiptsMax > 0 && len(known) > q.ReceiptsMax {
			return fmt.Errorf("topic %s has more than %d records; use odradek dead-letters", r.Topic, q.ReceiptsMax)
		}
		return nil
	})
}

// prepareReceipts creates the receipt topic if necessary, checks that it is writable, and reads it.
func (q *Queue) prepareReceipts(ctx context.Context, wait time.Duration) (known map[receipt]State, err error) {
	const backoff = 100 * time.Millisecond
	err = passing.RetryUnless(ctx, passing.IsPermanent, wait, backoff, func() error {
		_, err := topicinfo.Authorized(ctx, q.client, q.receiptTopic(), kmsg.ACLOperationWrite)
		if err == nil {
			known, err = q.readReceipts(ctx)
		} else if errors.Is(err, kerr.UnknownTopicOrPartition) {
			_, failed := kadm.NewClient(q.client).CreateTopic(ctx, 1, -1, map[string]*string{"cleanup.policy": new("compact")}, q.receiptTopic())
			if failed != nil && !errors.Is(failed, kerr.TopicAlreadyExists) {
				return failed
			}
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("can't create, read or write topic %s, which records the letters that were sent: %w", q.receiptTopic(), err)
	}
	return known, nil
}
