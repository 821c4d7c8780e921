package vectors

import (
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var logSettings = map[string]string{
	"log.retention.check.interval.ms": millisText(checkInterval), "log.cleaner.backoff.ms": millisText(checkInterval), "log.initial.task.delay.ms": "0",
}

func logBoundaries(p *player) {
	batchLimits(p)
	retainBySize(p)
	retainByTime(p)
	compactAfterLag(p)
	searchByTime(p)
	deduplicate(p)
}

// stamped returns a batch whose first record has the timestamp t. It is large enough to fill a
// segment of segmentBytes.
func stamped(t time.Time, records int) batch {
	b := plain(records)
	b.later, b.valueBytes = t.UnixMilli()-recordTime, 600/records
	return b
}

const segmentBytes = "1024"

func batchLimits(p *player) {
	b := stamped(time.Now(), 1)
	p.createTopic("limits", 1, "max.message.bytes", fmt.Sprint(len(b.bytes())), "message.timestamp.before.max.ms", "5000", "message.timestamp.after.max.ms", "2000")
	p.expectWrite("a batch of the maximum size", "limits", b, 0)
	b.valueBytes++
	p.expectCode("a batch one byte above the maximum size", p.write("limits", b).ErrorCode, kerr.MessageTooLarge)
	for _, c := range []struct {
		ahead time.Duration
		want  error
	}{
		{-5*time.Second - timingMargin, kerr.InvalidTimestamp}, {-5*time.Second + timingMargin, nil},
		{2*time.Second - timingMargin, nil}, {2*time.Second + timingMargin, kerr.InvalidTimestamp},
	} {
		p.expectCode(fmt.Sprintf("a timestamp %v ahead", c.ahead), p.write("limits", stamped(time.Now().Add(c.ahead), 1)).ErrorCode, c.want)
	}
}

// retainBySize checks that a segment is deleted only if the rest has at least retention.bytes.
func retainBySize(p *player) {
	b := stamped(time.Now(), 1)
	for extra, start := range []int64{3, 2} {
		name := fmt.Sprint("size-", extra)
		p.createTopic(name, 1, "internal.segment.bytes", segmentBytes, "retention.bytes", fmt.Sprint(2*len(b.bytes())+extra))
		for i := range int64(5) {
			p.expectWrite("a segment", name, b, i)
		}
		time.Sleep(2 * timingMargin)
		p.expect("the log start offset of "+name, p.offset(name, earliestOffset), start)
	}
}

func retainByTime(p *player) {
	const name, retention, gap = "time", time.Second, 500 * time.Millisecond
	p.createTopic(name, 1, "internal.segment.bytes", segmentBytes, "retention.ms", millisText(retention))
	now, start := time.Now(), func() any { return p.offset(name, earliestOffset) }
	p.expectWrite("an old segment", name, stamped(now.Add(-gap), 1), 0)
	p.expectWrite("a new segment", name, stamped(now, 1), 1)
	p.expectChange("a segment expires", now.Add(retention-gap), start, 0, 1)
	p.expectChange("the active segment expires", now.Add(retention), start, 1, 2)
	p.expectWrite("a batch after all have expired", name, stamped(time.Now(), 1), 2)
}

// storedOffsets returns the offsets of the records in partition 0.
func (p *player) storedOffsets(topic string) (offsets []int64) {
	for next, end := p.offset(topic, earliestOffset), p.offset(topic, latestOffset); next < end && p.err == nil; {
		resp := first(first(call[*kmsg.FetchResponse](p, 12, p.fetchRequest(0, -1, fetchPart{topic, 0, next})).Topics).Partitions)
		fetched, after := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Topic: topic, Offset: next}, &resp, kgo.DefaultDecompressor(), nil)
		if fetched.Err != nil || after <= next {
			p.fail("a fetch from offset %d of %s made no progress: %v", next, topic, fetched.Err)
		}
		for _, r := range fetched.Records {
			offsets = append(offsets, r.Offset)
		}
		next = after
	}
	return offsets
}

// compactAfterLag writes batches whose nth record has the nth key, so that a shorter batch replaces
// the start of a longer one.
func compactAfterLag(p *player) {
	const name, lag = "compacted", time.Second
	p.createTopic(name, 1, "internal.segment.bytes", segmentBytes, "cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0", "min.compaction.lag.ms", millisText(lag))
	now := time.Now()
	old := stamped(now, 3)
	p.expectWrite("three keys", name, old, 0)
	p.expectWrite("two of the keys", name, stamped(now, 2), 3)
	p.expectWrite("the active segment", name, stamped(now, 1), 5)
	stored := func() any { return p.storedOffsets(name) }
	p.sleepUntil(now.Add(lag - timingMargin))
	p.expect("the records before the compaction lag has passed", stored(), []int64{0, 1, 2, 3, 4, 5})
	p.expectSoon("the records after compaction", stored, []int64{2, 3, 4, 5})
}

// searchByTime looks up timestamps in a log with many segments and index entries, before and after
// its indexes are reloaded.
func searchByTime(p *player) {
	const name = "indexed"
	p.createTopic(name, 1, "internal.segment.bytes", segmentBytes, "index.interval.bytes", "150", "retention.ms", "-1")
	var times []int64 // by offset
	for i := range int64(40) {
		b := plain(2)
		b.later = 10*i - 35*(i%3) + 100 // not in order
		p.expectWrite("a batch", name, b, 2*i)
		times = append(times, b.later, b.later+1)
	}
	search := func(start int) {
		for later := int64(0); later <= 500; later += 13 {
			want := -1
			for offset := len(times) - 1; offset >= start; offset-- {
				if times[offset] >= later {
					want = offset
				}
			}
			p.expect(fmt.Sprintf("the first offset from %d with a timestamp of at least %d", start, later), p.offset(name, recordTime+later), want)
		}
	}
	search(0)
	p.deleteRecordsBefore(name, 31)
	search(31)
	p.restart()
	search(31)
}

// deduplicate checks that a log remembers a producer's last five batches, across the wraparound of
// its sequence numbers, the deletion of all records, and restarts.
func deduplicate(p *player) {
	const name, batches = "idempotent", 6
	p.createTopic(name, 1, "retention.ms", "-1")
	p.awaitProducerIDs()
	producer, now := call[*kmsg.InitProducerIDResponse](p, 5, kmsg.NewPtrInitProducerIDRequest()).ProducerID, time.Now()
	nth := func(n int64) batch {
		b := stamped(now, 2)
		b.producer, b.epoch, b.sequence = producer, 1, int32((math.MaxInt32-4+2*n)%(math.MaxInt32+1))
		return b
	}
	check := func(when string) {
		p.expectCode("a retry of the sixth last batch "+when, p.write(name, nth(0)).ErrorCode, kerr.OutOfOrderSequenceNumber)
		p.expectCode("a gap in the sequence "+when, p.write(name, nth(batches+1)).ErrorCode, kerr.OutOfOrderSequenceNumber)
		stale := nth(batches)
		stale.epoch = 0
		p.expectCode("an old epoch "+when, p.write(name, stale).ErrorCode, kerr.InvalidProducerEpoch)
		for n := int64(1); n < batches; n++ {
			p.expectWrite("a retry "+when, name, nth(n), 1+2*n)
		}
	}
	p.expectCode("a new log's first batch with a later sequence", p.write(name, nth(0)).ErrorCode, kerr.OutOfOrderSequenceNumber)
	p.expectWrite("a batch without a producer", name, stamped(now, 1), 0)
	for n := range int64(batches) {
		p.expectWrite("an idempotent batch", name, nth(n), 1+2*n)
	}
	check("at first")
	p.restart()
	check("after a restart")
	p.deleteRecordsBefore(name, 1+2*batches)
	check("after all records were deleted")
	p.restart()
	check("after a restart without records")
	p.expectWrite("the next batch", name, nth(batches), 1+2*batches)
}
