package follow

import (
	"encoding/binary"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
	"odradek/broker/record"
)

// Byte positions in a batch header.
const (
	lengthAt      = 8
	magicAt       = 16
	lastDeltaAt   = 23
	recordCountAt = 57
)

// batchHeader returns the header of a batch, which is all that the machine reads.
func batchHeader(base int64, records int) []byte {
	b := make([]byte, record.HeaderSize)
	binary.BigEndian.PutUint64(b, uint64(base))
	binary.BigEndian.PutUint32(b[lengthAt:], record.HeaderSize-record.LogOverhead)
	b[magicAt] = record.Magic
	binary.BigEndian.PutUint32(b[lastDeltaAt:], uint32(records-1))
	binary.BigEndian.PutUint32(b[recordCountAt:], uint32(records))
	return b
}

// span is a batch in a log.
type span struct{ base, next int64 }

func spansOf(t *rapid.T, batches []byte) (all []span) {
	for len(batches) > 0 {
		one, err := parseChunk(batches[:record.HeaderSize], 0)
		if err != nil || len(one.batches) != record.HeaderSize {
			t.Fatalf("not a batch: %v", err)
		}
		base := int64(binary.BigEndian.Uint64(batches))
		all, batches = append(all, span{base, one.next}), batches[record.HeaderSize:]
	}
	return all
}

// log is a partition of the source, or its mirror, which may lose its uncommitted tail.
type log struct {
	start, end   int64
	batches      []span
	committed    int // number of batches
	committedEnd int64
}

func (l *log) append(b span) { l.batches, l.end = append(l.batches, b), b.next }

func (l *log) commit() { l.committed, l.committedEnd = len(l.batches), l.end }

// loseTail simulates the election of a leader that has only the committed batches.
func (l *log) loseTail() { l.batches, l.end = l.batches[:l.committed:l.committed], l.committedEnd }

// startAt deletes the batches before an offset.
func (l *log) startAt(offset int64) {
	l.start = max(l.start, offset)
	gone := 0
	for gone < len(l.batches) && l.batches[gone].next <= l.start {
		gone++
	}
	l.batches, l.committed = l.batches[gone:], max(0, l.committed-gone)
}

// write simulates a mirror's leader; see appendMirrored in package replica.
func (l *log) write(t *rapid.T, w *write, i int) writeResult {
	place := w.places[i]
	if place.After != l.end {
		return writeResult{kerr.OffsetOutOfRange, l.end}
	}
	var batches []span
	if w.chunks[i] != nil {
		batches = spansOf(t, w.chunks[i].batches)
	}
	at := place.Start
	if len(batches) > 0 {
		at = min(at, batches[0].base)
	}
	if at > l.end {
		*l = log{start: at, end: at, committedEnd: at}
	} else {
		l.startAt(min(place.Start, l.committedEnd))
	}
	for _, b := range batches {
		if b.base < l.end {
			return writeResult{kerr.OffsetOutOfRange, l.end}
		}
		l.append(b)
	}
	return writeResult{nil, l.end}
}

// read simulates the source's leader.
func (l *log) read(f *fetch, i int) fetchResult {
	from := f.from[i]
	switch {
	case f.bounds:
		return fetchResult{start: l.start, high: l.end}
	case from < l.start || from > l.end:
		return fetchResult{err: kerr.OffsetOutOfRange}
	}
	r := fetchResult{start: l.start, high: l.end}
	for _, b := range l.batches {
		if b.next > from && len(r.batches) < 3*record.HeaderSize {
			r.batches = append(r.batches, batchHeader(b.base, int(b.next-b.base))...)
		}
	}
	return r
}

// TestCopiesEverythingOnce interleaves failed requests, lost responses, mirror leaders that lack
// uncommitted batches, deletions at the source, and writes of another copier. In the end, the
// mirror must equal the source, and every skipped record must be in a recorded gap.
func TestCopiesEverythingOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		now := time.Unix(1000, 0)
		m := newMachine(1 << 20)
		led := leaders{"t": {nodes: []int32{1}}}
		m.follow([]Topic{{Name: "t", Mirror: "t", HoldDeletions: true}}, led, led)
		var source, mirror log
		source.start = int64(rapid.IntRange(0, 2).Draw(t, "start")) * 100
		source.end = source.start
		var fetches []*fetch
		var writes []*write
		lost := errors.New("lost")
		var gaps []Gap
		var produced []span
		copied, recordings := map[span]bool{}, 0
		ask := func() {
			for _, r := range m.gaps {
				if recordings++; recordings%3 == 0 {
					m.handleGapRecorded(r, lost, now)
					continue
				}
				if r.gap.To > source.start {
					t.Fatalf("%v, but the source starts at %d", r.gap, source.start)
				}
				gaps = append(gaps, r.gap)
				m.handleGapRecorded(r, nil, now)
			}
			m.gaps = nil
			fetches, writes = append(fetches, m.fetches(now)...), append(writes, m.writes(now, 1<<20)...)
		}
		takeFetch := func(fails bool) {
			f := fetches[0]
			fetches = fetches[1:]
			m.fetching[f.node]--
			answer := fetchResult{err: lost}
			if !fails {
				answer = source.read(f, 0)
			}
			m.handleFetch(f, 0, answer, now)
		}
		takeWrite := func(reaches, answered bool) {
			w := writes[0]
			writes = writes[1:]
			m.writing[w.node]--
			answer := writeResult{err: lost}
			if reaches {
				startBefore := mirror.start
				kept := slices.DeleteFunc(slices.Clone(mirror.batches), func(b span) bool { return b.next <= m.parts[0].startMax })
				got := mirror.write(t, w, 0)
				if len(kept) > 0 && mirror.start > max(m.parts[0].startMax, kept[0].base, startBefore) {
					t.Fatalf("the mirror starts at %d, but may delete only up to %d", mirror.start, m.parts[0].startMax)
				}
				for _, b := range mirror.batches {
					copied[b] = true
				}
				if answered {
					if got.err == nil {
						mirror.commit()
					}
					answer = got
				}
			}
			m.handleWrite(w, 0, answer, now)
		}
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) { ask() },
			"produce": func(t *rapid.T) {
				base := source.end + int64(rapid.SampledFrom([]int{0, 0, 0, 2}).Draw(t, "gap"))
				source.append(span{base, base + int64(rapid.IntRange(1, 3).Draw(t, "records"))})
				produced = append(produced, source.batches[len(source.batches)-1])
			},
			"delete": func(t *rapid.T) {
				source.startAt(rapid.Int64Range(source.start, source.end).Draw(t, "to"))
			},
			"fetch": func(t *rapid.T) {
				if len(fetches) > 0 {
					takeFetch(rapid.IntRange(0, 3).Draw(t, "fails") == 0)
				}
			},
			"write": func(t *rapid.T) {
				if len(writes) > 0 {
					takeWrite(rapid.IntRange(0, 3).Draw(t, "reaches") > 0, rapid.IntRange(0, 3).Draw(t, "answered") > 0)
				}
			},
			"allow": func(t *rapid.T) {
				p := m.parts[0]
				p.startMax = rapid.Int64Range(p.startMax, p.start).Draw(t, "before")
			},
			"elect": func(t *rapid.T) { mirror.loseTail() },
			"other": func(t *rapid.T) { // Another copier writes the next batch.
				at := slices.IndexFunc(source.batches, func(b span) bool { return b.base >= mirror.end })
				if at >= 0 && mirror.end >= source.start {
					mirror.append(source.batches[at])
					copied[source.batches[at]] = true
				}
			},
			"wait": func(t *rapid.T) { now = now.Add(time.Second) },
		})
		for range 200 {
			now, m.parts[0].startMax = now.Add(pauseMax), m.parts[0].start
			ask()
			for len(fetches) > 0 {
				takeFetch(false)
			}
			for len(writes) > 0 {
				takeWrite(true, true)
			}
		}
		p := m.parts[0]
		if p.err != nil || !p.confirmed || p.end != source.end || mirror.end != source.end {
			t.Fatalf("state = %+v\nsource = %+v\nmirror = %+v\nwant a confirmed mirror with the source's end offset", p, source, mirror)
		}
		for _, b := range produced {
			for offset := b.base; offset < b.next && !copied[b]; offset++ {
				if !slices.ContainsFunc(gaps, func(g Gap) bool { return g.From <= offset && offset < g.To }) {
					t.Fatalf("offset %d was never copied, but is in none of the recorded gaps %v", offset, gaps)
				}
			}
		}
		source.startAt(mirror.start)
		mirror.startAt(source.start)
		if !slices.Equal(source.batches, mirror.batches) {
			t.Fatalf("the source has %v, and the mirror %v", source.batches, mirror.batches)
		}
	})
}

func TestParseChunkKeepsOnlyCompleteBatches(t *testing.T) {
	two := append(batchHeader(5, 2), batchHeader(9, 1)...)
	c, err := parseChunk(append(two, batchHeader(10, 1)[:40]...), 5)
	if err != nil || c.next != 10 || c.records != 3 || len(c.batches) != 2*record.HeaderSize {
		t.Errorf("parseChunk = %+v, %v, want two batches with 3 records, ending at offset 10", c, err)
	}
	old := batchHeader(0, 1)
	old[magicAt] = 1
	if _, err := parseChunk(old, 0); !errors.Is(err, errFormat) {
		t.Errorf("parsing an old message format returned %v, want errFormat", err)
	}
}

func FuzzCut(f *testing.F) {
	f.Add(append(batchHeader(5, 2), batchHeader(9, 1)...))
	f.Fuzz(func(t *testing.T, fetched []byte) {
		c, err := parseChunk(fetched, 0)
		if err == nil && len(c.batches) > len(fetched) {
			t.Errorf("the chunk has %d bytes, more than the %d that were fetched", len(c.batches), len(fetched))
		}
	})
}

func TestPermanentErrorsStopPartition(t *testing.T) {
	now := time.Unix(1000, 0)
	m := newMachine(1 << 20)
	led := leaders{"t": {id: [16]byte{1}, nodes: []int32{1, 1}}}
	m.follow([]Topic{{Name: "t", Mirror: "u"}}, led, leaders{"u": {nodes: []int32{3, 4}}})
	writes := m.writes(now, 1<<20)
	if len(writes) != 2 {
		t.Fatalf("got %d writes to query the end offsets, want 2", len(writes))
	}
	m.handleWrite(writes[0], 0, writeResult{err: kerr.InvalidRequest}, now)
	if p := writes[0].parts[0]; !errors.Is(p.err, ErrNotMirror) || !p.stopped {
		t.Errorf("partition = %+v, want it stopped with ErrNotMirror", p)
	}
	m.follow([]Topic{{Name: "t", Mirror: "u"}}, leaders{"t": {id: [16]byte{2}, nodes: []int32{1, 1}}}, leaders{"u": {nodes: []int32{3, 4}}})
	for _, p := range m.parts {
		if !errors.Is(p.err, ErrRecreated) {
			t.Errorf("%s: got error %v, want ErrRecreated", p, p.err)
		}
	}
	if len(m.fetches(now)) > 0 {
		t.Error("stopped partitions are still fetched")
	}
}
