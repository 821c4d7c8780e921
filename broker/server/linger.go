package server

import (
	"cmp"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/env/buggify"
)

const (
	// A connection lingers if it sends at least lingerBatchesMin batches per second. Of these,
	// lingerPipelinedMin must arrive before the previous request is complete, for at least
	// lingerPartitionsMin partitions. The batches must average less than lingerBatchBytesMax, which is
	// three quarters of the Java producer's default batch.size, because full batches can't grow.
	lingerBatchesMin    = 1000
	lingerPipelinedMin  = 100
	lingerPartitionsMin = 16
	lingerBatchBytesMax = 12 << 10

	// The interval between two groups is at most lingerFactor times the queueing that a request met without
	// lingering, so a cluster with spare CPU keeps its latency. It is lingerMin, doubled up to lingerMax. A
	// shorter one would save no CPU.
	lingerFactor = 8
	lingerMin    = 8 * time.Millisecond
	lingerMax    = 8 * lingerMin

	// A connection stops lingering if its rate differs from the measured one by more than rateTolerance,
	// until the excess adds up to the bytes of rateSlack. The slack absorbs the pauses of a client.
	rateTolerance = 0.15
	rateSlack     = 100 * time.Millisecond

	// A measurement lasts measurementMin. It doubles, up to measurementMax, each time that the connection
	// stops lingering within lingerTrial.
	measurementMin = time.Second
	measurementMax = 32 * time.Second
	lingerTrial    = 3 * time.Second
	// All connections measure again at each multiple of lingerPeriod on the wall clock. A client's
	// connection to one node would otherwise be measured while the others slow that client down.
	lingerPeriod = time.Minute
)

// linger is a group commit for the produce requests of one connection.
//
// A producer with keyed records and a short linger.ms sends a record or two for each partition, as fast as
// it gets responses. Each such batch costs a write on every replica, and a read for every follower and
// consumer, so the brokers use all the CPU that they find at any rate. The requests of such a connection
// therefore wait for those that follow, and are appended and replicated as one group. The producer runs
// out of requests in flight meanwhile, and fills larger batches. Groups end at multiples of their interval
// on the wall clock, so that those of different connections share the fetches.
//
// This must not slow down a producer that waits for its acknowledgements. One that waits for each has no
// requests in flight, and never lingers. But many waiting threads that share a client look like a steady
// stream. So a connection first measures its rate without lingering, and lingers only while that rate holds.
//
// Delaying the followers' fetches instead would delay every producer of the node, and would leave the
// leader with a write for each batch. Delaying only the responses saves almost nothing.
//
// All times are results of clock.
type linger struct {
	// since is the start of the current phase: a measurement if rate is 0, and lingering otherwise.
	since time.Duration
	// rate is the measured number of bytes per second.
	rate float64
	// measurement is the length of a measurement, if that is more than measurementMin.
	measurement time.Duration

	// bytes and batches count the traffic of the measurement, or since the start of the last group.
	bytes, batches int
	// pipelined counts the pipelined batches of the measurement. partitions holds up to
	// lingerPartitionsMin of their partitions.
	pipelined  int
	partitions map[lingerPartition]struct{}
	latencies  latencies

	// The remaining fields are valid while the connection lingers.

	interval, until, groupStart time.Duration
	// shortfall and surplus are the bytes by which the traffic has left the tolerance.
	shortfall, surplus float64
}

// latencies summarizes how long produce requests took.
type latencies struct {
	count, logs float64 // logs is the sum of their logarithms
	shortest    time.Duration
}

func latencyOf(d time.Duration) latencies { return latencies{1, math.Log(float64(max(d, 1))), d} }

func (l *latencies) add(other latencies) {
	if l.count == 0 || other.count > 0 && other.shortest < l.shortest {
		l.shortest = other.shortest
	}
	l.count, l.logs = l.count+other.count, l.logs+other.logs
}

// queueing returns how long a typical request waited for busy nodes. Without load, it takes at most two
// rounds of replication: the one in progress, and its own. The geometric mean discounts a rare stall.
func (l *latencies) queueing() time.Duration {
	return time.Duration(math.Exp(l.logs/max(l.count, 1))) - 2*l.shortest
}

type lingerPartition struct {
	topic   string
	topicID [16]byte
	index   int32
}

// add records a request of size bytes. pipelined reports that the request before it is incomplete. If it
// is the first of a group, add returns how long it waits for those that follow.
func (l *linger) add(req *kmsg.ProduceRequest, size int, now time.Duration, first, pipelined bool) (wait time.Duration) {
	// The first request of a group has the records that the producer has collected since the previous
	// group, so its bytes belong to the time before it.
	l.bytes += size
	if first {
		wait = l.startGroup(now)
	}
	for i := range req.Topics {
		l.batches += len(req.Topics[i].Partitions)
		if pipelined && l.rate == 0 {
			l.countPipelined(&req.Topics[i])
		}
	}
	return wait
}

func (l *linger) countPipelined(topic *kmsg.ProduceRequestTopic) {
	if l.partitions == nil {
		l.partitions = map[lingerPartition]struct{}{}
	}
	l.pipelined += len(topic.Partitions)
	for i := 0; i < len(topic.Partitions) && len(l.partitions) < lingerPartitionsMin; i++ {
		l.partitions[lingerPartition{topic.Topic, topic.TopicID, topic.Partitions[i].Partition}] = struct{}{}
	}
}

// startGroup changes the phase if that is due, and returns the time until the new group ends.
func (l *linger) startGroup(now time.Duration) time.Duration {
	switch {
	case l.rate == 0:
		l.measure(now)
	case l.rateHolds(now) && now < l.until:
		l.groupStart, l.bytes, l.batches = now, 0, 0
	case now-l.since < lingerTrial && now < l.until:
		*l = linger{since: now, measurement: min(2*max(l.measurement, measurementMin), measurementMax)}
	default:
		*l = linger{since: now}
	}
	if l.rate == 0 && !buggify.Fires(buggify.Linger) {
		return 0
	}
	return untilMultiple(cmp.Or(l.interval, lingerMax))
}

// measure ends a measurement that is long enough. It starts lingering, or the next measurement.
func (l *linger) measure(now time.Duration) {
	if now-l.since < max(l.measurement, measurementMin) {
		return
	}
	next, seconds := linger{since: now, measurement: l.measurement}, (now - l.since).Seconds()
	isBusy := float64(l.batches) >= lingerBatchesMin*seconds && float64(l.pipelined) >= lingerPipelinedMin*seconds
	interval := lingerMax
	for interval >= lingerMin && interval > lingerFactor*l.latencies.queueing() {
		interval /= 2
	}
	if isBusy && interval >= lingerMin && len(l.partitions) == lingerPartitionsMin && l.bytes/l.batches < lingerBatchBytesMax {
		next.interval = interval
		next.rate = float64(l.bytes) / seconds
		next.shortfall = next.rate * rateSlack.Seconds() / 2 // so that a trial fails early
		next.groupStart, next.until = now, now+untilMultiple(lingerPeriod)
	}
	*l = next
}

// rateHolds compares the bytes since the start of the last group with the measured rate. A higher rate
// needs a new measurement too, because lingering may be what limits it.
func (l *linger) rateHolds(now time.Duration) bool {
	expected, actual := l.rate*(now-l.groupStart).Seconds(), float64(l.bytes)
	l.shortfall = max(l.shortfall+(1-rateTolerance)*expected-actual, 0)
	l.surplus = max(l.surplus+actual-(1+rateTolerance)*expected, 0)
	return max(l.shortfall, l.surplus) < l.rate*rateSlack.Seconds()
}

// untilMultiple returns the time until the wall clock next shows a multiple of interval.
func untilMultiple(interval time.Duration) time.Duration {
	now := time.Now()
	return now.Truncate(interval).Add(interval).Sub(now)
}

// noteForLinger passes a call that was just queued to c.linger. first reports that the handler is going to
// be called for it, and completed has the produce requests that ended since the last one. Only requests
// that wait for replication linger, and none of a transaction.
func (c *conn) noteForLinger(call *Call, first, pipelined bool, completed latencies) {
	req, ok := call.Request.(*kmsg.ProduceRequest)
	if !ok || req.Acks != -1 || req.TransactionID != nil {
		c.groupEnd = time.Time{}
		return
	}
	c.linger.latencies.add(completed)
	wait := c.linger.add(req, len(call.frame.Bytes), call.startedAt, first, pipelined)
	if wait > 0 {
		c.groupEnd = time.Now().Add(wait)
	} else if first {
		c.groupEnd = time.Time{}
	}
}

// awaitFollowing returns the next frame without consuming it. It returns nil if that frame does not arrive
// before the current group ends, or is large.
func (c *conn) awaitFollowing() []byte {
	next := c.reader.Peek()
	if next != nil || c.groupEnd.IsZero() {
		return next
	}
	signal(c.wake) // the reader may have deferred some responses
	start := clock()
	c.net.SetReadDeadline(c.groupEnd)
	next = c.reader.Await()
	c.net.SetReadDeadline(time.Time{})
	if c.ctx.Err() != nil {
		c.drain() // its deadline may just have been replaced
	}
	waited := int64(clock() - start)
	c.mu.Lock()
	defer c.mu.Unlock()
	for call := c.handling; call != nil; call = call.next {
		if !call.completed {
			call.Waits.queue.Add(waited)
		}
	}
	return next
}
