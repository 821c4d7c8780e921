package tier

import (
	"context"

	"odradek/broker/metadata"
	"odradek/internal/tier/format"
)

// Inspection is what a replica needs to know before it discards a range of its records.
type Inspection struct {
	// IntactEnd is the offset up to which the store has those of the records that are tiered.
	IntactEnd int64
	// Lost is set if the segment at IntactEnd is missing or corrupt.
	Lost bool
	// Producers is the producer snapshot at the tier's end.
	Producers []byte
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
	found.Producers = m.Producers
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
			return found, d.err
		}
		found.IntactEnd = s.Next
	}
	return found, nil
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
