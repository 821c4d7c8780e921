package commitlog

import "sync"

const (
	// togetherMax limits the size of one combined write, in bytes. A connection reads no more
	// than this at a time.
	togetherMax = 256 << 10
	// togetherEachMax is the size in bytes of the largest batch that Combine copies into a
	// combined write. A small write costs the kernel twice as much per byte as a large one, because
	// it divides the page cache into smaller pieces. For larger batches, the copy would cost more
	// than the combined write saves.
	togetherEachMax = 32 << 10
)

var togetherBuffers = sync.Pool{New: func() any { return new([togetherMax]byte) }}

// Combine joins the batches of several producers' requests, so that Append writes them together.
// The result can be appended only once. ok is false if a request is invalid, or is not worth
// copying. Then, and if Append fails or finds duplicates, the caller appends the requests one by
// one, so that each gets its own result.
func (l *Log) Combine(requests []Admitted) (all Admitted, ok bool) {
	buffer := togetherBuffers.Get().(*[togetherMax]byte)
	all = Admitted{batches: buffer[:0], from: OriginClient, cfg: l.config.Load(), combined: buffer}
	for _, r := range requests {
		size := len(all.batches) + len(r.batches)
		if r.err != nil || r.from != all.from || r.cfg != all.cfg || len(r.batches) > togetherEachMax || int64(size) > min(togetherMax, all.cfg.SegmentBytes) {
			togetherBuffers.Put(buffer)
			return Admitted{}, false
		}
		all.batches = append(all.batches, r.batches...)
	}
	return all, true
}

// Cut divides the result of a combined append that starts with a's batches into their part and the
// rest.
func (a Admitted) Cut(info AppendInfo) (own, rest AppendInfo) {
	own, rest = info, info
	for batch := range eachBatch(a.batches) {
		rest.FirstOffset += int64(batch.NumRecords())
	}
	own.LastOffset = rest.FirstOffset - 1
	return own, rest
}
