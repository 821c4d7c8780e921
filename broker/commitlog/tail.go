package commitlog

import (
	"sync"
)

// tailSize is the number of batch boundaries at the log's end that are kept in memory. It is enough
// for readers that are a few requests behind, especially followers.
const tailSize = 64

// boundary is the offset and position at which a batch starts or the log ends.
type boundary struct{ offset, position int64 }

// tail caches the newest batch boundaries of the active segment, so that reads near the end need no
// search.
//
// Invariant: it has every boundary between its oldest and its newest.
type tail struct {
	ring  [tailSize]boundary
	count int // total number pushed; ring[(count-1) % tailSize] is the newest
}

func (t *tail) reset(offset, position int64) {
	t.count = 0
	t.push(offset, position)
}

func (t *tail) push(offset, position int64) {
	t.ring[t.count%tailSize] = boundary{offset, position}
	t.count++
}

// find returns the newest boundary for which ok is true. ok must be true for all boundaries up to
// some point and false for the newer ones. found is false if ok is true for none.
func (t *tail) find(ok func(b boundary) bool) (b boundary, found bool) {
	oldest := max(0, t.count-tailSize)
	i := floor(t.count-oldest, func(i int) bool { return ok(t.ring[(oldest+i)%tailSize]) })
	if i < 0 {
		return boundary{}, false
	}
	return t.ring[(oldest+i)%tailSize], true
}

// hintCount is the number of read positions that a log remembers.
const hintCount = 8

// hints caches the positions where reads ended, since the same readers continue there. A truncation
// clears it and increments generation, so that reads that were in flight can't add stale hints.
type hints struct {
	mu         sync.Mutex
	generation int64
	ring       [hintCount]hint
	next       int
	// entries is the last block that a search has read from the offset index of the segment at entriesBase.
	entries     []byte
	entriesBase int64
}

type hint struct {
	base int64 // of the segment
	boundary
}

// find returns the position of the batch that starts at offset, and the generation to pass to
// remember.
func (h *hints) find(base, offset int64) (position, generation int64, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, known := range h.ring {
		if known.position > 0 && known.base == base && known.offset == offset {
			return known.position, h.generation, true
		}
	}
	return 0, h.generation, false
}

func (h *hints) remember(generation, base, offset, position int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if generation != h.generation {
		return
	}
	h.ring[h.next] = hint{base, boundary{offset, position}}
	h.next = (h.next + 1) % hintCount
}

// findEntry returns the last index entry of the segment at base for which before is true, if the
// remembered block has both it and its successor.
func (h *hints) findEntry(base int64, before func(indexEntry) bool) (e indexEntry, found bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	count := len(h.entries) / indexEntrySize
	entry := func(i int) indexEntry { return decodeIndexEntry(h.entries[i*indexEntrySize:]) }
	i := floor(count, func(i int) bool { return before(entry(i)) })
	if base != h.entriesBase || i < 0 || i == count-1 {
		return indexEntry{}, false
	}
	return entry(i), true
}

func (h *hints) rememberEntries(generation, base int64, block []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if generation == h.generation {
		h.entries, h.entriesBase = append(h.entries[:0], block...), base
	}
}

func (h *hints) clear() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.generation++
	h.ring, h.entries = [hintCount]hint{}, nil
}
