package check

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"odradek/chaos/oracle"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// The suffixes of the directories of a log that is being deleted, and of the future log of a move.
const deletedSuffix, futureSuffix = "-delete", "-future"

// scanDirectories finds the work that is left in the log directories of the running nodes.
func (s *storageScan) scanDirectories() error {
	for i, n := range s.Brokers {
		if s.Faults.Foreign(n) || slices.Contains(s.Plan.Left(), i+1) || slices.Contains(s.Plan.Removed(), i+1) {
			continue
		}
		for _, dir := range s.Plan.AllLogDirs(guest.DataDir) {
			entries, err := n.Disk().List(dir)
			for _, entry := range entries {
				err = cmp.Or(err, s.scanLog(int32(i+1), dir+"/"+entry.Name))
			}
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("%s: %s: %w", n.Name(), dir, err)
			}
		}
	}
	return nil
}

// scanLog finds an unfinished move, a log that was reassigned to other nodes, and records that
// retention or compaction must remove.
func (s *storageScan) scanLog(number int32, dir string) error {
	n := s.Brokers[number-1]
	if strings.HasSuffix(dir, futureSuffix) {
		copied, _ := readSegments(n.Disk(), dir) // An unreadable copy makes no progress.
		_, throttled := s.Plan.Cluster.Config["replica.alter.log.dirs.io.max.bytes.per.second"]
		s.add(oracle.Item{Check: "move-not-ended", Subject: n.Name() + dir, Progress: logEnd(copied), Backlog: throttled}, "%s still has %s", n.Name(), dir)
		return nil
	}
	p, deleting, ok := partitionOf(path.Base(dir))
	newest, known := s.View.partitions[p]
	if !ok || !known || !isLog(n.Disk(), dir) {
		return nil
	}
	if deleting || !slices.Contains(newest.line.Replicas, number) {
		s.add(oracle.Item{Check: "not-deleted", Subject: n.Name() + dir}, "%s still has %s, although %s has been on %v since %v", n.Name(), dir, p, newest.line.Replicas, newest.at.Sub(0))
		return nil
	}
	segments, err := readSegments(n.Disk(), dir)
	if err != nil || len(segments) < 2 { // the last segment is still active
		return err
	}
	s.scanRetention(n.Name(), p, segments, newest.line.Leader == number)
	s.scanCompaction(n.Name(), p, segments)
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

// scanRetention finds a first segment that retention or DeleteRecords covers. Size and age limits are
// checked only on the leader. A follower may have different segment boundaries, and keeps the segment
// that contains the log start offset.
func (s *storageScan) scanRetention(node string, p history.Partition, segments []namedFile, leads bool) {
	limits, ok := s.configured(p.Topic).Retains(p.Topic)
	if !ok {
		return
	}
	first, rest := segments[0], 0
	for _, segment := range segments[1:] {
		rest += len(segment.content)
	}
	item := oracle.Item{Check: "not-deleted", Partition: p, Subject: node, Progress: baseOffset(first), Wait: limits.Interval}
	kept := fmt.Sprintf("%s still has the segment %s/%s", node, p, first.name)
	deletion := slices.IndexFunc(s.table.Deletes, func(d history.DeleteOp) bool {
		return d.OK && d.Partition == p && d.Low >= baseOffset(segments[1]) && time.Duration(d.Done) < s.horizon
	})
	switch newest := newestRecord(first.content); {
	case deletion >= 0:
		d := s.table.Deletes[deletion]
		s.add(item, "%s, although the log start offset has been %d since %v", kept, d.Low, time.Duration(d.Done))
	case !leads || s.Plan.Tiers(p.Topic): // see scanTiers
	case limits.Bytes >= 0 && int64(rest) >= limits.Bytes && len(first.content) > 0:
		s.add(item, "%s: without it, there are %d bytes, and retention.bytes is %d", kept, rest, limits.Bytes)
	case limits.Age >= 0 && newest >= 0 && newest+limits.Age < s.horizon:
		s.add(item, "%s: its newest record is %v old, and retention.ms is %v", kept, s.now.Sub(0)-newest, limits.Age)
	}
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
