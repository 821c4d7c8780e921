package replica

import (
	"slices"
	"time"

	"odradek/broker/record"
)

const (
	// refetchesMax is the number of fetches of the same offset after which the records are
	// verified.
	refetchesMax = 3
	// refetchCheckInterval is the shortest time between two such verifications of a partition.
	refetchCheckInterval = time.Second
	// refetchCheckBytes limits how much one verification reads.
	refetchCheckBytes = 16 << 20
)

// refetchDetector detects readers that are stuck at an offset. Records are sent with sendfile, so
// the broker never sees their bytes, but a follower or consumer that receives a corrupt batch
// requests it again. A false alarm, as when several consumers read the same records, costs one
// verification of cached bytes.
type refetchDetector struct {
	// readers has an entry for each follower, and one that all consumers share.
	readers   []refetches
	nextCheck time.Time
}

// refetches tracks the most frequent offsets among a reader's recent fetches, with the Misra-Gries
// algorithm. It keeps a stuck consumer from being hidden by the fetches of others, or by its own
// prefetches after each restart.
type refetches struct {
	replicaID int32
	frequent  [4]offsetCount
}

type offsetCount struct {
	offset int64
	count  int
}

// add counts a fetch, and reports whether its offset has reached refetchesMax.
func (r *refetches) add(offset int64) bool {
	i := slices.IndexFunc(r.frequent[:], func(c offsetCount) bool { return c.offset == offset })
	if i < 0 {
		i = slices.IndexFunc(r.frequent[:], func(c offsetCount) bool { return c.count == 0 })
	}
	if i < 0 {
		for j := range r.frequent {
			r.frequent[j].count--
		}
		return false
	}
	r.frequent[i] = offsetCount{offset, (r.frequent[i].count + 1) % refetchesMax}
	return r.frequent[i].count == 0
}

// observe counts a fetch that returns records, and reports whether they should be verified.
func (d *refetchDetector) observe(replicaID int32, offset int64, now func() time.Time) bool {
	if !d.reader(max(replicaID, -1)).add(offset) {
		return false
	}
	t := now()
	if t.Before(d.nextCheck) {
		return false
	}
	d.nextCheck = t.Add(refetchCheckInterval)
	return true
}

func (d *refetchDetector) reader(replicaID int32) *refetches {
	for i := range d.readers {
		if d.readers[i].replicaID == replicaID {
			return &d.readers[i]
		}
	}
	d.readers = append(d.readers, refetches{replicaID: replicaID})
	return &d.readers[len(d.readers)-1]
}

// watchRefetches schedules a verification of the fetched records if the reader seems to be stuck on
// them. rp.mu is held.
func (rp *repairer) watchRefetches(req *FetchRequest) {
	// A reader with a backlog in many partitions repeats the offsets of all those that did not fit
	// in its last response. It has not received their records, so it can't be stuck on them.
	responseFull := req.MaxBytes < record.HeaderSize && !req.AtLeastOne
	if !req.Again && !responseFull && rp.refetches.observe(req.ReplicaID, req.Offset, time.Now) {
		rp.scheduleVerify(req.Offset, req.MaxBytes)
	}
}

// VerifyRead schedules a background verification of up to maxBytes of records from offset, and
// their repair if they are damaged. It is for readers within the node.
func (p *Partition) VerifyRead(offset int64, maxBytes int) {
	p.update(func() { p.repairer.scheduleVerify(offset, maxBytes) })
}

// scheduleVerify schedules the verification of a read. rp.mu is held.
func (rp *repairer) scheduleVerify(offset int64, maxBytes int) {
	rp.toVerify = &readRange{offset, min(maxBytes, refetchCheckBytes)}
	rp.schedule()
}

// readRange is the range of a fetch: up to maxBytes from offset.
type readRange struct {
	offset   int64
	maxBytes int
}
