package format

import (
	"context"
	"io"

	"odradek/broker/tier/store"
)

// NewSegmentReader returns a reader of a segment's .log object. It downloads one chunk at a time,
// and returns only bytes that match the index's checksums.
func NewSegmentReader(ctx context.Context, s store.Store, p Partition, segment Segment, x *Index) io.Reader {
	return &segmentReader{chunks: x.Chunks, load: func(c Chunk) ([]byte, error) { return LoadChunk(ctx, s, p, segment, c) }}
}

type segmentReader struct {
	load   func(Chunk) ([]byte, error)
	chunks []Chunk // those that have not been downloaded
	unread []byte
}

func (r *segmentReader) Read(p []byte) (n int, err error) {
	if len(r.unread) == 0 {
		if len(r.chunks) == 0 {
			return 0, io.EOF
		}
		if r.unread, err = r.load(r.chunks[0]); err != nil {
			return 0, err
		}
		r.chunks = r.chunks[1:]
	}
	n = copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}
