package tier

import (
	"context"
	"time"

	"odradek/broker/metadata"
	"odradek/broker/tier/format"
)

// Inspection is what a replica needs to know before it discards a range of its records.
type Inspection struct {
	// IntactEnd is the offset up to which the store has those of the records that are tiered.
	IntactEnd int64
	// Lost is set if the segment at IntactEnd is missing or corrupt.
	Lost bool
	// Producers is the producer snapshot at the tier's end.
	Producers []byte
	// Epochs is the leader epoch history of the tiered records.
	Epochs format.Epochs
}

// Inspect reads the tiered records with offsets in [from, to) back from the store, up to the first
// damaged segment that it can't put back from local. IntactEnd is valid even after an error. An error
// that satisfies format.IsDamage is about the manifest. The objects of t may be deleted as soon as t
// is outdated.
func (n *Node) Inspect(ctx context.Context, p format.Partition, t metadata.Tier, from, to int64, local *LocalCopy) (Inspection, error) {
	found := Inspection{IntactEnd: max(from, t.Start)}
	m, err := n.loadManifest(ctx, p, t)
	if err != nil {
		n.markCorrupt(ctx, p, t.Manifest, err)
		return found, err
	}
	found.Producers, found.Epochs = m.Producers, m.Epochs
	first, started := found.IntactEnd, time.Now()
	err = n.inspectSegments(ctx, p, m, to, local, &found)
	if time.Since(started) > confirmAgeMax && found.IntactEnd > first {
		end, listErr := n.listedEnd(ctx, p, m, first, found.IntactEnd)
		if listErr != nil {
			return Inspection{IntactEnd: first}, listErr
		}
		found.IntactEnd, found.Lost = end, found.Lost || end < found.IntactEnd
	}
	return found, err
}

// Recheck is for records in [from, to) that were confirmed one segment after another, so that the first
// may have been lost meanwhile. It returns the offset up to which a listing still shows them.
func (n *Node) Recheck(ctx context.Context, p format.Partition, t metadata.Tier, from, to int64) (end int64, err error) {
	m, err := n.loadManifest(ctx, p, t)
	if format.IsDamage(err) {
		return from, nil
	} else if err != nil {
		return 0, err
	}
	return n.listedEnd(ctx, p, m, from, to)
}

// listedEnd is Recheck for a manifest.
func (n *Node) listedEnd(ctx context.Context, p format.Partition, m *format.Manifest, from, to int64) (end int64, err error) {
	stored, err := n.list(ctx, p)
	if err != nil {
		return 0, err
	}
	for _, s := range m.Segments[m.SegmentAt(from):] {
		if s.Base >= to {
			break
		}
		if err := stored.checkSegment(ctx, s); format.IsDamage(err) {
			return max(from, s.Base), nil
		} else if err != nil {
			return 0, err
		}
	}
	return to, nil
}

// inspectSegments advances found.IntactEnd towards to.
func (n *Node) inspectSegments(ctx context.Context, p format.Partition, m *format.Manifest, to int64, local *LocalCopy, found *Inspection) error {
	for _, s := range m.Segments[m.SegmentAt(found.IntactEnd):] {
		if found.IntactEnd >= to {
			break
		}
		d := n.inspectSegment(ctx, p, s, found.IntactEnd)
		if format.IsDamage(d.err) && n.putBack(ctx, p, m, s, local) {
			d = n.inspectSegment(ctx, p, s, found.IntactEnd)
		}
		if found.Lost = format.IsDamage(d.err); found.Lost {
			n.markCorrupt(ctx, p, s.Stem+format.LogSuffix, d.err)
			break
		} else if d.err != nil {
			return d.err
		}
		found.IntactEnd = s.Next
	}
	return nil
}

// inspectSegment is like verifySegment, but waits for its turn, and downloads a damaged segment twice.
func (n *Node) inspectSegment(ctx context.Context, p format.Partition, s format.Segment, from int64) damage {
	if err := n.confirmers.acquire(ctx); err != nil {
		return damage{segment: s, err: err}
	}
	defer n.confirmers.release()
	d := n.verifySegment(ctx, p, s, from)
	if format.IsDamage(d.err) { // only the download may have been corrupt
		d = n.verifySegment(ctx, p, s, from)
	}
	return d
}
