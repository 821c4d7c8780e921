package deadletters

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/recordsize"
	"odradek/internal/admin/browse"
	"odradek/internal/admin/topicinfo"
)

// clockSkewMax is how much newer than its letter an original may appear to be.
const clockSkewMax = time.Minute

// sources reads the topics that letters came from.
type sources struct {
	client *kgo.Client
	topics map[string]*sourceTopic
	named  string // Queue.SourceTopic
}

type sourceTopic struct {
	kadm.TopicDetail
	log        *browse.Topic
	bounds     browse.Ranges // empty if the topic is inaccessible
	writable   bool
	unreadable bool // a fetch was denied
}

func (s *sources) topic(ctx context.Context, name string) (t *sourceTopic, err error) {
	if t = s.topics[name]; t != nil {
		return t, nil
	}
	t = &sourceTopic{}
	t.TopicDetail, err = topicinfo.Authorized(ctx, s.client, name, kmsg.ACLOperationWrite)
	if t.writable = err == nil; len(t.Partitions) > 0 {
		if t.log, err = browse.Open(ctx, s.client, name, nil); err == nil {
			t.bounds, err = t.log.Bounds(ctx)
		}
	} else if isInaccessible(err) {
		err = nil
	}
	s.topics[name] = t
	return t, err
}

// describe decodes a letter, and checks that the user can write to its source.
func (s *sources) describe(ctx context.Context, stored *kgo.Record) (l Letter, err error) {
	l = Letter{Place: Place{stored.Partition, stored.Offset}, TimeMs: stored.Timestamp.UnixMilli(), State: Unsendable}
	if l.Failure, err = parseFailure(stored.Headers); err != nil {
		l.Note, l.receipt = err.Error(), receiptOf([16]byte{}, Source{Place: l.Place}, stored)
		l.portable = l.receipt
		return l, nil
	}
	t, err := s.topic(ctx, l.Source.Topic)
	switch {
	case err != nil:
		return l, err
	case errors.Is(t.Err, kerr.UnknownTopicOrPartition):
		l.Note = "the source topic does not exist"
	case topicinfo.IsInternal(l.Source.Topic, t.IsInternal):
		l.Note = "the source topic is internal"
	case !t.writable:
		l.Note = "you may not write to the source topic"
	case int(l.Source.Partition) >= len(t.Partitions):
		l.Note = "the source partition does not exist"
	default:
		l.State = Ready
	}
	l.receipt, l.portable = receiptOf(t.ID, l.Source, stored), receiptOf([16]byte{}, l.Source, stored)
	return l, nil
}

// restore returns the record to send back, and notes in l if it is incomplete. It prefers the
// original to the letter's copy, because share groups drop headers and Spring serializes again.
func (s *sources) restore(l *Letter, stored *kgo.Record, original browse.StoredRecord) *kgo.Record {
	r := &kgo.Record{Topic: l.Source.Topic, Partition: l.Source.Partition, Key: stored.Key, Value: stored.Value, Headers: l.format.originalHeaders(stored.Headers)}
	reason, contradicts := "the original was deleted", false
	switch t := s.topics[l.Source.Topic]; {
	case t == nil:
	case isEmpty(stored) && l.format.prefix == sharePrefix && stored.Attrs.IsTransactional():
		// A share group writes letters without a transaction. A mirror to Kafka uses one.
		reason = "it was copied from a cluster whose offsets may differ"
	case l.Source.Offset >= t.bounds[l.Source.Partition].To:
		reason, contradicts = "the source has not reached that offset", true
	case t.unreadable:
		reason = "you may not read the original"
	case original.Record != nil && l.isOriginal(original.Record, stored):
		if l.State == Ready && original.Outcome != browse.Committed { // sending it would commit it
			l.State, l.Note = Unsendable, "the original's transaction is "+string(original.Outcome)
		}
		if l.verified = l.timeMs >= 0 || !isEmpty(stored); !l.verified {
			l.warning = "Some letters have no copy, so the records that now have their offsets are sent. If a source topic was recreated, those are other records."
		}
		r.Key, r.Value, r.Headers = original.Key, original.Value, original.Headers
		return r
	case original.Record != nil:
		reason, contradicts = "the source offset holds a newer or different record", true
	}
	l.warning = "Some originals can't be read, so their copies are sent. Unless the failed group used read_committed, these may be from aborted transactions."
	switch {
	case l.State != Ready:
	case isEmpty(stored):
		l.State, l.Note = Unsendable, "the letter has no key or value, and "+reason
	case contradicts && l.Source.Topic != s.named:
		l.State, l.Note = Unsendable, fmt.Sprintf("%s, so the letter may be forged; odradek dead-letters --source-topic %s sends it there anyway", reason, l.Source.Topic)
	case l.format.dropsHeaders && len(r.Headers) == 0:
		l.Note = "any headers are lost, because " + reason
	}
	return r
}

func isEmpty(r *kgo.Record) bool { return len(r.Key)+len(r.Value) == 0 }

// isOriginal guards against a recreated source topic, as far as possible without its ID.
func (f Failure) isOriginal(candidate, stored *kgo.Record) bool {
	switch {
	case f.timeMs >= 0:
		return candidate.Timestamp.UnixMilli() == f.timeMs
	case isEmpty(stored):
		return candidate.Timestamp.Sub(stored.Timestamp) <= clockSkewMax
	}
	return bytes.Equal(candidate.Key, stored.Key) && bytes.Equal(candidate.Value, stored.Value)
}

var errTooMany = errors.New("the originals exceed their memory limit")

// withOriginals calls visit with each letter and the record at its source, which is the zero value
// if there is none. It holds about bytesMax of these records at a time.
func (s *sources) withOriginals(ctx context.Context, letters []storedLetter, bytesMax int, visit func(storedLetter, browse.StoredRecord) error) error {
	for n := len(letters); len(letters) > 0; n = min(n, len(letters)) {
		originals, err := s.read(ctx, letters[:n], bytesMax)
		if errors.Is(err, errTooMany) {
			n = max(len(originals)*3/4, 1)
			continue
		}
		for i := 0; err == nil && i < n; i++ {
			err = visit(letters[i], originals[letters[i].Source])
		}
		if err != nil {
			return err
		}
		letters = letters[n:]
	}
	return nil
}

// read fetches the originals of letters, in one pass over each partition.
func (s *sources) read(ctx context.Context, letters []storedLetter, bytesMax int) (map[Source]browse.StoredRecord, error) {
	wanted := map[Source][]int64{} // by partition
	for _, l := range letters {
		at, t := l.Source, s.topics[l.Source.Topic]
		if t != nil && t.bounds[at.Partition].From <= at.Offset && at.Offset < t.bounds[at.Partition].To {
			at.Offset = 0
			wanted[at] = append(wanted[at], l.Source.Offset)
		}
	}
	originals, size := map[Source]browse.StoredRecord{}, 0
	for at, offsets := range wanted {
		slices.Sort(offsets)
		err := s.topics[at.Topic].log.Pick(ctx, at.Partition, offsets, func(r browse.StoredRecord) error {
			if size > bytesMax {
				return errTooMany
			}
			originals[Source{at.Topic, Place{r.Partition, r.Offset}}], size = r, size+recordsize.Of(r.Record)
			return nil
		})
		if errors.Is(err, kerr.TopicAuthorizationFailed) {
			s.topics[at.Topic].unreadable = true
		} else if err != nil {
			return originals, err
		}
	}
	return originals, nil
}
