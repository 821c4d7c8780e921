package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"odradek/broker/commitlog"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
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

	// from has the objects of source.
	from   store.Store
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
	// doubtful, unlisted and unindexed are as in salvage.
	doubtful, unlisted, unindexed gap
	// unusable is the result of firstUnusable.
	unusable string
	// conflict is the result of findConflict.
	conflict string
	// displacement is the result of backup.Partition.Displacement.
	displacement string
	// history is the result of backup.ListHistory, without the listing.
	history backup.History
	// uncertain is as in transactions.
	uncertain []gap
	// version is that of the manifest, or 0.
	version int64
	// passedOver is the name of a newer manifest than the one that is used, or empty.
	passedOver string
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
// that are left in the source, or among the copies of the earlier run. So it does for a partition
// that has segments but no manifest, unless the backup shows a loss.
func loadPartition(ctx context.Context, s store.Store, source format.Partition, saved backup.Partition, backupMs int64, earlier earlierRun, salvage bool) (Partition, error) {
	var sizes map[string]int64
	var m *format.Manifest
	p, err := retried(ctx, func() (p Partition, err error) {
		p = Partition{Start: saved.Start, from: s, source: source, saved: saved, leaderEpoch: max(saved.LeaderEpoch, earlier.sourceEpoch(source.Index))}
		if p.history, err = backup.ListHistory(ctx, s, source, backupMs); err != nil {
			return p, err
		}
		sizes, p.history.Sizes = p.history.Sizes, nil
		var loss error
		if m, loss, err = chooseManifest(ctx, s, source, saved, sizes); err == nil && m != nil {
			if newest := saved.Manifests(sizes, source)[0]; newest != m.Name {
				p.passedOver = newest
			}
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
	// Without any manifest, a listing does not show whether it is lost or the first upload did not
	// finish. The segments are restored in both cases, and the second must not fail a restore.
	orphans := saved.UnlistedSegments(sizes, source, m != nil, p.End)
	if onlySegments := err == nil && m == nil && orphans > 0; !salvage && !onlySegments {
		if p.orphans = orphans; err != nil {
			return p, err
		}
		if earlier.exceeds(&p) {
			return p, fmt.Errorf("%w: an interrupted restore has copied offsets from %d on, which no manifest of the source lists", errIncomplete, p.End)
		}
		return p, p.checkMarked(ctx, sizes)
	}
	m, unsalvaged := cmp.Or(m, &format.Manifest{}), p
	if p.gaps, err = p.salvage(ctx, sizes, m); err != nil {
		return p, err
	}
	if unsalvaged.from, sizes, err = earlier.fillIn(ctx, &p, s, sizes); sizes != nil {
		p = unsalvaged
		p.gaps, err = p.salvage(ctx, sizes, m)
	}
	// Retention and compaction can leave gaps in an unfinished upload, so those are no failure.
	if err != nil || len(p.gaps) == 0 || !salvage {
		return p, err
	}
	return p, fmt.Errorf("%w: the offsets %s", errIncomplete, describeGaps(p.gaps))
}

func describeGaps(gaps []gap) string {
	var ranges []string
	for _, g := range gaps {
		ranges = append(ranges, g.String())
	}
	return strings.Join(ranges, ", ")
}

// checkMarked downloads the segments that a broker has marked as damaged in a listing. The error wraps
// errIncomplete if some still are.
func (p *Partition) checkMarked(ctx context.Context, sizes map[string]int64) error {
	if p.manifest == nil {
		return nil
	}
	marks := format.MarksAmong(sizes, p.source)
	var losses []error
	for _, s := range p.manifest.Segments {
		if marks[s.Stem+format.LogSuffix] == nil && marks[s.Stem+format.IndexSuffix] == nil {
			continue
		}
		intact, err := unlessDamaged(ctx, func() (bool, error) {
			index, err := format.LoadIndex(ctx, p.from, p.source, s)
			if err == nil && len(index.Chunks) > 0 {
				_, err = format.VerifyChunks(ctx, p.from, p.source, s, index.Chunks)
			}
			return err == nil, err
		})
		if err != nil {
			return err
		} else if !intact {
			losses = append(losses, fmt.Errorf("segment %s%s, with the offsets %s, is corrupt", p.source.Prefix(), s.Stem, gap{s.Base, s.Next}))
		}
	}
	if len(losses) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %w", errIncomplete, errors.Join(losses...))
}

// chooseManifest returns the newest readable manifest in a listing, or nil. loss describes the damage.
//
// It prefers an older one whose segments all exist if nothing is left of what the newest adds to it.
// That is so if the newest has arrived after its upload had timed out and was cleaned up.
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
			if m != nil && slices.ContainsFunc(m.Segments[m.SegmentAt(candidate.End):], func(s format.Segment) bool { return hasObject(s, sizes, source) }) {
				break
			}
			return candidate, corrupt, nil
		}
		if m == nil {
			m, loss = candidate, errors.Join(loss, fmt.Errorf("segment %s%s, with the offsets %d to %d, is missing or truncated", source.Prefix(), missing.Stem, missing.Base, missing.Next-1))
		}
	}
	return m, loss, nil
}

// hasObject reports whether a listing shows any object of a segment.
func hasObject(s format.Segment, sizes map[string]int64, source format.Partition) bool {
	_, hasLog := sizes[source.Prefix()+s.Stem+format.LogSuffix]
	_, hasIndex := sizes[source.Prefix()+s.Stem+format.IndexSuffix]
	return hasLog || hasIndex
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
	p.leaderEpoch, p.UploadedMs, p.siblings, p.version = max(p.leaderEpoch, m.LeaderEpoch), m.CreatedMs, m.Partitions, m.Version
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
