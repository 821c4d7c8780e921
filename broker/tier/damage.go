package tier

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/broker/tier/format"
)

// Loss is a range of tiered records that can't be read from the store, because an object is missing
// or corrupt.
type Loss struct {
	// Start and End delimit the offsets. End is exclusive.
	Start, End int64
	// Cause describes the first such object.
	Cause error
	// Manifest is set if that is the manifest or a page, so that the records may be intact.
	Manifest bool
}

func (l *Loss) Error() string {
	return fmt.Sprintf("the object store lacks offsets %d to %d: %v", l.Start, l.End-1, l.Cause)
}

func (l *Loss) Unwrap() error { return l.Cause }

// damage is a segment that was found missing or corrupt.
type damage struct {
	segment format.Segment
	err     error
	// chunk is the one whose download failed, or nil for the index.
	chunk *format.Chunk
	// swept is set if a sweep has found the damage. Only a sweep then finds that it is gone.
	swept bool
	// logListed is set once a later sweep has seen the .log object, which may have been put back.
	logListed bool
}

// recheck repeats the download that found the damage.
func (d damage) recheck(ctx context.Context, n *Node, p format.Partition) (err error) {
	if d.chunk == nil {
		_, err = format.LoadIndex(ctx, n.store, p, d.segment)
	} else {
		_, err = format.VerifyChunks(ctx, n.store, p, d.segment, []format.Chunk{*d.chunk})
	}
	return err
}

// damageList is what a leader knows to be wrong with the objects of the committed manifest.
type damageList struct {
	segments []damage // in the order of their offsets
	// manifest is set if the object manifestName or one of its pages is damaged.
	manifest     *Loss
	manifestName string
	// start is the log start offset.
	start int64
	// beyondRepair is set if the leader can't upload any of the segments again, and blocksUploads if
	// it can neither load nor rebuild the manifest.
	beyondRepair, blocksUploads bool
}

func (d *damageList) isEmpty() bool { return len(d.segments) == 0 && d.manifest == nil }

// search returns the position of a segment in the list, and whether it is there.
func (d *damageList) search(s format.Segment) (int, bool) {
	return slices.BinarySearchFunc(d.segments, s, func(each damage, s format.Segment) int {
		return cmp.Or(cmp.Compare(each.segment.Next, s.Next), cmp.Compare(each.segment.Stem, s.Stem))
	})
}

// add adds damage to the list, and reports whether it is new.
func (d *damageList) add(found damage) bool {
	i, known := d.search(found.segment)
	if !known {
		d.segments, d.beyondRepair = slices.Insert(d.segments, i, found), false
	}
	return !known
}

// losses returns the damaged ranges, and merges adjacent segments.
func (d *damageList) losses() (losses []Loss) {
	for _, each := range d.segments {
		if n := len(losses); n > 0 && losses[n-1].End >= each.segment.Base {
			losses[n-1].End = each.segment.Next
		} else {
			losses = append(losses, Loss{Start: max(each.segment.Base, d.start), End: each.segment.Next, Cause: each.err})
		}
	}
	if d.manifest != nil {
		losses = append(losses, *d.manifest)
	}
	return losses
}

// asError returns nil, or an error that wraps the first *Loss and names the other damaged segments' offsets.
func (d *damageList) asError() error {
	losses := d.losses()
	if len(losses) == 0 {
		return nil
	}
	var others []string
	for _, loss := range losses[1:] {
		if !loss.Manifest {
			others = append(others, fmt.Sprintf("%d to %d", loss.Start, loss.End-1))
		}
	}
	if len(others) == 0 {
		return &losses[0]
	}
	return fmt.Errorf("%w; it also lacks offsets %s", &losses[0], strings.Join(others, ", "))
}

// Losses returns the records that the store is known to lack, and that have not been uploaded again.
func (l *Leader) Losses() []Loss {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.damage.losses()
}

// noteDamage handles a download that may have found damage. One lost object is seldom alone, so it
// also requests a sweep.
func (l *Leader) noteDamage(d damage) {
	if !format.IsDamage(d.err) {
		return
	}
	l.mu.Lock()
	added := l.damage.add(d)
	if added {
		l.checksRequested++
	}
	l.mu.Unlock()
	if added {
		l.Wake()
	}
}

// markDamage is like noteDamage, but first marks new corruption. An upload may delay the sweep that
// would otherwise do that.
func (l *Leader) markDamage(ctx context.Context, d damage) {
	if d.err == nil {
		return
	}
	l.mu.Lock()
	_, known := l.damage.search(d.segment)
	l.mu.Unlock()
	if !known {
		l.node.markCorrupt(ctx, l.partition, d.segment.Stem+format.LogSuffix, d.err)
	}
	l.noteDamage(d)
}

// noteManifestDamage handles the error of a request for one of m's documents.
func (l *Leader) noteManifestDamage(m *format.Manifest, err error) {
	if !format.IsDamage(err) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.manifests.committed == m {
		l.damage.manifest, l.damage.manifestName, l.rest = &Loss{m.Start, max(m.Start, m.End), err, true}, m.Name, rest{}
	}
}

// manifestLoss returns the damage of the committed manifest, or nil.
func (l *Leader) manifestLoss() *Loss {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.damage.manifest
}

// forgetDamage removes the damage of objects that the partition no longer needs. m is its committed
// manifest.
func (l *Leader) forgetDamage(st Status, m *format.Manifest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := &l.damage
	segments, manifest := len(d.segments), d.manifest
	if d.blocksUploads || d.manifestName != m.Name {
		d.manifest = nil
	}
	if i := m.SegmentAt(st.Tier.Start); d.start != st.Tier.Start && i < len(m.Segments) {
		delete(l.schedule.scanFailures.byStem, m.Segments[i].Stem) // its damage may be deleted now
	}
	d.start, d.blocksUploads = st.Tier.Start, false
	d.segments = slices.DeleteFunc(d.segments, func(each damage) bool { return each.segment.Next <= d.start || indexOf(m, each.segment) < 0 })
	if len(d.segments) < segments || d.manifest != manifest {
		l.schedule.sweepAt = time.Time{} // their marks are garbage now
	}
}

// indexOf returns the index of a segment in m, or -1.
func indexOf(m *format.Manifest, s format.Segment) int {
	if i := m.SegmentAt(s.Next - 1); i < len(m.Segments) && m.Segments[i].Stem == s.Stem {
		return i
	}
	return -1
}

// findMissing compares a listing with the segments of m from offset start on, and verifies those
// that are marked. It reports whether the listing shows no damage. If it can tell, it completes the
// checks up to the given number.
func (l *Leader) findMissing(stored listing, m *format.Manifest, start, check int64) (intact bool, err error) {
	if err := stored.checkDocuments(l.ctx, l.partition, m, l.isCheckRequested()); format.IsDamage(err) {
		l.noteManifestDamage(m, err)
	} else if err != nil {
		return false, err
	}
	l.mu.Lock()
	before := damageList{segments: slices.Clone(l.damage.segments)}
	l.mu.Unlock()
	var found, marked []damage
	for _, s := range m.Segments[m.SegmentAt(start):] {
		// Known damage needs no further request while the listing shows it.
		if i, known := before.search(s); known && before.segments[i].swept && !(stored.has(s.Stem+format.LogSuffix) && stored.has(s.Stem+format.IndexSuffix)) {
			d := before.segments[i]
			if !d.logListed && stored.has(s.Stem+format.LogSuffix) {
				d.logListed = true
				delete(l.schedule.scanFailures.byStem, s.Stem)
			}
			found = append(found, d)
		} else if err := stored.checkSegment(l.ctx, s); format.IsDamage(err) {
			found = append(found, damage{segment: s, err: err, swept: true})
		} else if err != nil {
			return false, err
		} else if stored.isMarked(s) && (!known || before.segments[i].swept) {
			if d := l.node.inspectSegment(l.ctx, l.partition, s, s.Base); format.IsDamage(d.err) {
				l.node.cfg.Logger.Error("a segment in the object store is damaged", "partition", l.String(), "error", d.err)
				marked = append(marked, d)
			} else if d.err != nil {
				return false, d.err
			}
		}
	}
	if len(found) > len(before.segments) {
		l.node.cfg.Logger.Error("segments are missing from the object store", "partition", l.String(), "segments", len(found), "error", found[0].err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	downloaded := append(marked, l.damage.segments...)
	l.damage.segments, l.damage.beyondRepair, l.checksDone = found, false, check
	for _, d := range downloaded {
		if !d.swept {
			l.damage.add(d)
		}
	}
	return len(found) == 0, nil
}

// recheckDamage repeats the downloads that have found damage. If one succeeds, it verifies the whole
// segment, and forgets the damage unless that finds more.
func (l *Leader) recheckDamage() error {
	l.mu.Lock()
	all := slices.Clone(l.damage.segments)
	l.mu.Unlock()
	for _, d := range all {
		if d.swept {
			continue
		}
		if err := l.node.readers.acquire(l.ctx); err != nil {
			return err
		}
		err := d.recheck(l.ctx, l.node, l.partition)
		l.node.readers.release()
		if format.IsDamage(err) {
			continue
		} else if err != nil {
			return err
		}
		now := l.node.inspectSegment(l.ctx, l.partition, d.segment, d.segment.Base)
		if now.err != nil && !format.IsDamage(now.err) {
			return now.err
		}
		l.mu.Lock()
		if i, known := l.damage.search(d.segment); known && now.err != nil {
			l.damage.segments[i] = now
		} else if known {
			l.damage.segments, l.schedule.sweepAt = slices.Delete(l.damage.segments, i, i+1), time.Time{}
		}
		l.mu.Unlock()
	}
	return nil
}
