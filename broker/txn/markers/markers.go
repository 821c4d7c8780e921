// Package markers writes the markers of transactions whose outcome is decided. It finds the leader
// of each partition, batches the markers for each node, and retries across leader changes until
// every partition has its marker.
package markers

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/env"
	"odradek/broker/env/buggify"
	"odradek/broker/env/sometimes"
	"odradek/broker/metadata"
	"odradek/broker/txn"
	"odradek/broker/txn/courier"
	"odradek/broker/wire"
)

// Config configures a Sender.
type Config struct {
	NodeID   int32
	Net      env.Net
	ClientID string
	Image    func() *metadata.Image
	// Local writes markers on this node and passes the response to done, from any goroutine.
	Local func(req *kmsg.WriteTxnMarkersRequest, done func(*kmsg.WriteTxnMarkersResponse))
	// Current reports whether this node is still the coordinator that decided the outcome.
	Current func(txn.Ending) bool
	// Ended is called when all markers of a transaction are written. Undelivered is called when the
	// Sender gives up, so that the coordinator can retry.
	Ended, Undelivered func(txn.Ending)
	Logger             *slog.Logger
}

const (
	// requestVersion is the WriteTxnMarkers version used between nodes. It is the first that
	// includes the transaction version.
	requestVersion = 2
	// requestTimeout limits one request, including the time that a partition waits for its
	// replicas. If the leader loses power and never responds, the markers are resent only after
	// this timeout.
	requestTimeout = 10 * time.Second
	// markersMax limits the number of markers in a request.
	markersMax = 500
	// backoffMin and backoffMax bound the delay between attempts for a partition.
	backoffMin = 10 * time.Millisecond
	backoffMax = 500 * time.Millisecond
)

// Sender implements txn.Sender. The caller must Close it.
type Sender struct {
	cfg     Config
	courier *courier.Courier[nodeBatch]

	ctx        context.Context
	cancel     context.CancelFunc
	background sync.WaitGroup
	mu         sync.RWMutex // read-locked while a goroutine is added to background
	closed     bool
}

// delivery is a transaction whose markers are in flight.
type delivery struct {
	ending txn.Ending

	mu        sync.Mutex
	remaining int // partitions without a marker
	abandoned bool
	// settled holds the partitions that need no more attempts, if the expensive assertions are on.
	settled map[txn.Partition]bool
}

// nodeBatch is the part of a delivery that is sent to one node.
type nodeBatch struct {
	*delivery
	partitions []txn.Partition
	backoff    time.Duration // delay before the next attempt, if this one fails
}

// New returns a Sender.
func New(cfg Config) *Sender {
	s := &Sender{cfg: cfg}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.courier = courier.New(courier.Config[nodeBatch]{
		Net: cfg.Net, ClientID: cfg.ClientID, Timeout: requestTimeout, ItemsMax: markersMax, Carry: s.sendBatches, Failed: s.handleSendError,
	})
	return s
}

// Close cancels the deliveries in flight and waits for them to stop.
func (s *Sender) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.cancel()
	s.courier.Close()
	s.background.Wait()
}

// Send implements txn.Sender.
func (s *Sender) Send(e txn.Ending) {
	s.spawn(func() {
		if len(e.Partitions) == 0 {
			s.cfg.Ended(e)
			return
		}
		buggify.Rest(buggify.LateMarkers)
		s.route(nodeBatch{&delivery{ending: e, remaining: len(e.Partitions)}, e.Partitions, backoffMin})
	})
}

// Unsure implements txn.Sender.
func (s *Sender) Unsure(e txn.Ending) { s.spawn(func() { s.cfg.Undelivered(e) }) }

func (s *Sender) spawn(f func()) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if !s.closed {
		s.background.Go(f)
	}
}

// route sends the markers of p to the current leaders of its partitions.
func (s *Sender) route(p nodeBatch) {
	if s.ctx.Err() != nil || p.isAbandoned() {
		return
	}
	if !s.cfg.Current(p.ending) {
		p.abandon() // the new coordinator sends the markers
		return
	}
	img := s.cfg.Image()
	var leaders []int32
	byLeader := map[int32][]txn.Partition{}
	deleted := 0
	for _, each := range p.partitions {
		topic := img.Topic(each.Topic)
		if topic == nil || topic.Partition(each.Index) == nil {
			deleted++ // the topic was deleted
			p.noteSettled(each)
			continue
		}
		leader := topic.Partition(each.Index).Leader
		if !img.Alive(leader) {
			leader = metadata.NoLeader
		}
		if byLeader[leader] == nil {
			leaders = append(leaders, leader)
		}
		byLeader[leader] = append(byLeader[leader], each)
	}
	for _, leader := range leaders {
		part := nodeBatch{p.delivery, byLeader[leader], p.backoff}
		switch leader {
		case metadata.NoLeader:
			s.retry(part)
		case s.cfg.NodeID:
			s.cfg.Local(s.newRequest([]nodeBatch{part}), func(resp *kmsg.WriteTxnMarkersResponse) { s.handleResponse([]nodeBatch{part}, resp) })
		default:
			s.courier.Post(img.Brokers[leader], part)
		}
	}
	s.markWritten(p.delivery, deleted)
}

// retry routes p again after a backoff.
func (s *Sender) retry(p nodeBatch) {
	backoff := p.backoff
	p.backoff = min(2*backoff, backoffMax)
	s.spawn(func() {
		timer := time.NewTimer(backoff)
		defer timer.Stop()
		select {
		case <-timer.C:
			s.route(p)
		case <-s.ctx.Done():
		}
	})
}

// markWritten records that n more partitions have their marker or need none.
func (s *Sender) markWritten(d *delivery, n int) {
	d.mu.Lock()
	d.remaining -= n
	left, violation := d.remaining, d.checkRemaining()
	done := n > 0 && left == 0 && !d.abandoned
	d.mu.Unlock()
	if violation != nil {
		s.abandonOnViolation(d, violation)
		return
	}
	if n > 0 && left > 0 {
		sometimes.Reached(sometimes.MarkersHalfWritten)
	}
	if done {
		s.spawn(func() { s.cfg.Ended(d.ending) })
	}
}

// abandonOnViolation stops a delivery whose state is invalid. The coordinator starts a new one after
// a backoff.
func (s *Sender) abandonOnViolation(d *delivery, violation error) {
	s.cfg.Logger.Error("sending transaction markers was stopped", "id", d.ending.TransactionalID, "error", violation)
	if d.abandon() {
		s.spawn(func() { s.cfg.Undelivered(d.ending) })
	}
}

// abandon stops a delivery. It returns false if the delivery was already abandoned.
func (d *delivery) abandon() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.abandoned
	d.abandoned = true
	return !before
}

func (d *delivery) isAbandoned() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.abandoned || d.ending.Obsolete()
}

func (s *Sender) newRequest(batches []nodeBatch) *kmsg.WriteTxnMarkersRequest {
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	req.Version = requestVersion
	for _, p := range batches {
		m := kmsg.NewWriteTxnMarkersRequestMarker()
		m.ProducerID, m.ProducerEpoch, m.Committed = p.ending.ProducerID, p.ending.ProducerEpoch, p.ending.Committed
		m.CoordinatorEpoch = p.ending.CoordinatorEpoch
		if p.ending.Bumped {
			m.TransactionVersion = 2
		}
		for _, each := range p.partitions {
			if n := len(m.Topics); n == 0 || m.Topics[n-1].Topic != each.Topic {
				m.Topics = append(m.Topics, kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: each.Topic})
			}
			last := &m.Topics[len(m.Topics)-1]
			last.Partitions = append(last.Partitions, each.Index)
		}
		attachTopicIDs(m.Topics, s.cfg.Image())
		if !p.ending.Bumped {
			attachLeaderEpochs(m.Topics, s.cfg.Image())
		}
		if err := p.checkMarker(&m); err != nil {
			s.abandonOnViolation(p.delivery, err)
			m.Topics = nil
		}
		req.Markers = append(req.Markers, m)
	}
	return req
}

// attachTopicIDs adds each topic's ID in a tagged field. Otherwise a newer topic of the name could
// accept the marker before this node knows of the deletion, and so stores no outcome for it.
func attachTopicIDs(topics []kmsg.WriteTxnMarkersRequestMarkerTopic, img *metadata.Image) {
	for i := range topics {
		if topic := img.Topic(topics[i].Topic); topic != nil {
			wire.SetTopicID(&topics[i].UnknownTags, topic.ID)
		}
	}
}

// attachLeaderEpochs adds each partition's leader epoch in a tagged field. A node that has lost and
// regained leadership since then rejects the marker, because another leader may have written its retry.
func attachLeaderEpochs(topics []kmsg.WriteTxnMarkersRequestMarkerTopic, img *metadata.Image) {
	for i := range topics {
		topic, epochs := img.Topic(topics[i].Topic), make([]int64, len(topics[i].Partitions))
		for j, index := range topics[i].Partitions {
			if topic != nil && topic.Partition(index) != nil {
				epochs[j] = int64(topic.Partition(index).LeaderEpoch)
			}
		}
		wire.SetNumbers(&topics[i].UnknownTags, epochs)
	}
}

// errResponseMismatch means that a response does not match its request.
var errResponseMismatch = errors.New("markers: response and request differ in the number of markers")

func (s *Sender) sendBatches(ctx context.Context, conn *wire.Conn, batches []nodeBatch) error {
	// A delivery may have been abandoned while its batch was queued.
	if batches = slices.DeleteFunc(slices.Clone(batches), nodeBatch.isAbandoned); len(batches) == 0 {
		return nil
	}
	req := s.newRequest(batches)
	buggify.Rest(buggify.LateRequest)
	resp, err := conn.Do(ctx, req)
	if err != nil {
		return err
	}
	response := resp.(*kmsg.WriteTxnMarkersResponse)
	if len(response.Markers) != len(batches) {
		return errResponseMismatch
	}
	s.handleResponse(batches, response)
	return nil
}

func (s *Sender) handleSendError(batches []nodeBatch, err error) {
	s.cfg.Logger.Debug("sending transaction markers failed", "error", err)
	sometimes.Reached(sometimes.MarkersSentAgain)
	for _, p := range batches {
		s.retry(p)
	}
}

// handleResponse processes a response, which lists the markers in the order of batches and their
// partitions in any order.
func (s *Sender) handleResponse(batches []nodeBatch, resp *kmsg.WriteTxnMarkersResponse) {
	for i, p := range batches {
		codes := map[txn.Partition]int16{}
		for _, topic := range resp.Markers[i].Topics {
			for _, part := range topic.Partitions {
				codes[txn.Partition{Topic: topic.Topic, Index: part.Partition}] = part.ErrorCode
			}
		}
		p.noteResponse(codes)
		var failed []txn.Partition
		for _, each := range p.partitions {
			if code, ok := codes[each]; !ok || s.needsRetry(p, each, code) {
				failed = append(failed, each)
			}
		}
		if len(failed) > 0 {
			sometimes.Reached(sometimes.MarkersSentAgain)
			s.retry(nodeBatch{p.delivery, failed, p.backoff})
		}
		s.markWritten(p.delivery, len(p.partitions)-len(failed))
	}
}

// needsRetry reports whether a partition still needs its marker. A partition that has seen a later
// producer epoch needs none, because the transaction has already ended there. If the partition has
// fenced this coordinator, the delivery is abandoned, and the coordinator retries with its current
// epoch.
func (s *Sender) needsRetry(p nodeBatch, at txn.Partition, code int16) bool {
	switch err := kerr.ErrorForCode(code); {
	case err == nil:
		return false
	case errors.Is(err, kerr.InvalidProducerEpoch), errors.Is(err, kerr.UnsupportedForMessageFormat):
		s.cfg.Logger.Warn("transaction marker not needed", "id", p.ending.TransactionalID, "topic", at.Topic, "partition", at.Index, "error", err)
		return false
	case errors.Is(err, kerr.TransactionCoordinatorFenced):
		if p.abandon() {
			s.spawn(func() { s.cfg.Undelivered(p.ending) })
		}
	}
	return true
}
