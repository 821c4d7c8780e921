package format

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"odradek/broker/tier/store"
)

// VerifyDocuments downloads and verifies the objects of m that list the segments with offsets in
// [from, to): its own, and their pages.
func (m *Manifest) VerifyDocuments(ctx context.Context, s store.Store, p Partition, from, to int64) error {
	// A checksum does not show that another object was copied over this one.
	var stored Manifest
	if err := loadDocument(ctx, s, p.Prefix()+m.Name, "manifest", &stored); err != nil {
		return err
	} else if stored.Version != m.Version || stored.CreatedMs != m.CreatedMs || stored.End != m.End {
		return fmt.Errorf("%s%s: %w: it has the content of another manifest", p.Prefix(), m.Name, ErrCorrupt)
	}
	segments := m.Segments
	for _, page := range m.pages {
		if segments[0].Base < to && from < segments[page.length()-1].Next {
			var listed []Segment
			if err := loadDocument(ctx, s, p.Prefix()+page.Name, "page", &listed); err != nil {
				return err
			} else if len(listed) < page.To || !slices.Equal(listed[page.From:page.To], segments[:page.length()]) {
				return fmt.Errorf("%s%s: %w: it has the content of another page", p.Prefix(), page.Name, ErrCorrupt)
			}
		}
		segments = segments[page.length():]
	}
	return nil
}

// VerifyChunks downloads consecutive chunks in one request, without keeping them. If that fails, it
// returns the number of chunks that were intact.
func VerifyChunks(ctx context.Context, s store.Store, p Partition, segment Segment, chunks []Chunk) (intact int, err error) {
	key, last := p.Prefix()+segment.Stem+LogSuffix, chunks[len(chunks)-1]
	length := last.Position + last.Size - chunks[0].Position
	body, err := s.Get(ctx, key, chunks[0].Position, length)
	if err != nil {
		return 0, fmt.Errorf("get %s: %w", key, err)
	}
	defer body.Close()
	buffer := make([]byte, min(length, 64<<10))
	for i, c := range chunks {
		sum := crc32.New(castagnoli)
		n, err := io.CopyBuffer(sum, io.LimitReader(body, c.Size), buffer)
		switch {
		case err != nil:
			return i, fmt.Errorf("get %s: %w", key, err)
		case n < c.Size:
			return i, fmt.Errorf("%s: %w: it ends after %d of %d bytes", key, ErrCorrupt, c.Position+n, segment.Size)
		case sum.Sum32() != c.Checksum:
			return i, fmt.Errorf("%s: %w: checksum mismatch in the %d bytes at %d", key, ErrCorrupt, c.Size, c.Position)
		}
	}
	return len(chunks), nil
}
