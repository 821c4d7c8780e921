package workload

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/chaos"
)

const (
	// pipelineBackoff is the default of retry.backoff.ms in all libraries that have a profile.
	pipelineBackoff = 100 * time.Millisecond
	// requestSpacing separates consecutive requests, which are sent by different goroutines.
	requestSpacing = time.Millisecond
)

// pipeline is an idempotent producer that has several batches of a partition in flight from the
// start, and also across a change of leader, like the Java client. franz-go first waits for one
// success on each leader, so it only provides the connections.
type pipeline struct {
	client     *kgo.Client
	plan       chaos.Producer
	compressor kgo.Compressor // nil without compression
	backoff    time.Duration
	buffered   atomic.Int64
	events     chan func()
	stale      chan struct{} // requests a metadata refresh
	ctx        context.Context
	cancel     context.CancelFunc
	running    sync.WaitGroup

	// The other fields belong to the goroutine of run.
	producerID int64
	unrouted   []promisedRecord // until the metadata of their topics is known
	topics     map[string]*pipelineTopic
	queues     []*batchQueue // the least recently served first
	inFlight   map[int32]int // requests by node
}

type pipelineTopic struct {
	partitions []*batchQueue
	bytes      int // of all records so far
}

// newPipeline starts a producer. The caller must close it.
func newPipeline(client *kgo.Client, plan chaos.Producer) (*pipeline, error) {
	codec, err := compression(plan.Compression)
	if err != nil {
		return nil, err
	}
	p := &pipeline{
		client: client, plan: plan, backoff: cmp.Or(plan.Backoff.D(), pipelineBackoff),
		events: make(chan func(), recordsBufferedMax), stale: make(chan struct{}, 1),
		topics: map[string]*pipelineTopic{}, inFlight: map[int32]int{},
	}
	if p.compressor, err = kgo.DefaultCompressor(codec); err != nil {
		return nil, err
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.running.Go(p.run)
	p.running.Go(func() {
		p.initProducerID()
		p.refreshMetadata()
	})
	return p, nil
}

func (p *pipeline) close() {
	p.cancel()
	p.running.Wait()
}

// Produce implements recordSender.
func (p *pipeline) Produce(_ context.Context, r *kgo.Record, promise func(*kgo.Record, error)) {
	if r.Timestamp.IsZero() {
		r.Timestamp = time.Now()
	}
	p.buffered.Add(1)
	done := func(err error) {
		promise(r, err)
		p.buffered.Add(-1)
	}
	p.post(func() { p.unrouted = append(p.unrouted, promisedRecord{r, done}) })
}

// BufferedProduceRecords implements recordSender.
func (p *pipeline) BufferedProduceRecords() int64 { return p.buffered.Load() }

// Flush implements recordSender.
func (p *pipeline) Flush(ctx context.Context) error {
	for p.buffered.Load() > 0 && pause.For(ctx, tickMin) {
	}
	return ctx.Err()
}

// post makes the goroutine of run call event.
func (p *pipeline) post(event func()) {
	select {
	case p.events <- event:
	case <-p.ctx.Done():
	}
}

func (p *pipeline) run() {
	for {
		p.unrouted = slices.DeleteFunc(p.unrouted, p.route)
		for p.sendRequest() && pause.For(p.ctx, requestSpacing) {
		}
		wait := metadataMaxAge
		for _, q := range p.queues {
			if b := p.nextBatch(q); b != nil {
				wait = min(wait, time.Until(b.due))
			}
		}
		select {
		case event := <-p.events:
			event()
			for range len(p.events) {
				(<-p.events)()
			}
		case <-time.After(wait):
		case <-p.ctx.Done():
			return
		}
	}
}

func (p *pipeline) initProducerID() {
	for again := true; again; again = pause.For(p.ctx, p.backoff) {
		if resp, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(p.ctx, p.client); err == nil && resp.ErrorCode == 0 {
			p.post(func() { p.producerID = resp.ProducerID })
			return
		}
	}
}

// refreshMetadata loads the metadata regularly, and whenever it is known to be stale.
func (p *pipeline) refreshMetadata() {
	for p.ctx.Err() == nil {
		req := kmsg.NewPtrMetadataRequest()
		for _, topic := range p.plan.Topics {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
		}
		if resp, err := req.RequestWith(p.ctx, p.client); err == nil {
			p.post(func() { p.applyMetadata(resp) })
		} else {
			p.markStale()
		}
		pause.For(p.ctx, p.backoff)
		select {
		case <-p.stale:
		case <-time.After(metadataMaxAge - p.backoff):
		case <-p.ctx.Done():
		}
	}
}

func (p *pipeline) markStale() {
	select {
	case p.stale <- struct{}{}:
	default:
	}
}

func (p *pipeline) applyMetadata(resp *kmsg.MetadataResponse) {
	for _, t := range resp.Topics {
		if t.ErrorCode != 0 || len(t.Partitions) == 0 {
			p.markStale()
			continue
		}
		topic := cmp.Or(p.topics[*t.Topic], &pipelineTopic{})
		p.topics[*t.Topic] = topic
		for _, partition := range t.Partitions {
			for index := int32(len(topic.partitions)); index <= partition.Partition; index++ {
				q := &batchQueue{topicPartition: topicPartition{*t.Topic, index}, topicID: t.TopicID, leader: -1, sequence: p.plan.FirstSequence}
				topic.partitions, p.queues = append(topic.partitions, q), append(p.queues, q)
			}
			if topic.partitions[partition.Partition].leader = partition.Leader; partition.Leader < 0 {
				p.markStale()
			}
		}
	}
}

// route adds a record to the queue of its partition. It returns false if the topic is not known yet.
func (p *pipeline) route(r promisedRecord) bool {
	topic := p.topics[r.Topic]
	if topic == nil {
		return false
	}
	index := topic.bytes / stickyBytes % len(topic.partitions)
	if r.Key != nil {
		index = kgo.StickyKeyPartitioner(nil).ForTopic(r.Topic).Partition(r.Record, len(topic.partitions))
	}
	topic.bytes += len(r.Value)
	topic.partitions[index].add(r, p.plan.BatchBytes, p.plan.Linger.D())
	return true
}

// nextBatch returns the batch of a queue that can be sent once it is due, or nil.
func (p *pipeline) nextBatch(q *batchQueue) *queuedBatch {
	if q.leader < 0 || p.inFlight[q.leader] >= p.plan.MaxInFlight {
		return nil
	}
	return q.next(p.plan.MaxInFlight)
}

// sendRequest sends the batches that are due for one leader. It returns false if none is due.
func (p *pipeline) sendRequest() bool {
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, int32(produceTimeout.Milliseconds())
	var served, others []*batchQueue
	var batches []*queuedBatch
	size := 0
	for _, q := range p.queues {
		b := p.nextBatch(q)
		if b == nil || time.Until(b.due) > 0 || len(served) > 0 && (q.leader != served[0].leader || p.plan.RequestBytes > 0 && size+b.size() > p.plan.RequestBytes) {
			others = append(others, q)
			continue
		}
		served, batches, size = append(served, q), append(batches, b), size+b.size()+batchOverhead
		at := slices.IndexFunc(req.Topics, func(t kmsg.ProduceRequestTopic) bool { return t.Topic == q.topic })
		if at < 0 {
			at, req.Topics = len(req.Topics), append(req.Topics, kmsg.ProduceRequestTopic{Topic: q.topic, TopicID: q.topicID})
		}
		req.Topics[at].Partitions = append(req.Topics[at].Partitions, kmsg.ProduceRequestTopicPartition{Partition: q.partition, Records: q.start(b, p.producerID, p.compressor)})
	}
	if len(served) == 0 {
		return false
	}
	leader := served[0].leader
	p.queues = append(others, served...)
	p.inFlight[leader]++
	p.running.Go(func() {
		resp, err := req.RequestWith(p.ctx, p.client.Broker(int(leader)))
		p.post(func() {
			p.inFlight[leader]--
			for i, q := range served {
				p.complete(q, batches[i], resp, err)
			}
		})
	})
	return true
}

// complete handles the outcome of one attempt to send a batch. Only the oldest batch can fail
// permanently, because the error of a later one may be a consequence.
func (p *pipeline) complete(q *batchQueue, b *queuedBatch, resp *kmsg.ProduceResponse, err error) {
	var offset int64
	if err == nil {
		offset, err = q.resultIn(resp)
	}
	rejection, rejected := errors.AsType[*kerr.Error](err)
	switch b.inFlight = false; {
	case b.done:
	case err == nil:
		q.acknowledge(b, offset)
	case b.sentAsOldest && (rejected && !rejection.Retriable || p.plan.Profile == chaos.SaramaProfile && b.attempts > saramaRetries):
		q.giveUp(err)
	default:
		b.due = time.Now().Add(p.backoff)
		p.markStale()
	}
}
