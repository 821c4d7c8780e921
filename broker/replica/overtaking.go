package replica

import (
	"hash/fnv"
	"sync"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/record"
)

// A log accepts any sequence number from a producer that it does not know: one that is new, has
// expired, or has continued from a deleted topic. A producer has several batches in flight, so the
// log could accept one whose predecessor has failed. The predecessor's retry would then be out of
// order. Java's producer writes it late, and librdkafka reports it as delivered.
//
// Producers retry in order, starting with their oldest batch. So where a batch may have overtaken
// another, the log rejects it with a retriable error, and accepts its retry. That applies to:
//
//   - the batch behind one that this node has just rejected;
//   - any batch but the first, in a log that continues another topic of the same name. The predecessor
//     may then have gone to that topic's leader, which is another node.

// SequenceRange identifies a batch of an idempotent producer. The zero value stands for any other batch.
type SequenceRange struct {
	first sequenceKey
	count int32
}

// sequenceKey is one of a producer's sequence numbers in a partition. It has the topic's name instead
// of its ID, because producers continue in a new topic of the same name.
type sequenceKey struct {
	producerID int64
	nameCRC    uint32
	partition  int32
	sequence   int32
	epoch      int16
}

// SequencesOf returns the range of the first batch in a produce request's records for a partition.
func SequencesOf(topic string, partition int32, records []byte) SequenceRange {
	batch, _, err := record.Split(records)
	if err != nil || batch.ProducerID() < 0 || batch.BaseSequence() < 0 || batch.LastOffsetDelta() < 0 {
		return SequenceRange{}
	}
	name := fnv.New32a() // Unlike a CRC, it does not allocate.
	_, _ = name.Write([]byte(topic))
	first := sequenceKey{batch.ProducerID(), name.Sum32(), partition, batch.BaseSequence(), batch.ProducerEpoch()}
	return SequenceRange{first, batch.LastOffsetDelta() + 1}
}

// retryTime exceeds the usual backoff of a producer.
const retryTime = 5 * time.Second

// rejections remembers the recently rejected batches, in two generations. A sequence number maps to true
// if its batch was rejected, and to false if its predecessor was rejected more recently.
type rejections struct {
	mu                     sync.Mutex
	newer, older           map[sequenceKey]bool
	newerSince, olderSince time.Time // zero for the first generation
}

// NoteRejection records that a batch has failed with an error that its producer retries.
func (m *Manager) NoteRejection(batch SequenceRange) {
	if batch.count <= 0 {
		return
	}
	next := batch.first
	next.sequence = record.AddSequence(next.sequence, batch.count)
	r := &m.rejections
	r.mu.Lock()
	defer r.mu.Unlock()
	if aging.RejectedBatchesMax.ReachedBy(len(r.newer)) {
		r.newer, r.older, r.newerSince, r.olderSince = nil, r.newer, time.Now(), r.newerSince
	}
	if r.newer == nil {
		r.newer = map[sequenceKey]bool{}
	}
	r.newer[batch.first], r.newer[next] = true, false
}

// overtakes implements commitlog.Options.Overtakes.
func (p *Partition) overtakes(batch record.Batch, continued bool) bool {
	first := SequencesOf(p.topic, p.index, batch).first
	r := &p.manager.rejections
	r.mu.Lock()
	defer r.mu.Unlock()
	isRetry, known := r.newer[first]
	if !known {
		isRetry, known = r.older[first]
	}
	// A node that forgets batches before their retry would otherwise reject them forever.
	return !isRetry && (known || continued && time.Since(r.olderSince) > retryTime)
}
