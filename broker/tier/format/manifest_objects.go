package format

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"odradek/broker/env/buggify"
	"odradek/broker/metadata"
	"odradek/broker/tier/store"
)

const (
	// pageSegments is the number of segments in a new page. A commit rewrites fewer than that many,
	// and one reference per page.
	pageSegments = 128
	// mergedPages pages of similar length are merged into one, so that the references stay few. That
	// happens at most mergeLevels times to a segment, which limits the size of a page.
	mergedPages = 8
	mergeLevels = 2
)

// manifestDocument is the content of a .manifest object.
type manifestDocument struct {
	*Manifest
	// Owner is the partition, and exposes a manifest that was copied from another. It is empty in
	// release 0.3.0.
	Owner string      `json:"owner,omitempty"`
	Pages []pageRange `json:"pages,omitempty"`
	// Tail has the segments after those in pages.
	Tail []Segment `json:"segments"`
}

// owner identifies a partition in any cluster's directory.
func (p Partition) owner() string { return fmt.Sprintf("%s/%d", metadata.FormatID(p.TopicID), p.Index) }

// Save stores m under a new name, after the pages that it needs.
func (m *Manifest) Save(ctx context.Context, s store.Store, p Partition) error {
	tail := m.tail()
	if err := m.validate(len(m.Segments) - len(tail)); err != nil {
		return err
	}
	size := pageSegments
	if buggify.Fires(buggify.SmallPages) {
		size = 3
	}
	if err := m.mergePages(ctx, s, p); err != nil {
		return err
	}
	for ; len(tail) >= size; tail = tail[size:] {
		page, err := m.savePage(ctx, s, p, tail[:size])
		if err != nil {
			return err
		}
		m.pages = append(m.pages, page)
	}
	m.Name, m.CreatedMs = NewStem(m.Version, m.LeaderEpoch)+ManifestSuffix, time.Now().UnixMilli()
	return saveDocument(ctx, s, p.Prefix()+m.Name, "manifest", manifestDocument{m, p.owner(), m.pages, tail})
}

func (m *Manifest) savePage(ctx context.Context, s store.Store, p Partition, segments []Segment) (pageRange, error) {
	page := pageRange{Name: NewStem(segments[0].Base, m.LeaderEpoch) + PageSuffix, To: len(segments), bytes: sizeOf(segments)}
	return page, saveDocument(ctx, s, p.Prefix()+page.Name, "page", segments)
}

// mergePages merges the first run of mergedPages pages that have the same level, if there is one.
func (m *Manifest) mergePages(ctx context.Context, s store.Store, p Partition) error {
	first, from, to := 0, 0, 0 // the run's first page, and its segments
	for i, page := range m.pages {
		if page.level() != m.pages[first].level() {
			first, from = i, to
		}
		if to += page.length(); i+1-first < mergedPages || page.level() >= mergeLevels {
			continue
		}
		merged, err := m.savePage(ctx, s, p, m.Segments[from:to])
		if err == nil {
			m.pages = slices.Replace(m.pages, first, i+1, merged)
		}
		return err
	}
	return nil
}

// level returns the number of merges that a page of this length takes.
func (p pageRange) level() (level int) {
	for length := pageSegments; length < p.length(); length *= mergedPages {
		level++
	}
	return level
}

// Load downloads and verifies a manifest with its pages.
func Load(ctx context.Context, s store.Store, p Partition, name string) (*Manifest, error) {
	doc := manifestDocument{Manifest: &Manifest{Name: name}}
	if err := loadDocument(ctx, s, p.Prefix()+name, "manifest", &doc); err != nil {
		return nil, err
	}
	if doc.Owner != "" && doc.Owner != p.owner() {
		return nil, fmt.Errorf("%s: %w: it belongs to partition %s of topic %q", p.Prefix()+name, ErrCorrupt, doc.Owner, doc.Topic)
	}
	m := doc.Manifest
	for i, page := range doc.Pages {
		var segments []Segment
		if hasSuffix(page.Name, PageSuffix) {
			if err := loadDocument(ctx, s, p.Prefix()+page.Name, "page", &segments); err != nil {
				return nil, err
			}
		}
		if page.From < 0 || page.From >= page.To || page.To > len(segments) {
			return nil, fmt.Errorf("%s: %w: page %q has no segments %d to %d", p.Prefix()+name, ErrCorrupt, page.Name, page.From, page.To)
		}
		m.Segments = append(m.Segments, segments[page.From:page.To]...)
		doc.Pages[i].bytes = sizeOf(segments[page.From:page.To])
	}
	m.Segments, m.pages = append(m.Segments, doc.Tail...), doc.Pages
	if err := m.validate(0); err != nil {
		return nil, fmt.Errorf("%s: %w", p.Prefix()+name, err)
	}
	return m, nil
}

// validate checks that the segments cover the offsets from Start to End exactly once. The
// first valid segments are known to be in order.
func (m *Manifest) validate(valid int) error {
	next := m.Start
	if valid > 0 {
		next = m.Segments[valid-1].Next
	}
	for i, s := range m.Segments[valid:] {
		if s.Base > next || valid+i > 0 && s.Base < next || s.Next <= next || s.Size < 0 || !hasSuffix(s.Stem+LogSuffix, LogSuffix) {
			return fmt.Errorf("%w: segment %q, with offsets %d to %d, does not continue the manifest at offset %d", ErrCorrupt, s.Stem, s.Base, s.Next, next)
		}
		next = s.Next
	}
	if m.Start < 0 || next != max(m.Start, m.End) {
		return fmt.Errorf("%w: the manifest has offsets %d to %d, but its segments end at %d", ErrCorrupt, m.Start, m.End, next)
	}
	return nil
}

// Newest returns a partition's latest manifest whose objects all exist, or an error that wraps
// store.ErrNotFound if there is none. It does not know whether that manifest was committed. One
// that was not still contains only records that were committed when it was written. Those that are
// marked as abandoned don't count.
func Newest(ctx context.Context, s store.Store, p Partition) (*Manifest, error) {
	sizes, err := store.Sizes(ctx, s, p.Prefix())
	if err == nil {
		_, err = OmitAbandoned(ctx, s, p, sizes)
	}
	if err != nil {
		return nil, err
	}
	missing := fmt.Errorf("%s has no manifest: %w", p.Prefix(), store.ErrNotFound)
	for i, name := range ManifestsAmong(sizes, p) {
		m, err := Load(ctx, s, p, name)
		if err == nil {
			err = m.checkListed(sizes, p)
		}
		if !errors.Is(err, store.ErrNotFound) {
			return m, err
		}
		if i == 0 {
			missing = err
		}
	}
	return nil, missing
}

// ManifestsAmong returns the names of the manifests in a listing, the latest first. The leader epoch
// takes precedence over the version, because a deposed leader's manifest is never committed.
func ManifestsAmong(sizes map[string]int64, p Partition) (names []string) {
	for _, key := range slices.Sorted(maps.Keys(sizes)) {
		if name := strings.TrimPrefix(key, p.Prefix()); hasSuffix(name, ManifestSuffix) {
			names = append(names, name)
		}
	}
	slices.SortStableFunc(names, func(a, b string) int {
		x, _ := ParseName(a)
		y, _ := ParseName(b)
		return cmp.Or(cmp.Compare(y.LeaderEpoch, x.LeaderEpoch), cmp.Compare(y.Number, x.Number))
	})
	return names
}

func (m *Manifest) checkListed(sizes map[string]int64, p Partition) error {
	for _, name := range m.Objects() {
		if _, ok := sizes[p.Prefix()+name]; !ok {
			return fmt.Errorf("%s%s refers to %s: %w", p.Prefix(), m.Name, name, store.ErrNotFound)
		}
	}
	return nil
}

func saveDocument(ctx context.Context, s store.Store, key, kind string, value any) error {
	content, err := EncodeDocument(kind, value)
	if err != nil {
		return err
	}
	return store.PutBytes(ctx, s, key, content)
}

func loadDocument(ctx context.Context, s store.Store, key, kind string, value any) error {
	content, err := store.GetBytes(ctx, s, key, DocumentBytesMax)
	if err != nil {
		return err
	}
	if err := DecodeDocument(kind, content, value); err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	return nil
}
