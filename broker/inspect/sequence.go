package inspect

import (
	"math"

	"odradek/broker/commitlog"
	"odradek/broker/record"
)

// batchInfo holds the header fields and file position of an intact batch.
type batchInfo struct {
	number       int
	position     int64
	base         int64
	delta        int32 // last offset minus base
	records      int32
	epoch        int32
	maxTimestamp int64
	estimated    bool // the header's max timestamp was unusable, so maxTimestamp is an estimate

	producer      int64
	transactional bool
	control       bool
	marker        *record.Marker // set if the batch ends a transaction
}

// epochPair is a batch's leader epoch according to the checkpoint and to the batch itself.
type epochPair struct{ checkpoint, batch int32 }

func batchInfoOf(p chunk) batchInfo {
	b := p.batch
	latest, _ := b.LatestTimestamp()
	return batchInfo{
		number: p.number, position: p.position, base: b.BaseOffset(), delta: b.LastOffsetDelta(), records: b.NumRecords(),
		epoch: b.PartitionLeaderEpoch(), maxTimestamp: latest, estimated: latest != b.MaxTimestamp(), producer: b.ProducerID(), transactional: b.IsTransactional(),
		control: b.IsControl(),
	}
}

func (l batchInfo) next() int64 { return l.base + int64(l.delta) + 1 }

// sequenceCheck verifies the header fields that the CRC does not cover: base offsets and leader
// epochs. It compares each batch with its neighbours and with the directory's checkpoints. A batch
// is checked only once the next one has been read: if a batch conflicts with the previous one, the
// next one shows which of the two is wrong.
type sequenceCheck struct {
	report    *Report
	file      string
	start     int64                  // the segment's base offset
	epochs    []commitlog.EpochStart // nil if unknown
	epochFile string                 // name of the epoch checkpoint file
	trusted   int64                  // epochs is reliable below this offset
	// logStart is the log start offset. The checkpoint need not cover earlier offsets.
	logStart int64
	index    *indexCheck // nil if the indexes are not checked
	txns     *txnCheck

	expected     int64 // minimum base offset of the next batch
	afterDamage  bool  // damage precedes the next batch, so expected is only a lower bound
	epoch        int32 // of the previous batch
	lastMismatch epochPair
	pending      *batchInfo
	gaps         int
	damaged      bool // part of the segment was unreadable
}

func (c *sequenceCheck) push(l batchInfo) {
	if c.pending != nil {
		c.checkBatch(*c.pending, &l)
	}
	c.pending = &l
}

// broken records that the data at this point is not a valid batch.
func (c *sequenceCheck) broken() {
	if c.pending != nil {
		c.checkBatch(*c.pending, nil)
		c.pending = nil
	}
	c.afterDamage, c.damaged = true, true
	c.index.markIncomplete()
	c.txns.markIncomplete()
}

// end finishes the segment and returns its end offset. next is the next segment's base offset or
// the log end offset, or -1 if unknown.
func (c *sequenceCheck) end(next int64) int64 {
	if last := c.pending; last != nil {
		wrong := next >= 0 && last.next() != next
		if wrong && c.expected+int64(last.delta)+1 == next && last.base != c.expected {
			c.wrongBase(*last, "%d is wrong: the log continues at %d", last.base, next)
			c.advance(*last, true, nil)
			return c.expected
		}
		c.checkBatch(*last, nil)
		if wrong && !c.afterDamage && c.expected != next {
			c.report.problem(c.at(*last), "ends at offset %d, but the log continues at %d", c.expected, next)
		}
		return c.expected
	}
	if next >= 0 && next != c.expected && !c.afterDamage {
		c.report.file(c.file, "ends at offset %d, but the log continues at %d", c.expected, next)
	}
	return c.expected
}

func (c *sequenceCheck) at(l batchInfo) Problem {
	offset := c.expected
	if c.afterDamage {
		offset = l.base
	}
	return Problem{File: c.file, Batch: l.number, Position: l.position, Offset: offset}
}

func (c *sequenceCheck) wrongBase(l batchInfo, format string, args ...any) {
	c.report.problem(c.at(l), "base offset "+format, args...)
}

// checkBatch checks a batch. next is the batch that directly follows it, or nil.
func (c *sequenceCheck) checkBatch(l batchInfo, next *batchInfo) {
	wrong := false
	switch {
	case l.base < c.expected:
		wrong = true
		c.wrongBase(l, "%d is before %d, the end of the previous batch", l.base, c.expected)
	case next != nil && l.base != c.expected && l.next() > next.base && next.base >= c.expected:
		wrong = true
		c.wrongBase(l, "%d is wrong: the batch would end at %d, but the next one begins at %d", l.base, l.next(), next.base)
	case l.next()-c.start > math.MaxInt32+1:
		wrong = true
		c.wrongBase(l, "%d is too far from %d for one segment", l.base, c.start)
	}
	c.advance(l, wrong, next)
}

// advance moves past a batch. wrong reports that its base offset is incorrect.
func (c *sequenceCheck) advance(l batchInfo, wrong bool, next *batchInfo) {
	where := c.at(l)
	if !wrong && l.base > c.expected && !c.afterDamage {
		c.gaps++
		c.txns.markIncomplete()
	}
	if !wrong || c.afterDamage {
		c.expected = max(c.expected, l.base)
	}
	corrected := l
	corrected.base = c.expected
	c.checkEpoch(where, corrected, next)
	c.index.batch(corrected)
	c.txns.batch(corrected)
	if wrong && c.afterDamage {
		return
	}
	c.expected, c.afterDamage = corrected.next(), wrong
}

// checkEpoch compares a batch's leader epoch with the epoch checkpoint if that is reliable for its
// offset, and otherwise with the neighbouring batches. It cannot tell which of two conflicting
// values is wrong, so it reports both. Consecutive batches with the same mismatch are reported
// once.
func (c *sequenceCheck) checkEpoch(where Problem, l batchInfo, next *batchInfo) {
	if want, ok := c.epochOf(l.base); ok {
		pair := epochPair{want, l.epoch}
		if l.epoch != want && pair != c.lastMismatch {
			c.report.problem(where, "leader epoch %d, but %d in %s", l.epoch, want, c.epochFile)
		}
		for _, e := range c.epochs {
			if e.Start > l.base && e.Start < l.next() && e.Start != c.logStart {
				c.report.problem(where, "%s has a start of epoch %d at offset %d, inside the batch", c.epochFile, e.Epoch, e.Start)
			}
		}
		c.epoch, c.lastMismatch = want, pair
		return
	}
	switch {
	case l.epoch < c.epoch:
		c.report.problem(where, "leader epoch %d after %d", l.epoch, c.epoch)
		return
	case next != nil && l.epoch != c.epoch && l.epoch > next.epoch && next.epoch >= c.epoch:
		c.report.problem(where, "leader epoch %d before %d", l.epoch, next.epoch)
		return
	}
	c.epoch = l.epoch
}

// epochOf returns the checkpoint's epoch for an offset, or -1 if it has none. ok is false if the
// checkpoint need not cover the offset.
func (c *sequenceCheck) epochOf(offset int64) (epoch int32, ok bool) {
	if offset >= c.trusted || len(c.epochs) == 0 {
		return 0, false
	}
	epoch = -1
	for _, e := range c.epochs {
		if e.Start > offset {
			break
		}
		epoch = e.Epoch
	}
	return epoch, epoch >= 0 || offset >= c.logStart
}

// indexCheck compares a segment's index files with its batches. A nil indexCheck does nothing.
type indexCheck struct {
	report     *Report
	base       int64
	name       string
	entries    []commitlog.OffsetEntry
	byPosition map[int32]int // entry by position
	found      []bool
	timesName  string
	times      []commitlog.TimeEntry
	byOffset   map[int32]int // time entry by offset
	timeFound  []bool

	maxTimestamp int64
	estimated    bool // some timestamps are producer-supplied or estimated
	incomplete   bool // some batches were unreadable
	optional     bool // the segment is small enough to have no index
}

func newIndexCheck(report *Report, base int64) *indexCheck {
	return &indexCheck{report: report, base: base, byPosition: map[int32]int{}, byOffset: map[int32]int{}, maxTimestamp: record.NoTimestamp}
}

func (x *indexCheck) setEntries(name string, entries []commitlog.OffsetEntry, left int) {
	x.excess(name, left)
	x.name, x.entries, x.found = name, entries, make([]bool, len(entries))
	for i, e := range entries {
		x.byPosition[e.Position] = i
	}
}

// excess reports bytes after the last entry of an index file.
func (x *indexCheck) excess(name string, left int) {
	if left > 0 {
		x.report.file(name, "%d bytes after the last entry", left)
	}
}

func (x *indexCheck) setTimes(name string, times []commitlog.TimeEntry, left int) {
	x.excess(name, left)
	x.timesName, x.times, x.timeFound = name, times, make([]bool, len(times))
	for i, e := range times {
		x.byOffset[e.Offset] = i
	}
}

func (x *indexCheck) markIncomplete() {
	if x != nil {
		x.incomplete = true
	}
}

// batch checks the index entries of a batch whose base offset has been verified.
func (x *indexCheck) batch(l batchInfo) {
	if x == nil {
		return
	}
	last := l.base + int64(l.delta) - x.base
	if i, ok := x.byPosition[int32(l.position)]; ok && l.position <= math.MaxInt32 {
		x.found[i] = true
		if int64(x.entries[i].Offset) != last && !x.incomplete {
			x.problem(x.name, i, "has offset %d for position %d, but the batch there ends with offset %d",
				x.base+int64(x.entries[i].Offset), l.position, x.base+last)
		}
	}
	x.estimated = x.estimated || l.estimated
	newest := l.records > 0 && l.maxTimestamp > x.maxTimestamp
	if newest {
		x.maxTimestamp = l.maxTimestamp
	}
	if i, ok := x.byOffset[int32(last)]; ok && last <= math.MaxInt32 {
		x.timeFound[i] = true
		if (x.times[i].Timestamp != x.maxTimestamp || !newest) && !x.incomplete && !x.estimated {
			x.problem(x.timesName, i, "has time %d for offset %d, but the latest time up to there is %d", x.times[i].Timestamp, x.base+last, x.maxTimestamp)
		}
	}
}

func (x *indexCheck) problem(name string, entry int, format string, args ...any) {
	x.report.problem(Problem{File: name, Batch: entry + 1, Position: -1, Offset: -1}, format, args...)
}

// end reports the entries that point to no batch.
func (x *indexCheck) end() {
	if x == nil || x.incomplete {
		return
	}
	for i, found := range x.found {
		if !found {
			x.problem(x.name, i, "no batch begins at position %d (for offset %d)", x.entries[i].Position, x.base+int64(x.entries[i].Offset))
		}
	}
	for i, found := range x.timeFound {
		if !found {
			x.problem(x.timesName, i, "no batch ends with offset %d (for time %d)", x.base+int64(x.times[i].Offset), x.times[i].Timestamp)
		}
	}
	if n := len(x.times); !x.optional && !x.estimated && x.maxTimestamp != record.NoTimestamp && (n == 0 || x.times[n-1].Timestamp < x.maxTimestamp) {
		x.report.file(x.timesName, "last entry does not have the segment's latest time, %d", x.maxTimestamp)
	}
}
