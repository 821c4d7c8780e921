package tier

// A fetch skips ranges that have only empty batches, and may then have to wait for a download. If its
// next attempt started over, it would need all chunks of the range in the cache at the same time.

// emptyRangesMax limits the ranges that a leader remembers. Each waiting consumer needs one.
const emptyRangesMax = 256

// NoteEmpty records that the tier has no records with offsets in [from, to).
func (l *Leader) NoteEmpty(from, to int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.emptyRanges == nil || len(l.emptyRanges) >= emptyRangesMax {
		l.emptyRanges = map[int64]int64{}
	}
	l.emptyRanges[from] = max(to, l.emptyRanges[from])
}

// SkipEmpty returns the end of the noted range that starts at an offset, or else that offset.
func (l *Leader) SkipEmpty(from int64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return max(from, l.emptyRanges[from])
}
