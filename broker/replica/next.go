package replica

import (
	"math"

	"odradek/broker/record"
)

// What NextTimes says in place of a time.
const (
	// TimeUnknown: the record has no time, or can't be read.
	TimeUnknown = record.NoTimestamp
	// NoRecord: there is no record that a consumer could read next.
	NoRecord = -2
)

// NextTimes returns, for consumers at some offsets, of when the records are that they read next, in milliseconds. It looks into the index, and reads no
// record.
func (p *Partition) NextTimes(offsets []int64) []int64 {
	_, _, times := p.Unread(offsets, math.MaxInt64)
	return times
}

// Unread returns the log start offset and, for consumers at some offsets, the number of records
// that they have yet to read before end and the high watermark (see commitlog.Log.Unread), and the
// result of NextTimes. Where the log can't be read, every offset counts as a record.
func (p *Partition) Unread(offsets []int64, end int64) (start int64, counts, times []int64) {
	p.mu.Lock()
	log, end := p.log, min(end, p.highWatermark)
	usable := p.usable() == nil
	p.mu.Unlock()
	if usable {
		start = log.StartOffset()
	}
	counts, times = make([]int64, len(offsets)), make([]int64, len(offsets))
	for i, offset := range offsets {
		counts[i], times[i] = max(end-max(offset, start), 0), TimeUnknown
		if !usable {
			continue
		}
		switch records, ms, err := log.Unread(offset, end); {
		case err != nil:
		case records == 0:
			counts[i], times[i] = 0, NoRecord
		default:
			counts[i], times[i] = records, max(ms, TimeUnknown)
		}
	}
	return start, counts, times
}
