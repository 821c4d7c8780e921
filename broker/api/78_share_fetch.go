package api

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/broker/replica"
	"odradek/broker/share"
	"odradek/broker/tier"
)

// ShareFetch, key 78, versions 1 to 2 (KIP-932), acquires records for a member of a share group,
// and acknowledges records that it acquired earlier. It responds when min_bytes are available, or
// after max_wait_ms with whatever is available.
//
//	v2  the acquire mode, which can make max_records strict, and lock renewal (KIP-1206, KIP-1222)
func (h *Handler) shareFetch(ctx context.Context, c call, req *kmsg.ShareFetchRequest) {
	run := &shareFetchRun{shareRun: h.newShareRun(c, req.GroupID, req.MemberID), req: req, results: map[sharePart]*shareFetchResult{}}
	resp := kmsg.NewPtrShareFetchResponse()
	reject := func(err *kerr.Error) {
		resp.ErrorCode, resp.ErrorMessage = err.Code, &err.Description
		c.reply(resp)
	}
	if err := run.check(); err != nil {
		reject(err)
		return
	}
	requested, forget, acks := run.parseRequest()
	if req.ShareSessionEpoch == shareEpochFirst && len(acks) > 0 {
		reject(kerr.InvalidRequest)
		return
	}
	parts, ended, left, err := h.shareSessions.enter(run.id, req.ShareSessionEpoch, requested, forget, time.Now())
	if len(requested) > 0 && run.hasTooManyUnreadable(parts) {
		run.releaseSession(ended, left)
		_, ended, left, _ = h.shareSessions.enter(run.id, shareEpochLast, nil, nil, time.Now())
		err = kerr.ShareSessionNotFound
	}
	if err != nil {
		run.releaseSession(ended, left)
		reject(err)
		return
	}
	if req.ShareSessionEpoch == shareEpochFirst {
		run.releaseSession(ended, left)
		h.shareSessions.attach(ctx, run.id, run.releaseSession)
	}
	run.acknowledge(requested, acks, c.Version >= 2)
	if req.ShareSessionEpoch == shareEpochLast {
		run.releaseSession(ended, left)
	} else if !req.IsRenewAck {
		run.settings = h.shareGroup(run.img, run.id.group)
		run.fetch(ctx, parts)
		if run.hasOnlyStorageErrors() {
			pause.For(ctx, min(h.fetchWait(req.MaxWaitMillis), storageErrorWait))
		}
		if ctx.Err() != nil {
			// The connection is closing. Its share session may have been closed before these
			// records were acquired, so release them here.
			run.releaseAcquired()
		}
	}
	resp.AcquisitionLockTimeoutMillis = int32(h.shareGroup(run.img, run.id.group).LockDuration / time.Millisecond)
	run.fillResponse(resp, parts)
	if run.large {
		c.replier = largeShareReplier{c.replier, h}
	}
	c.reply(resp)
}

func (h *Handler) shareGroup(img *metadata.Image, group string) config.ShareGroup {
	return h.layers(img).ShareGroup(img.Config(metadata.ConfigResource{Type: metadata.ResourceGroup, Name: group}))
}

// shareFetchRun is the state of one ShareFetch request in progress.
type shareFetchRun struct {
	*shareRun
	req      *kmsg.ShareFetchRequest
	settings config.ShareGroup
	results  map[sharePart]*shareFetchResult
	left     int  // records that may still be acquired
	bytes    int  // bytes that may still be read
	held     int  // bytes in memory for the response
	large    bool // see mayHold
}

// shareFetchResult is the result for one partition.
type shareFetchResult struct {
	partition Partition
	shared    *share.Partition
	attempted bool // the fetch has tried to read records from the partition
	err       *kerr.Error
	records   []byte
	acquired  []share.Acquired
}

// parseRequest returns the request's partitions, forgotten partitions and acknowledgements.
func (r *shareFetchRun) parseRequest() (parts, forget []sharePart, acks map[sharePart][]share.Ack) {
	acks = map[sharePart][]share.Ack{}
	for _, topic := range r.req.Topics {
		for _, part := range topic.Partitions {
			at := sharePart{topic.TopicID, part.Partition}
			parts = append(parts, at)
			for _, b := range part.AcknowledgementBatches {
				acks[at] = append(acks[at], share.Ack{Range: share.Range{First: b.FirstOffset, Last: b.LastOffset}, Types: b.AcknowledgeTypes})
			}
		}
	}
	for _, topic := range r.req.ForgottenTopicsData {
		for _, index := range topic.Partitions {
			forget = append(forget, sharePart{topic.TopicID, index})
		}
	}
	return parts, forget, acks
}

// unreadablePartsMax limits the partitions of a share session that don't exist or that the client may
// not read. Otherwise each request could add more, and the session would grow without limit.
const unreadablePartsMax = 1000

func (r *shareFetchRun) hasTooManyUnreadable(parts []sharePart) bool {
	if len(parts) <= unreadablePartsMax {
		return false
	}
	unreadable := 0
	for _, part := range parts {
		if _, registered, _ := r.leaderReplica(part); registered == nil {
			unreadable++
		}
	}
	return unreadable > unreadablePartsMax
}

// fetch acquires records from the session's partitions, and waits if there are none.
func (r *shareFetchRun) fetch(ctx context.Context, parts []sharePart) {
	r.left, r.bytes = int(r.req.MaxRecords), min(int(r.req.MaxBytes), int(r.h.node.FetchBytesMax))
	if r.left <= 0 {
		r.left = math.MaxInt32
	}
	wake := make(chan struct{}, 1)
	for _, part := range parts {
		fetched := &shareFetchResult{}
		r.results[part] = fetched
		var registered *metadata.Partition
		if fetched.partition, registered, fetched.err = r.leaderReplica(part); fetched.err == nil {
			fetched.shared, fetched.err = r.enterSharePartition(part, fetched.partition, registered, wake)
		}
		if fetched.err == nil {
			defer fetched.shared.Leave(wake)
		}
	}
	deadline := time.NewTimer(r.h.fetchWait(r.req.MaxWaitMillis))
	defer deadline.Stop()
	for last := false; ; {
		found, enough, watches := last || len(parts) == 0, last, []Watch(nil)
		if !last {
			enough, watches = r.enough(parts, wake)
		}
		for _, part := range r.rotated(parts) {
			if !enough {
				break
			}
			fetched := r.results[part]
			if fetched.err == nil {
				watches = append(watches, r.acquire(fetched, wake)...)
			}
			found = found || fetched.err != nil || len(fetched.acquired) > 0 || fetched.attempted && r.req.MinBytes <= 0
		}
		if !found {
			waiting := r.c.waits.StartRemote()
			select {
			case <-wake:
			case <-deadline.C:
				last = true // return whatever is available now
			case <-ctx.Done():
				found = true
			}
			waiting.Stop()
		}
		for _, w := range watches {
			w.Unwatch()
		}
		if found {
			return
		}
	}
}

// hasOnlyStorageErrors reports whether a partition could not be read, and no other has records.
func (r *shareFetchRun) hasOnlyStorageErrors() bool {
	failed := false
	for _, fetched := range r.results {
		if len(fetched.acquired) > 0 {
			return false
		}
		failed = failed || fetched.err == kerr.KafkaStorageError
	}
	return failed
}

// releaseAcquired releases the records that this request has acquired.
func (r *shareFetchRun) releaseAcquired() {
	for _, fetched := range r.results {
		if len(fetched.acquired) > 0 {
			fetched.shared.TakeBack(r.id.member, fetched.acquired)
		}
	}
}

// rotated returns parts rotated by the session epoch, so that no partition is always read last.
func (r *shareFetchRun) rotated(parts []sharePart) []sharePart {
	if len(parts) == 0 {
		return nil
	}
	at := int(r.req.ShareSessionEpoch) % len(parts)
	return append(append(make([]sharePart, 0, len(parts)), parts[at:]...), parts[:at]...)
}

// acquire reads a partition's available records and acquires them for the member. If there are
// none, it returns a watch that signals wake when new records arrive.
func (r *shareFetchRun) acquire(f *shareFetchResult, wake chan struct{}) []Watch {
	if r.left <= 0 || r.bytes <= 0 {
		return nil
	}
	offset, ok, err := f.shared.BeginRead(wake)
	if !ok {
		f.err = err
		return nil
	}
	f.attempted = true
	read, err := r.read(f.partition, offset)
	var again bool
	f.acquired, again = f.shared.EndRead(r.id.member, read.batches, read.last, r.portion(), read.logStart)
	f.err = err
	if len(f.acquired) == 0 {
		if err != nil || again {
			wakeUp(wake)
			return nil
		}
		if read.download != nil {
			return []Watch{watchDownload(read.download, wake)}
		}
		return []Watch{f.partition.Watch(&replica.Waiter{C: wake}, r.isolation(), offset)}
	}
	first, last := f.acquired[0].First, f.acquired[len(f.acquired)-1].Last
	f.records = batchesOf(read.bytes, first, last)
	r.bytes -= len(f.records)
	r.held += len(read.bytes)
	for _, a := range f.acquired {
		r.left -= int(a.Last - a.First + 1)
	}
	return nil
}

// portion returns the limits for the next acquisition: how many more records the member may get,
// whether that limit is strict, and the batch size.
func (r *shareFetchRun) portion() share.Portion {
	return share.Portion{Records: r.left, Strict: r.req.ShareAcquireMode == acquireStrictly, Piece: int(r.req.BatchSize)}
}

// shareReadBytes limits the size of one log read for a share fetch. A member can acquire only a few
// records at a time, so most of a larger read would be discarded.
const shareReadBytes = 1 << 20

// acquireStrictly is the acquire mode that never exceeds max_records. In the other mode, the last
// batch is acquired in full.
const acquireStrictly = 1

func wakeUp(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// shareRead is the data read from one partition.
type shareRead struct {
	bytes    []byte
	batches  []share.Range // the batches to deliver to the group
	last     int64         // the last offset read, or -1 if there is none
	logStart int64         // the log start offset if it is past the requested offset, otherwise -1
	download *tier.Pending // set if the records are being downloaded from the object store
}

// isolation returns the group's isolation level.
func (r *shareFetchRun) isolation() replica.Isolation {
	if r.settings.Committed {
		return replica.Committed
	}
	return replica.HighWatermark
}

// read reads complete batches, starting at offset.
func (r *shareFetchRun) read(partition Partition, offset int64) (shareRead, *kerr.Error) {
	read := shareRead{last: -1, logStart: -1}
	result := partition.Fetch(replica.FetchRequest{
		Offset: offset, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, LogStartOffset: -1, MaxBytes: min(r.bytes, shareReadBytes), AtLeastOne: true,
		Isolation: r.isolation(), ReplicaID: -1, ReplicaEpoch: -1,
	})
	if result.Err == kerr.OffsetOutOfRange {
		start, listErr := partition.ListOffset(-1, replica.HighWatermark, replica.TimestampEarliest)
		if listErr != nil {
			return read, toKafkaError(listErr)
		}
		read.logStart = start.Offset
		return read, nil
	}
	if result.Err != nil {
		return read, toKafkaError(result.Err)
	}
	if result.Slice == nil {
		read.download = result.Download
		return read, nil
	}
	defer result.Slice.Release()
	if !r.mayHold(result.Slice.Len()) {
		if r.held > 0 {
			return read, nil // respond with the records of other partitions
		}
		return read, kerr.KafkaStorageError // the client retries
	}
	read.bytes = make([]byte, result.Slice.Len())
	if readErr := result.Slice.ReadInto(read.bytes); readErr != nil {
		return shareRead{last: -1, logStart: -1}, kerr.KafkaStorageError
	}
	for rest := read.bytes; len(rest) > 0; {
		batch, after, splitErr := record.Split(rest)
		// Each delivery of a corrupt batch would count towards its limit, so the batch waits for its repair.
		corrupt := splitErr == nil && batch.Verify() != nil
		if corrupt && read.last < 0 {
			return shareRead{last: -1, logStart: -1}, kerr.KafkaStorageError
		} else if corrupt || splitErr != nil {
			read.bytes = read.bytes[:len(read.bytes)-len(rest)] // drop it, or a partial batch
			break
		}
		if !aborted(batch, result.AbortedTxns) {
			read.batches = append(read.batches, share.Range{First: batch.BaseOffset(), Last: batch.LastOffset()})
		}
		read.last, rest = batch.LastOffset(), after
	}
	return read, nil
}

// aborted reports whether a batch belongs to an aborted transaction. Control batches never count as
// aborted: they are delivered to members, which skip them.
func aborted(batch record.Batch, txns []commitlog.AbortedTxn) bool {
	return batch.IsTransactional() && !batch.IsControl() && slices.ContainsFunc(txns, func(t commitlog.AbortedTxn) bool {
		return t.ProducerID == batch.ProducerID() && t.FirstOffset <= batch.BaseOffset() && batch.LastOffset() < t.LastOffset
	})
}

// batchesOf returns the batches in buf that contain the offsets from first to last.
func batchesOf(buf []byte, first, last int64) []byte {
	from, to := 0, 0
	for rest := buf; len(rest) > 0; {
		batch, after, err := record.Split(rest)
		if err != nil || batch.BaseOffset() > last {
			break
		}
		if batch.LastOffset() < first {
			from = len(buf) - len(after)
		}
		to, rest = len(buf)-len(after), after
	}
	return buf[from:max(from, to)]
}

// fillResponse adds the partitions' results to resp, omitting those with nothing to report.
func (r *shareFetchRun) fillResponse(resp *kmsg.ShareFetchResponse, parts []sharePart) {
	topics := map[metadata.UUID]int{}
	add := func(part sharePart) {
		fetched, acked := r.results[part], r.acked[part]
		one := kmsg.NewShareFetchResponseTopicPartition()
		one.Partition, one.Records = part.index, []byte{} // clients do not accept null
		if acked != nil {
			one.AcknowledgeErrorCode, one.AcknowledgeErrorMessage = acked.Code, &acked.Description
			one.CurrentLeader.LeaderID, one.CurrentLeader.LeaderEpoch = r.leaderOf(part, acked)
		}
		if fetched != nil {
			if fetched.err != nil {
				one.ErrorCode, one.ErrorMessage = shareFetchCode(fetched.err), &fetched.err.Description
				one.CurrentLeader.LeaderID, one.CurrentLeader.LeaderEpoch = r.leaderOf(part, fetched.err)
			}
			if fetched.records != nil {
				one.Records = fetched.records
			}
			for _, a := range fetched.acquired {
				batch := kmsg.NewShareFetchResponseTopicPartitionAcquiredRecord()
				batch.FirstOffset, batch.LastOffset, batch.DeliveryCount = a.First, a.Last, a.Deliveries
				one.AcquiredRecords = append(one.AcquiredRecords, batch)
			}
		}
		at, ok := topics[part.topic]
		if !ok {
			at = len(resp.Topics)
			topics[part.topic] = at
			t := kmsg.NewShareFetchResponseTopic()
			t.TopicID = part.topic
			resp.Topics = append(resp.Topics, t)
		}
		resp.Topics[at].Partitions = append(resp.Topics[at].Partitions, one)
	}
	for _, part := range r.order {
		add(part)
	}
	for _, part := range parts {
		fetched := r.results[part]
		if _, added := r.acked[part]; added || fetched == nil {
			continue
		}
		if fetched.err != nil || len(fetched.acquired) > 0 || r.req.ShareSessionEpoch == shareEpochFirst {
			add(part)
		}
	}
	r.endpoints(resp)
}

// shareFetchCode returns the error code for a partition that could not be fetched. The Java consumer
// throws from poll if it gets a code that it does not expect, even a retriable one. Those, such as
// the errors of an unavailable share coordinator, become KAFKA_STORAGE_ERROR, which it retries.
func shareFetchCode(err *kerr.Error) int16 {
	switch err {
	case kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator, kerr.LeaderNotAvailable, kerr.RequestTimedOut:
		return kerr.KafkaStorageError.Code
	}
	return err.Code
}

// endpoints adds the addresses of the leaders that resp refers to.
func (r *shareFetchRun) endpoints(resp *kmsg.ShareFetchResponse) {
	var leaders endpoints
	for _, topic := range resp.Topics {
		for _, part := range topic.Partitions {
			if part.ErrorCode == kerr.NotLeaderForPartition.Code || part.AcknowledgeErrorCode == kerr.NotLeaderForPartition.Code {
				leaders.add(r.c, r.img, part.CurrentLeader.LeaderID)
			}
		}
	}
	for _, node := range leaders {
		one := kmsg.NewShareFetchResponseNodeEndpoint()
		one.NodeID, one.Host, one.Port, one.Rack = node.NodeID, node.Host, node.Port, node.Rack
		resp.NodeEndpoints = append(resp.NodeEndpoints, one)
	}
}
