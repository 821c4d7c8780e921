// Package deadletters lists the dead letters of share groups, Kafka Connect, Kafka Streams and
// Spring Kafka, and sends them back to their source topics. It uses only Kafka's protocol, with the
// user's client.
//
// For each record that was sent, a receipt is written to a permanent topic next to the dead-letter
// topic. A group's offsets would not do, because they expire and can't represent a selection.
// Receipts follow the acknowledgements, so a crash can repeat records, but never skips one.
package deadletters

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/protocol/recordsize"
	"odradek/internal/admin/browse"
	"odradek/internal/admin/serde"
)

// Place is the position of a record in a topic.
type Place struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

func (p Place) String() string { return fmt.Sprintf("%d:%d", p.Partition, p.Offset) }

// State determines whether a letter is sent back. Only a Ready one is.
type State string

// The states of a letter.
const (
	Ready      State = "ready"
	Sent       State = "sent"
	Discarded  State = "discarded"
	Duplicate  State = "duplicate" // an earlier selected letter stands for the same record
	Unsendable State = "unsendable"
)

// Letter describes a record of a dead-letter topic.
type Letter struct {
	Place
	Failure
	TimeMs int64 `json:"timestamp"`
	State  State `json:"state"`
	// Note explains why the letter is unsendable, or how it may differ from the original.
	Note string `json:"note,omitempty"`

	receipt, portable receipt
	verified          bool   // the source confirms that the letter stands for its record
	warning           string // for the plan, if the letter is sent
}

// Row is a letter with the key and value of its record, formatted for display.
type Row struct {
	Letter
	Key   browse.Text `json:"key"`
	Value browse.Text `json:"value"`
}

// Row formats the letter with its record.
func (l Letter) Row(v browse.View, r *kgo.Record) Row {
	return Row{l, v.Part(r, serde.Key), v.Part(r, serde.Value)}
}

// Queue is a selection of the letters of a topic.
type Queue struct {
	Topic *browse.Topic
	// Ranges initially covers the letters that existed at Open. A record that fails again is
	// therefore not sent in a loop.
	Ranges browse.Ranges
	// Matches, if set, is called with the record to send back, plus the headers of its letter.
	Matches func(*kgo.Record) bool
	// SourceTopic, if set, selects the letters of one topic. The user has then chosen their
	// destination, so those that contradict its records are sent too.
	SourceTopic string
	// LettersAhead limits the letters whose originals are fetched together. BytesAhead limits both
	// their size and that of the originals.
	LettersAhead, BytesAhead int
	// WithSent includes the letters that were already sent or discarded.
	WithSent bool
	// ReceiptsMax limits the receipts that are held in memory, unless it is 0.
	ReceiptsMax int

	client         *kgo.Client
	name           string
	only           map[Place]bool // nil for all
	receiptsDenied bool
}

// Open selects all letters of some partitions of a topic, or of all if none is given.
func Open(ctx context.Context, client *kgo.Client, name string, partitions ...int32) (q *Queue, err error) {
	q = &Queue{client: client, name: name, LettersAhead: 100_000, BytesAhead: 64 << 20}
	if q.Topic, err = browse.Open(ctx, client, name, partitions); err != nil {
		return nil, err
	}
	q.Topic.Stable = true
	q.Ranges, err = q.Topic.Bounds(ctx)
	return q, err
}

// Only restricts the selection to the given letters. They can be sent even if they were discarded.
func (q *Queue) Only(places []Place) error {
	narrow := browse.Ranges{}
	q.only = map[Place]bool{}
	for _, p := range places {
		if all := q.Ranges[p.Partition]; p.Offset < all.From || p.Offset >= all.To {
			return fmt.Errorf("topic %s has no letter %v", q.name, p)
		}
		span, exists := narrow[p.Partition]
		if !exists {
			span.From = p.Offset
		}
		narrow[p.Partition], q.only[p] = browse.Range{From: min(span.From, p.Offset), To: max(span.To, p.Offset+1)}, true
	}
	q.Ranges = narrow
	return nil
}

// Each calls visit with the selected letters and the records that they stand for, ordered by
// partition and offset, until it returns an error.
func (q *Queue) Each(ctx context.Context, visit func(Letter, *kgo.Record) error) error {
	known, err := q.readReceipts(ctx)
	q.receiptsDenied = errors.Is(err, kerr.TopicAuthorizationFailed)
	if err != nil && !isInaccessible(err) {
		return err
	}
	return q.each(ctx, known, visit)
}

// storedLetter is a letter with its record in the dead-letter topic.
type storedLetter struct {
	Letter
	stored *kgo.Record
}

// each collects letters before it visits them, because they alternate between source partitions, and
// reading their originals in that order would fetch each batch many times.
func (q *Queue) each(ctx context.Context, known ledger, visit func(Letter, *kgo.Record) error) error {
	from := sources{client: q.client, topics: map[string]*sourceTopic{}, named: q.SourceTopic}
	var ahead []storedLetter
	bytes := 0
	flush := func() error {
		letters := ahead
		ahead, bytes = nil, 0
		return from.withOriginals(ctx, letters, q.BytesAhead, func(l storedLetter, original browse.StoredRecord) error {
			r := from.restore(&l.Letter, l.stored, original)
			if q.Matches != nil && !q.Matches(&kgo.Record{Topic: r.Topic, Key: r.Key, Value: r.Value, Headers: slices.Concat(r.Headers, l.stored.Headers)}) {
				return nil
			}
			return visit(q.classify(known, l.Letter), r)
		})
	}
	err := q.scan(ctx, func(stored *kgo.Record) error {
		if q.only != nil && !q.only[Place{stored.Partition, stored.Offset}] {
			return nil
		}
		l, err := from.describe(ctx, stored)
		if err != nil || q.SourceTopic != "" && l.Source.Topic != q.SourceTopic {
			return err
		}
		if state := known.stateOf(l); !q.WithSent && (state == Sent || state == Discarded && q.only == nil) {
			return nil
		}
		if ahead, bytes = append(ahead, storedLetter{l, stored}), bytes+recordsize.Of(stored); len(ahead) < q.LettersAhead && bytes < q.BytesAhead {
			return nil
		}
		return flush()
	})
	if err != nil {
		return err
	}
	return flush()
}

// classify applies the ledger to a letter. It adds a ready one, to recognize its duplicates.
func (q *Queue) classify(known ledger, l Letter) Letter {
	switch state := known.stateOf(l); {
	case state == Discarded && q.only != nil && l.State == Ready:
		l.Note = "it was discarded, but is selected by its number"
	case state != "":
		l.State, l.Note = state, ""
	}
	if l.State == Ready {
		known[l.receipt] = entry{Duplicate, math.MaxInt64}
	}
	return l
}

// scan calls visit with the committed records of q.Ranges. No fetch is in progress during the
// call, so visit may read other topics.
func (q *Queue) scan(ctx context.Context, visit func(*kgo.Record) error) error {
	for _, partition := range slices.Sorted(maps.Keys(q.Ranges)) {
		for left := q.Ranges[partition]; left.From < left.To; {
			records, err := q.Topic.FirstRecords(ctx, partition, left)
			if err != nil {
				return err
			}
			left.From = left.To
			for _, r := range records {
				if left.From = r.Offset + 1; r.Outcome != browse.Committed {
					continue
				}
				if err := visit(r.Record); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// isInaccessible reports whether a topic does not exist, or the user lacks a permission for it.
func isInaccessible(err error) bool {
	return errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.TopicAuthorizationFailed)
}
