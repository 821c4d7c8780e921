package format

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"sort"

	"odradek/broker/tier/store"
)

// Index describes the content of a segment's .log object.
type Index struct {
	// Owner is the partition and Stem the segment. They expose an index that was copied from another.
	// SaveIndex sets them. The indexes of release 0.3.0 have neither.
	Owner string `json:"owner,omitempty"`
	Stem  string `json:"stem,omitempty"`
	// Chunks divide the object without gaps, in the order of their offsets.
	Chunks []Chunk `json:"chunks"`
	// Aborted lists the aborted transactions that overlap the segment, by first offset. Their
	// markers may be in later segments.
	Aborted []AbortedTxn `json:"aborted,omitempty"`
}

// Chunk is a run of complete batches, and the unit in which records are downloaded.
type Chunk struct {
	// Next is the offset after the last batch.
	Next     int64 `json:"next"`
	Position int64 `json:"position"`
	Size     int64 `json:"size"`
	// Checksum is the CRC-32C of all bytes. The batches' own CRCs omit offsets and leader epochs.
	Checksum     uint32 `json:"crc"`
	MaxTimestamp int64  `json:"max_timestamp"`
}

// Matches reports whether content has the chunk's size and checksum.
func (c Chunk) Matches(content []byte) bool {
	return int64(len(content)) == c.Size && crc32.Checksum(content, castagnoli) == c.Checksum
}

// AbortedTxn is a transaction whose records read_committed consumers skip.
type AbortedTxn struct {
	ProducerID  int64 `json:"producer"`
	FirstOffset int64 `json:"first"`
	// LastOffset is the offset of the marker.
	LastOffset int64 `json:"last"`
}

// ChunkAt returns the index of the first chunk that ends after offset, or len(x.Chunks).
func (x *Index) ChunkAt(offset int64) int {
	return sort.Search(len(x.Chunks), func(i int) bool { return x.Chunks[i].Next > offset })
}

// End returns the offset after the last batch, or 0.
func (x *Index) End() int64 {
	if len(x.Chunks) == 0 {
		return 0
	}
	return x.Chunks[len(x.Chunks)-1].Next
}

// Size returns the size of the .log object.
func (x *Index) Size() int64 {
	if len(x.Chunks) == 0 {
		return 0
	}
	last := x.Chunks[len(x.Chunks)-1]
	return last.Position + last.Size
}

// DecodeIndex parses an .index object. An unknown version counts as damage, because no checksum covers
// the version, and an index can be written again.
func DecodeIndex(content []byte) (*Index, error) {
	x := &Index{}
	if err := DecodeDocument("index", content, x); errors.Is(err, ErrCorrupt) {
		return nil, err
	} else if err != nil {
		return nil, fmt.Errorf("%w: %v", ErrCorrupt, err)
	}
	var position, next int64
	for i, c := range x.Chunks {
		if c.Position != position || c.Size <= 0 || c.Size > math.MaxInt32 || c.Next <= next {
			return nil, fmt.Errorf("%w: chunk %d of the index does not continue the previous one", ErrCorrupt, i)
		}
		position, next = position+c.Size, c.Next
	}
	return x, nil
}

// SaveIndex stores the index of a segment.
func SaveIndex(ctx context.Context, s store.Store, p Partition, segment Segment, x *Index) error {
	return saveDocument(ctx, s, p.Prefix()+segment.Stem+IndexSuffix, "index", Index{p.owner(), segment.Stem, x.Chunks, x.Aborted})
}

// LoadAnyIndex downloads an index without comparing it with a manifest's segment.
func LoadAnyIndex(ctx context.Context, s store.Store, p Partition, stem string) (*Index, error) {
	x, err := downloadIndex(ctx, s, p, stem)
	if err != nil {
		return nil, err
	}
	name, _ := ParseName(stem + IndexSuffix)
	if x.isForeignTo(p) || x.Stem != "" && x.Stem != stem || len(x.Chunks) > 0 && x.Chunks[0].Next <= name.Number {
		return nil, fmt.Errorf("%s%s%s: %w: it has the content of another index", p.Prefix(), stem, IndexSuffix, ErrCorrupt)
	}
	return x, nil
}

func (x *Index) isForeignTo(p Partition) bool { return x.Owner != "" && x.Owner != p.owner() }

// IsForeign reports whether a segment's .log object was copied from another partition, together with its
// index. Its batches are then intact, but must not be used.
func IsForeign(ctx context.Context, s store.Store, p Partition, segment Segment) (bool, error) {
	return UnlessDamaged(func() (bool, error) {
		x, err := downloadIndex(ctx, s, p, segment.Stem)
		if err != nil || !x.isForeignTo(p) || x.Size() == 0 || x.Chunks[0].Size > segment.Size {
			return false, err
		}
		_, err = VerifyChunks(ctx, s, p, segment, x.Chunks[:1])
		return err == nil, err
	})
}

func downloadIndex(ctx context.Context, s store.Store, p Partition, stem string) (*Index, error) {
	key := p.Prefix() + stem + IndexSuffix
	content, err := store.GetBytes(ctx, s, key, DocumentBytesMax)
	if err != nil {
		return nil, err
	}
	x, err := DecodeIndex(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	return x, nil
}

// LoadIndex downloads the index of a segment, and verifies that it describes that segment.
func LoadIndex(ctx context.Context, s store.Store, p Partition, segment Segment) (*Index, error) {
	x, err := LoadAnyIndex(ctx, s, p, segment.Stem)
	if err != nil {
		return nil, err
	}
	key := p.Prefix() + segment.Stem + IndexSuffix
	if x.Size() != segment.Size || x.End() > segment.Next {
		return nil, fmt.Errorf("%s: %w: it covers %d bytes up to offset %d, but the manifest has %d bytes up to offset %d", key, ErrCorrupt, x.Size(), x.End(), segment.Size, segment.Next)
	}
	return x, nil
}

// LoadChunk downloads and verifies the batches of a chunk.
func LoadChunk(ctx context.Context, s store.Store, p Partition, segment Segment, c Chunk) ([]byte, error) {
	key := p.Prefix() + segment.Stem + LogSuffix
	batches := make([]byte, c.Size)
	if err := store.GetRange(ctx, s, key, c.Position, batches); err != nil {
		return nil, err
	}
	if !c.Matches(batches) {
		return nil, fmt.Errorf("%s: %w: checksum mismatch in the %d bytes at %d", key, ErrCorrupt, c.Size, c.Position)
	}
	return batches, nil
}
