package follow

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/protocol/placed"
)

// Partition identifies a partition of the source.
type Partition struct {
	Topic string
	Index int32
}

func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

const (
	// chunksMax limits the fetched chunks of one partition that wait to be written. A partition at
	// the limit is omitted from fetches.
	chunksMax = 2
	// writesMax limits the requests in flight to one leader of the target.
	writesMax = 2
	// bufferedMax is the total size of unwritten chunks, in bytes, at which fetching pauses.
	bufferedMax = 128 << 20
	// confirmInterval is how often an idle mirror's end offset is confirmed again.
	confirmInterval = 30 * time.Second
	// The backoff after an error doubles from pauseMin to pauseMax.
	pauseMin = 50 * time.Millisecond
	pauseMax = 5 * time.Second
	// fetchWait is how long the source may wait for records. fetchWaitShort applies while a
	// partition is omitted from the fetch because its mirror is slow.
	fetchWait, fetchWaitShort = 500 * time.Millisecond, 20 * time.Millisecond
	// partBytesMax limits the fetch size of a partition, which grows for unusually large batches.
	partBytesMax = 100 << 20
	// batchBytesMax is the largest batch that fits in a request of 100 MiB, with its headers.
	batchBytesMax = partBytesMax - 1<<10
)

// These errors of a partition persist until an operator intervenes.
var (
	// ErrNotMirror means that the topic is no longer a mirror, because it was promoted.
	ErrNotMirror = errors.New("the topic is not a mirror")
	// ErrDiverged means that the mirror has records that the source doesn't have.
	ErrDiverged = errors.New("the mirror has diverged from its source")
	// ErrRecreated means that the source's topic was replaced by another one of the same name.
	ErrRecreated = errors.New("the source's topic was deleted and created again")
)

// isPermanent reports whether a retry would fail in the same way. The copier still retries, because
// an operator may remove the cause.
func isPermanent(err error) bool {
	return slices.ContainsFunc([]error{
		ErrDiverged, errFormat, kerr.InvalidRecord, kerr.CorruptMessage, kerr.InvalidTimestamp,
		kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.UnsupportedCompressionType,
	}, func(permanent error) bool { return errors.Is(err, permanent) })
}

// part is the copy state of one partition.
type part struct {
	Partition
	mirror string // the mirror's name
	// id and mirrorID are the topic IDs, or zero if a cluster has none.
	id, mirrorID [16]byte
	// source and target are the leaders in the two clusters, or -1.
	source, target int32
	// end is the mirror's log end offset, or -1 if it is unknown. confirmed reports whether
	// everything before it is committed.
	end       int64
	confirmed bool
	// next is the next fetch offset. It is the end of the last chunk, or the mirror's log end
	// offset if no chunks are buffered.
	next   int64
	chunks []chunk
	// start is the source's log start offset. sentStart is the latest log start offset that the
	// mirror has acknowledged. high is the source's high watermark, or -1 if it is unknown.
	start, sentStart, high int64
	startMax               int64 // the mirror keeps the records from this offset on
	bytes                  int32 // fetch size
	writing                bool
	outOfRange             bool // next is out of the source's range, so its bounds must be requested
	respondedAt            time.Time
	retryAt                time.Time // no request is sent before this time
	backoff                time.Duration
	err                    error
	stopped                bool // permanently, with err
	copied                 Copied
	recorded               Gap // the last gap that was recorded, and may be skipped
}

// Copied holds the copy statistics of a partition.
type Copied struct {
	Records, Bytes int64
	// Newest is the latest timestamp in Unix milliseconds, or -1 if there is none.
	Newest int64
}

// machine decides which requests to send to both clusters. It does no I/O and reads no clock.
type machine struct {
	parts     []*part // sorted by topic and index
	partBytes int32
	// fetching and writing count the requests in flight, by node.
	fetching, writing map[int32]int
	turn              int  // rotates the partitions in requests, because brokers serve the first ones first
	stale             bool // the leaders must be refreshed
	leaderless        bool // the last refresh lacked a topic or the leader of a partition
	// gaps holds the gaps that wait to be recorded. Their partitions have the writing flag set
	// until then, which blocks further writes.
	gaps []gapReport
}

func newMachine(partBytes int32) *machine {
	return &machine{partBytes: partBytes, fetching: map[int32]int{}, writing: map[int32]int{}, stale: true}
}

// fetch is a request to a node of the source: for records or, if bounds is set, for start and end
// offsets.
type fetch struct {
	node   int32
	bounds bool
	wait   time.Duration
	parts  []*part
	from   []int64
}

// write is a request to a node of the target.
type write struct {
	node   int32
	parts  []*part
	places []placed.Place
	chunks []*chunk // nil where there is nothing to append
	// probes marks the partitions for which this write appends nothing, and only confirms the
	// mirror's end offset before a gap is recorded. Another copier may have copied the records that
	// appear to be missing.
	probes []bool
}

func (p *part) isSuspended(now time.Time) bool { return p.stopped || now.Before(p.retryAt) }

// fetches returns the next requests for the source.
func (m *machine) fetches(now time.Time) (all []*fetch) {
	buffered := 0
	for _, p := range m.parts {
		for i := range p.chunks {
			buffered += len(p.chunks[i].batches)
		}
	}
	if buffered >= bufferedMax {
		return nil
	}
	byNode := map[int32]*fetch{}
	m.turn++
	for i := range m.parts {
		p := m.parts[(i+m.turn)%len(m.parts)]
		if p.source < 0 || m.fetching[p.source] > 0 || p.next < 0 || p.isSuspended(now) {
			continue
		}
		f := byNode[p.source]
		if f == nil {
			f = &fetch{node: p.source, wait: fetchWait}
			byNode[p.source] = f
			all = append(all, f)
		}
		switch {
		case f.bounds != p.outOfRange && len(f.parts) > 0:
			f.wait = fetchWaitShort // The other kind of request is sent next.
		case len(p.chunks) >= chunksMax:
			f.wait = fetchWaitShort
		default:
			f.bounds = p.outOfRange
			f.parts, f.from = append(f.parts, p), append(f.from, p.next)
		}
	}
	all = slices.DeleteFunc(all, func(f *fetch) bool { return len(f.parts) == 0 })
	for _, f := range all {
		m.fetching[f.node]++
	}
	return all
}

// writes returns the next requests for the target. Each has at most requestBytes of records, unless
// a single chunk is larger.
func (m *machine) writes(now time.Time, requestBytes int) (all []*write) {
	byNode, bytes := map[int32]*write{}, map[int32]int{}
	for i := range m.parts {
		p := m.parts[(i+m.turn)%len(m.parts)]
		if p.target < 0 || m.writing[p.target] >= writesMax || p.writing || p.isSuspended(now) || !p.needsWrite(now) {
			continue
		}
		var next *chunk
		place := placed.Place{After: p.end, Start: p.startToSend()}
		_, probe := p.unrecordedGap()
		if probe {
			place.Start = 0
		} else if p.end >= 0 && len(p.chunks) > 0 {
			next = &p.chunks[0]
			if size := len(next.batches); size > batchBytesMax { // Only a single batch exceeds responseBytes.
				p.stop(fmt.Errorf("the batch at offset %d has %d bytes, and at most %d can be copied: delete the source's records before offset %d, and restart the mirror",
					next.from, size, batchBytesMax, next.next))
				continue
			}
			if bytes[p.target] > 0 && bytes[p.target]+len(next.batches) > requestBytes {
				continue
			}
			bytes[p.target] += len(next.batches)
		}
		w := byNode[p.target]
		if w == nil {
			w = &write{node: p.target}
			byNode[p.target] = w
			all = append(all, w)
		}
		p.writing = true
		w.parts, w.chunks = append(w.parts, p), append(w.chunks, next)
		w.places, w.probes = append(w.places, place), append(w.probes, probe)
	}
	for _, w := range all {
		m.writing[w.node]++
	}
	return all
}

// needsWrite reports whether a request to the mirror is due.
func (p *part) needsWrite(now time.Time) bool {
	_, unrecorded := p.unrecordedGap()
	return p.end < 0 || len(p.chunks) > 0 || !p.confirmed || unrecorded && p.endsInGap() || p.startToSend() > p.sentStart || now.Sub(p.respondedAt) >= confirmInterval
}

// startToSend returns the log start offset to send with the next write. It exceeds startMax only to
// skip offsets that the mirror will never have.
//
// A start offset beyond the mirror's end makes the mirror's log restart at that offset, but the
// source's first batch may begin before it. Such a start offset is therefore held back until that
// batch is fetched, unless the source's log is empty.
func (p *part) startToSend() int64 {
	switch {
	case p.startMax < p.end:
		return min(p.start, p.startMax)
	case len(p.chunks) > 0:
		return min(p.start, max(p.startMax, p.chunks[0].from))
	case p.start > p.end && p.start < p.high:
		return p.sentStart
	}
	return p.start
}

// wake returns the time at which the copier must next call fetches and writes, if no response
// arrives earlier.
func (m *machine) wake(now time.Time) time.Time {
	next := now.Add(confirmInterval)
	for _, p := range m.parts {
		if !p.stopped && p.retryAt.After(now) && p.retryAt.Before(next) {
			next = p.retryAt
		}
	}
	return next
}

// fetchResult is the source's response for one partition.
type fetchResult struct {
	err         error
	batches     []byte
	start, high int64 // -1 if not known
}

// handleFetch applies the response for the i-th partition of a fetch.
func (m *machine) handleFetch(f *fetch, i int, r fetchResult, now time.Time) {
	p := f.parts[i]
	if p.next != f.from[i] || p.stopped {
		return // The mirror's end offset has changed since the fetch was sent.
	}
	if errors.Is(r.err, kerr.OffsetOutOfRange) {
		p.outOfRange = true
		return
	}
	if r.err != nil {
		m.backOff(p, fmt.Errorf("source: %w", r.err), now)
		return
	}
	p.start, p.high = max(p.start, r.start), r.high
	if f.bounds {
		m.handleBounds(p, r, now)
		return
	}
	next, err := parseChunk(r.batches, f.from[i])
	switch {
	case err != nil:
		m.backOff(p, fmt.Errorf("source: %w", err), now)
		return
	case len(next.batches) > 0:
		p.chunks, p.next, p.bytes = append(p.chunks, next), next.next, m.partBytes
	case len(r.batches) > 0: // The response has only part of a batch.
		p.bytes = min(2*p.bytes, partBytesMax)
	}
	p.clearError()
}

// handleBounds applies the source's start and end offsets after a fetch was out of range. It
// advances a fetch offset that is below the start, and reports ErrDiverged for one beyond the end.
func (m *machine) handleBounds(p *part, r fetchResult, now time.Time) {
	p.outOfRange = false
	switch {
	case p.next < r.start:
		p.next = r.start
	case p.next > r.high:
		p.outOfRange = true
		m.backOff(p, fmt.Errorf("%w: the source ends at offset %d, and the mirror at %d", ErrDiverged, r.high, p.next), now)
	}
}

// writeResult is the target's response for one partition.
type writeResult struct {
	err error
	end int64 // the log end offset, if err is kerr.OffsetOutOfRange or nothing was appended
}

// handleWrite applies the response for the i-th partition of a write.
func (m *machine) handleWrite(w *write, i int, r writeResult, now time.Time) {
	p, place, sent := w.parts[i], w.places[i], w.chunks[i]
	p.writing = false
	switch {
	case p.stopped:
	case errors.Is(r.err, kerr.OffsetOutOfRange) && r.end >= 0 && r.end != place.After:
		p.moveTo(r.end)
		p.respondedAt = now
	case errors.Is(r.err, kerr.OffsetOutOfRange):
		// The log ends at the expected offset, but the source's next batch starts before it.
		p.chunks, p.next = nil, p.end
		m.backOff(p, fmt.Errorf("%w: a batch of the source spans the mirror's end at offset %d", ErrDiverged, p.end), now)
	case errors.Is(r.err, kerr.InvalidRequest):
		p.stop(ErrNotMirror)
	case r.err != nil:
		m.backOff(p, fmt.Errorf("mirror: %w", r.err), now)
	case w.probes[i]:
		if gap, ok := p.unrecordedGap(); ok {
			p.writing, m.gaps = true, append(m.gaps, gapReport{p, gap})
		}
	default:
		if sent != nil {
			p.copied.Records += sent.records
			p.copied.Bytes += int64(len(sent.batches))
			p.copied.Newest = max(p.copied.Newest, sent.newest)
			p.end, p.chunks = sent.next, p.chunks[1:]
		} else if r.end > p.end {
			p.moveTo(r.end) // The source has deleted everything that the mirror had.
		}
		p.confirmed, p.sentStart, p.respondedAt = true, place.Start, now
		p.clearError()
	}
}

// moveTo resets the partition to the end offset that the mirror has reported, and drops buffered
// chunks up to the one that starts there. It clears confirmed, because the records before that
// offset may not be committed yet.
func (p *part) moveTo(end int64) {
	p.end, p.confirmed = end, false
	for len(p.chunks) > 0 && p.chunks[0].from != end {
		p.chunks = p.chunks[1:]
	}
	if len(p.chunks) == 0 {
		p.next, p.outOfRange = end, false
	}
}

func (p *part) stop(err error) { p.stopped, p.err, p.chunks = true, err, nil }

// clearError resets the error and the backoff.
func (p *part) clearError() { p.err, p.backoff = nil, 0 }

// backOff records an error, and delays the partition's next request.
func (m *machine) backOff(p *part, err error, now time.Time) {
	p.err, p.backoff = err, min(max(2*p.backoff, pauseMin), pauseMax)
	p.retryAt = now.Add(p.backoff)
	if p.backoff == pauseMax && !p.writing {
		p.chunks, p.next = nil, p.end // Free the memory for other partitions.
	}
	m.stale = true
}
