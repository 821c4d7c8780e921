package follow

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/broker/protocol/fetchrpc"
	"odradek/broker/protocol/placed"
)

const (
	// PartBytes is the default fetch size per partition.
	PartBytes = 4 << 20
	// responseBytes limits the size of a fetch response from the source.
	responseBytes = 16 << 20
	// writeTimeout is how long a mirror's leader may wait for its replicas.
	writeTimeout = 10 * time.Second
	// Partition leaders are refreshed every leadersInterval. After an error they are refreshed
	// sooner, but at most once per leadersPause.
	leadersPause    = 200 * time.Millisecond
	leadersInterval = 10 * time.Second
	// leaderlessInterval applies while a leader is unknown. Such a partition gets no requests, so no
	// error prompts a refresh.
	leaderlessInterval = time.Second
)

// Copier copies partitions to mirror topics. Create one with New.
type Copier struct {
	// RecordGap, if not nil, is called before the copier skips offsets that the source has deleted.
	// It must be set before Run.
	RecordGap GapRecorder

	source, target *kgo.Client

	mu      sync.Mutex
	machine *machine
	topics  []Topic
	changed chan struct{} // signals that there may be work to do
}

// New returns a Copier between two clusters. The caller keeps ownership of the clients, and target
// must use acks=all, which is the default.
//
// partBytes is both the fetch size per partition and the limit on the total size of the records in
// a produce request. The target's socket.request.max.bytes must be slightly larger.
func New(source, target *kgo.Client, partBytes int32) *Copier {
	return &Copier{source: source, target: target, machine: newMachine(partBytes), changed: make(chan struct{}, 1)}
}

// Follow replaces the topics that are copied.
func (c *Copier) Follow(topics []Topic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.topics, c.machine.stale = topics, true
	c.signal()
}

// AllowDeletions lets the mirrors of topics with HoldDeletions delete the records before the given
// offsets, as far as the source has deleted them. Other partitions keep their limits.
func (c *Copier) AllowDeletions(before map[Partition]int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.machine.parts {
		if offset, ok := before[p.Partition]; ok {
			p.startMax = min(offset, p.start)
		}
	}
	c.signal()
}

// Status describes the progress of a partition's copy.
type Status struct {
	Partition
	// End is the offset before which the mirror is complete, or -1 if it is unknown. SourceStart
	// and SourceEnd are the bounds of the source's log. SourceEnd is -1 if it is unknown.
	End, SourceStart, SourceEnd int64
	// Skipped counts the offsets after End that are in a recorded gap, if no record follows them.
	Skipped int64
	// Deleting reports whether the mirror has yet to acknowledge a deletion that is allowed.
	Deleting bool
	Copied   Copied
	// Err is the reason why nothing is being copied, or nil. Stopped reports whether the error is
	// permanent.
	Err     error
	Stopped bool
}

// Status describes all partitions, sorted by topic and index.
func (c *Copier) Status() []Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]Status, len(c.machine.parts))
	for i, p := range c.machine.parts {
		all[i] = Status{Partition: p.Partition, End: -1, SourceStart: p.start, SourceEnd: p.high, Copied: p.copied, Err: p.err, Stopped: p.stopped || isPermanent(p.err)}
		if p.confirmed {
			all[i].End, all[i].Deleting = p.end, p.startToSend() > p.sentStart
			if _, unrecorded := p.unrecordedGap(); !unrecorded && p.endsInGap() {
				all[i].Skipped = p.next - p.end
			}
		}
	}
	return all
}

// Translate returns the mirror's offset for a position in the source. It is the same offset,
// limited to the mirror's end.
func (c *Copier) Translate(p Partition, offset int64) (at int64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i, found := slices.BinarySearchFunc(c.machine.parts, p, func(a *part, b Partition) int { return Compare(a.Partition, b) })
	if !found || !c.machine.parts[i].confirmed {
		return 0, false
	}
	return min(offset, c.machine.parts[i].end), true
}

// signal wakes Run. mu must be held.
func (c *Copier) signal() {
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// Run copies until ctx is done, then abandons the requests in flight and returns nil.
func (c *Copier) Run(ctx context.Context) error {
	var work sync.WaitGroup
	defer work.Wait()
	work.Go(func() { c.watchLeaders(ctx) })
	for ctx.Err() == nil {
		now := time.Now()
		c.mu.Lock()
		fetches, writes, wake := c.machine.fetches(now), c.machine.writes(now, int(c.machine.partBytes)), c.machine.wake(now)
		gaps := c.machine.gaps
		c.machine.gaps = nil
		c.mu.Unlock()
		for _, gap := range gaps {
			work.Go(func() { c.recordGap(ctx, gap) })
		}
		for _, f := range fetches {
			work.Go(func() { c.fetch(ctx, f) })
		}
		for _, w := range writes {
			work.Go(func() { c.write(ctx, w) })
		}
		timer := time.NewTimer(time.Until(wake))
		select {
		case <-c.changed:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
	}
	return nil
}

// watchLeaders keeps the leaders of both clusters up to date.
func (c *Copier) watchLeaders(ctx context.Context) {
	var refreshedAt time.Time
	for pause.For(ctx, leadersPause) {
		c.mu.Lock()
		topics, due := c.topics, c.machine.needsLeaders(time.Since(refreshedAt))
		c.mu.Unlock()
		if !due {
			continue
		}
		var names, mirrors []string
		for _, topic := range topics {
			names, mirrors = append(names, topic.Name), append(mirrors, topic.Mirror)
		}
		source, err := requestLeaders(ctx, c.source, names)
		if err != nil {
			continue
		}
		target, err := requestLeaders(ctx, c.target, mirrors)
		if err != nil {
			continue
		}
		refreshedAt = time.Now()
		c.mu.Lock()
		c.machine.follow(topics, source, target)
		c.signal()
		c.mu.Unlock()
	}
}

// requestLeaders returns the partition leaders of topics. It omits topics that don't exist.
func requestLeaders(ctx context.Context, client *kgo.Client, topics []string) (leaders, error) {
	all := leaders{}
	if len(topics) == 0 {
		return all, nil
	}
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = kmsg.StringPtr(name)
		req.Topics = append(req.Topics, topic)
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	for _, topic := range resp.Topics {
		if topic.ErrorCode != 0 || topic.Topic == nil {
			continue
		}
		led := topicLeaders{id: topic.TopicID, nodes: make([]int32, len(topic.Partitions))}
		for _, p := range topic.Partitions {
			if int(p.Partition) < len(led.nodes) {
				led.nodes[p.Partition] = p.Leader
			}
		}
		all[*topic.Topic] = led
	}
	return all, nil
}

// responseKey identifies a partition in a response, which refers to topics by name or, in later
// versions, by ID.
type responseKey struct {
	name  string
	id    [16]byte
	index int32
}

// find returns the response for a partition, or kerr.UnknownTopicOrPartition if there is none.
func find[A any](results map[responseKey]A, name string, id [16]byte, index int32) (result A, err error) {
	result, ok := results[responseKey{name: name, index: index}]
	if !ok {
		result, ok = results[responseKey{id: id, index: index}]
	}
	if !ok {
		return result, kerr.UnknownTopicOrPartition
	}
	return result, nil
}

// fetch sends a Fetch or ListOffsets request to the source, and passes each partition's result to
// the state machine.
func (c *Copier) fetch(ctx context.Context, f *fetch) {
	var results map[responseKey]fetchResult
	var err error
	if f.bounds {
		results, err = requestBounds(ctx, c.source, f)
	} else {
		results, err = requestRecords(ctx, c.source, f)
	}
	if ctx.Err() != nil {
		return // Cancellation is not an error of the partitions.
	}
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.machine.fetching[f.node]--
	for i, p := range f.parts {
		result, missing := find(results, p.Topic, p.id, p.Index)
		if failure := cmp.Or(err, missing); failure != nil {
			result.err = failure
		}
		c.machine.handleFetch(f, i, result, now)
	}
	c.signal()
}

func fetchRequest(f *fetch) *kmsg.FetchRequest {
	from := make([]fetchrpc.From, len(f.parts))
	for i, p := range f.parts {
		from[i] = fetchrpc.From{Topic: p.Topic, TopicID: p.id, Partition: p.Index, Offset: f.from[i], MaxBytes: p.bytes}
	}
	req := fetchrpc.Request(f.wait, from...)
	req.MinBytes, req.MaxBytes = 1, responseBytes
	return req
}

// requestRecords sends a Fetch request.
func requestRecords(ctx context.Context, source *kgo.Client, f *fetch) (map[responseKey]fetchResult, error) {
	raw, err := source.Broker(int(f.node)).Request(ctx, fetchRequest(f))
	if err != nil {
		return nil, err
	}
	resp := raw.(*kmsg.FetchResponse)
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, err
	}
	results := map[responseKey]fetchResult{}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			results[responseKey{topic.Topic, topic.TopicID, p.Partition}] = fetchResult{
				err: kerr.ErrorForCode(fetchrpc.ErrorCode(&p)), batches: p.RecordBatches, start: p.LogStartOffset, high: p.HighWatermark,
			}
		}
	}
	return results, nil
}

// requestBounds requests the start and end offsets of logs.
func requestBounds(ctx context.Context, source *kgo.Client, f *fetch) (map[responseKey]fetchResult, error) {
	const latest, earliest = -1, -2
	results := map[responseKey]fetchResult{}
	for _, timestamp := range []int64{earliest, latest} {
		req := kmsg.NewPtrListOffsetsRequest()
		req.ReplicaID = -1
		for _, p := range f.parts {
			part := kmsg.NewListOffsetsRequestTopicPartition()
			part.Partition, part.Timestamp = p.Index, timestamp
			topic := kmsg.NewListOffsetsRequestTopic()
			topic.Topic, topic.Partitions = p.Topic, []kmsg.ListOffsetsRequestTopicPartition{part}
			req.Topics = append(req.Topics, topic)
		}
		resp, err := source.Broker(int(f.node)).Request(ctx, req)
		if err != nil {
			return nil, err
		}
		for _, topic := range resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range topic.Partitions {
				key := responseKey{name: topic.Topic, index: p.Partition}
				bounds := results[key]
				bounds.err = errors.Join(bounds.err, kerr.ErrorForCode(p.ErrorCode))
				if timestamp == earliest {
					bounds.start = p.Offset
				} else {
					bounds.high = p.Offset
				}
				results[key] = bounds
			}
		}
	}
	return results, nil
}

// write sends a Produce request to the target, and passes each partition's result to the state
// machine.
func (c *Copier) write(ctx context.Context, w *write) {
	results, err := c.produce(ctx, w)
	if ctx.Err() != nil {
		return
	}
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.machine.writing[w.node]--
	for i, p := range w.parts {
		result, missing := find(results, p.mirror, p.mirrorID, p.Index)
		if failure := cmp.Or(err, missing); failure != nil {
			result.err = failure
		}
		c.machine.handleWrite(w, i, result, now)
	}
	c.signal()
}

func (c *Copier) produce(ctx context.Context, w *write) (map[responseKey]writeResult, error) {
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, int32(writeTimeout.Milliseconds())
	topicIndex := map[string]int{}
	for i, p := range w.parts {
		at, ok := topicIndex[p.mirror]
		if !ok {
			topic := kmsg.NewProduceRequestTopic()
			topic.Topic, topic.TopicID = p.mirror, p.mirrorID
			at = len(req.Topics)
			topicIndex[p.mirror], req.Topics = at, append(req.Topics, topic)
		}
		part := kmsg.NewProduceRequestTopicPartition()
		part.Partition = p.Index
		if next := w.chunks[i]; next != nil {
			part.Records = next.batches
		}
		placed.Mark(&part, w.places[i])
		req.Topics[at].Partitions = append(req.Topics[at].Partitions, part)
	}
	resp, err := c.target.Broker(int(w.node)).Request(ctx, req)
	if err != nil {
		return nil, err
	}
	results := map[responseKey]writeResult{}
	for _, topic := range resp.(*kmsg.ProduceResponse).Topics {
		for _, p := range topic.Partitions {
			results[responseKey{topic.Topic, topic.TopicID, p.Partition}] = writeResult{err: kerr.ErrorForCode(p.ErrorCode), end: p.BaseOffset}
		}
	}
	return results, nil
}
