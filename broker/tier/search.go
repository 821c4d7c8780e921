package tier

import (
	"context"
	"fmt"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/broker/tier/format"
)

// Match is the record that a search by time has found. All fields are -1 if there is none.
type Match struct {
	Offset      int64
	Timestamp   int64
	LeaderEpoch int32
}

var noMatch = Match{-1, -1, -1}

// OffsetForTimestamp returns the first tiered record before offset end whose timestamp is at least
// ts.
func (l *Leader) OffsetForTimestamp(ctx context.Context, t metadata.Tier, ts, end int64) (Match, error) {
	m, err := l.awaitManifest(ctx, t)
	if err != nil {
		return noMatch, err
	}
	s := search{leader: l, from: max(t.Start, m.Start), end: end, atLeast: ts, found: noMatch, firstOnly: true}
	return s.run(ctx, m)
}

// MaxTimestamp returns the first tiered record before offset end that has the greatest timestamp.
func (l *Leader) MaxTimestamp(ctx context.Context, t metadata.Tier, end int64) (Match, error) {
	m, err := l.awaitManifest(ctx, t)
	if err != nil {
		return noMatch, err
	}
	s := search{leader: l, from: max(t.Start, m.Start), end: end, found: noMatch}
	// The segments that lie within the range give a lower bound, which spares most downloads. The
	// first one does not, because its first batch may have earlier records.
	for _, segment := range m.Segments {
		if segment.Base > s.from && segment.Next <= end {
			s.atLeast = max(s.atLeast, segment.MaxTimestamp)
		}
	}
	return s.run(ctx, m)
}

// search scans the records in [from, end) for timestamps of at least atLeast. It stops at the first
// match if firstOnly is set, and otherwise continues with greater timestamps.
type search struct {
	leader    *Leader
	from, end int64
	atLeast   int64
	firstOnly bool
	found     Match
}

func (s *search) done() bool { return s.firstOnly && s.found != noMatch }

func (s *search) run(ctx context.Context, m *format.Manifest) (Match, error) {
	for _, segment := range m.Segments[m.SegmentAt(s.from):] {
		if segment.Base >= s.end || s.done() {
			break
		}
		if segment.MaxTimestamp < s.atLeast {
			continue
		}
		if err := s.scanSegment(ctx, segment); err != nil {
			return noMatch, err
		}
	}
	return s.found, nil
}

func (s *search) scanSegment(ctx context.Context, segment format.Segment) error {
	l := s.leader
	x, err := await(ctx, func() (*format.Index, error) { return l.node.indexes.get(l.indexDownload(segment)) })
	if err != nil {
		return err
	}
	first := x.ChunkAt(s.from)
	for i, c := range x.Chunks[first:] {
		if !s.firstOnly && i > 0 && c.Next <= s.end {
			s.atLeast = max(s.atLeast, c.MaxTimestamp)
		}
	}
	for _, c := range x.Chunks[first:] {
		if c.MaxTimestamp >= s.atLeast {
			chunk, err := await(ctx, func() ([]byte, error) { return l.node.chunks.get(l.chunkDownload(segment, c)) })
			if err == nil {
				err = s.scanChunk(chunk)
			}
			if err != nil {
				return err
			}
		}
		if c.Next >= s.end || s.done() {
			break
		}
	}
	return nil
}

func (s *search) scanChunk(chunk []byte) error {
	for len(chunk) > 0 && !s.done() {
		batch, rest, err := record.Split(chunk)
		if err != nil {
			return err
		}
		chunk = rest
		if latest, known := batch.LatestTimestamp(); known && latest < s.atLeast {
			continue
		}
		for r, err := range commitlog.StampsOf(batch) {
			if err != nil {
				return fmt.Errorf("batch at %d: %w", batch.BaseOffset(), err)
			}
			if r.Offset >= s.from && r.Offset < s.end && r.Timestamp >= s.atLeast && r.Timestamp > s.found.Timestamp && !s.done() {
				s.found, s.atLeast = Match{r.Offset, r.Timestamp, batch.PartitionLeaderEpoch()}, r.Timestamp
			}
		}
	}
	return nil
}
