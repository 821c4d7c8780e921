package answers

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos/oracle"
	"odradek/sim/clock"
	"odradek/sim/requests"
)

// tieredReads checks the fetches of consumers at offsets that are in the object store. Such an
// offset is never out of range, and a consumer gets its records even if each download takes longer
// than a fetch may wait.
type tieredReads struct {
	*Answers
	outOfRange []tieredFetch
	stalls     map[reader]stall
	stuck      bool
	// movedOn holds, by server, the last fetch of a reader that then went to another offset unserved.
	movedOn map[string]clock.Time
	// batchSizes holds the sizes of the batches that any consumer or follower has received.
	batchSizes map[batchStart]int
}

type batchStart struct {
	partitionID
	offset int64
}

type reader struct {
	client, server string
	partitionID
}

// stall is an unbroken series of responses without records to a reader's fetches of a tiered offset.
type stall struct {
	offset      int64
	first, last clock.Time
}

type tieredFetch struct {
	*requests.Exchange
	partitionID
	offset int64
}

const (
	// reportDelay is the maximum time between a broker acting on a change to a partition's tier and
	// the report of that change.
	reportDelay = time.Second
	// requestsPerRead is the number of sequential store requests for which a read may wait: its own
	// for a manifest, an index and a chunk, and those of other readers.
	requestsPerRead = 6
	// cacheWait is how long a download may wait for cache memory that another download holds.
	cacheWait = 2 * time.Second
	// pauseMax is the longest pause between fetches that continues a stall. After a longer one, the
	// reader's download may have been evicted from the cache.
	pauseMax = time.Second
	// batchHeaderBytes is the size of a batch without its records.
	batchHeaderBytes = 61
)

func newTieredReads(a *Answers) tieredReads {
	return tieredReads{Answers: a, stalls: map[reader]stall{}, movedOn: map[string]clock.Time{}, batchSizes: map[batchStart]int{}}
}

func (t *tieredReads) onFetchResponse(e *requests.Exchange, resp *kmsg.FetchResponse) {
	fetch := e.Kept.(*fetchState)
	if !t.Plan.Cluster.ObjectStore || resp.ErrorCode != 0 {
		return
	}
	t.recordBatchSizes(resp)
	if fetch.replica {
		return
	}
	served := map[partitionID]bool{}
	total, bytesBefore := 0, map[partitionID]int{}
	for _, topic := range resp.Topics {
		id, _ := t.topic(topic.Topic, topic.TopicID)
		for i := range topic.Partitions {
			part, at := &topic.Partitions[i], partitionID{id, topic.Partitions[i].Partition}
			if position, known := fetch.positions[at]; known && part.ErrorCode == kerr.OffsetOutOfRange.Code {
				t.recordOutOfRange(tieredFetch{e, at, position.offset}, part.LogStartOffset)
			}
			served[at] = len(part.RecordBatches) > 0 || part.ErrorCode != 0 || part.PreferredReadReplica >= 0
			bytesBefore[at] = total
			total += len(part.RecordBatches)
		}
	}
	for _, at := range fetch.partitions() { // a session's response omits unchanged partitions
		key := reader{e.Client.Host, e.Server.Host, at}
		if s, known := t.stalls[key]; known && s.offset != fetch.positions[at].offset {
			t.movedOn[key.server] = max(t.movedOn[key.server], s.last)
		}
		if f := (tieredFetch{e, at, fetch.positions[at].offset}); served[at] || !t.isTiered(f, 0) {
			delete(t.stalls, key)
		} else {
			used, listed := bytesBefore[at]
			if !listed {
				used = total
			}
			t.checkStall(key, f, used > 0 && used+t.batchSizes[batchStart{at, f.offset}] > fetch.maxBytes)
		}
	}
}

// recordOutOfRange keeps a rejected fetch for the end of the run. Only a follower, or the response to
// a repair, has the log start offset with that error.
func (t *tieredReads) recordOutOfRange(f tieredFetch, logStart int64) {
	if f.offset < logStart && f.Kept.(*fetchState).repair {
		t.View.Ledger.Excuse("tiered-out-of-range", oracle.RepairFetch, f.Client.Host)
		return
	}
	if f.offset < logStart && t.UnawareOfTier != nil && t.UnawareOfTier(f.Server.Host, f.topic, f.index) {
		t.View.Ledger.Excuse("tiered-out-of-range", oracle.EnabledLate, f.Client.Host)
		return
	}
	t.outOfRange = append(t.outOfRange, f)
}

// abandonedAt returns when a reader last left a server's download unread. That download may block a
// small cache for cacheWait from then on.
func (t *tieredReads) abandonedAt(server string, now clock.Time) clock.Time {
	at := t.movedOn[server]
	for key, s := range t.stalls {
		if key.server == server && now.Sub(s.last) > pauseMax {
			at = max(at, s.last)
		}
	}
	return at
}

func (t *tieredReads) recordBatchSizes(resp *kmsg.FetchResponse) {
	for _, topic := range resp.Topics {
		id, _ := t.topic(topic.Topic, topic.TopicID)
		for i := range topic.Partitions {
			part := &topic.Partitions[i]
			var batch kmsg.RecordBatch
			for rest := part.RecordBatches; batch.ReadFrom(rest) == nil; {
				size := batchHeaderBytes + len(batch.Records)
				t.batchSizes[batchStart{partitionID{id, part.Partition}, batch.FirstOffset}], rest = size, rest[size:]
			}
		}
	}
}

// checkStall handles a response without records to a fetch of a tiered offset. full reports that the
// batch did not fit into max_bytes after the records of other partitions (KIP-74). The stall then
// continues, but the time since the previous response does not count.
func (t *tieredReads) checkStall(key reader, f tieredFetch, full bool) {
	s, known := t.stalls[key]
	if !known || s.offset != f.offset || clock.Time(f.Sent).Sub(s.last) > pauseMax {
		s = stall{offset: f.offset, first: clock.Time(f.Sent)}
	}
	calm, delay, is := t.Calm.SinceStoreWorks()
	if full {
		counted := max(s.last.Sub(max(s.first, calm)), 0)
		s.first = clock.Time(f.Answered).Add(-counted)
	}
	s.last = clock.Time(f.Answered)
	t.stalls[key] = s
	waited, limit := s.last.Sub(max(s.first, calm)), cacheWait+responseMargin+requestsPerRead*delay
	line, reported := t.View.Partition(t.names[f.topic], int(f.index))
	switch {
	case reported && line.Leader < 0:
		delete(t.stalls, key)
		t.View.Ledger.Excuse("reader-stuck", oracle.NoLeader, key.client)
	case !is || t.stuck || waited <= limit:
	case delay > 0 && (t.hasSmallCache() || t.hasFewReaders()):
		t.View.Ledger.Excuse("reader-stuck", oracle.DownloadQueue, key.client)
	case t.hasSmallCache() && s.last.Sub(t.abandonedAt(key.server, s.last)) <= limit:
		t.View.Ledger.Excuse("reader-stuck", oracle.AbandonedDownload, key.client)
	default:
		t.stuck = true
		t.violate("reader-stuck", f.Answered, "%s has returned no records of %s to %s for %v, although offset %d is tiered and the store responds within %v",
			key.server, t.String(f.partitionID), key.client, waited, f.offset, delay)
	}
}

// isTiered reports whether a fetch's offset stayed tiered from its request until its response, and
// for the given duration afterwards.
func (t *tieredReads) isTiered(f tieredFetch, after time.Duration) bool {
	start, end := t.TieredRange(f.topic, f.index, clock.Time(f.Sent), clock.Time(f.Answered).Add(after))
	return start <= f.offset && f.offset < end
}

// ended reports the first fetch that was wrongly rejected.
func (t *tieredReads) ended() {
	for _, f := range t.outOfRange {
		// A lagging replica legitimately returns this error for an offset that it has not reached.
		if t.isTiered(f, reportDelay) && f.offset < t.offsets.knownEnd(f.Server.Host, f.partitionID, f.Sent) {
			t.violate("tiered-out-of-range", f.Answered, "%s responded to %s that offset %d of %s is out of range, although it is in the object store",
				f.Server.Host, f.Client.Host, f.offset, t.String(f.partitionID))
			return
		}
	}
}
