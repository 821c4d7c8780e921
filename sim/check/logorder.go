package check

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"odradek/sim/clock"
)

// producerInLog is the state of an idempotent producer at some point in a log.
type producerInLog struct {
	epoch int16
	next  int32         // the expected sequence number; -1 if no batch of the epoch was seen
	open  time.Duration // timestamp of the first batch of its open transaction, or notOpen
	since int64         // offset of that batch
}

const notOpen = time.Duration(-1)

// orderProblem describes what is wrong with the order of a log's batches, or returns "". Offsets,
// leader epochs and each producer's epochs must not decrease, sequence numbers must be contiguous
// within a producer epoch and start with 0 at offset 0, and every transaction that started before
// openSince must have its marker. gaps allows missing records, as after compaction.
func orderProblem(log []byte, gaps bool, openSince time.Duration) string {
	end, leaderEpoch := int64(-1), int32(-1)
	producers, order := map[int64]*producerInLog{}, []int64{}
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
			p = &producerInLog{epoch: -1, next: -1, open: notOpen}
			producers[id], order = p, append(order, id)
		}
		if detail := p.advance(batch, gaps); detail != "" {
			return fmt.Sprintf("the batch at offset %d from producer %d %s", base, id, detail)
		}
		if p.open != notOpen && p.since < 0 {
			p.since = base
		}
	}
	for _, id := range order {
		if p := producers[id]; p.open != notOpen && p.open < openSince {
			return fmt.Sprintf("the transaction that producer %d started at offset %d, at %v, has not ended", id, p.since, p.open)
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
		p.open = notOpen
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
	if attributes&txnFlag != 0 && p.open == notOpen {
		newest := int64(binary.BigEndian.Uint64(batch[maxTimestampAt:])) // in milliseconds
		p.open, p.since = time.Duration(max(newest*int64(time.Millisecond)-clock.Epoch, 0)), -1
	}
	return ""
}
