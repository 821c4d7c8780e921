package backup

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// History is the result of ListHistory. Its other fields are zero unless a rollback has left two
// histories of the partition.
type History struct {
	// Sizes is the listing, by key.
	Sizes map[string]int64
	// Warning explains what the listing omits.
	Warning string
	// AbandonedMs is set if the listing omits an abandoned history. Older backups select that one.
	AbandonedMs int64
	// Abandoned is the mark if the listing is that of an abandoned history, or nil.
	Abandoned *format.Abandoned
}

// ListHistory lists the objects of a partition for a backup that was made at backupMs. A backup
// belongs to the first history that was marked as abandoned after it, or else to the current one.
func ListHistory(ctx context.Context, s store.Store, p format.Partition, backupMs int64) (h History, err error) {
	all, err := store.Sizes(ctx, s, p.Prefix())
	if err != nil {
		return h, err
	}
	h.Sizes = maps.Clone(all)
	marks, err := format.OmitAbandoned(ctx, s, p, h.Sizes)
	for _, mark := range marks {
		if mark.Discarded {
			continue
		}
		h.Warning = fmt.Sprintf("%s%s marks records that the partition had lost by %s, as after a rollback of the cluster's disks. ", p.Prefix(), mark.Name, FormatTime(mark.MarkedMs))
		switch {
		case len(mark.Own) == 0:
			h.Warning += "The mark is corrupt, so a restore may return either these or the later records"
		case backupMs < mark.MarkedMs:
			h.Warning += "This backup is older, so they are restored; a later backup returns the later records instead"
			h.Sizes, h.AbandonedMs, h.Abandoned = all, 0, &mark
			return h, selectAbandoned(ctx, s, p, h.Sizes, mark)
		default:
			h.Warning += "A restore with a later backup omits them; --backup with an earlier one returns them instead of the later records"
			h.AbandonedMs = mark.MarkedMs
		}
	}
	return h, err
}

// selectAbandoned removes the objects that a marked history can't use from a listing. It can use any
// segment from before the histories diverge, which may have replaced a lost one.
func selectAbandoned(ctx context.Context, s store.Store, p format.Partition, sizes map[string]int64, mark format.Abandoned) error {
	used := map[string]bool{}
	for _, name := range slices.Concat(mark.Own, mark.Shared) {
		used[name] = true
	}
	for _, key := range slices.Sorted(maps.Keys(sizes)) { // an index precedes its segment
		name := path.Base(key)
		parsed, ours := format.ParseName(name)
		if stem, isIndex := strings.CutSuffix(name, format.IndexSuffix); ours && isIndex && !used[name] && parsed.Number < mark.SharedEnd {
			index, err := format.UnlessDamaged(func() (*format.Index, error) { return format.LoadAnyIndex(ctx, s, p, stem) })
			if err != nil {
				return err
			}
			used[name] = index != nil && index.End() <= mark.SharedEnd
			used[stem+format.LogSuffix] = used[stem+format.LogSuffix] || used[name]
		}
		if ours && !used[name] {
			delete(sizes, key)
		}
	}
	return nil
}
