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

	"odradek/sim/clock"
	"odradek/sim/disksim"
	"odradek/sim/guest"
	"odradek/sim/result"
)

// quorumDir is where a voter keeps the log of the metadata, below a log directory; odradek/broker/controller/raftstore says what an entry looks like.
const (
	metadataDir  = "/__cluster_metadata"
	quorumDir    = metadataDir + "/log"
	snapshotsDir = metadataDir + "/snapshots"
)

// Places in an entry: its length and CRC come before the rest, which both are of.
const (
	entryPrefix     = 8
	entryIndexAt    = 0
	entryTermAt     = 8
	entryTypeAt     = 16
	entryTimeAt     = 17
	entryTimeEnds   = 25
	entryBytesLeast = 29
)

// entryKey names an entry for good: a term has one leader, which gives each index once.
type entryKey struct{ index, term uint64 }

// quorum holds the voters' logs against each other.
type quorum struct {
	entries map[entryKey]original
	next    clock.Time // decisions before are not looked at
}

// quorumLog are the terms of a voter's entries, from the first index that it has.
type quorumLog struct {
	node  string
	first uint64
	terms []uint64
	// voters are those of each configuration in the log, and first that of the newest snapshot.
	voters []configuration
	// settled is the last index of the newest snapshot. What the log has up to there may be left from before the node was sent that.
	settled uint64
}

func (l *quorumLog) end() uint64 { return l.first + uint64(len(l.terms)) }

// read reads a voter's log up to the first entry that isn't whole. words describes an entry that differs from the one
// that another node had at the same index and term.
func (q *quorum) read(node string, d *disksim.Disk, dir string) (log quorumLog, words string, err error) {
	log.node = node
	segments, err := readFiles(d, dir+quorumDir, ".log")
	if errors.Is(err, fs.ErrNotExist) {
		return log, "", nil
	}
	for _, segment := range segments {
		first, err := strconv.ParseUint(strings.TrimSuffix(segment.name, ".log"), 10, 64)
		if err != nil {
			return log, words, fmt.Errorf("%s: %s/%s: %w", node, dir+quorumDir, segment.name, err)
		}
		if first != log.end() { // the first one, or it comes after a snapshot that the node was sent
			log.first, log.terms = first, nil
		}
		seed := crc32.Checksum(binary.BigEndian.AppendUint64(nil, first), castagnoli)
		for text := segment.content; len(text) >= entryPrefix+entryBytesLeast; {
			length := int(binary.BigEndian.Uint32(text))
			if length < entryBytesLeast || length > len(text)-entryPrefix {
				break
			}
			body := text[entryPrefix : entryPrefix+length]
			sum := crc32.Update(crc32.Checksum(binary.BigEndian.AppendUint32(nil, seed), castagnoli), castagnoli, body)
			if sum != binary.BigEndian.Uint32(text[4:]) || binary.BigEndian.Uint64(body[entryIndexAt:]) != log.end() {
				break
			}
			seed, text = sum, text[entryPrefix+length:]
			if forked := q.take(node, body); words == "" {
				words = forked
			}
			if raft.LogType(body[entryTypeAt]) == raft.LogConfiguration {
				log.voters = append(log.voters, configurationOf(log.end(), raft.DecodeConfiguration(body[entryBytesLeast:])))
			}
			log.terms = append(log.terms, binary.BigEndian.Uint64(body[entryTermAt:]))
		}
	}
	snapshot, settled, err := newestSnapshot(d, dir+snapshotsDir)
	if log.settled = settled; settled > 0 && err == nil {
		var before configuration
		if before, err = snapshotVoters(snapshot); err == nil {
			log.voters = slices.DeleteFunc(log.voters, func(c configuration) bool { return c.index <= settled })
			log.voters = slices.Insert(log.voters, 0, before)
		}
	}
	return log, words, err
}

// newestSnapshot is the newest snapshot of a voter, and its last index, 0 for none. Their names are the term, the index and a number.
func newestSnapshot(d *disksim.Disk, dir string) (content []byte, newest uint64, err error) {
	snapshots, err := readFiles(d, dir, ".snap")
	if errors.Is(err, fs.ErrNotExist) {
		return nil, 0, nil
	}
	for _, s := range snapshots {
		parts := strings.Split(s.name, "-")
		if len(parts) != 3 {
			return nil, 0, fmt.Errorf("%s/%s: three parts are expected", dir, s.name)
		}
		index, err := strconv.ParseUint(parts[1], 10, 64)
		if err != nil {
			return nil, 0, fmt.Errorf("%s/%s: %w", dir, s.name, err)
		}
		if index > newest {
			content, newest = s.content, index
		}
	}
	return content, newest, err
}

// take remembers an entry, or compares it with that of another node.
func (q *quorum) take(node string, body []byte) (words string) {
	key := entryKey{binary.BigEndian.Uint64(body[entryIndexAt:]), binary.BigEndian.Uint64(body[entryTermAt:])}
	// When it was appended is each node's own affair.
	sum := crc32.Update(crc32.Checksum(body[:entryTimeAt], castagnoli), castagnoli, body[entryTimeEnds:])
	first, known := q.entries[key]
	if !known {
		q.entries[key] = original{node: node, sum: sum}
	} else if first.sum != sum {
		return fmt.Sprintf("entry %d of term %d is another on %s than it was on %s", key.index, key.term, node, first.node)
	}
	return ""
}

// differ names the first index at which two logs have entries of different terms.
func differ(a, b *quorumLog) string {
	for index := max(a.first, b.first, a.settled+1, b.settled+1); index < min(a.end(), b.end()); index++ {
		if one, other := a.terms[index-a.first], b.terms[index-b.first]; one != other {
			return fmt.Sprintf("entry %d is of term %d on %s and of term %d on %s", index, one, a.node, other, b.node)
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
		log, words, err := c.quorum.read(n.Name(), n.Disk(), c.quorumDirs(n.Disk())[0])
		if err != nil {
			return nil, err
		}
		if words != "" && !c.View.rollingBack {
			c.violate(now, "metadata-forks", words)
		}
		logs = append(logs, log)
	}
	return logs, nil
}

// judgeQuorum checks that the voters' logs are equal at the end.
func (c *Cluster) judgeQuorum(now clock.Time) error {
	logs, err := c.readQuorum(now)
	if err != nil {
		return err
	}
	for _, n := range c.Brokers {
		if dirs := c.quorumDirs(n.Disk()); len(dirs) > 1 {
			c.violate(now, "quorum-log-twice", fmt.Sprintf("%s has a quorum log in each of %v", n.Name(), dirs))
		}
	}
	logs = slices.DeleteFunc(logs, func(l quorumLog) bool {
		return slices.ContainsFunc(c.Plan.Left(), func(number int) bool { return result.NodeName(number) == l.node })
	})
	for i := range logs {
		if words := differ(&logs[0], &logs[i]); words != "" {
			c.violate(now, "metadata-forks", words)
			break
		}
	}
	c.judgeVoters(now, logs)
	return nil
}
