package backup

import (
	"context"
	"slices"

	"odradek/broker/tier/store"
)

// Ends holds an offset for each partition of some topics.
type Ends map[TopicID][]int64

// UploadedEnds returns the offsets up to which the store had the records of the tiered topics. It
// omits the deleted and the excluded ones.
func (b *Backup) UploadedEnds() Ends {
	ends := Ends{}
	for _, t := range b.Topics {
		if t.Tiered() && !t.Deleted() && !t.Excluded {
			for _, p := range t.Partitions {
				ends[t.ID] = append(ends[t.ID], max(p.Start, p.End))
			}
		}
	}
	return ends
}

// WrittenEnds returns the offsets below which the groups of b had written all their output. Without
// HasWritten, only a manual backup is known to have been followed by its uploads.
//
// The ends of a deleted topic are unknown if a newer one has its name. An undo appends that topic's
// records to the deleted one, at offsets that b can't know.
func (b *Backup) WrittenEnds() Ends {
	ends, live := Ends{}, map[string]bool{}
	for _, t := range b.Topics { // the deleted ones come last
		if !t.Deleted() {
			live[t.Name] = true
		}
		for _, p := range t.Partitions {
			if !b.HasWritten && !b.Name.Manual() || t.Deleted() && live[t.Name] {
				p.Written = unknownEnd
			}
			ends[t.ID] = append(ends[t.ID], p.Written)
		}
	}
	return ends
}

// Covers reports whether e reaches the written ends in each of its own topics. A partition that e
// lacks has no records.
func (e Ends) Covers(written Ends) bool {
	for id, ends := range e {
		for i, want := range written[id] {
			if want > 0 && (i >= len(ends) || ends[i] < want) {
				return false
			}
		}
	}
	return e.mayCover(written)
}

// mayCover reports whether the written ends are known for all topics of e.
func (e Ends) mayCover(written Ends) bool {
	for id := range e {
		if slices.Contains(written[id], unknownEnd) {
			return false
		}
	}
	return true
}

// offsetSources finds the backups from which a restore may have to take the group offsets. Uploads can
// lag by more than the time for which backups are kept, so these must not expire.
type offsetSources struct {
	// written caches the WrittenEnds of the backups that have been read. A corrupt one has nil.
	written map[Name]Ends
	// covered is the newest backup whose output is uploaded, and earlier is its predecessor in that role.
	// The metadata does not show if an upload ends within a transaction. A restore then needs earlier.
	covered, earlier Name
}

// find returns the backups to keep: covered, earlier, and the oldest one that still waits for uploads,
// which is the next to be covered. Some of the names may be empty.
func (o *offsetSources) find(ctx context.Context, s store.Store, p pruning) ([]Name, error) {
	if p.newest.Summary().Groups == 0 {
		return nil, nil
	}
	cached := o.written
	o.written = map[Name]Ends{}
	var waiting Name
	for _, name := range p.names {
		written, known := cached[name]
		if name == p.newest.Name {
			written = p.newest.WrittenEnds()
		} else if !known {
			b, _, err := p.series.FirstIntact(ctx, s, []Name{name})
			if err != nil {
				return nil, err
			}
			if b != nil {
				written = b.WrittenEnds()
			}
		}
		o.written[name] = written
		if written == nil || !p.uploaded.mayCover(written) {
			continue
		}
		if p.uploaded.Covers(written) {
			if name != o.covered {
				o.covered, o.earlier = name, o.covered
			}
			break
		}
		waiting = name
	}
	return []Name{o.covered, o.earlier, waiting}, nil
}
