package tier

import (
	"fmt"

	"odradek/internal/tier/format"
)

// damage is a part of a segment that a download found missing or corrupt. Consumers only get a
// retriable error, so the leader must report it.
type damage struct {
	segment format.Segment
	chunk   *format.Chunk // nil for the index
}

// noteDamage remembers a download whose error shows damage, for recheckDamage.
func (l *Leader) noteDamage(err error, segment format.Segment, chunk *format.Chunk) {
	if format.IsDamage(err) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.damage == nil {
			l.damage = &damage{segment, chunk}
		}
	}
}

// recheckDamage repeats the download that found damage, and returns an error if it fails again. The
// damage is forgotten once that succeeds, or the committed manifest m no longer has the segment.
func (l *Leader) recheckDamage(m *format.Manifest) error {
	l.mu.Lock()
	d := l.damage
	l.mu.Unlock()
	if d == nil {
		return nil
	}
	if i := m.SegmentAt(d.segment.Next - 1); i < len(m.Segments) && m.Segments[i].Stem == d.segment.Stem {
		if err := l.node.readers.acquire(l.ctx); err != nil {
			return err
		}
		defer l.node.readers.release()
		var err error
		if d.chunk == nil {
			_, err = format.LoadIndex(l.ctx, l.node.store, l.partition, d.segment)
		} else {
			_, err = format.LoadChunk(l.ctx, l.node.store, l.partition, d.segment, *d.chunk)
		}
		if err != nil {
			return fmt.Errorf("consumers can't read offsets %d to %d: %w; put an intact copy of the object back, or delete the records before offset %d",
				d.segment.Base, d.segment.Next-1, err, d.segment.Next)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.damage = nil
	return nil
}
