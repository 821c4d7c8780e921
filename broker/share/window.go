package share

import (
	"iter"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/config"
	"odradek/broker/internal/deadletter"
	"odradek/broker/share/state"
)

// The delivery states of records. Acquired records become available when the state is loaded from
// the log.
const (
	available    int8 = 0
	acquired     int8 = 1
	acknowledged int8 = 2
	archiving    int8 = 3 // waiting for its dead letter
	archived     int8 = 4
	delayed      int8 = 5 // waiting for its next delivery (backoff.go); stored as available
)

// The acknowledgement types.
const (
	AckGap     int8 = 0 // the offset has no record
	AckAccept  int8 = 1
	AckRelease int8 = 2 // deliver the record again
	AckReject  int8 = 3 // never deliver the record again
	AckRenew   int8 = 4 // still processing, so renew the lock
)

// span is a range of offsets that have the same state.
type span struct {
	first, last int64
	state       int8
	deliveries  int16
	rejected    bool // a member has rejected these archiving records; not stored
	// member holds the acquisition lock, which expires at lockExpiry.
	member     string
	lockExpiry time.Time
	// deliveredAt is when acquired or delayed records were last acquired.
	deliveredAt time.Time
}

// Range is the offsets from First to Last, inclusive.
type Range struct{ First, Last int64 }

// Acquired is a range of records that a member has acquired, with their delivery count.
type Acquired struct {
	Range
	Deliveries int16
}

// Portion limits how much a member acquires in one fetch.
type Portion struct {
	Records int // maximum number of records
	// Strict means that Records must not be exceeded. Otherwise, the batch that crosses the limit
	// is acquired completely.
	Strict bool
	// Piece is the preferred number of records per Acquired range. Once a range has that many, a
	// new one starts at the next batch boundary. Piece is ignored if Strict is set.
	Piece int
}

// Ack acknowledges a range of records, with either one type for all or one type per record.
type Ack struct {
	Range
	Types []int8
}

// Window is the in-flight part of a share-partition. All records before its start are complete
// (acknowledged or archived), and no record at or after its end has been fetched. It does no I/O
// and reads no clock. Its methods return the changes that must be stored as batches.
//
// The state transitions of a record are:
//
//	available ──acquire──▶ acquired ──accept──▶ acknowledged
//	    ▲                     │ ├─────reject──▶ archived ◀──offset has no record── available
//	    └──release, timeout───┘ └──release or timeout at the delivery limit──▶ archived
//
// With a dead-letter queue, records that are rejected or reach the limit are archiving at first.
// Records that are released again are delayed before they become available.
type Window struct {
	// spans cover start to end in ascending order, without gaps. Invariant: the first span is
	// neither acknowledged nor archived.
	spans      []span
	start, end int64
	limits     config.ShareLimits
	// suspects is the range of repeatedly released records that isolate is subdividing.
	suspects Range
	// givenUp holds the records that have reached the delivery limit, until the caller takes them.
	givenUp []Range

	violation error // the first violated invariant
	// malformed is set if the stored batches overlapped or their offsets overflowed. It disables
	// the window's assertions.
	malformed bool
}

// NewWindow returns a window for a stored state. Records between the batches have not been
// delivered yet.
func NewWindow(start int64, batches []state.Batch, limits config.ShareLimits) *Window {
	w := &Window{start: start, end: start, limits: limits, suspects: Range{-1, -1}}
	for _, b := range batches {
		if b.First < w.end {
			b.First = w.end
		}
		if b.Last < b.First {
			continue
		}
		w.extend(b.First-1, available)
		s := span{first: b.First, last: b.Last, state: b.State, deliveries: b.DeliveryCount}
		if s.state == acquired {
			s.state = available
		}
		w.spans = append(w.spans, s)
		w.end = b.Last + 1
	}
	w.advance()
	w.checkLoaded(start, batches)
	return w
}

// Start returns the offset before which all records are complete.
func (w *Window) Start() int64 { return w.start }

// extend grows the window to include offset last. The new offsets get the given state.
func (w *Window) extend(last int64, as int8) {
	if last >= w.end {
		w.spans = append(w.spans, span{first: w.end, last: last, state: as})
		w.end = last + 1
	}
}

// Complete returns the number of acknowledged or archived records in the window.
func (w *Window) Complete() (n int32) {
	for _, s := range w.spans {
		if s.state == acknowledged || s.state == archived {
			n += int32(s.last - s.first + 1)
		}
	}
	return n
}

// Next returns the first offset that can be acquired. ok is false if there is none because too many
// records are in flight.
func (w *Window) Next() (offset int64, ok bool) {
	for _, s := range w.spans {
		if s.state == available {
			return s.first, true
		}
	}
	return w.end, w.inFlight() < int64(w.limits.InFlightMax)
}

// inFlight returns the number of offsets that count towards InFlightMax. While a delayed record holds
// back the start, complete records don't count, so that its delay does not stop the records after it.
func (w *Window) inFlight() int64 {
	if len(w.spans) > 0 && w.spans[0].state == delayed {
		return w.end - w.start - int64(w.Complete())
	}
	return w.end - w.start
}

// capacity returns how many records may be acquired: the available ones in the window, and new ones
// until the window reaches the limit of records in flight.
func (w *Window) capacity() int {
	n := max(int64(w.limits.InFlightMax)-w.inFlight(), 0)
	for _, s := range w.spans {
		if s.state == available {
			n += s.last - s.first + 1
		}
	}
	return int(min(max(n, 0), math.MaxInt32))
}

// TrimTo drops the offsets before the log start offset.
func (w *Window) TrimTo(logStart int64) {
	if logStart <= w.start {
		return
	}
	if w.limits.DeadLetters {
		// Acquired and archiving records stay, because they may still need a dead letter.
		w.skip(Range{w.start, logStart - 1})
		w.advance()
		return
	}
	defer w.checkTrimmed(w.snapshot(), logStart)
	if logStart >= w.end {
		w.spans, w.start, w.end = nil, logStart, logStart
		return
	}
	at := w.split(logStart)
	w.spans, w.start = slices.Delete(w.spans, 0, at), logStart
	w.advance()
}

// split splits the span that contains offset so that a span starts there, and returns its index.
func (w *Window) split(offset int64) int {
	at, _ := slices.BinarySearchFunc(w.spans, offset, func(s span, offset int64) int {
		switch {
		case s.last < offset:
			return -1
		case s.first > offset:
			return 1
		}
		return 0
	})
	if at == len(w.spans) || w.spans[at].first == offset {
		return at
	}
	rest := w.spans[at]
	w.spans[at].last, rest.first = offset-1, offset
	w.spans = slices.Insert(w.spans, at+1, rest)
	return at + 1
}

// Acquire acquires available records of batches for a member, in order and up to the limits of
// portion. read is the offset range that the fetch covered.
//
// Offsets in read that are in no batch have no record to deliver, and are archived. This happens if
// compaction removed the records, even ones that were already in flight. It also happens if their
// transaction was aborted and the group reads only committed records.
func (w *Window) Acquire(member string, read Range, batches []Range, portion Portion, now time.Time) []Acquired {
	before := w.snapshot()
	var acquisitions []Acquired
	recordsMax, strict := portion.Records, portion.Strict
	from, reachedEnd := read.First, true
	for _, b := range batches {
		if recordsMax <= 0 {
			reachedEnd = false
			break
		}
		w.skip(Range{from, b.First - 1})
		from = b.Last + 1
		w.extend(b.Last, available)
		last := b.Last
		for at := w.split(max(b.First, w.start)); at < len(w.spans) && w.spans[at].first <= last; at++ {
			if w.spans[at].state != available {
				continue
			}
			if strict && recordsMax <= 0 {
				break
			}
			if remaining := int64(recordsMax); strict && w.spans[at].last-w.spans[at].first+1 > remaining {
				w.split(w.spans[at].first + remaining)
			}
			if w.spans[at].last > last {
				w.split(last + 1)
			}
			s := &w.spans[at]
			s.state, s.member, s.lockExpiry, s.deliveredAt = acquired, member, now.Add(w.limits.LockDuration), now
			s.deliveries++
			recordsMax -= int(s.last - s.first + 1)
			if n := len(acquisitions) - 1; n >= 0 && acquisitions[n].Last+1 == s.first && acquisitions[n].Deliveries == s.deliveries {
				if full := s.first == b.First && s.first-acquisitions[n].First >= int64(portion.Piece); strict || !full {
					acquisitions[n].Last = s.last
					continue
				}
			}
			acquisitions = append(acquisitions, Acquired{Range{s.first, s.last}, s.deliveries})
		}
	}
	if reachedEnd {
		w.skip(Range{from, read.Last})
	}
	w.advance()
	w.checkAcquired(before, member, read, batches, portion, now, acquisitions)
	return acquisitions
}

// skip archives the available offsets of r, a range that has no records. The change need not be
// stored, because the next leader finds the same gap in the log.
func (w *Window) skip(r Range) {
	w.extend(r.Last, archived)
	for at := range w.within(r) {
		if s := &w.spans[at]; s.state == available {
			s.setState(archived)
		}
	}
}

// within splits the spans at the boundaries of r and iterates over the indexes of those inside it.
func (w *Window) within(r Range) iter.Seq[int] {
	return func(yield func(int) bool) {
		first, last := max(r.First, w.start), min(r.Last, w.end-1)
		if last < first {
			return
		}
		at := w.split(first)
		w.split(last + 1)
		for ; at < len(w.spans) && w.spans[at].last <= last && yield(at); at++ {
		}
	}
}

// Acknowledge atomically applies a member's acknowledgements of records that it has acquired. It
// skips offsets that are already before the start of the window.
func (w *Window) Acknowledge(member string, acks []Ack, now time.Time) ([]state.Batch, *kerr.Error) {
	before, snapshot := *w, w.snapshot()
	w.spans = slices.Clone(w.spans)
	var changes []state.Batch
	for _, ack := range acks {
		changed, err := w.acknowledge(member, ack, now)
		if err != nil {
			*w = before
			w.checkAcknowledged(snapshot, member, acks, now, nil, err)
			return nil, err
		}
		changes = append(changes, changed...)
	}
	w.advance()
	w.checkAcknowledged(snapshot, member, acks, now, changes, nil)
	return changes, nil
}

func (w *Window) acknowledge(member string, ack Ack, now time.Time) (changes []state.Batch, err *kerr.Error) {
	n := ack.Last - ack.First + 1
	if n <= 0 || len(ack.Types) == 0 || len(ack.Types) > 1 && int64(len(ack.Types)) != n {
		return nil, kerr.InvalidRequest
	}
	if ack.Last >= w.end {
		return nil, kerr.InvalidRequest
	}
	for offset := max(ack.First, w.start); offset <= ack.Last; {
		kind, last := ack.run(offset)
		at := w.split(offset)
		w.split(last + 1)
		s := &w.spans[at]
		if s.state != acquired || s.member != member {
			return nil, kerr.InvalidRecordState
		}
		switch kind {
		case AckRenew:
			s.lockExpiry = now.Add(w.limits.LockDuration)
		case AckAccept:
			changes = append(changes, s.setState(acknowledged))
		case AckGap:
			changes = append(changes, s.setState(archived))
		case AckReject:
			changes = append(changes, s.setState(w.failedState()))
			s.rejected = s.state == archiving
		case AckRelease:
			changes = append(changes, w.release(s))
		default:
			return nil, kerr.InvalidRequest
		}
		offset = s.last + 1
	}
	return changes, nil
}

// run returns the acknowledgement type of offset, and the last consecutive offset with that type.
func (a Ack) run(offset int64) (kind int8, last int64) {
	if len(a.Types) == 1 {
		return a.Types[0], a.Last
	}
	i := int(offset - a.First)
	kind = a.Types[i]
	for i+1 < len(a.Types) && a.Types[i+1] == kind {
		i++
	}
	return kind, a.First + int64(i)
}

func (s *span) setState(next int8) state.Batch {
	*s = span{first: s.first, last: s.last, state: next, deliveries: s.deliveries}
	return state.Batch{First: s.first, Last: s.last, State: next, DeliveryCount: s.deliveries}
}

// release makes records available or delays them, or archives them if they have reached the delivery
// limit.
func (w *Window) release(s *span) state.Batch {
	if s.deliveries >= w.limits.DeliveriesMax {
		w.givenUp = append(w.givenUp, Range{s.first, s.last})
		return s.setState(w.failedState())
	}
	deliveredAt := s.deliveredAt
	change := s.setState(available)
	if w.backoff(s.deliveries) > 0 {
		s.state, s.deliveredAt = delayed, deliveredAt
	}
	return change
}

// failedState returns the state for records that were not accepted, and will not be delivered again.
func (w *Window) failedState() int8 {
	if w.limits.DeadLetters {
		return archiving
	}
	return archived
}

// pendingLetters returns the archiving records. The stored state lacks the cause, so after a reload
// a record that was rejected in its last delivery counts as having reached the limit.
func (w *Window) pendingLetters() (pending []deadletter.Range) {
	for _, s := range w.spans {
		if s.state == archiving {
			rejected := s.rejected || s.deliveries < w.limits.DeliveriesMax
			pending = append(pending, deadletter.Range{First: s.first, Last: s.last, Deliveries: s.deliveries, Rejected: rejected})
		}
	}
	return pending
}

// archive archives records that pendingLetters has returned.
func (w *Window) archive(done []deadletter.Range) (changes []state.Batch) {
	for _, r := range done {
		for at := range w.within(Range{r.First, r.Last}) {
			changes = append(changes, w.spans[at].setState(archived))
		}
	}
	w.advance()
	return changes
}

// Release releases all records that a departing member has acquired.
func (w *Window) Release(member string) (changes []state.Batch) {
	before := w.snapshot()
	for i := range w.spans {
		if s := &w.spans[i]; s.state == acquired && s.member == member {
			changes = append(changes, w.release(s))
		}
	}
	w.advance()
	w.checkReleased(before, member, changes)
	return changes
}

// TakeBack releases records that a member acquired but was never sent. The delivery is not counted.
// Otherwise, closed connections alone could archive records that no consumer has seen.
func (w *Window) TakeBack(member string, r Range) (changes []state.Batch) {
	before := w.snapshot()
	for at := range w.within(r) {
		if s := &w.spans[at]; s.state == acquired && s.member == member {
			s.deliveries--
			changes = append(changes, s.setState(available))
		}
	}
	w.advance()
	w.checkTakenBack(before, member, r, changes)
	return changes
}

// Expire releases the records whose acquisition lock has expired.
func (w *Window) Expire(now time.Time) (changes []state.Batch) {
	before := w.snapshot()
	for i := range w.spans {
		if s := &w.spans[i]; s.state == acquired && !s.lockExpiry.After(now) {
			changes = append(changes, w.release(s))
		}
	}
	w.advance()
	w.checkExpired(before, now, changes)
	return changes
}

// Expires returns when the first acquisition lock or delay expires, or the zero time if there is none.
func (w *Window) Expires() (first time.Time) {
	for _, s := range w.spans {
		if at := w.deadline(s); !at.IsZero() && (first.IsZero() || at.Before(first)) {
			first = at
		}
	}
	return first
}

// advance moves the start past complete records and merges adjacent spans that have the same state.
func (w *Window) advance() {
	n := 0
	for n < len(w.spans) && (w.spans[n].state == acknowledged || w.spans[n].state == archived) {
		n++
	}
	w.spans = slices.Delete(w.spans, 0, n)
	w.start = w.end
	if len(w.spans) > 0 {
		w.start = w.spans[0].first
	}
	merged := w.spans[:0]
	for _, s := range w.spans {
		if n := len(merged); n > 0 && merged[n-1].sameState(s) {
			merged[n-1].last = s.last
			continue
		}
		merged = append(merged, s)
	}
	w.spans = merged
}

func (s span) sameState(next span) bool {
	next.first, next.last = s.first, s.last
	return s == next
}
