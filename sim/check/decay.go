package check

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"odradek/chaos/oracle"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// A StoredBatch is one replica's copy of a batch.
type StoredBatch struct {
	Partition history.Partition
	Node      int // node number
	File      string
	Position  int64
	Content   []byte
}

// OldBatches returns the batches that a Decay fault may corrupt, indexed by partition, batch (in
// offset order) and replica. A batch qualifies if every replica has it intact in a segment before
// the recovery point. Partitions with one replica are left out. So are partitions whose logs may be
// trimmed, because the broker might delete the corrupt batch instead of repairing it. A replica whose
// node stays down does not count.
//
// If compaction has removed the intact copies of a corrupt batch, their neighbors are the only proof
// that it is obsolete. That partition is left out until the batch is repaired.
func (c *Cluster) OldBatches() (all [][][]StoredBatch) {
	for _, p := range c.View.order {
		replicas := c.View.replicasExcept(p, c.Plan.Left())
		if len(replicas) < 2 || c.Plan.Trims(p.Topic) || c.Plan.TrimsLocally(p.Topic) {
			continue
		}
		var order []string
		copies := map[string][]StoredBatch{} // by content
		var corrupt []int64
		intact := map[int64]bool{}
		for _, number := range replicas {
			c.eachOldBatch(int(number), p, func(base int64, at StoredBatch) {
				if !hasValidCRC(at.Content) {
					corrupt = append(corrupt, base)
					return
				}
				intact[base] = true
				content := string(at.Content)
				if number == replicas[0] {
					order = append(order, content)
				}
				copies[content] = append(copies[content], at)
			})
		}
		if c.Plan.Compacts(p.Topic) && slices.ContainsFunc(corrupt, func(base int64) bool { return !intact[base] }) {
			continue
		}
		var common [][]StoredBatch
		for _, content := range order {
			if len(copies[content]) == len(replicas) {
				common = append(common, copies[content])
			}
		}
		if len(common) > 0 {
			all = append(all, common)
		}
	}
	return all
}

// eachOldBatch visits a replica's batches in the segments before its recovery point. Recovery would
// truncate the log at damage after that point.
func (c *Cluster) eachOldBatch(number int, p history.Partition, visit func(base int64, at StoredBatch)) {
	n := c.Brokers[number-1]
	if c.Faults.Foreign(n) {
		return
	}
	for _, dir := range c.Plan.AllLogDirs(guest.DataDir) {
		dir += "/" + p.String()
		points, _ := readFiles(n.Disk(), dir, "recovery-point-checkpoint") // a log that is not in this directory has no batches
		segments, _ := readSegments(n.Disk(), dir)
		var version, offset, pointSegment int64
		if len(points) == 0 {
			continue
		}
		if _, err := fmt.Sscan(string(points[0].content), &version, &offset, &pointSegment); err != nil {
			continue
		}
		for _, s := range segments {
			if base, err := strconv.ParseInt(strings.TrimSuffix(s.name, ".log"), 10, 64); err != nil || base >= pointSegment {
				break
			}
			at := StoredBatch{Partition: p, Node: number, File: dir + "/" + s.name}
			for base, batch := range batches(s.content) {
				at.Content = batch
				visit(base, at)
				at.Position += int64(len(batch))
			}
		}
		return
	}
}

func hasValidCRC(batch []byte) bool {
	return crc32.Checksum(batch[attributesAt:], castagnoli) == binary.BigEndian.Uint32(batch[crcAt:])
}

// Decayed records that a fault has corrupted a stored batch; damaged has the new content. The
// replicas of its partition are no longer compared during the run, and must be intact at the end.
func (c *Cluster) Decayed(damaged StoredBatch) { c.decayed = append(c.decayed, damaged) }

// hasDecayed reports whether a fault has damaged a replica of the partition with that name.
func (c *Cluster) hasDecayed(name string) bool {
	return slices.ContainsFunc(c.decayed, func(b StoredBatch) bool { return b.Partition.String() == name })
}

// eachDecayedLog visits the logs of all replicas of the partitions that a fault has damaged.
func (c *Cluster) eachDecayedLog(visit func(p history.Partition, number int, log []byte)) error {
	for _, p := range c.View.order {
		if !c.hasDecayed(p.String()) {
			continue
		}
		for _, number := range c.View.partitions[p].line.Replicas {
			n := c.Brokers[number-1]
			if c.Faults.Foreign(n) {
				continue
			}
			log, err := ReadLog(n.Disk(), c.Plan.AllLogDirs(guest.DataDir), p.String())
			if err != nil {
				return fmt.Errorf("%s: %w", n.Name(), err)
			}
			visit(p, int(number), log)
		}
	}
	return nil
}

// CopiedDamage reports replicas that have copied a batch that a fault corrupted on another node.
// The broker's next scrub pass would repair the copy and hide the bug, so call CopiedDamage at
// shorter intervals than the scrub interval.
func (c *Cluster) CopiedDamage(now clock.Time) error {
	return c.eachDecayedLog(func(p history.Partition, number int, log []byte) {
		for base, batch := range batches(log) {
			var nodes []int
			for _, damaged := range c.decayed {
				if damaged.Partition == p && bytes.Equal(damaged.Content, batch) {
					nodes = append(nodes, damaged.Node)
				}
			}
			if len(nodes) > 0 && !slices.Contains(nodes, number) {
				c.violate(now, "damage-copied", fmt.Sprintf("%s: %s has the damaged batch at offset %d of node %d", p, c.Brokers[number-1].Name(), base, nodes[0]))
			}
		}
	})
}

// scanDamage finds replicas that are still corrupt.
func (s *storageScan) scanDamage() error {
	return s.eachDecayedLog(func(p history.Partition, number int, log []byte) {
		intact, next := 0, int64(0)
		for base, batch := range batches(log) {
			if !hasValidCRC(batch) || slices.ContainsFunc(s.decayed, func(b StoredBatch) bool { return b.Partition == p && bytes.Equal(b.Content, batch) }) {
				break
			}
			intact, next = intact+len(batch), lastOffset(base, batch)+1
		}
		if intact < len(log) {
			node := s.Brokers[number-1].Name()
			s.add(oracle.Item{Check: "damage-not-repaired", Partition: p, Subject: node, Progress: next}, "%s: the log of %s is still damaged at offset %d", p, node, next)
		}
	})
}
