package format

import (
	"slices"
	"sort"
	"sync/atomic"

	"odradek/broker/metadata"
)

// Segment describes a .log object and its index.
type Segment struct {
	// Stem is the name of both objects without the suffix.
	Stem string `json:"stem"`
	// The segment covers the offsets in [Base, Next). Compaction may have removed any of them.
	Base int64 `json:"base"`
	Next int64 `json:"next"`
	Size int64 `json:"size"`
	// MaxTimestamp is the greatest timestamp of a record, or -1, in which case retention counts from
	// CreatedMs. That is the greatest timestamp of a batch that compaction has emptied, or else the
	// time of the upload.
	MaxTimestamp int64 `json:"max_timestamp"`
	CreatedMs    int64 `json:"created_ms"`
}

// Manifest describes all tiered records of a partition. It does not change once it is saved: edit
// the copy that [Manifest.Successor] returns.
type Manifest struct {
	// Name is the name of the object. Save and Load set it.
	Name string `json:"-"`
	// Topic is the topic's name, for a restore of a topic that no backup lists.
	Topic   string `json:"topic"`
	Version int64  `json:"version"`
	Origin
	// LeaderEpoch is the epoch in which the manifest was written, and CreatedMs the time.
	LeaderEpoch int32 `json:"leader_epoch"`
	CreatedMs   int64 `json:"created_ms"`
	// Start is the log start offset at that time, and End the offset after the last segment.
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	// LastEpoch is the leader epoch of the batch that ends at End, or -1 if it was compacted away.
	LastEpoch int32  `json:"last_epoch"`
	Epochs    Epochs `json:"epochs"`
	// Producers is the producer snapshot at End, in the format of package commitlog.
	Producers []byte `json:"producers"`
	// Aborted lists the transactions that a restore has aborted. The indexes of their segments were
	// written earlier, and lack them.
	Aborted []AbortedTxn `json:"aborted,omitempty"`
	// Restored lists the offsets that a restore has provided, if one has created the partition. It
	// lets a repeated restore tell lost offsets from those that compaction or retention has removed.
	Restored []Range `json:"restored,omitempty"`
	// Retention is the topic's when the manifest was written. It is nil in release 0.3.0.
	Retention *Retention `json:"retention,omitempty"`
	// Segments lists all segments that end after Start. Invariant: each starts where the previous
	// one ends, the first at or before Start, and the last ends at End.
	Segments []Segment `json:"-"`

	// pages locates the leading Segments in page objects. The others are in the manifest's object.
	pages []pageRange
	// spareUsed is shared with the successors, which share the array of Segments too. The first one
	// that appends sets it, and may use the array's spare capacity. If it is nil, none may.
	spareUsed *atomic.Bool
}

// Retention holds the limits that delete a topic's records. A negative one is none.
type Retention struct {
	Ms    int64 `json:"ms"`
	Bytes int64 `json:"bytes"`
}

// Exceeds reports whether r keeps records that other deletes.
func (r Retention) Exceeds(other Retention) bool {
	exceeds := func(limit, other int64) bool { return other >= 0 && (limit < 0 || limit > other) }
	return exceeds(r.Ms, other.Ms) || exceeds(r.Bytes, other.Bytes)
}

// Range is the offsets in [Start, End).
type Range struct {
	Start int64 `json:"start"`
	End   int64 `json:"end"`
}

// pageRange selects the segments with indexes in [From, To) of a page.
type pageRange struct {
	Name string `json:"name"`
	From int    `json:"from"`
	To   int    `json:"to"`
	// bytes is the total size of those segments.
	bytes int64
}

func (p pageRange) length() int { return p.To - p.From }

func sizeOf(segments []Segment) (n int64) {
	for _, s := range segments {
		n += s.Size
	}
	return n
}

// Successor returns a copy of m that can be edited and saved as another version. The two
// share their segments, so only the methods of Manifest may edit those.
func (m *Manifest) Successor(version int64, leaderEpoch int32) *Manifest {
	next := *m
	next.Name, next.Version, next.LeaderEpoch = "", version, leaderEpoch
	next.pages, next.Aborted = slices.Clone(m.pages), slices.Clone(m.Aborted)
	return &next
}

// SegmentAt returns the index of the first segment that ends after offset, or len(m.Segments).
func (m *Manifest) SegmentAt(offset int64) int {
	return sort.Search(len(m.Segments), func(i int) bool { return m.Segments[i].Next > offset })
}

// Bytes returns the total size of the segments.
func (m *Manifest) Bytes() (n int64) {
	for _, p := range m.pages {
		n += p.bytes
	}
	return n + sizeOf(m.tail())
}

// tail returns the segments that are in no page.
func (m *Manifest) tail() []Segment {
	tail := m.Segments
	for _, p := range m.pages {
		tail = tail[p.length():]
	}
	return tail
}

// AdvanceStart moves Start forward, and removes everything that ends at or before it.
func (m *Manifest) AdvanceStart(start int64) {
	m.Start = max(m.Start, start)
	m.Epochs = m.Epochs.From(m.Start)
	m.Aborted = slices.DeleteFunc(m.Aborted, func(a AbortedTxn) bool { return a.LastOffset < m.Start })
	dropped := m.Segments[:m.SegmentAt(m.Start)]
	m.Segments = m.Segments[len(dropped):]
	for len(dropped) > 0 && len(m.pages) > 0 {
		first := &m.pages[0]
		n := min(len(dropped), first.length())
		first.From, first.bytes, dropped = first.From+n, first.bytes-sizeOf(dropped[:n]), dropped[n:]
		if first.length() == 0 {
			m.pages = m.pages[1:]
		}
	}
}

// ReplaceFrom replaces the segments from index i on. With i = len(m.Segments), it appends.
func (m *Manifest) ReplaceFrom(i int, segments []Segment) {
	kept := m.Segments[:i]
	if i < len(m.Segments) || m.spareUsed == nil || m.spareUsed.Swap(true) {
		kept = slices.Clip(kept)
	}
	m.Segments, m.spareUsed = append(kept, segments...), new(atomic.Bool)
	m.End = segments[len(segments)-1].Next
	var pages []pageRange
	for _, p := range m.pages {
		if len(kept) < p.length() {
			p.To, p.bytes = p.From+len(kept), sizeOf(kept)
		}
		if kept = kept[p.length():]; p.length() > 0 {
			pages = append(pages, p)
		}
	}
	m.pages = pages
}

// DetachPages makes the next Save write new pages instead of referring to the existing ones.
func (m *Manifest) DetachPages() { m.pages = nil }

// Documents returns the names of the objects that m consists of: its own, and those of its pages.
func (m *Manifest) Documents() []string {
	if m.Name == "" {
		return nil
	}
	names := []string{m.Name}
	for _, p := range m.pages {
		names = append(names, p.Name)
	}
	return names
}

// Superseded returns the names of m's objects that its saved successor does not use, starting with
// m's own. Its cost does not depend on the number of segments that the two share in memory.
func (m *Manifest) Superseded(successor *Manifest) []string {
	documents := successor.Documents()
	names := slices.DeleteFunc(m.Documents(), func(name string) bool { return slices.Contains(documents, name) })
	rest := successor.Segments
	for i := range m.Segments {
		s := &m.Segments[i]
		for len(rest) > 0 && rest[0].Next < s.Next {
			rest = rest[1:]
		}
		if len(rest) > 0 && s == &rest[0] {
			break // the successor has appended in place, so it has all further segments
		}
		if len(rest) == 0 || rest[0].Stem != s.Stem {
			names = append(names, s.Stem+IndexSuffix, s.Stem+LogSuffix)
		}
	}
	return names
}

// Objects returns the names of all objects that m consists of or refers to, starting with its own.
func (m *Manifest) Objects() []string {
	if m.Name == "" {
		return nil
	}
	names := m.Documents()
	for _, s := range m.Segments {
		names = append(names, s.Stem+IndexSuffix, s.Stem+LogSuffix)
	}
	return names
}

// Tier returns the state of a partition whose current manifest is m.
func (m *Manifest) Tier() metadata.Tier {
	return metadata.Tier{Active: true, Version: m.Version, Start: m.Start, End: m.End, LastEpoch: m.LastEpoch, Bytes: m.Bytes(), Manifest: m.Name}
}
