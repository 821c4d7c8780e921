package deadletters

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
	"odradek/internal/admin/topicinfo"
)

// receipt identifies a failed record, and is the key in the receipt topic. It is stored, so its
// computation must not change.
type receipt [sha256.Size]byte

// receiptOf leaves out the group, because all groups receive a record that is sent back once. The
// topic's ID and the letter's content distinguish the records of a recreated topic.
func receiptOf(topicID [16]byte, at Source, stored *kgo.Record) receipt {
	return sha256.Sum256(fmt.Appendf(topicID[:], "%s %d %d %x %x", at.Topic, at.Partition, at.Offset, sha256.Sum256(stored.Key), sha256.Sum256(stored.Value)))
}

func (q *Queue) receiptTopic() string { return q.name + topicinfo.ReceiptsSuffix }

// A record of the receipt topic has these headers, unless release 0.5.0 wrote it.
const (
	// portableHeader identifies the letter after a mirror or a restore has changed the ID of its source
	// topic. It holds the receipt for a zero ID, and a big-endian time in milliseconds. A letter
	// after that time is from a recreated topic.
	portableHeader = "letter"
	// stateHeader is Sent or Discarded.
	stateHeader = "state"
)

// ledger holds the letters that were dealt with, by any of their receipts.
type ledger map[receipt]entry

type entry struct {
	state   State
	untilMs int64 // the entry does not apply to newer letters
}

// stateOf returns "" for a letter that is not in the ledger.
func (known ledger) stateOf(l Letter) State {
	for _, key := range []receipt{l.receipt, l.portable, sha256.Sum256(l.receiptText())} {
		if e, ok := known[key]; ok && l.TimeMs <= e.untilMs {
			return e.state
		}
	}
	return ""
}

// add decodes a record of the receipt topic.
func (known ledger) add(r *kgo.Record) {
	if len(r.Key) != sha256.Size {
		return
	}
	state := Sent
	if State(header(r.Headers, stateHeader, true)) == Discarded {
		state = Discarded
	}
	known[receipt(r.Key)] = entry{state, math.MaxInt64}
	if portable := header(r.Headers, portableHeader, true); len(portable) == sha256.Size+8 {
		known[receipt(portable)] = entry{state, int64(binary.BigEndian.Uint64(portable[sha256.Size:]))}
	} else {
		known[sha256.Sum256(r.Value)] = entry{state, r.Timestamp.UnixMilli()}
	}
}

func (l Letter) receiptText() []byte {
	return fmt.Appendf(nil, "letter %v, source %v", l.Place, l.Source)
}

func (l Letter) receiptRecord(topic string, state State) *kgo.Record {
	portable := binary.BigEndian.AppendUint64(l.portable[:], uint64(max(l.TimeMs, time.Now().UnixMilli())))
	return &kgo.Record{Topic: topic, Key: l.receipt[:], Value: l.receiptText(),
		Headers: []kgo.RecordHeader{{Key: portableHeader, Value: portable}, {Key: stateHeader, Value: []byte(state)}}}
}

// readReceipts returns a usable ledger even with an error.
func (q *Queue) readReceipts(ctx context.Context) (ledger, error) {
	known := ledger{}
	receipts, err := Open(ctx, q.client, q.receiptTopic())
	if err != nil {
		return known, err
	}
	return known, receipts.scan(ctx, func(r *kgo.Record) error {
		if known.add(r); q.ReceiptsMax > 0 && len(known)/2 > q.ReceiptsMax { // Each has two entries.
			return fmt.Errorf("topic %s has more than %d records; use odradek dead-letters", r.Topic, q.ReceiptsMax)
		}
		return nil
	})
}

// prepareReceipts creates the receipt topic if necessary, checks that it is writable, and reads it.
func (q *Queue) prepareReceipts(ctx context.Context, wait time.Duration) (known ledger, err error) {
	const backoff = 100 * time.Millisecond
	err = passing.RetryUnless(ctx, passing.IsPermanent, wait, backoff, func() error {
		_, err := topicinfo.Authorized(ctx, q.client, q.receiptTopic(), kmsg.ACLOperationWrite)
		if err == nil {
			known, err = q.readReceipts(ctx)
		} else if errors.Is(err, kerr.UnknownTopicOrPartition) {
			_, failed := kadm.NewClient(q.client).CreateTopic(ctx, 1, -1, q.receiptSettings(ctx), q.receiptTopic())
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

// receiptSettings makes the receipts tiered if the letters are, so that a backup has both. A tiered
// topic can't be compacted.
func (q *Queue) receiptSettings(ctx context.Context) map[string]*string {
	const tiered = "remote.storage.enable"
	described, _ := kadm.NewClient(q.client).DescribeTopicConfigs(ctx, q.name) // This needs a further permission.
	if len(described) == 1 && slices.ContainsFunc(described[0].Configs, func(c kadm.Config) bool { return c.Key == tiered && c.MaybeValue() == "true" }) {
		return map[string]*string{tiered: new("true"), "cleanup.policy": new("delete"), "retention.ms": new("-1"), "retention.bytes": new("-1")}
	}
	return map[string]*string{"cleanup.policy": new("compact")}
}
