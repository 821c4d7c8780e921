package replica

import (
	"math"

	"odradek/broker/record"
)

// Special values in the result of NextTimes.
const (
	// TimeUnknown means that the record has no timestamp or can't be read.
	TimeUnknown = record.NoTimestamp
	// NoRecord means that there is no record for the consumer to read next.
	NoRecord = -2
)

// NextTimes returns, for each offset, the timestamp in milliseconds of the record that a consumer
// at that offset reads next. It uses the index and reads no records.
func (p *Partition) NextTimes(offsets []int64) []int64 {
	_, _, times := p.Unread(offsets, math.MaxInt64)
	return times
}

// Unread returns the log start offset, and two values for each of offsets. counts has the number of
// records from that offset up to end or the high watermark, whichever is lower; see
// commitlog.Log.Unread. times has the result of NextTimes. If the log can't be read, every offset
// in the range counts as one record. So does every offset that is only in the object store, and its
// time is unknown.
func (p *Partition) Unread(offsets []int64, end int64) (start int64, counts, times []int64) {
	p.mu.Lock()
	log, end := p.log, min(end, p.highWatermark)
	usable := p.checkOnline() == nil
	var localStart int64
	if usable {
		start, localStart = p.logStart(), log.StartOffset()
	}
	p.mu.Unlock()
	counts, times = make([]int64, len(offsets)), make([]int64, len(offsets))
	for i, offset := range offsets {
		counts[i], times[i] = max(end-max(offset, start), 0), TimeUnknown
		if !usable {
			continue
		}
		tiered := min(localStart, end) - max(offset, start)
		switch records, ms, err := log.Unread(max(offset, start), end); {
		case err != nil:
		case tiered > 0:
			counts[i] = tiered + records
		case records == 0:
			counts[i], times[i] = 0, NoRecord
		default:
			counts[i], times[i] = records, max(ms, TimeUnknown)
		}
	}
	return start, counts, times
}
