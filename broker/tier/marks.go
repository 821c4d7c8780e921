package tier

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"odradek/broker/tier/format"
)

// A damage mark (format.MarkSuffix) passes what any replica has found to the current and all later
// leaders. Each sweep verifies the marked objects, and deletes the marks that are no longer needed.

// markCorrupt marks an object if err shows corruption, and reports whether it did. A missing object
// needs no mark, because a listing shows that. If the request fails, the node keeps the mark and
// repeats the request (unstored.go).
func (n *Node) markCorrupt(ctx context.Context, p format.Partition, object string, err error) (marked bool) {
	if !errors.Is(err, format.ErrCorrupt) {
		return false
	}
	if err = n.saveMark(ctx, p, object); err != nil && ctx.Err() == nil {
		n.cfg.Logger.Warn("marking a corrupt object failed", "key", p.Prefix()+object, "error", err)
	}
	return err == nil
}

// mark is markCorrupt for a follower's attempts, which marks an object once per sweep interval.
func (c *Confirmer) mark(object string, err error) {
	if c.leader != nil || object == c.marked && time.Since(c.markedAt) < c.node.cfg.SweepInterval {
		return
	}
	if c.node.markCorrupt(c.ctx, c.partition, object, err) {
		c.marked, c.markedAt = object, time.Now()
	}
}

// isMarked reports whether a segment has a mark, in the store or on this node.
func (l listing) isMarked(s format.Segment) bool {
	return len(l.marks) > 0 && l.marks[s.Stem+format.LogSuffix] != nil ||
		len(l.unstored) > 0 && slices.Contains(l.unstored, s.Stem+format.LogSuffix)
}

// checkDocuments returns an error that satisfies format.IsDamage if a document of m is missing. With
// download, it also finds corruption. So it does if any manifest is marked, because a page outlasts the
// manifests that refer to it.
func (l listing) checkDocuments(ctx context.Context, p format.Partition, m *format.Manifest, download bool) error {
	for _, object := range slices.AppendSeq(slices.Clone(l.unstored), maps.Keys(l.marks)) {
		download = download || strings.HasSuffix(object, format.ManifestSuffix)
	}
	if download && m.Name != "" {
		return m.VerifyDocuments(ctx, l.store, p, 0, m.End)
	}
	for _, name := range m.Documents() {
		if err := l.checkObject(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// updateMarks follows findMissing. It stores the marks that the known damage lacks, and returns the
// names of the listed ones that are not needed.
func (l *Leader) updateMarks(stored listing) (obsolete []string, err error) {
	l.mu.Lock()
	damaged, manifest := slices.Clone(l.damage.segments), l.damage.manifest
	l.mu.Unlock()
	needed := map[string]bool{}
	for _, d := range damaged {
		object := d.segment.Stem + format.LogSuffix
		if needed[object] = true; !d.swept && stored.marks[object] == nil && err == nil {
			if err = l.node.saveMark(l.ctx, l.partition, object); err != nil {
				err = fmt.Errorf("mark a damaged segment: %w", err)
			}
		}
	}
	for _, object := range slices.Sorted(maps.Keys(stored.marks)) {
		marks := stored.marks[object]
		switch name, _ := format.ParseName(object); {
		case name.LeaderEpoch > l.epoch: // a successor's
		case needed[object] || manifest != nil && name.Suffix == format.ManifestSuffix:
			obsolete = append(obsolete, marks[1:]...)
		default:
			obsolete = append(obsolete, marks...)
		}
	}
	return obsolete, err
}
