package commitlog

import "math"

// sealedSummary supports queries over all sealed segments of a log without visiting each.
//
// Invariant: the trees have one value for each segment but the active one, in order. Code that
// changes the list of segments, or a sealed segment, calls summarize before it releases mu.
type sealedSummary struct {
	size int64
	// abortedFirst holds the lowest first offset of each segment's aborted transactions.
	abortedFirst minTree
	// latest holds the bitwise complement of each segment's greatest timestamp. The complement
	// reverses the order, so that a minTree can search for timestamps above a limit.
	latest minTree
}

func (m *sealedSummary) add(s *segment) {
	m.size += s.size
	m.abortedFirst.push(s.aborted.firsts.min())
	if s.maxTimestampUnknown {
		m.latest.push(math.MinInt64)
	} else {
		m.latest.push(^s.maxTimestamp)
	}
}

// summarize recomputes the summary. The caller holds mu, or is opening the log.
func (l *segmentList) summarize() {
	l.sealed = sealedSummary{}
	for _, s := range l.segments[:len(l.segments)-1] {
		l.sealed.add(s)
	}
}

// nextSegment returns the first sealed segment whose value in tree is below limit, starting with
// the segment that contains offset from. If there is none, it returns the active segment. tree is
// one of the trees of l.sealed. The caller holds mu.
func (l *segmentList) nextSegment(tree *minTree, from, limit int64) *segment {
	if i, found := tree.next(l.segmentAt(from), limit); found {
		return l.segments[i]
	}
	return l.active()
}
