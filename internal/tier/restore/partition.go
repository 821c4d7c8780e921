package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"odradek/broker/commitlog"
	"odradek/internal/tier/backup"
	"odradek/internal/tier/format"
	"odradek/internal/tier/store"
)

// Partition is a partition of a Plan.
type Partition struct {
	// The restored records have the offsets in [Start, End).
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	Bytes int64 `json:"bytes"`
	// Aborted counts the transactions that are open at End. Their abort markers follow End.
	Aborted int `json:"aborted_transactions"`
	// UploadedMs is the time of the last upload, or 0.
	UploadedMs int64 `json:"uploaded_ms"`

	source format.Partition
	// manifest lists the segments that end after Start. It is nil if there are no records.
	manifest *format.Manifest
	// open holds the producers of the open transactions, by first offset.
	open []commitlog.SnapshotProducer
	// leaderEpoch is the highest one that the source is known to have reached.
	leaderEpoch int32
	producerIDs []int64
}

// errIncomplete means that the store lacks records that it once had.
var errIncomplete = errors.New("records are missing from the store")

// loadPartition finds the records of a partition, whose state in the backup is saved. If the error
// wraps errIncomplete, the result has the records that are left. With verify, it downloads all
// records, and treats corrupt segments as missing.
func loadPartition(ctx context.Context, s store.Store, source format.Partition, saved backup.Partition, verify bool) (Partition, error) {
	var intact map[string]bool
	if verify {
		intact = map[string]bool{}
	}
	return retried(ctx, func() (Partition, error) { return tryLoadPartition(ctx, s, source, saved, intact) })
}

// tryLoadPartition is one attempt of loadPartition. intact holds the stems of the segments that
// earlier attempts have verified. It is nil if none is to be verified.
func tryLoadPartition(ctx context.Context, s store.Store, source format.Partition, saved backup.Partition, intact map[string]bool) (Partition, error) {
	p := Partition{Start: saved.Start, source: source, leaderEpoch: saved.LeaderEpoch}
	m, loss, err := chooseManifest(ctx, s, source, saved)
	if err != nil {
		return p, err
	}
	if m != nil && intact != nil {
		if corrupt, err := lastCorrupt(ctx, s, source, m.Segments[m.SegmentAt(saved.Start):], intact); format.IsDamage(err) {
			loss = errors.Join(loss, fmt.Errorf("%w, so the offsets before %d can't be restored", err, corrupt.Next))
			m = m.Successor(m.Version, m.LeaderEpoch)
			m.AdvanceStart(corrupt.Next)
		} else if err != nil {
			return p, err
		}
	}
	if m != nil {
		if err := p.use(m); err != nil {
			return p, err
		}
	}
	if p.End = max(p.End, p.Start); p.End < saved.End {
		loss = errors.Join(fmt.Errorf("the backup has the offsets %d to %d, but the store does not", p.End, saved.End-1), loss)
		if p.manifest == nil {
			p.Start, p.End = saved.End, saved.End // so that new records do not get the lost offsets
		}
	}
	if loss != nil {
		return p, fmt.Errorf("%w: %w", errIncomplete, loss)
	}
	return p, nil
}

// chooseManifest returns a partition's newest manifest whose segments all exist. If there is none, it
// returns the newest readable one, starting after its last missing segment, or nil. loss describes
// the damage.
func chooseManifest(ctx context.Context, s store.Store, source format.Partition, saved backup.Partition) (m *format.Manifest, loss, err error) {
	sizes, err := store.Sizes(ctx, s, source.Prefix())
	if err != nil {
		return nil, nil, err
	}
	var corrupt error
	for _, name := range saved.Manifests(sizes, source) {
		candidate, err := format.Load(ctx, s, source, name)
		if format.IsDamage(err) {
			if loss = cmp.Or(loss, err); errors.Is(err, format.ErrCorrupt) {
				corrupt = cmp.Or(corrupt, err)
			}
			continue
		} else if err != nil {
			return nil, nil, err
		}
		missing := lastMissing(candidate.Segments[candidate.SegmentAt(saved.Start):], sizes, source)
		if missing == nil {
			// A newer manifest that lacks objects was never committed, and is being deleted.
			return candidate, corrupt, nil
		}
		if m == nil {
			loss = errors.Join(loss, fmt.Errorf("segment %s%s is missing or truncated, so the offsets before %d can't be restored", source.Prefix(), missing.Stem, missing.Next))
			m = candidate.Successor(candidate.Version, candidate.LeaderEpoch)
			m.AdvanceStart(missing.Next)
		}
	}
	return m, loss, nil
}

// lastMissing returns the last segment whose objects a listing does not show, or nil.
func lastMissing(segments []format.Segment, sizes map[string]int64, source format.Partition) *format.Segment {
	for _, segment := range slices.Backward(segments) {
		key := source.Prefix() + segment.Stem
		size, listed := sizes[key+format.LogSuffix]
		if _, indexed := sizes[key+format.IndexSuffix]; !listed || !indexed || size != segment.Size {
			return &segment
		}
	}
	return nil
}

// lastCorrupt downloads segments from the last to the first, and returns the first that fails. It
// skips those in intact, and adds those that succeed.
func lastCorrupt(ctx context.Context, s store.Store, source format.Partition, segments []format.Segment, intact map[string]bool) (format.Segment, error) {
	for _, segment := range slices.Backward(segments) {
		if intact[segment.Stem] {
			continue
		}
		index, err := format.LoadIndex(ctx, s, source, segment)
		if err == nil {
			_, err = io.Copy(io.Discard, format.NewSegmentReader(ctx, s, source, segment, index))
		}
		if err != nil {
			return segment, err
		}
		intact[segment.Stem] = true
	}
	return format.Segment{}, nil
}

// use takes the partition's records from a manifest. The backup's start offset is kept if it is
// higher, because the quorum commits a deletion before any manifest shows it.
func (p *Partition) use(m *format.Manifest) error {
	p.leaderEpoch, p.UploadedMs = max(p.leaderEpoch, m.LeaderEpoch), m.CreatedMs
	m = m.Successor(m.Version, m.LeaderEpoch)
	m.AdvanceStart(p.Start)
	if p.Start, p.End = m.Start, m.End; p.Start >= p.End {
		return nil
	}
	_, producers, err := commitlog.DecodeSnapshot(m.Producers)
	if err != nil {
		return fmt.Errorf("the manifest of %s: %w", p.source.Prefix(), err)
	}
	for _, producer := range producers {
		p.producerIDs = append(p.producerIDs, producer.ID)
		if producer.TxnFirstOffset >= 0 {
			p.open = append(p.open, producer)
		}
	}
	slices.SortFunc(p.open, func(a, b commitlog.SnapshotProducer) int { return cmp.Compare(a.TxnFirstOffset, b.TxnFirstOffset) })
	p.manifest, p.Bytes, p.Aborted = m, m.Bytes(), len(p.open)
	return nil
}
