package replica

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/aging"
	"odradek/broker/metadata"
	"odradek/broker/protocol/link"
	"odradek/broker/protocol/private"
)

const (
	// fetchVersion is the Fetch version that followers use. It has topic IDs and the replica state,
	// but none of the fields that only KRaft uses.
	fetchVersion = 17
	// connectTimeout bounds a connection attempt.
	connectTimeout = 2 * time.Second
	// backoffMin is the first delay after an error. The most common error, a leader that has not
	// yet learned of its election, lasts only milliseconds.
	backoffMin = 20 * time.Millisecond
	// Fetches that have failed for warningDelay are logged as warnings.
	warningDelay = 15 * time.Second
)

// errUnknownBroker means that the metadata has no address for a broker.
var errUnknownBroker = errors.New("broker is not registered")

// fetcher fetches all partitions that this node follows from one leader. It runs this loop, with
// one request in flight at a time:
//
//  1. Apply the partitions that were assigned or removed (inbox).
//  2. Compare (reused.go) and sync the logs that require it, because a fetch offset acknowledges
//     all earlier records.
//  3. Send the positions that have changed since the last request (session). The leader holds the
//     request until it has something new, for at most replica.fetch.wait.max.ms, or longer if the
//     fetcher is idle (idleTracker).
//  4. Pass each partition its part of the response (Partition.replicate). Parts that need fsyncs
//     are applied in the background (diskwait.go).
//
// An error for one partition delays only that partition. Any other error closes the connection, and
// the next request is a full one.
type fetcher struct {
	manager *Manager
	source  int32
	ctx     context.Context
	cancel  context.CancelFunc
	inbox   *inbox
	jobs    jobs
	// size is the number of assigned partitions. It is guarded by fetchers.mu.
	size int

	// The following fields are used only by the goroutine in run.

	link *link.Link
	// backoff is the last delay after a failed fetch request, or 0 after a successful one.
	backoff time.Duration
	warnAt  time.Time // zero unless the last request failed
	// overdue is set if the last poll failed after SilenceMax. The leader may only be slow.
	overdue  bool
	session  session
	idleness idleTracker
	audit    fetcherAudit
	newJobs  []*followerJob // of the last response
	// storingStart is set if a partition of the last response is storing a log start offset. The leader
	// includes that partition in every response until a request has reported the offset.
	storingStart bool
}

func newFetcher(m *Manager, source int32) *fetcher {
	f := &fetcher{manager: m, source: source, session: newSession(source)}
	f.link = &link.Link{
		Net: m.cfg.Net, ClientID: private.Replication.ClientID(m.cfg.NodeID), DialTimeout: connectTimeout,
		OnStuck: func(err error) { m.cfg.OnFetch(source, 0, err) },
	}
	f.inbox = newInbox(f.link.Interrupt)
	f.jobs = jobs{limit: closersMax, spawn: m.spawn}
	f.idleness.highWatermarks = make(map[partitionKey]int64)
	f.ctx, f.cancel = context.WithCancel(m.ctx)
	return f
}

func (f *fetcher) run() {
	defer f.cancel()
	defer f.link.Close()
	for f.ctx.Err() == nil {
		f.awaitNewJobs()
		for p, fetch := range f.inbox.take() {
			f.session.change(p, fetch)
			f.idleness.changed(p.key(), fetch)
		}
		now := time.Now()
		f.session.retry(now)
		f.collectJobs(now)
		if f.session.idle() {
			f.sleep(f.session.untilRetry(now, time.Hour))
			continue
		}
		err := f.round()
		if err == nil {
			f.backoff, f.warnAt = 0, time.Time{}
			continue
		}
		f.session.reset()
		f.idleness.lastEmpty = false
		if errors.Is(err, link.ErrReplaced) {
			continue
		}
		f.link.Close()
		f.backoff = nextBackoff(f.backoff, f.manager.cfg.ReplicaFetchBackoff)
		f.reportFailure(now, err)
		f.sleep(f.backoff)
	}
}

// reportFailure reports a request that started at the given time. Only lasting failures are warnings.
func (f *fetcher) reportFailure(start time.Time, err error) {
	if f.ctx.Err() != nil {
		return
	}
	f.manager.cfg.OnFetch(f.source, 0, err)
	if f.warnAt.IsZero() {
		f.warnAt = start.Add(warningDelay)
	}
	level := slog.LevelDebug
	if now := time.Now(); now.After(f.warnAt) {
		level, f.warnAt = slog.LevelWarn, now.Add(aging.WarningInterval.Value())
	}
	f.manager.cfg.Logger.Log(f.ctx, level, "fetch failed", "leader", f.source, "error", err, "pause", f.backoff)
}

// sleep waits until the assigned partitions change, or for limit at most.
func (f *fetcher) sleep(limit time.Duration) {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-f.inbox.signal:
		f.backoff = 0
	case <-f.ctx.Done():
	}
}

// nextBackoff doubles a backoff, keeping it between backoffMin and limit.
func nextBackoff(backoff, limit time.Duration) time.Duration {
	return max(min(2*backoff, limit), backoffMin)
}

// round sends one fetch request and applies the response.
func (f *fetcher) round() error {
	if err := f.connect(); err != nil {
		return err
	}
	if err := f.compareDue(); err != nil {
		return err
	}
	wait := f.session.untilRetry(time.Now(), f.waitMax())
	if f.storingStart {
		wait = min(wait, diskPollInterval)
	}
	f.session.syncDue()
	cfg := &f.manager.cfg
	req := f.session.request(time.Now())
	if f.session.known == 0 {
		f.session.reset()
		return nil
	}
	if err := f.verifyRequest(req); err != nil {
		return err
	}
	req.ReplicaState.ID = cfg.NodeID
	req.ReplicaState.Epoch = cfg.Controller.BrokerEpoch()
	req.MaxWaitMillis = int32(wait.Milliseconds())
	// With 0, the leader would respond to every fetch immediately.
	req.MinBytes = max(cfg.ReplicaFetchBytesMin, 1)
	req.MaxBytes = cfg.ReplicaFetchResponseMax
	for t := range req.Topics {
		for i := range req.Topics[t].Partitions {
			req.Topics[t].Partitions[i].PartitionMaxBytes = cfg.ReplicaFetchBytesMax
		}
	}
	sentAt := time.Now()
	resp, err := f.poll(req, sentAt)
	if err != nil {
		return err
	}
	cfg.OnFetch(f.source, time.Since(sentAt), nil)
	if err := f.session.handleResponse(resp); err != nil {
		return err
	}
	return f.apply(resp)
}

// poll sends a fetch request, which a newly assigned partition may interrupt.
func (f *fetcher) poll(req *kmsg.FetchRequest, now time.Time) (*kmsg.FetchResponse, error) {
	if !f.inbox.startPoll() {
		req.MaxWaitMillis = 0
	}
	defer f.inbox.finishPoll()
	cfg := &f.manager.cfg
	patience := cfg.ReplicaSocketTimeout
	if !f.overdue && cfg.SilenceMax > 0 {
		patience = cfg.SilenceMax
	}
	wait, resp := time.Duration(req.MaxWaitMillis)*time.Millisecond, kmsg.NewPtrFetchResponse()
	err := f.link.Await(f.ctx, req, resp, wait+patience, wait+cfg.ReplicaSocketTimeout)
	f.overdue = err != nil && time.Since(now) >= wait+cfg.SilenceMax
	return resp, err
}

// apply passes each partition its part of the response. Partitions that fail are retried after a
// backoff. If apply returns an error, the connection is closed.
func (f *fetcher) apply(resp *kmsg.FetchResponse) error {
	var outOfRange []*sessionPartition
	hasRecords := false
	f.idleness.lastEmpty, f.storingStart = len(resp.Topics) == 0, false
	for t := range resp.Topics {
		topic := &resp.Topics[t]
		for i := range topic.Partitions {
			part := &topic.Partitions[i]
			fe := f.session.find(metadata.UUID(topic.TopicID), part.Partition)
			if fe == nil {
				continue
			}
			f.idleness.highWatermarks[partitionKey{fe.partition.topicID, part.Partition}] = part.HighWatermark
			if part.ErrorCode == kerr.OffsetOutOfRange.Code {
				outOfRange = append(outOfRange, fe)
				continue
			}
			hasRecords = hasRecords || len(part.RecordBatches) > 0
			f.replicate(fe, part)
		}
	}
	if f.storingStart && !hasRecords {
		f.sleep(emptyRoundPause)
	}
	if len(outOfRange) > 0 {
		return f.handleOutOfRange(outOfRange)
	}
	return nil
}

// reschedule schedules the next fetch of a partition: immediately, or after a backoff if err is
// set.
func (f *fetcher) reschedule(fe *sessionPartition, err error) {
	if err == nil {
		f.session.requeue(fe)
		return
	}
	backoff := f.session.delay(fe, time.Now(), f.manager.cfg.ReplicaFetchBackoff)
	attrs := []any{"partition", fe.partition.String(), "leader", f.source, "error", err, "pause", backoff}
	if fe.noteFailure(time.Now()) {
		f.manager.replicationLogs.Log(f.manager.cfg.Logger, slog.LevelWarn, "replication keeps failing", attrs...)
	} else {
		f.manager.cfg.Logger.Debug("replication paused", attrs...)
	}
}

// handleOutOfRange requests the leader's log start and end offsets for partitions whose fetch
// offset was out of range, and adjusts their logs.
func (f *fetcher) handleOutOfRange(partitions []*sessionPartition) error {
	ends, err := f.listOffsets(partitions, TimestampLatest)
	if err != nil {
		return err
	}
	starts, err := f.listOffsets(partitions, TimestampEarliest)
	if err != nil {
		return err
	}
	for _, fe := range partitions {
		name := fe.partition.name()
		start, haveStart := starts[name]
		end, haveEnd := ends[name]
		if !haveStart || !haveEnd {
			f.reschedule(fe, kerr.OffsetOutOfRange)
			continue
		}
		f.startJob(fe, func(p *Partition, at position) error { return p.outOfRange(f.source, at, start, end) })
	}
	return nil
}

// listOffsets returns the leader's offsets for timestamp. It omits partitions for which the leader
// returned an error.
func (f *fetcher) listOffsets(partitions []*sessionPartition, timestamp int64) (map[partitionName]int64, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version = 6
	req.ReplicaID = f.manager.cfg.NodeID
	for _, fe := range partitions {
		topic := kmsg.NewListOffsetsRequestTopic()
		topic.Topic = fe.partition.topic
		partition := kmsg.NewListOffsetsRequestTopicPartition()
		partition.Partition = fe.partition.index
		partition.CurrentLeaderEpoch = fe.at.leaderEpoch
		partition.Timestamp = timestamp
		topic.Partitions = append(topic.Partitions, partition)
		req.Topics = append(req.Topics, topic)
	}
	f.link.Conn().LimitSilence(f.manager.cfg.ReplicaSocketTimeout)
	response, err := f.link.Conn().Do(f.ctx, req)
	if err != nil {
		return nil, err
	}
	offsets := make(map[partitionName]int64)
	for _, topic := range response.(*kmsg.ListOffsetsResponse).Topics {
		for _, partition := range topic.Partitions {
			if partition.ErrorCode == 0 && partition.Offset >= 0 {
				offsets[partitionName{topic.Topic, partition.Partition}] = partition.Offset
			}
		}
	}
	return offsets, nil
}

// connect ensures that there is a connection to the leader's currently registered address.
func (f *fetcher) connect() error {
	broker := f.manager.image.Load().Brokers[f.source]
	if broker == nil {
		return fmt.Errorf("%w: %d", errUnknownBroker, f.source)
	}
	reused, err := f.link.Connect(f.ctx, link.Address(broker))
	if !reused {
		f.session.reset()
	}
	return err
}
