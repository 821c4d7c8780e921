package restore

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	"odradek/internal/tier/backup"
	"odradek/internal/tier/format"
	"odradek/internal/tier/store"
)

// Shortfalls describes the offsets that the source's store has, and that an earlier run has not
// restored. A restore never changes an existing topic, so it can't add them. to is as Target.Store.
func (p *Plan) Shortfalls(ctx context.Context, to store.Store) ([]string, error) {
	if to == nil {
		to = p.from
	} else {
		to = store.WithBackoff(to)
	}
	if names, err := p.Target.Series.List(ctx, to); err != nil {
		return nil, err
	} else if len(names) == 0 {
		return nil, errors.New("the store has no backup of the target cluster; --to gives its store's URL as seen from here")
	}
	return p.shortfalls(ctx, to)
}

func (p *Plan) shortfalls(ctx context.Context, to store.Store) (found []string, err error) {
	for _, t := range p.Topics {
		for i := 0; i < len(t.Partitions) && t.Restored; i++ {
			lacking, err := p.unrestored(ctx, &t.Partitions[i], to, t.existingID.Partition(p.Target.Series.ClusterID, i))
			if err != nil {
				return nil, fmt.Errorf("compare %s-%d with its source: %w", t.Name, i, err)
			}
			var ranges []string
			for _, r := range lacking {
				ranges = append(ranges, gap{r.Start, r.End}.String())
			}
			if len(ranges) > 0 {
				found = append(found, fmt.Sprintf("%s-%d was restored without the offsets %s, which the store now has. A restore can't add them to an existing topic: "+
					"use --topic %s --as NAME, or delete %s and repeat the command, which loses the records that were written to it since.",
					t.Name, i, strings.Join(ranges, ", "), t.SourceID, t.Name))
			}
		}
	}
	return found, nil
}

// unrestored returns the offsets of which source has intact records, and which its copy did not get.
func (p *Plan) unrestored(ctx context.Context, source *Partition, to store.Store, copied format.Partition) ([]format.Range, error) {
	wanted := format.Range{Start: source.Start, End: source.End}
	if p.allowMissing && source.orphans > 0 {
		wanted.End = math.MaxInt64
	}
	if wanted.Start >= wanted.End {
		return nil, nil
	}
	restored, err := retried(ctx, func() ([]format.Range, error) { return restoredRanges(ctx, to, copied) })
	if err != nil {
		return nil, err
	}
	lacking := subtract([]format.Range{wanted}, restored)
	if len(lacking) == 0 {
		return nil, nil
	}
	// A listing does not show whether an object is still corrupt.
	saved := source.saved
	saved.Start = lacking[0].Start
	intact, err := loadPartition(ctx, p.from, source.source, saved, true)
	if err != nil && !errors.Is(err, errIncomplete) {
		return nil, err
	}
	return subtract(lacking, subtract(lacking, intact.ranges())), nil
}

// restoredRanges returns the offsets that a restore has provided for a partition of the target.
func restoredRanges(ctx context.Context, s store.Store, p format.Partition) ([]format.Range, error) {
	sizes, err := store.Sizes(ctx, s, p.Prefix())
	if err != nil {
		return nil, err
	}
	m, loss, err := chooseManifest(ctx, s, p, backup.Partition{}, sizes)
	switch {
	case m == nil:
		return nil, errors.Join(loss, err)
	case m.Restored == nil: // an earlier release has restored it, or its leader has rebuilt the manifest
		return []format.Range{{Start: m.Start, End: m.End}}, nil
	}
	return m.Restored, nil
}

// ranges returns the offsets that p restores.
func (p *Partition) ranges() []format.Range {
	if p.manifest == nil {
		return nil
	}
	var lost []format.Range
	for _, g := range p.gaps {
		lost = append(lost, format.Range{Start: g.from, End: g.end})
	}
	return subtract([]format.Range{{Start: p.Start, End: p.End}}, lost)
}

// subtract returns the offsets of ranges that are not in removed. Both are in order.
func subtract(ranges, removed []format.Range) (rest []format.Range) {
	for _, r := range ranges {
		for _, cut := range removed {
			if end := min(cut.Start, r.End); r.Start < end {
				rest = append(rest, format.Range{Start: r.Start, End: end})
			}
			r.Start = max(r.Start, cut.End)
		}
		if r.Start < r.End {
			rest = append(rest, r)
		}
	}
	return rest
}
