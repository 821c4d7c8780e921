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

// copies compares the logs on the brokers' disks with each other, and with what clients were told, during the run. At
// its end, followers have repaired their logs; but a node may have been elected earlier, with the log that it had then.
type copies struct {
	next     clock.Time // not looked at again before
	batches  map[batchKey]original
	looks    []look
	doubtful []int // nodes that a fault has made lack what they had, or doubt it
}

// looksApart is how much time there is between two looks at the least: each reads every log.
const looksApart = 500 * time.Millisecond

// batchKey identifies a batch: an epoch has one leader, which uses each offset once.
type batchKey struct {
	history.Partition
	epoch int32
	base  int64
}

// original describes a batch as the first node had it.
type original struct {
	node string
	sum  uint32 // its CRC, which was right
	last int64
}

// A look is where the log of a member of an ISR ended at a time.
type look struct {
	at      clock.Time
	account account // of the ISR, the newest at that time
	node    string
	end     int64
}

// castagnoli is the polynomial of a batch's CRC.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Look reads the brokers' logs and compares them. It does nothing if the last look was less than looksApart ago.
func (c *Cluster) Look(now clock.Time) error {
	if now < c.copies.next {
		return nil
	}
	c.copies.next = now.Add(looksApart)
	if _, err := c.readQuorum(now); err != nil {
		return err
	}
	for _, p := range c.View.order {
		if c.Plan.Compacts(p.Topic) {
			continue // each replica cleans for itself
		}
		if c.hasDecayed(p.String()) {
			continue // see CopiedDamage and unrepaired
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
			end, words := c.copies.take(p, n.Name(), log)
			if words != "" && !c.mayReuseEpochs(p.Topic) {
				c.violate(now, "logs-fork", words)
			}
			if end < 0 && !c.Plan.Trims(p.Topic) && len(c.Plan.AllLogDirs(guest.DataDir)) == 1 {
				end = 0 // nothing was taken from it, and it is nowhere else
			}
			if end >= 0 && !c.View.rollingBack && slices.Contains(newest.line.ISR, int32(i+1)) && !slices.Contains(c.copies.doubtful, i+1) {
				c.copies.looks = append(c.copies.looks, look{now, newest, n.Name(), end})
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

// take reads a log up to its first batch that isn't whole, since a crash may have torn the end. It returns the offset
// after that, or -1 if there is no batch. words describes a batch that differs from the one that another node had at the
// same leader epoch and offset: within an epoch, a follower's log is a part of its leader's.
func (c *copies) take(p history.Partition, node string, log []byte) (end int64, words string) {
	end = -1
	for base, batch := range batches(log) {
		sum := binary.BigEndian.Uint32(batch[sumAt:])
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
		case (first.sum != sum || first.last != last) && words == "":
			words = fmt.Sprintf("%s: in leader epoch %d %s has other records from offset %d to %d than %s had, whose went to %d",
				p, key.epoch, node, base, last, first.node, first.last)
		}
	}
	return end, words
}

// Doubt excludes nodes from the ISR check because a fault may have taken records from them.
func (c *Cluster) Doubt(nodes []int) { c.copies.doubtful = append(c.copies.doubtful, nodes...) }

// settledAfter is how long after a look an ISR must not have changed: a leader learns that the ISR is smaller before any
// broker reports it.
const settledAfter = time.Second

// Acknowledged reports members of an ISR that lacked a record when a client had been told that all of the ISR have it.
// Such a member could have been elected.
func (c *Cluster) Acknowledged(table *history.Table, promises history.Promises) {
	acked := map[history.Partition][]*history.SendOp{}
	for i := range table.Sends {
		s := &table.Sends[i]
		if at, ok := s.Place(); ok && s.Acknowledged() && s.Acks == history.AcksAll && s.Offset >= 0 && !promises.MayForget(at.Topic) {
			acked[at] = append(acked[at], s)
		}
	}
	told := map[history.Partition]bool{}
	for _, l := range c.copies.looks {
		p := history.Partition{Topic: l.account.line.Topic, Index: l.account.line.Partition}
		next, changed := c.View.told[epochKey{p, l.account.line.PartitionEpoch + 1}]
		if told[p] || changed && next.at < l.at.Add(settledAfter) {
			continue
		}
		for _, s := range acked[p] {
			if s.Done <= int64(l.at) && s.Offset >= l.end {
				told[p] = true
				c.violate(l.at, "isr-lacks-acknowledged", fmt.Sprintf(
					"%s: the log of %s ends at offset %d; it is in the ISR %v, and offset %d had been acknowledged by all of that at %v",
					p, l.node, l.end, l.account.line.ISR, s.Offset, time.Duration(s.Done)))
				break
			}
		}
	}
}
