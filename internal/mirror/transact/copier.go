package transact

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/broker/protocol/recordsize"
	"odradek/internal/mirror/follow"
)

const (
	// A transaction holds the records that arrive within gatherTime, up to recordsMax records or
	// bytesMax bytes.
	gatherTime = 500 * time.Millisecond
	recordsMax = 200_000
	bytesMax   = 64 << 20
	// txnTimeout is the transaction timeout. endTimeout is how long a stopping copier waits for its
	// last transaction to end.
	txnTimeout = time.Minute
	endTimeout = 10 * time.Second
	// The backoff after a failure doubles from retryMin to retryMax.
	retryMin, retryMax = 100 * time.Millisecond, 5 * time.Second
	// bufferMax is the producer's buffer size in records, which exceeds the size of a transaction.
	bufferMax = 2 * recordsMax
)

// ErrTakenOver means that another process now copies for the same mirror.
var ErrTakenOver = errors.New("another process has taken over this mirror")

// Copier copies topics in transactions. Create one with New.
type Copier struct {
	// RecordGap, if not nil, is called before the copier skips offsets that the source has deleted.
	// It must be set before Run.
	RecordGap follow.GapRecorder
	// Positions reads the mirror's stored positions. Callers can share it with the copier, so that
	// the topic is read only once.
	Positions *Positions

	source, target []kgo.Opt
	name           string
	onError        func(error)
	owner          string // this process's ID, once it is stored in the target

	// Only the goroutine of Run accesses the following fields.

	suspects map[follow.Partition]*suspect
	// oversized marks the target topics that have a record which fits max.message.bytes only when
	// compressed. The client library would reject such a record, so for these topics the writer
	// limits the size of batches itself.
	oversized map[string]bool

	mu      sync.Mutex
	topics  []follow.Topic
	changed bool // topics has changed since the session started
	// outdated marks the topics that were removed or re-created since the current session started.
	outdated map[string]bool
	statuses map[follow.Partition]*follow.Status
	progress map[follow.Partition]*Progress // committed positions
	fatalErr error                          // why the copier has stopped permanently
}

// New returns a Copier between the clusters that the client options specify. name identifies the
// mirror, and only one process copies for each name. onError is called with each error that the
// copier retries.
func New(source, target []kgo.Opt, name string, onError func(error)) *Copier {
	return &Copier{
		Positions: newPositions(target, name),
		source:    source, target: target, name: name, onError: onError, suspects: map[follow.Partition]*suspect{}, oversized: map[string]bool{}, outdated: map[string]bool{},
		statuses: map[follow.Partition]*follow.Status{}, progress: map[follow.Partition]*Progress{},
	}
}

// Follow replaces the topics that are copied.
func (c *Copier) Follow(topics []follow.Topic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changed = c.changed || !slices.Equal(topics, c.topics)
	// Mark removed and re-created topics as outdated, because their progress and status must not
	// carry over to a new topic of the same name.
	ids := map[string][2][16]byte{}
	for _, topic := range topics {
		ids[topic.Name] = [2][16]byte{topic.ID, topic.MirrorID}
	}
	for _, topic := range c.topics {
		if now, ok := ids[topic.Name]; !ok || now != [2][16]byte{topic.ID, topic.MirrorID} {
			c.outdated[topic.Name] = true
		}
	}
	c.topics = topics
}

// Status describes all partitions, sorted by topic and index. Offsets are those of the source.
func (c *Copier) Status() []follow.Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]follow.Status, 0, len(c.statuses))
	for _, s := range c.statuses {
		if c.outdated[s.Topic] {
			continue
		}
		one := *s
		if c.fatalErr != nil {
			one.Err, one.Stopped = c.fatalErr, true
		}
		all = append(all, one)
	}
	slices.SortFunc(all, func(a, b follow.Status) int { return follow.Compare(a.Partition, b.Partition) })
	return all
}

// Translate returns the offset of the target for a position in the source.
func (c *Copier) Translate(p follow.Partition, offset int64) (at int64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.progress[p] == nil || c.outdated[p.Topic] {
		return 0, false
	}
	return c.progress[p].Translate(offset)
}

// Run copies until ctx is done. If another process takes over, Run returns ErrTakenOver when it next
// has records to write.
func (c *Copier) Run(ctx context.Context) error {
	for wait := retryMin; ctx.Err() == nil; {
		startedAt := time.Now()
		err := c.session(ctx)
		if errors.Is(err, errRestart) {
			err = nil
		}
		if errors.Is(err, ErrTakenOver) {
			c.mu.Lock()
			c.fatalErr = err
			c.mu.Unlock()
			return err
		}
		if err != nil && ctx.Err() == nil {
			c.onError(err)
			c.setError(err)
		}
		if err == nil || time.Since(startedAt) > retryMax {
			wait = retryMin
		}
		pause.For(ctx, wait)
		wait = min(2*wait, retryMax)
	}
	return nil
}

// setError sets the error of all partitions that are not stopped.
func (c *Copier) setError(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.statuses {
		if !s.Stopped {
			s.Err = err
		}
	}
}

// session copies with one producer and one consumer. It returns nil when the set of topics changes.
func (c *Copier) session(ctx context.Context) error {
	c.mu.Lock()
	topics := c.topics
	c.changed = false
	maps.DeleteFunc(c.statuses, func(p follow.Partition, _ *follow.Status) bool { return c.outdated[p.Topic] })
	maps.DeleteFunc(c.progress, func(p follow.Partition, _ *Progress) bool { return c.outdated[p.Topic] })
	maps.DeleteFunc(c.suspects, func(p follow.Partition, _ *suspect) bool { return c.outdated[p.Topic] })
	clear(c.outdated)
	c.mu.Unlock()
	if len(topics) == 0 {
		return nil
	}
	target, err := kgo.NewClient(c.target...)
	if err != nil {
		return err
	}
	defer target.Close()
	admin := kadm.NewClient(target)
	if err := createState(ctx, admin, c.name); err != nil {
		return err
	}
	if c.owner != "" {
		if _, owner, err := c.Positions.load(ctx); err != nil {
			return fmt.Errorf("target: %w", err)
		} else if owner != c.owner {
			return ErrTakenOver
		}
	}
	w, err := c.newWriter(ctx, admin, topics)
	if err != nil {
		return err
	}
	defer w.producer.Close()
	// This aborts any transaction that the previous process left open.
	if _, _, err := w.producer.ProducerID(ctx); err != nil {
		return fmt.Errorf("target: %w", err)
	}
	offsets, retryAt, err := c.start(ctx, target, w.producer, topics)
	if err != nil {
		return err
	}
	consumer, err := kgo.NewClient(append(slices.Clip(c.source), kgo.BrokerMaxReadBytes(recordsize.Max),
		kgo.ConsumePartitions(offsets), kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())...)
	if err != nil {
		return err
	}
	defer consumer.Close()
	for ctx.Err() == nil && (retryAt.IsZero() || time.Now().Before(retryAt)) {
		c.mu.Lock()
		changed := c.changed
		c.mu.Unlock()
		if changed {
			return nil
		}
		records, err := c.gather(ctx, consumer, w.topics)
		if err != nil {
			return fmt.Errorf("source: %w", err)
		}
		stopped, err := w.copy(ctx, records)
		if err != nil {
			return fmt.Errorf("target: %w", err)
		}
		for p, err := range stopped {
			consumer.PauseFetchPartitions(map[string][]int32{p.Topic: {p.Index}})
			retryAt = earliest(retryAt, c.suspects[p].retryAt)
			c.mu.Lock()
			c.statuses[p].Err, c.statuses[p].Stopped = err, true
			c.mu.Unlock()
		}
	}
	return nil
}

// earliest returns the earlier of deadline and at. A zero deadline counts as unset.
func earliest(deadline, at time.Time) time.Time {
	if deadline.IsZero() || at.Before(deadline) {
		return at
	}
	return deadline
}

// start determines the source offset from which to copy each partition, stores changed positions on
// the target, and returns the offsets for the consumer. Partitions with errors are omitted. If one
// of those errors is temporary, retryAt is when to start another session.
func (c *Copier) start(ctx context.Context, target, producer *kgo.Client, topics []follow.Topic) (offsets map[string]map[int32]kgo.Offset, retryAt time.Time, err error) {
	stored, err := c.Positions.Load(ctx)
	if err != nil {
		return nil, retryAt, fmt.Errorf("target: %w", err)
	}
	source, err := kgo.NewClient(c.source...)
	if err != nil {
		return nil, retryAt, err
	}
	defer source.Close()
	resumer, err := NewResumer(ctx, source, target, topics, stored)
	if err != nil {
		return nil, retryAt, err
	}
	starts := resumer.Resume(ctx, topics...)
	offsets = map[string]map[int32]kgo.Offset{}
	statuses, progress, changed := map[follow.Partition]*follow.Status{}, map[follow.Partition]*Progress{}, map[follow.Partition]*Progress{}
	for _, p := range slices.SortedFunc(maps.Keys(starts), follow.Compare) {
		start := starts[p]
		if start.Err == nil {
			start.Progress, start.Err = c.skipGap(ctx, p, start)
		}
		statuses[p] = &follow.Status{
			Partition: p, SourceStart: start.Source.Start, SourceEnd: start.Source.End, End: -1,
			Copied: follow.Copied{Newest: -1}, Err: start.Err, Stopped: IsPermanent(start.Err),
		}
		if start.Err != nil {
			if !statuses[p].Stopped {
				retryAt = time.Now().Add(retryMax)
			}
			continue
		}
		if progress[p], statuses[p].End = start.Progress, start.Progress.Next; start.Progress != stored[p] {
			changed[p] = start.Progress
		}
		if offsets[p.Topic] == nil {
			offsets[p.Topic] = map[int32]kgo.Offset{}
		}
		offsets[p.Topic][p.Index] = kgo.NewOffset().At(start.Progress.Next)
		if s := c.suspects[p]; s != nil && !time.Now().Before(s.retryAt) {
			s.err = nil
		}
	}
	if err := c.claimOwnership(ctx, producer, changed); err != nil {
		return nil, retryAt, fmt.Errorf("target: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for p, status := range statuses {
		if before := c.statuses[p]; before != nil {
			status.Copied = before.Copied
		}
	}
	c.statuses, c.progress = statuses, progress
	return offsets, retryAt, nil
}

// skipGap handles a position that is below the source's log start offset. It records the missing
// offsets as a gap, and returns the position advanced to the log start.
func (c *Copier) skipGap(ctx context.Context, p follow.Partition, start Start) (*Progress, error) {
	gap := follow.Gap{Topic: p.Topic, Partition: p.Index, From: start.Progress.Next, To: start.Source.Start}
	if gap.From >= gap.To {
		return start.Progress, nil
	}
	if c.RecordGap != nil {
		if err := c.RecordGap(ctx, gap); err != nil {
			return nil, fmt.Errorf("%s, which can't be recorded: %w", gap, err)
		}
	}
	progress := start.Progress.clone()
	progress.Next = gap.To
	return progress, nil
}

// claimOwnership writes a new owner ID to the position topic, so that the previous copier process
// stops. The record is needed because a producer can't tell from an error that another process has
// taken its transactional ID. The same transaction writes the positions in found.
func (c *Copier) claimOwnership(ctx context.Context, producer *kgo.Client, found map[follow.Partition]*Progress) error {
	owner := strconv.FormatUint(rand.Uint64(), 36)
	claim := &kgo.Record{Topic: StatePrefix + c.name, Key: []byte(ownerKey), Value: []byte(owner)}
	err := inTransaction(ctx, producer, func() error { return c.writeState(ctx, producer, found, claim) })
	if err == nil {
		c.owner = owner
	}
	return err
}

// writeState writes positions, and any other records, in the current transaction.
func (c *Copier) writeState(ctx context.Context, producer *kgo.Client, positions map[follow.Partition]*Progress, records ...*kgo.Record) error {
	for _, p := range slices.SortedFunc(maps.Keys(positions), follow.Compare) {
		value, err := json.Marshal(positions[p])
		if err != nil {
			return err
		}
		records = append(records, &kgo.Record{Topic: StatePrefix + c.name, Key: []byte(keyOf(p)), Value: value})
	}
	return producer.ProduceSync(ctx, records...).FirstErr()
}

// inTransaction calls do in a transaction. It commits if do succeeds, and aborts otherwise.
func inTransaction(ctx context.Context, producer *kgo.Client, do func() error) error {
	if err := producer.BeginTransaction(); err != nil {
		return err
	}
	err := do()
	// End the transaction even if ctx is canceled, because its outcome would otherwise be unknown.
	end, cancel := context.WithTimeout(context.WithoutCancel(ctx), endTimeout)
	defer cancel()
	if err != nil {
		return errors.Join(err, producer.AbortBufferedRecords(end), producer.EndTransaction(end, kgo.TryAbort))
	}
	return producer.EndTransaction(end, kgo.TryCommit)
}

// gather polls the records for one transaction.
func (c *Copier) gather(ctx context.Context, consumer *kgo.Client, topics map[string]follow.Topic) (records []*kgo.Record, err error) {
	ctx, cancel := context.WithTimeout(ctx, gatherTime)
	defer cancel()
	for bytes := 0; ctx.Err() == nil && len(records) < recordsMax && bytes < bytesMax; {
		fetches := consumer.PollRecords(ctx, recordsMax-len(records))
		fetches.EachError(func(topic string, partition int32, failure error) {
			if !errors.Is(failure, ctx.Err()) {
				err = errors.Join(err, fmt.Errorf("%s-%d: %w", topic, partition, failure))
			}
		})
		fetches.EachTopic(func(fetched kgo.FetchTopic) {
			if id := topics[fetched.Topic].ID; id != [16]byte{} && id != cmp.Or(fetched.TopicID, id) {
				err = errors.Join(err, fmt.Errorf("%s: %w", fetched.Topic, follow.ErrRecreated))
			}
		})
		if err != nil {
			return nil, err
		}
		c.mu.Lock()
		fetches.EachPartition(func(p kgo.FetchTopicPartition) {
			if s := c.statuses[follow.Partition{Topic: p.Topic, Index: p.Partition}]; s != nil && p.HighWatermark >= 0 {
				s.SourceEnd, s.SourceStart = max(s.SourceEnd, p.HighWatermark), max(s.SourceStart, p.LogStartOffset)
			}
		})
		c.mu.Unlock()
		fetches.EachRecord(func(r *kgo.Record) {
			records = append(records, r)
			bytes += len(r.Key) + len(r.Value)
		})
	}
	return records, nil
}
