package check

import (
	"encoding/binary"
	"fmt"
	"math"
)

// producerInLog is the state of an idempotent producer at some point in a log.
type producerInLog struct {
	epoch int16
	next  int32 // the expected sequence number; -1 if no batch of the epoch was seen
}

// orderProblem describes what is wrong with the order of a log's batches, or returns "". Offsets,
// leader epochs and each producer's epochs must not decrease, and sequence numbers must be contiguous
// within a producer epoch and start with 0 at offset 0. gaps allows missing records, as after
// compaction.
func orderProblem(log []byte, gaps bool) string {
	end, leaderEpoch := int64(-1), int32(-1)
	producers := map[int64]*producerInLog{}
	for base, batch := range batches(log) {
		epoch := int32(binary.BigEndian.Uint32(batch[epochAt:]))
		switch {
		case base < end || !gaps && end >= 0 && base > end:
			return fmt.Sprintf("a batch starts at offset %d, but the previous one ends at %d", base, end-1)
		case epoch < leaderEpoch:
			return fmt.Sprintf("the batch at offset %d has leader epoch %d, but the previous one has %d", base, epoch, leaderEpoch)
		}
		end, leaderEpoch = lastOffset(base, batch)+1, epoch
		id := int64(binary.BigEndian.Uint64(batch[producerAt:]))
		if id < 0 {
			continue
		}
		p := producers[id]
		if p == nil {
			p = &producerInLog{epoch: -1, next: -1}
			producers[id] = p
		}
		if detail := p.advance(batch, gaps); detail != "" {
			return fmt.Sprintf("the batch at offset %d from producer %d %s", base, id, detail)
		}
	}
	return ""
}

// advance applies the producer's next batch, and describes what is wrong with it, if anything.
func (p *producerInLog) advance(batch []byte, gaps bool) string {
	attributes := binary.BigEndian.Uint16(batch[attributesAt:])
	epoch := int16(binary.BigEndian.Uint16(batch[producerEpochAt:]))
	sequence := int32(binary.BigEndian.Uint32(batch[sequenceAt:]))
	if epoch < p.epoch {
		return fmt.Sprintf("has epoch %d, after a batch with epoch %d", epoch, p.epoch)
	}
	first := p.epoch >= 0 && epoch > p.epoch || binary.BigEndian.Uint64(batch) == 0
	if epoch > p.epoch {
		p.epoch, p.next = epoch, -1
	}
	if attributes&controlFlag != 0 {
		if first {
			p.next = 0
		}
		return ""
	}
	if first {
		p.next = 0
	}
	if p.next >= 0 && sequence != p.next && !gaps {
		return fmt.Sprintf("has epoch %d and sequence number %d, expected %d", epoch, sequence, p.next)
	}
	count := int32(binary.BigEndian.Uint32(batch[countAt:]))
	p.next = int32((int64(sequence) + int64(count)) % (math.MaxInt32 + 1))
	return ""
}
