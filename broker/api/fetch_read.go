package api

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/replica"
	"odradek/broker/tier"
	"odradek/broker/wire"
)

// storageErrorWait is the longest that a fetch with storage errors waits. Without any wait, the
// client would retry thousands of times per second.
const storageErrorWait = 100 * time.Millisecond

// readUntilEnough reads the partitions, and reads again as data arrives, until it has enough bytes
// or the wait times out.
func (r *fetchRun) readUntilEnough(ctx context.Context) {
	bytes, urgent := r.read(false)
	wait := r.h.fetchWait(r.req.MaxWaitMillis)
	if urgent || r.enough(bytes) || wait <= 0 {
		return
	}
	deadline := time.NewTimer(wait)
	defer deadline.Stop()
	r.waiter = r.session.waiter()
	var errorDeadline <-chan time.Time
	for {
		if errorDeadline == nil && slices.ContainsFunc(r.results, isStorageError) {
			errorDeadline = time.After(storageErrorWait)
		}
		r.watch()
		ended := false
		resume, waiting := r.call.meter.pause(), r.call.waits.StartRemote()
		select {
		case <-r.waiter.C:
			if r.isFollower() {
				r.h.appends.wait()
			}
		case <-deadline.C:
			ended = true
		case <-errorDeadline:
			ended = true
		case <-ctx.Done():
			ended = true
		}
		waiting.Stop()
		resume()
		r.unwatch(ended)
		r.addMarked()
		r.release()
		bytes, urgent = r.read(true)
		if ended || urgent || r.enough(bytes) {
			return
		}
	}
}

// addMarked schedules the idle partitions that changed during the wait for the next read. It adds
// them to r if they were inactive.
func (r *fetchRun) addMarked() {
	known := len(r.entries)
	r.session.activateMarked(func(slot int) {
		if slot < known {
			r.stale[slot] = true
		}
	})
	if len(r.session.active) == known {
		return
	}
	r.session.sortActive(known)
	r.resolve()
	r.failed = r.failed || slices.Contains(r.partitions[known:], nil)
}

// enough reports whether the fetch can stop waiting. For a follower any data is enough, because a
// producer may be waiting for it to be replicated. A follower with a size limit of 0 still waits
// for data, because it would otherwise fetch in a busy loop.
func (r *fetchRun) enough(bytes int) bool {
	if r.isFollower() {
		return bytes >= min(int(r.req.MinBytes), 1)
	}
	return bytes >= min(int(r.req.MinBytes), r.bytesMax())
}

// bytesMax returns the size limit for the response's records.
func (r *fetchRun) bytesMax() int {
	limit := min(int(r.req.MaxBytes), int(r.h.node.FetchBytesMax))
	if m := r.call.meter; m != nil && !r.isNode() {
		limit = min(limit, m.h.Quotas.FetchBytesMax(m.who))
	}
	return limit
}

// read reads every active partition within the size limits, and returns how many bytes count
// towards min_bytes. urgent reports whether the response must be sent without further waiting.
//
// again is set for a read that follows a wait. Such a read skips the partitions that are still
// empty, and gives the replicas no new information about the sender's progress.
func (r *fetchRun) read(again bool) (bytes int, urgent bool) {
	left := r.bytesMax()
	urgent = r.failed || r.readable == 0
	for i, entry := range r.entries {
		if r.partitions[i] == nil || again && !r.stale[i] {
			continue
		}
		request := replica.FetchRequest{
			Offset: entry.offset, CurrentLeaderEpoch: entry.currentLeaderEpoch, LastFetchedEpoch: entry.lastFetchedEpoch,
			LogStartOffset: entry.logStartOffset, MaxBytes: max(min(int(entry.bytesMax), left), 0), AtLeastOne: bytes == 0,
			Isolation: r.isolation, ReplicaID: r.replicaID, ReplicaEpoch: r.epoch, AllowFollower: r.call.Version >= 11, Rack: r.req.Rack,
			Again: again, Repair: r.repair, Subscription: r.session.subscriptionOf(entry), NotifyHighWatermark: r.notifyHighWatermark[i],
			OmitEmpty: !r.isNode(), AllowPrefetch: r.allowPrefetch,
		}
		if r.repair {
			request.ReplacedLog = wire.RepairSourceOf(r.req)
		}
		result := r.partitions[i].Fetch(request)
		if again && result.Download != nil && isStorageError(r.results[i]) {
			continue // the error stands until another download succeeds
		}
		r.results[i], r.handedOff[i] = result, false
		urgent = r.isUrgent(i, again) || urgent
		size := recordBytes(&r.results[i])
		bytes += size
		if !r.isNode() && r.hasMore(&r.results[i]) {
			bytes += max(request.MaxBytes-size, 0)
		}
		left -= size
		if !request.AtLeastOne && r.nothingFit(entry.offset, &result) {
			// Kafka fills the limit with a partial batch. Otherwise the response would never be full,
			// and every further partition would be read in vain.
			left -= request.MaxBytes
		}
		if r.results[i].Tiered && r.call.isBacklogged() {
			left = 0 // Unlike local records, these stay in memory until the client has read them.
		}
	}
	return bytes, urgent
}

// hasMore reports whether readable records follow those of a consumer's result. The partition then
// counts with its full size limit, because waiting would add nothing. Kafka fills that limit with a
// partial batch, and does not wait at the end of a segment either.
func (r *fetchRun) hasMore(result *replica.FetchResult) bool {
	return result.Slice != nil && result.NextOffset < r.consumableEnd(result)
}

// nothingFit reports whether a read at offset has no records only because of its size limit.
func (r *fetchRun) nothingFit(offset int64, result *replica.FetchResult) bool {
	withheld := result.Throttled || result.Download != nil || result.Prefetch != nil || result.DivergingEpoch != nil || result.PreferredReadReplica >= 0
	return result.Slice == nil && !withheld && offset < r.consumableEnd(result)
}

// consumableEnd returns the offset up to which consumers may read. It is -1 after an error.
func (r *fetchRun) consumableEnd(result *replica.FetchResult) int64 {
	if r.isolation == replica.Committed {
		return result.LastStableOffset
	}
	return result.HighWatermark
}

// isUrgent reports whether the result for partition i must be sent without waiting for min_bytes.
func (r *fetchRun) isUrgent(i int, again bool) bool {
	result := &r.results[i]
	if result.Err == nil && result.DivergingEpoch == nil && result.PreferredReadReplica < 0 {
		// A reader of tiered records is far behind, so min_bytes is available, though not in one read.
		return r.isFollower() && r.offsetsAdvanced(i, again) || result.Tiered
	}
	return r.isFollower() || !isStorageError(*result)
}

// isStorageError reports whether a read failed because of the replica's disk or the object store.
func isStorageError(result replica.FetchResult) bool { return result.Err == kerr.KafkaStorageError }

// offsetsAdvanced reports whether partition i has new offsets that the fetching follower must learn
// immediately.
//
// A new log start offset is urgent once, because DeleteRecords waits for followers to adopt it. A
// new high watermark is urgent only if consumers fetch from followers: they cannot see committed
// records until the follower knows the high watermark. Otherwise it is sent with the next records.
func (r *fetchRun) offsetsAdvanced(i int, again bool) bool {
	entry, result := r.entries[i], &r.results[i]
	if !again && !r.session.incremental {
		entry.sentHighWatermark = result.HighWatermark // a full response always includes it
	}
	// A follower keeps fetching while it stores the offset, and would otherwise do so in a busy loop.
	isNews := !result.StartMayLag
	if r.session.incremental {
		isNews = result.LogStartOffset != entry.sentLogStartOffset
	}
	return result.LogStartOffset > entry.logStartOffset && isNews ||
		r.notifyHighWatermark[i] && result.HighWatermark > entry.sentHighWatermark
}

// watch arranges for the waiter to be woken when a partition has more data than was just read.
func (r *fetchRun) watch() {
	for i, partition := range r.partitions {
		if partition == nil {
			continue
		}
		later := r.results[i].Throttled || isStorageError(r.results[i])
		r.stale[i] = later || r.results[i].Slice != nil // the slice is released before the next read
		if later {
			continue // don't wake for existing data; the partition is read again at the deadline
		}
		if download := r.results[i].Download; download != nil {
			r.watches = append(r.watches, partitionWatch{watchDownload(download, r.waiter.C), i})
			continue
		}
		if prefetch := r.results[i].Prefetch; prefetch != nil {
			wake := r.waiter.C
			r.watches = append(r.watches, partitionWatch{downloadWatch(context.AfterFunc(prefetch, func() { wakeUp(wake) })), i})
			continue
		}
		if r.results[i].Parked {
			continue // its subscription wakes the waiter
		}
		seen := r.results[i].HighWatermark
		switch r.isolation {
		case replica.Committed:
			seen = r.results[i].LastStableOffset
		case replica.LogEnd:
			seen = r.entries[i].offset
		}
		r.watches = append(r.watches, partitionWatch{partition.Watch(r.waiter, r.isolation, seen), i})
		if r.notifyHighWatermark[i] {
			r.watches = append(r.watches, partitionWatch{partition.Watch(r.waiter, replica.HighWatermark, r.results[i].HighWatermark), i})
		}
	}
}

// downloadWatch is a Watch for a download from the object store, or for a prefetch. The function
// cancels it, and reports whether it had not fired yet.
type downloadWatch func() bool

// watchDownload signals wake when a download has finished, also if it already has.
func watchDownload(download *tier.Pending, wake chan struct{}) Watch {
	return downloadWatch(download.AfterFunc(func() { wakeUp(wake) }))
}

func (stop downloadWatch) Unwatch() (fired bool) { return !stop() }

// unwatch removes the watches, and sets r.stale for each partition whose watch fired so that it is
// read again. If ended is set, the wait is over. All watched partitions are then read again, so
// that the response has their current offsets.
func (r *fetchRun) unwatch(ended bool) {
	for _, w := range r.watches {
		fired := w.watch.Unwatch()
		r.stale[w.partition] = r.stale[w.partition] || fired || ended
	}
	clear(r.watches)
	r.watches = r.watches[:0]
}

// release releases the records that were read but not handed to the response.
func (r *fetchRun) release() {
	for i := range r.results {
		if slice := r.results[i].Slice; slice != nil && !r.handedOff[i] {
			slice.Release()
			r.results[i].Slice = nil
		}
	}
}

func recordBytes(result *replica.FetchResult) int {
	if result.Slice == nil {
		return 0
	}
	return result.Slice.Len()
}
