package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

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
	saved  backup.Partition
	// manifest lists the segments that end after Start. It is nil if there are no records. It ends
	// before End if the last offsets are lost.
	manifest *format.Manifest
	// open holds the producers of the open transactions, by first offset.
	open []commitlog.SnapshotProducer
	// leaderEpoch is the highest one that the source is known to have reached.
	leaderEpoch int32
	producerIDs []int64
	// siblings is the number of the topic's partitions according to the manifest, or 0.
	siblings int32
	// orphans counts the segments from End on, which no manifest lists.
	orphans int
	// excerpts holds, by stem, the segments of manifest that differ from the source's.
	excerpts map[string]excerpt
	// gaps holds the lost offsets that a salvage has found.
	gaps []gap
	// displacement is the result of backup.Partition.Displacement.
	displacement string
}

// hasGaps reports whether offsets after the first restored record are lost.
func (p *Partition) hasGaps() bool {
	return p.manifest != nil && len(p.gaps) > 0 && p.gaps[len(p.gaps)-1].from > p.Start
}

// excerpt is the part of a .log object that starts at position, and has the chunks of index.
type excerpt struct {
	stem     string
	position int64
	index    *format.Index
	// markers, if set, is the content instead. The restore has generated it.
	markers []byte
}

// errIncomplete means that the store lacks records that it once had.
var errIncomplete = errors.New("records are missing from the store")

// loadPartition finds the records of a partition, whose state in the backup is saved. The error wraps
// errIncomplete if some are missing. With salvage, it downloads all records, and the result has all
// that are left.
func loadPartition(ctx context.Context, s store.Store, source format.Partition, saved backup.Partition, salvage bool) (Partition, error) {
	var sizes map[string]int64
	var m *format.Manifest
	p, err := retried(ctx, func() (p Partition, err error) {
		p = Partition{Start: saved.Start, source: source, saved: saved, leaderEpoch: saved.LeaderEpoch}
		if sizes, err = store.Sizes(ctx, s, source.Prefix()); err != nil {
			return p, err
		}
		var loss error
		if m, loss, err = chooseManifest(ctx, s, source, saved, sizes); err == nil && m != nil {
			if p.displacement, err = saved.Displacement(ctx, s, source, sizes, m); err == nil {
				err = p.use(m)
			}
		}
		if err != nil {
			return p, err
		}
		if p.End = max(p.End, p.Start); p.End < saved.End {
			loss = errors.Join(fmt.Errorf("the backup has the offsets %d to %d, but no manifest does", p.End, saved.End-1), loss)
			p.End = saved.End
		}
		if loss != nil {
			return p, fmt.Errorf("%w: %w", errIncomplete, loss)
		}
		return p, nil
	})
	disabled := m == nil && saved.Version > 0 && !saved.Active // any objects were being deleted
	if disabled || err != nil && !errors.Is(err, errIncomplete) {
		return p, err
	}
	if !salvage {
		p.orphans = saved.UnlistedSegments(sizes, source, m != nil, p.End)
		return p, err
	}
	gaps, err := p.salvage(ctx, s, sizes, cmp.Or(m, &format.Manifest{}))
	if err != nil || len(gaps) == 0 {
		return p, err
	}
	p.gaps = gaps
	var ranges []string
	for _, g := range gaps {
		ranges = append(ranges, g.String())
	}
	return p, fmt.Errorf("%w: the offsets %s", errIncomplete, strings.Join(ranges, ", "))
}

// chooseManifest returns the newest manifest in a listing whose segments all exist. If there is none,
// it returns the newest readable one, or nil. loss describes the damage.
func chooseManifest(ctx context.Context, s store.Store, source format.Partition, saved backup.Partition, sizes map[string]int64) (m *format.Manifest, loss, err error) {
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
			m, loss = candidate, errors.Join(loss, fmt.Errorf("segment %s%s, with the offsets %d to %d, is missing or truncated", source.Prefix(), missing.Stem, missing.Base, missing.Next-1))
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

// use takes the partition's records from a manifest. The backup's start offset is kept if it is
// higher, because the quorum commits a deletion before any manifest shows it.
func (p *Partition) use(m *format.Manifest) error {
	p.leaderEpoch, p.UploadedMs, p.siblings = max(p.leaderEpoch, m.LeaderEpoch), m.CreatedMs, m.Partitions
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
	slices.SortFunc(p.open, byFirstOffset)
	p.manifest, p.Bytes, p.Aborted = m, m.Bytes(), len(p.open)
	return nil
}
