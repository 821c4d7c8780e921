package deadletters

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/console/browse"
	"odradek/internal/protocol/recordsize"
	"odradek/internal/topicinfo"
)

const (
	// cacheBytesMax limits the records that are read ahead. Records often fail in long runs, which
	// would otherwise take a fetch each.
	cacheBytesMax = 4 << 20
	// clockSkewMax is how much newer than its letter an original may appear to be.
	clockSkewMax = time.Minute
)

// sources reads the topics that letters came from.
type sources struct {
	client     *kgo.Client
	topics     map[string]*sourceTopic
	cache      map[Source]browse.StoredRecord
	cacheBytes int
}

type sourceTopic struct {
	kadm.TopicDetail
	log      *browse.Topic
	bounds   browse.Ranges // empty if the topic is inaccessible
	writable bool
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
		l.Note = err.Error()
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
	l.receipt = receiptOf(t.ID, l.Source, stored)
	return l, nil
}

// restore returns the record to send back, and notes in l if it is incomplete. It prefers the
// original to the letter's copy, because share groups drop headers and Spring serializes again.
func (s *sources) restore(ctx context.Context, l *Letter, stored *kgo.Record) (*kgo.Record, error) {
	r := &kgo.Record{Topic: l.Source.Topic, Partition: l.Source.Partition, Key: stored.Key, Value: stored.Value, Headers: l.format.originalHeaders(stored.Headers)}
	original, err := s.read(ctx, l.Source)
	reason := "the original was deleted"
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		reason = "you may not read the original"
	case err != nil:
		return nil, err
	case original.Record != nil && l.isOriginal(original.Record, stored):
		if l.State == Ready && original.Outcome != browse.Committed { // sending it would commit it
			l.State, l.Note = Unsendable, "the original's transaction is "+string(original.Outcome)
		}
		if l.timeMs < 0 && isEmpty(stored) {
			l.warning = "Some letters have no copy, so the records that now have their offsets are sent. If a source topic was recreated, those are other records."
		}
		r.Key, r.Value, r.Headers = original.Key, original.Value, original.Headers
		return r, nil
	case original.Record != nil:
		reason = "the source offset holds a newer or different record"
	}
	l.warning = "Some originals can't be read, so their copies are sent. Unless the failed group used read_committed, these may be from aborted transactions."
	switch {
	case l.State != Ready:
	case isEmpty(stored):
		l.State, l.Note = Unsendable, "the letter has no key or value, and "+reason
	case l.format.dropsHeaders && len(r.Headers) == 0:
		l.Note = "any headers are lost, because " + reason
	}
	return r, nil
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

// read returns the zero value if there is no record at the position.
func (s *sources) read(ctx context.Context, at Source) (browse.StoredRecord, error) {
	t := s.topics[at.Topic]
	if r := s.cache[at]; r.Record != nil || t == nil || at.Offset < t.bounds[at.Partition].From {
		return r, nil
	}
	left := browse.Range{From: at.Offset, To: t.bounds[at.Partition].To}
	if left.From >= left.To {
		return browse.StoredRecord{}, nil
	}
	if s.cacheBytes > cacheBytesMax {
		clear(s.cache)
		s.cacheBytes = 0
	}
	records, err := t.log.FirstRecords(ctx, at.Partition, left)
	for _, r := range records {
		s.cache[Source{at.Topic, Place{r.Partition, r.Offset}}] = r
		s.cacheBytes += recordsize.Of(r.Record)
	}
	return s.cache[at], err
}
