package check

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"

	"odradek/chaos/result"
	"odradek/sim/clock"
	"odradek/sim/disksim"
	"odradek/sim/guest"
)

// The directories of a voter's metadata log, relative to a log directory. Package
// broker/controller/raftstore documents the format of an entry.
const (
	metadataDir  = "/__cluster_metadata"
	quorumDir    = metadataDir + "/log"
	snapshotsDir = metadataDir + "/snapshots"
)

// Byte positions in an entry's body. The body is preceded by its length and its CRC.
const (
	entryPrefix   = 8
	entryIndexAt  = 0
	entryTermAt   = 8
	entryTypeAt   = 16
	entryTimeAt   = 17
	entryTimeEnds = 25
	entryBytesMin = 29
)

// entryKey identifies an entry permanently: a term has one leader, which uses each index once.
type entryKey struct{ index, term uint64 }

// quorum compares the voters' logs with each other.
type quorum struct {
	entries map[entryKey]original
	next    clock.Time // earliest time at which the next decision is checked
}

// quorumLog holds the terms of a voter's entries, starting at index first.
type quorumLog struct {
	node  string
	first uint64
	terms []uint64
	// voters holds the configuration of the latest snapshot, followed by those in the log.
	voters []configuration
	// snapshotIndex is the last index that the latest snapshot covers. Log entries up to this index
	// may be stale leftovers from before the node received the snapshot.
	snapshotIndex uint64
}

func (l *quorumLog) end() uint64 { return l.first + uint64(len(l.terms)) }

// read reads a voter's log up to the first invalid entry. detail describes an entry that differs
// from another node's entry with the same index and term.
func (q *quorum) read(node string, d *disksim.Disk, dir string) (log quorumLog, detail string, err error) {
	log.node = node
	segments, err := readFiles(d, dir+quorumDir, ".log")
	if errors.Is(err, fs.ErrNotExist) {
		return log, "", nil
	}
	for _, segment := range segments {
		first, err := strconv.ParseUint(strings.TrimSuffix(segment.name, ".log"), 10, 64)
		if err != nil {
			return log, detail, fmt.Errorf("%s: %s/%s: %w", node, dir+quorumDir, segment.name, err)
		}
		if first != log.end() { // the first segment, or the first after an installed snapshot
			log.first, log.terms = first, nil
		}
		seed := crc32.Checksum(binary.BigEndian.AppendUint64(nil, first), castagnoli)
		for text := segment.content; len(text) >= entryPrefix+entryBytesMin; {
			length := int(binary.BigEndian.Uint32(text))
			if length < entryBytesMin || length > len(text)-entryPrefix {
				break
			}
			body := text[entryPrefix : entryPrefix+length]
			sum := crc32.Update(crc32.Checksum(binary.BigEndian.AppendUint32(nil, seed), castagnoli), castagnoli, body)
			if sum != binary.BigEndian.Uint32(text[4:]) || binary.BigEndian.Uint64(body[entryIndexAt:]) != log.end() {
				break
			}
			seed, text = sum, text[entryPrefix+length:]
			if forked := q.compareEntry(node, body); detail == "" {
				detail = forked
			}
			if raft.LogType(body[entryTypeAt]) == raft.LogConfiguration {
				log.voters = append(log.voters, configurationOf(log.end(), raft.DecodeConfiguration(body[entryBytesMin:])))
			}
			log.terms = append(log.terms, binary.BigEndian.Uint64(body[entryTermAt:]))
		}
	}
	snapshot, snapshotIndex, err := newestSnapshot(d, dir+snapshotsDir)
	if log.snapshotIndex = snapshotIndex; snapshotIndex > 0 && err == nil {
		var before configuration
		if before, err = snapshotVoters(snapshot.content); err == nil {
			log.voters = slices.DeleteFunc(log.voters, func(c configuration) bool { return c.index <= snapshotIndex })
			log.voters = slices.Insert(log.voters, 0, before)
		}
	}
	return log, detail, err
}

// newestSnapshot returns a voter's latest snapshot and its last index, or 0 if there is none. A
// snapshot's name consists of the term, the index and a number.
func newestSnapshot(d *disksim.Disk, dir string) (file namedFile, newest uint64, err error) {
	snapshots, err := readFiles(d, dir, ".snap")
	if errors.Is(err, fs.ErrNotExist) {
		return file, 0, nil
	}
	for _, s := range snapshots {
		parts := strings.Split(s.name, "-")
		if len(parts) != 3 {
			return file, 0, fmt.Errorf("%s/%s: expected a name with three parts", dir, s.name)
		}
		index, err := strconv.ParseUint(parts[1], 10, 64)
		if err != nil {
			return file, 0, fmt.Errorf("%s/%s: %w", dir, s.name, err)
		}
		if index > newest {
			file, newest = s, index
		}
	}
	return file, newest, err
}

// SnapshotInUse returns the path of a node's latest metadata snapshot. It returns "" if there is none, or
// unless the node's process has read it at its start and keeps running.
func (c *Cluster) SnapshotInUse(number int) (string, error) {
	n := c.Brokers[number-1]
	if _, ready := c.View.readyAt[n.Name()]; !ready || c.Faults.Stopping(n) {
		return "", nil
	}
	dir := c.quorumDirs(n.Disk())[0] + snapshotsDir
	file, index, err := newestSnapshot(n.Disk(), dir)
	if index == 0 {
		return "", err
	}
	return dir + "/" + file.name, err
}

// compareEntry compares an entry of the metadata log with the first entry seen on any node with the
// same index and term, and describes a difference. If there is no earlier one, it records the
// entry.
func (q *quorum) compareEntry(node string, body []byte) (detail string) {
	key := entryKey{binary.BigEndian.Uint64(body[entryIndexAt:]), binary.BigEndian.Uint64(body[entryTermAt:])}
	// The append time differs between nodes, so it is left out.
	sum := crc32.Update(crc32.Checksum(body[:entryTimeAt], castagnoli), castagnoli, body[entryTimeEnds:])
	first, known := q.entries[key]
	if !known {
		q.entries[key] = original{node: node, sum: sum}
	} else if first.sum != sum {
		return fmt.Sprintf("entry %d of term %d differs between %s and %s", key.index, key.term, node, first.node)
	}
	return ""
}

// divergence describes the first index at which two logs have entries of different terms.
func divergence(a, b *quorumLog) string {
	for index := max(a.first, b.first, a.snapshotIndex+1, b.snapshotIndex+1); index < min(a.end(), b.end()); index++ {
		if one, other := a.terms[index-a.first], b.terms[index-b.first]; one != other {
			return fmt.Sprintf("entry %d has term %d on %s and term %d on %s", index, one, a.node, other, b.node)
		}
	}
	return ""
}

// quorumDirs returns the log directories that have a quorum log, or the first one if none has.
func (c *Cluster) quorumDirs(d *disksim.Disk) []string {
	defer d.SetFaults(d.Faults())
	d.SetFaults(disksim.Faults{})
	dirs := slices.DeleteFunc(c.Plan.AllLogDirs(guest.DataDir), func(dir string) bool {
		segments, _ := d.List(dir + quorumDir) // a missing directory has none
		snapshots, _ := d.List(dir + snapshotsDir)
		return len(segments)+len(snapshots) == 0
	})
	if len(dirs) == 0 {
		return []string{guest.DataDir}
	}
	return dirs
}

// readQuorum reads the logs of all nodes that may vote, except those that have another node's disk.
func (c *Cluster) readQuorum(now clock.Time) (logs []quorumLog, err error) {
	for _, n := range c.Brokers[:min(len(c.Brokers), c.Voters)] {
		if c.Faults.Foreign(n) {
			continue
		}
		log, detail, err := c.quorum.read(n.Name(), n.Disk(), c.quorumDirs(n.Disk())[0])
		if err != nil {
			return nil, err
		}
		if detail != "" && !c.View.rollingBack {
			c.violate(now, "metadata-forks", detail)
		}
		logs = append(logs, log)
	}
	return logs, nil
}

// checkQuorum checks that the voters' logs are equal at the end.
func (c *Cluster) checkQuorum(now clock.Time) error {
	logs, err := c.readQuorum(now)
	if err != nil {
		return err
	}
	for _, n := range c.Brokers {
		if dirs := c.quorumDirs(n.Disk()); len(dirs) > 1 {
			c.violate(now, "quorum-log-twice", fmt.Sprintf("%s has a quorum log in each of %v", n.Name(), dirs))
		}
	}
	logs = c.withoutDownNodes(logs)
	for i := range logs {
		if detail := divergence(&logs[0], &logs[i]); detail != "" {
			c.violate(now, "metadata-forks", detail)
			break
		}
	}
	return nil
}

func (c *Cluster) withoutDownNodes(logs []quorumLog) []quorumLog {
	return slices.DeleteFunc(logs, func(l quorumLog) bool {
		return slices.ContainsFunc(c.Plan.Left(), func(number int) bool { return result.NodeName(number) == l.node })
	})
}
