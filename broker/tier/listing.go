package tier

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// listing is the result of listing a partition's objects. It may be stale.
type listing struct {
	store  store.Store
	prefix string
	sizes  map[string]int64 // by key
	// marks is the result of format.MarksAmong.
	marks map[string][]string
	// unstored has the objects for which this node has a mark that the store lacks.
	unstored []string
}

func (n *Node) list(ctx context.Context, p format.Partition) (listing, error) {
	var unstored []string
	for _, m := range n.unstored.all() { // first, so that a mark that is stored meanwhile is not missed
		if m.Partition == p {
			unstored = append(unstored, m.Object)
		}
	}
	prefix := p.Prefix()
	sizes, err := store.Sizes(ctx, n.store, prefix)
	return listing{n.store, prefix, sizes, format.MarksAmong(sizes, p), unstored}, err
}

// checkObject is listing.checkObject without a listing.
func (n *Node) checkObject(ctx context.Context, p format.Partition, name string) error {
	return listing{store: n.store, prefix: p.Prefix()}.checkObject(ctx, name)
}

// has reports whether the object with a name is listed.
func (l listing) has(name string) bool {
	_, listed := l.sizes[l.prefix+name]
	return listed
}

// segmentsExcept returns the listed segments that m lacks, by first offset. Next is only an estimate:
// the first offset of a later segment, or math.MaxInt64.
func (l listing) segmentsExcept(m *format.Manifest) (segments []format.Segment) {
	known := make(map[string]bool, len(m.Segments))
	for _, s := range m.Segments {
		known[s.Stem] = true
	}
	for key, size := range l.sizes {
		if stem, isLog := strings.CutSuffix(strings.TrimPrefix(key, l.prefix), format.LogSuffix); isLog && !known[stem] {
			if name, ok := format.ParseName(stem + format.LogSuffix); ok {
				segments = append(segments, format.Segment{Stem: stem, Base: name.Number, Next: math.MaxInt64, Size: size})
			}
		}
	}
	slices.SortFunc(segments, func(a, b format.Segment) int { return strings.Compare(a.Stem, b.Stem) })
	for i := len(segments) - 2; i >= 0; i-- {
		if segments[i].Next = segments[i+1].Base; segments[i].Next == segments[i].Base {
			segments[i].Next = segments[i+1].Next
		}
	}
	return segments
}

// checkObject returns an error that wraps store.ErrNotFound if an object does not exist. It asks
// the store for one that is not listed.
func (l listing) checkObject(ctx context.Context, name string) error {
	if l.has(name) {
		return nil
	}
	body, err := l.store.Get(ctx, l.prefix+name, 0, -1)
	if err != nil {
		return fmt.Errorf("get %s%s: %w", l.prefix, name, err)
	}
	_ = body.Close() // the object exists, and its content is not needed
	return nil
}

// checkSegment returns an error that satisfies format.IsDamage if an object of a segment is
// missing, or its records have the wrong size.
func (l listing) checkSegment(ctx context.Context, s format.Segment) error {
	name := s.Stem + format.LogSuffix
	if size, listed := l.sizes[l.prefix+name]; listed && size != s.Size {
		return fmt.Errorf("%s%s: %w: it has %d bytes, want %d", l.prefix, name, format.ErrCorrupt, size, s.Size)
	}
	if err := l.checkObject(ctx, name); err != nil {
		return err
	}
	return l.checkObject(ctx, s.Stem+format.IndexSuffix)
}
