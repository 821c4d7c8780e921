package check

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"

	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/disksim"
	"odradek/sim/guest"
)

// deletionTime is how long a node may take to delete data when no fault is active. For retention,
// the check interval is added.
const deletionTime = 6 * time.Second

// compactionTime is how long a node may take to compact a log, on top of the configured delays.
const compactionTime = 6 * time.Second

// deletedSuffix marks the directory of a log that is being deleted.
const deletedSuffix = "-delete"

// checkDeleted reports data that brokers should have deleted long before the end of the run: logs
// of partitions that were reassigned to other nodes, segments that retention or DeleteRecords
// covers, and records that compaction should have removed.
func (c *Cluster) checkDeleted(now clock.Time, table *history.Table) error {
	for i, n := range c.Brokers {
		if c.Faults.Foreign(n) || slices.Contains(c.Plan.Left(), i+1) || slices.Contains(c.Plan.Removed(), i+1) {
			continue
		}
		for _, dir := range c.Plan.AllLogDirs(guest.DataDir) {
			entries, err := n.Disk().List(dir)
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return fmt.Errorf("%s: %s: %w", n.Name(), dir, err)
			}
			for _, entry := range entries {
				p, deleting, ok := partitionOf(entry.Name)
				newest, known := c.View.partitions[p]
				if !ok || !known || now.Sub(newest.at) < deletionTime {
					continue
				}
				if !isLog(n.Disk(), dir+"/"+entry.Name) {
					continue
				}
				if deleting || !slices.Contains(newest.line.Replicas, int32(i+1)) {
					c.violate(now, "not-deleted", fmt.Sprintf("%s still has %s/%s, although %s has been on %v since %v", n.Name(), dir, entry.Name, p, newest.line.Replicas, newest.at.Sub(0)))
					continue
				}
				leads := newest.line.Leader == int32(i+1)
				if err := c.checkCompacted(now, n.Name(), n.Disk(), dir+"/"+entry.Name, p); err != nil {
					return fmt.Errorf("%s: %w", n.Name(), err)
				}
				if err := c.checkRetention(now, n.Name(), n.Disk(), dir+"/"+entry.Name, p, leads, table); err != nil {
					return fmt.Errorf("%s: %w", n.Name(), err)
				}
			}
		}
	}
	return nil
}

// partitionOf parses the name of a log directory: "topic-3", or "topic-3." followed by 32
// hexadecimal digits and "-delete".
func partitionOf(name string) (p history.Partition, deleting, ok bool) {
	if rest, cut := strings.CutSuffix(name, deletedSuffix); cut {
		at := strings.LastIndexByte(rest, '.')
		if at < 0 {
			return p, false, false
		}
		if id, err := hex.DecodeString(rest[at+1:]); err != nil || len(id) != 16 {
			return p, false, false
		}
		name, deleting = rest[:at], true
	}
	at := strings.LastIndexByte(name, '-')
	index, err := strconv.ParseInt(name[at+1:], 10, 32)
	return history.Partition{Topic: name[:max(at, 0)], Index: int32(index)}, deleting, at > 0 && err == nil
}

// checkRetention reports a log's first segment if retention or DeleteRecords should have removed
// it. It is called long after the producers have stopped. Size and age limits are checked only on
// the leader. A follower may have different segment boundaries, and keeps the segment that contains
// the log start offset.
func (c *Cluster) checkRetention(now clock.Time, node string, d *disksim.Disk, dir string, p history.Partition, leads bool, table *history.Table) error {
	limits, ok := c.Plan.Retains(p.Topic)
	if !ok {
		return nil
	}
	segments, err := readSegments(d, dir)
	if err != nil || len(segments) < 2 {
		return err
	}
	gracePeriod := limits.Interval + deletionTime
	next, err := strconv.ParseInt(strings.TrimSuffix(segments[1].name, ".log"), 10, 64)
	if err != nil {
		return fmt.Errorf("%s/%s: %w", dir, segments[1].name, err)
	}
	for i := range table.Deletes {
		if del := &table.Deletes[i]; del.OK && del.Partition == p && del.Low >= next && time.Duration(del.Done)+gracePeriod < now.Sub(0) {
			c.violate(now, "not-deleted", fmt.Sprintf("%s still has the segment %s/%s, although the log start offset has been %d since %v", node, dir, segments[0].name, del.Low, time.Duration(del.Done)))
			return nil
		}
	}
	if !leads || c.Plan.Tiers(p.Topic) { // see checkTiers
		return nil
	}
	size := 0
	for _, s := range segments {
		size += len(s.content)
	}
	if rest := size - len(segments[0].content); limits.Bytes >= 0 && int64(rest) >= limits.Bytes && len(segments[0].content) > 0 {
		c.violate(now, "not-deleted", fmt.Sprintf("%s still has the segment %s/%s: without it, there are %d bytes, and retention.bytes is %d", node, dir, segments[0].name, rest, limits.Bytes))
		return nil
	}
	newest := newestRecord(segments[0].content)
	if age := now.Sub(0) - newest; limits.Age >= 0 && newest >= 0 && age > limits.Age+gracePeriod {
		c.violate(now, "not-deleted", fmt.Sprintf("%s still has the segment %s/%s: its newest record is %v old, and retention.ms is %v", node, dir, segments[0].name, age, limits.Age))
	}
	return nil
}

// newestRecord returns a segment's largest timestamp, relative to the start of the run, or -1 if a
// batch has none.
func newestRecord(log []byte) (newest time.Duration) {
	newest = -1
	for _, batch := range batches(log) {
		at := int64(binary.BigEndian.Uint64(batch[maxTimestampAt:]))
		if at < 0 {
			return -1
		}
		newest = max(newest, time.Duration(at*int64(time.Millisecond)-clock.Epoch))
	}
	return newest
}
