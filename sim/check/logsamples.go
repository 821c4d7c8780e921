package check

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// logSampler compares the logs on the brokers' disks with each other, and with the acknowledgements
// that clients received. It takes samples during the run. A check at the end would be too late:
// followers have repaired their logs by then, although one of them could have been elected while
// its log was wrong.
type logSampler struct {
	next            clock.Time // earliest time of the next sample
	batches         map[batchKey]original
	samples         []logSample
	mayHaveLostData []int // nodes on which a fault may have destroyed or corrupted records
}

// sampleInterval is the minimum time between two samples, because each one reads every log.
const sampleInterval = 500 * time.Millisecond

// batchKey identifies a batch: an epoch has one leader, which uses each offset once.
type batchKey struct {
	history.Partition
	epoch int32
	base  int64
}

// original describes a batch as it was first seen on any node.
type original struct {
	node string
	sum  uint32 // its CRC, which was valid
	last int64
}

// A logSample is the log end offset of an ISR member at one time.
type logSample struct {
	at         clock.Time
	nodeReport nodeReport // the latest report of the ISR at that time
	node       string
	end        int64
}

// castagnoli is the polynomial of a batch's CRC.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Look reads the brokers' logs and compares them. It does nothing if the last sample is less than
// sampleInterval old.
func (c *Cluster) Look(now clock.Time) error {
	if now < c.copies.next {
		return nil
	}
	c.copies.next = now.Add(sampleInterval)
	if _, err := c.readQuorum(now); err != nil {
		return err
	}
	for _, p := range c.View.order {
		if c.Plan.Compacts(p.Topic) {
			continue // each replica compacts independently
		}
		if c.hasDecayed(p.String()) {
			continue // see CopiedDamage and checkRepaired
		}
		newest := c.View.partitions[p]
		for i, n := range c.Brokers {
			if c.Faults.Foreign(n) {
				continue
			}
			log, err := ReadLog(n.Disk(), c.Plan.AllLogDirs(guest.DataDir), p.String())
			if err != nil {
				return fmt.Errorf("%s: %w", n.Name(), err)
			}
			end, detail := c.copies.compareLog(p, n.Name(), log)
			if detail != "" && !c.mayReuseEpochs(p.Topic) {
				c.violate(now, "logs-fork", detail)
			}
			if end < 0 && !c.Plan.Trims(p.Topic) && len(c.Plan.AllLogDirs(guest.DataDir)) == 1 {
				end = 0 // the log was not trimmed, and cannot be in another directory
				if segments := c.localSegments(n, p); c.Plan.Tiers(p.Topic) && len(segments) > 0 {
					end = baseOffset(segments[len(segments)-1])
				}
			}
			if end >= 0 && !c.View.rollingBack && slices.Contains(newest.line.ISR, int32(i+1)) && !slices.Contains(c.copies.mayHaveLostData, i+1) {
				c.copies.samples = append(c.copies.samples, logSample{now, newest, n.Name(), end})
			}
		}
	}
	return nil
}

// mayReuseEpochs reports whether the faults may erase a leader epoch of a topic from the metadata
// and from all logs, so that it can be used a second time.
func (c *Cluster) mayReuseEpochs(topic string) bool {
	_, rollback := c.Plan.MetadataRollback()
	return rollback && c.Plan.Promises().MayForget(topic)
}

// compareLog reads a log up to its first invalid batch, since a crash may have torn the tail. It
// returns the end offset, or -1 if there is no batch. detail describes a batch that differs from
// another node's batch with the same leader epoch and offset: within an epoch, a follower's log
// must be a prefix of its leader's.
func (c *logSampler) compareLog(p history.Partition, node string, log []byte) (end int64, detail string) {
	end = -1
	for base, batch := range batches(log) {
		sum := binary.BigEndian.Uint32(batch[crcAt:])
		if crc32.Checksum(batch[attributesAt:], castagnoli) != sum {
			break
		}
		last := lastOffset(base, batch)
		end = last + 1
		key := batchKey{p, int32(binary.BigEndian.Uint32(batch[epochAt:])), base}
		first, known := c.batches[key]
		switch {
		case !known:
			c.batches[key] = original{node, sum, last}
		case (first.sum != sum || first.last != last) && detail == "":
			detail = fmt.Sprintf("%s: in leader epoch %d, the batch of %s at offsets %d to %d differs from that of %s, which ends at %d",
				p, key.epoch, node, base, last, first.node, first.last)
		}
	}
	return end, detail
}

// Doubt excludes nodes from the ISR check, because a fault may have destroyed some of their
// records.
func (c *Cluster) Doubt(nodes []int) {
	c.copies.mayHaveLostData = append(c.copies.mayHaveLostData, nodes...)
}

// settledAfter is how long an ISR must stay unchanged after a log was sampled for the sample to be
// checked. The margin is needed because a leader acts on a shrunken ISR before any broker reports
// the change.
const settledAfter = time.Second

// Acknowledged reports ISR members that lacked a record after it had been acknowledged with
// acks=all. Such a member could have been elected.
func (c *Cluster) Acknowledged(table *history.Table, promises history.Promises) {
	acked := map[history.Partition][]*history.SendOp{}
	for i := range table.Sends {
		s := &table.Sends[i]
		if at, ok := s.Place(); ok && s.Acknowledged() && s.Acks == history.AcksAll && s.Offset >= 0 && !promises.MayForget(at.Topic) {
			acked[at] = append(acked[at], s)
		}
	}
	reported := map[history.Partition]bool{}
	for _, l := range c.copies.samples {
		p := history.Partition{Topic: l.nodeReport.line.Topic, Index: l.nodeReport.line.Partition}
		next, changed := c.View.byEpoch[epochKey{p, l.nodeReport.line.PartitionEpoch + 1}]
		if reported[p] || changed && next.at < l.at.Add(settledAfter) {
			continue
		}
		for _, s := range acked[p] {
			if s.Done <= int64(l.at) && s.Offset >= l.end {
				reported[p] = true
				c.violate(l.at, "isr-lacks-acknowledged", fmt.Sprintf(
					"%s: the log of %s ends at offset %d, although it is in the ISR %v and offset %d was acknowledged with acks=all at %v",
					p, l.node, l.end, l.nodeReport.line.ISR, s.Offset, time.Duration(s.Done)))
				break
			}
		}
	}
}
