package backup

import (
	"context"
	"fmt"
	"path"
	"slices"

	"odradek/internal/tier/format"
	"odradek/internal/tier/store"
)

// History is the result of ListHistory. Its other fields are zero unless a rollback has left two
// histories of the partition.
type History struct {
	// Sizes is the listing, by key.
	Sizes map[string]int64
	// Warning explains what the listing omits.
	Warning string
	// Ambiguous is set if the history has no intact manifest, and some segments may belong to either.
	Ambiguous bool
	// AbandonedMs is set if the listing omits the abandoned history. Older backups select that one.
	AbandonedMs int64
}

// ListHistory lists the objects of a partition for a backup that was made at backupMs. A backup
// belongs to the abandoned history if it is older than that one's mark.
//
// Only a manifest shows which history a segment belongs to. So if the partition has a mark, the
// listing omits every segment that no intact manifest of the backup's history confirms.
func ListHistory(ctx context.Context, s store.Store, p format.Partition, backupMs int64) (h History, err error) {
	if h.Sizes, err = store.Sizes(ctx, s, p.Prefix()); err != nil {
		return h, err
	}
	marks := format.AbandonedAmong(h.Sizes, p)
	if len(marks) == 0 {
		return h, nil
	}
	marked, newest := map[string]bool{}, format.Abandoned{}
	for _, mark := range marks {
		if _, listed := h.Sizes[p.Prefix()+mark.Manifest]; listed {
			if marked[mark.Manifest] = true; mark.MarkedMs > newest.MarkedMs || mark.MarkedMs == newest.MarkedMs && mark.Name > newest.Name {
				newest = mark
			}
		}
	}
	useAbandoned := backupMs < newest.MarkedMs
	used := map[string]bool{} // false for the objects that only the other history has
	var own, others []format.Segment
	hasManifest := false
	for _, name := range format.ManifestsAmong(h.Sizes, p) {
		selected := marked[name] == useAbandoned
		used[name] = selected
		m, err := format.UnlessDamaged(func() (*format.Manifest, error) { return format.Load(ctx, s, p, name) })
		if err != nil {
			return h, err
		} else if m == nil {
			continue
		}
		for _, object := range m.Objects() {
			used[object] = used[object] || selected
		}
		if selected {
			own, hasManifest = append(own, m.Segments...), true
		} else {
			others = append(others, m.Segments...)
		}
	}
	for _, segment := range own {
		if h.Sizes[p.Prefix()+segment.Stem+format.LogSuffix] == segment.Size {
			continue
		}
		if stem, err := findDuplicate(ctx, s, p, segment, others); err != nil {
			return h, err
		} else if stem != "" {
			used[stem+format.LogSuffix], used[stem+format.IndexSuffix] = true, true
		}
	}
	unlisted := 0
	for key := range h.Sizes {
		name := path.Base(key)
		isUsed, known := used[name]
		if _, ours := format.ParseName(name); ours && !isUsed {
			if delete(h.Sizes, key); !known && isSegment(key) {
				unlisted++
			}
		}
	}

	if h.Ambiguous = !hasManifest && unlisted > 0; h.Ambiguous {
		h.Warning = fmt.Sprintf("%s has segments from before and after a rollback of the cluster's disks, and no manifest tells them apart. "+
			"Put the manifests back, or move away all of its objects except the segments and indexes of one history", p.Prefix())
		return h, nil
	}
	if len(marked) > 0 {
		choice := "This backup is older, so they are restored; a later backup returns the later records instead"
		if !useAbandoned {
			h.AbandonedMs, choice = newest.MarkedMs, "A restore with a later backup omits them; --backup with an earlier one returns them instead of the later records"
		}
		h.Warning = fmt.Sprintf("%s%s has records that the partition had lost by %s, as after a rollback of the cluster's disks. %s",
			p.Prefix(), newest.Manifest, FormatTime(newest.MarkedMs), choice)
	}
	if unlisted > 0 {
		if h.Warning != "" {
			h.Warning += ". "
		}
		h.Warning += fmt.Sprintf("A restore omits the segments in %s that no manifest lists (%d), because they may be from before or after a rollback of the cluster's disks", p.Prefix(), unlisted)
	}
	return h, nil
}

// findDuplicate returns the stem of a candidate that has the same content as a lost segment, or "".
// The proof is that their indexes are equal, with the checksums of all bytes.
func findDuplicate(ctx context.Context, s store.Store, p format.Partition, lost format.Segment, candidates []format.Segment) (string, error) {
	for _, c := range candidates {
		if c.Stem == lost.Stem || c.Base != lost.Base || c.Next != lost.Next || c.Size != lost.Size {
			continue
		}
		want, err := format.LoadIndex(ctx, s, p, lost)
		var got *format.Index
		if err == nil {
			got, err = format.LoadIndex(ctx, s, p, c)
		}
		if err != nil && !format.IsDamage(err) {
			return "", err
		}
		if err == nil && slices.Equal(got.Chunks, want.Chunks) && slices.Equal(got.Aborted, want.Aborted) {
			return c.Stem, nil
		}
	}
	return "", nil
}
