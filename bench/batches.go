package bench

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"odradek/broker/protocol/fetchrpc"
)

// produceTimeout is the timeout in Produce requests: how long the leader may wait for its
// followers.
const produceTimeout = 30 * time.Second

// partitionCursor identifies a partition, and tracks the consumer's position in it.
type partitionCursor struct {
	topic     string
	topicID   kadm.TopicID
	partition int32
	next, end int64 // the offset range that remains to be read
}

// partitionsByLeader returns the partitions, grouped by their leader's address.
func (r *run) partitionsByLeader(ctx context.Context) (map[string][]*partitionCursor, error) {
	client, err := r.client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	metadata, err := admin.Metadata(ctx, r.topics...)
	if err != nil {
		return nil, err
	}
	ends, err := admin.ListEndOffsets(ctx, r.topics...)
	if err != nil {
		return nil, err
	}
	addresses := make(map[int32]string)
	for _, each := range metadata.Brokers {
		addresses[each.NodeID] = net.JoinHostPort(each.Host, strconv.Itoa(int(each.Port)))
	}
	byLeader := make(map[string][]*partitionCursor)
	for _, topic := range r.topics {
		details := metadata.Topics[topic]
		for _, each := range details.Partitions.Sorted() {
			end, ok := ends.Lookup(topic, each.Partition)
			address := addresses[each.Leader]
			if !ok || end.Err != nil || address == "" {
				return nil, fmt.Errorf("%s-%d: no leader or no end offset: %w", topic, each.Partition, end.Err)
			}
			byLeader[address] = append(byLeader[address], &partitionCursor{topic: topic, topicID: details.ID, partition: each.Partition, end: end.Offset})
		}
	}
	r.brokers = len(byLeader)
	return byLeader, nil
}

// produceBatches sends the same batch repeatedly, round-robin across the partitions. Each producer
// has its own connection to every broker.
func (r *run) produceBatches(ctx context.Context, start func() error) error {
	batch, records, err := makeBatch(r.payload, int(r.BatchBytes))
	if err != nil {
		return err
	}
	r.batchCRC = batchCRC(batch)
	byLeader, err := r.partitionsByLeader(ctx)
	if err != nil {
		return err
	}
	var sent atomic.Int64
	senders, ctx := errgroup.WithContext(ctx)
	var work []func() error
	for range r.Producers {
		for address, led := range byLeader {
			l, err := r.openLink(ctx, address)
			if err != nil {
				return err
			}
			defer l.close()
			s := sender{run: r, link: l, batch: batch, records: int64(records), sent: &sent}
			work = append(work, func() error { return s.produce(led) })
		}
	}
	return startAll(senders, start, work)
}

// startAll calls start, and then runs the work in the group.
func startAll(group *errgroup.Group, start func() error, work []func() error) error {
	if err := start(); err != nil {
		return err
	}
	for _, each := range work {
		group.Go(each)
	}
	return group.Wait()
}

// sender is a producer's connection to one broker.
type sender struct {
	*run
	link        *link
	batch       []byte
	records     int64         // records per batch
	sent        *atomic.Int64 // records sent by all senders
	requests    []request     // one for each partition that the broker leads
	nextRequest int           // index of the next request to send
	sentAt      []time.Time   // send times of the in-flight requests, oldest first
	done        bool
}

// request holds the bytes of a produce request before and after the batch.
type request struct{ head, tail []byte }

// produce sends until the workload is complete, keeping InFlight requests in flight, and waits for
// all responses.
func (s *sender) produce(to []*partitionCursor) error {
	for _, each := range to {
		s.requests = append(s.requests, s.encodeRequest(each))
	}
	for {
		if err := s.fill(); err != nil {
			return err
		}
		if len(s.sentAt) == 0 {
			return nil
		}
		for once := true; once || len(s.sentAt) > 0 && s.link.responseBuffered(); once = false {
			if err := s.readAck(); err != nil {
				return err
			}
		}
	}
}

// encodeRequest encodes the parts of a produce request that surround the batch.
func (s *sender) encodeRequest(to *partitionCursor) request {
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = acks(s.Acks), int32(produceTimeout.Milliseconds())
	topic, partition := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	topic.Topic, topic.TopicID = to.topic, to.topicID
	partition.Partition, partition.Records = to.partition, s.batch
	topic.Partitions = append(topic.Partitions, partition)
	req.Topics = append(req.Topics, topic)
	whole := s.link.request(req)
	at := bytes.LastIndex(whole, s.batch)
	return request{whole[:at:at], whole[at+len(s.batch):]}
}

// fill sends requests until InFlight are in flight or the workload is complete.
func (s *sender) fill() error {
	for len(s.sentAt) < s.InFlight && !s.done {
		if s.Records > 0 && s.sent.Add(s.records) > s.Records+s.records-1 || s.Seconds > 0 && time.Since(s.started) >= duration(s.Seconds) {
			s.done = true
			return nil
		}
		next := s.requests[s.nextRequest%len(s.requests)]
		s.nextRequest++
		s.sentAt = append(s.sentAt, time.Now())
		if err := s.link.send(net.Buffers{next.head, s.batch, next.tail}); err != nil {
			return err
		}
	}
	return nil
}

// readAck reads the response to the oldest in-flight request.
func (s *sender) readAck() error {
	response := kmsg.NewPtrProduceResponse()
	if err := s.link.receive(response, 0); err != nil {
		return err
	}
	for _, topic := range response.Topics {
		for _, each := range topic.Partitions {
			if err := kerr.ErrorForCode(each.ErrorCode); err != nil {
				return fmt.Errorf("%s-%d: %w", topic.Topic, each.Partition, err)
			}
		}
	}
	now := time.Now()
	s.produced.add(s.records, s.records*int64(s.RecordBytes), now)
	s.produced.observed(now.Sub(s.sentAt[0]))
	s.sentAt = append(s.sentAt[:0], s.sentAt[1:]...)
	return nil
}

func acks(name string) int16 {
	if name == "1" {
		return 1
	}
	return -1
}

// consumeBatches reads all partitions, with one fetch in flight per partition. The partitions are
// divided among the consumers, and each consumer has its own connection to every broker. To save
// CPU, it parses only the batch headers, and verifies CRCs in only one of every checkEvery
// responses.
func (r *run) consumeBatches(ctx context.Context, start func() error) error {
	byLeader, err := r.partitionsByLeader(ctx)
	if err != nil {
		return err
	}
	readers, ctx := errgroup.WithContext(ctx)
	var work []func() error
	for address, led := range byLeader {
		for number := range r.Consumers {
			var share []*partitionCursor
			for i := number; i < len(led); i += r.Consumers {
				share = append(share, led[i])
			}
			if len(share) == 0 {
				continue
			}
			l, err := r.openLink(ctx, address)
			if err != nil {
				return err
			}
			defer l.close()
			work = append(work, func() error { return r.fetchAll(l, share) })
		}
	}
	if err := startAll(readers, start, work); err != nil {
		return err
	}
	produced, _ := r.produced.counts()
	if consumed, _ := r.consumed.counts(); consumed != produced {
		return fmt.Errorf("read %d records, but wrote %d", consumed, produced)
	}
	return nil
}

// fetchWait is how long the broker may delay a fetch that has no records.
const fetchWait = 500 * time.Millisecond

// fetchAll reads partitions from one broker to their end offsets, with one request in flight for
// each.
func (r *run) fetchAll(l *link, from []*partitionCursor) error {
	var inFlight []*partitionCursor // in request order
	sendFetch := func(p *partitionCursor) error {
		if p.next >= p.end {
			return nil
		}
		inFlight = append(inFlight, p)
		return l.send(net.Buffers{l.request(r.fetchRequest(p))})
	}
	for _, each := range from {
		if err := sendFetch(each); err != nil {
			return err
		}
	}
	for number := 0; len(inFlight) > 0; number++ {
		p := inFlight[0]
		inFlight = append(inFlight[:0], inFlight[1:]...)
		response := kmsg.NewPtrFetchResponse()
		if err := l.receive(response, r.MaxFetchBytes); err != nil {
			return err
		}
		if err := r.handleFetch(p, response, number%checkEvery == 0); err != nil {
			return fmt.Errorf("%s-%d at %d: %w", p.topic, p.partition, p.next, err)
		}
		if err := sendFetch(p); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) fetchRequest(p *partitionCursor) *kmsg.FetchRequest {
	req := fetchrpc.Request(fetchWait, fetchrpc.From{Topic: p.topic, TopicID: p.topicID, Partition: p.partition, Offset: p.next, MaxBytes: r.MaxFetchBytes})
	req.MaxBytes = r.MaxFetchBytes
	return req
}

// handleFetch counts the records in a fetch response, and advances the cursor.
func (r *run) handleFetch(p *partitionCursor, response *kmsg.FetchResponse, check bool) error {
	one, err := fetchrpc.Partition(response)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(one.ErrorCode); err != nil {
		return err
	}
	records, next, err := countRecords(one.RecordBatches, p.next, r.batchCRC, check)
	if err != nil {
		return err
	}
	if next == p.next {
		return fmt.Errorf("fetched %d bytes, but no complete batch", len(one.RecordBatches))
	}
	p.next = next
	r.consumed.add(records, records*int64(r.RecordBytes), time.Now())
	return nil
}
