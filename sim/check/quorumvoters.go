package check

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"odradek/chaos/oracle"
	"odradek/sim/clock"
	"odradek/sim/host"
)

// configuration is the set of voters that applies from an index of the metadata log.
type configuration struct {
	index  uint64
	voters []string // sorted addresses; a node that is listed twice appears twice
}

func configurationOf(index uint64, of raft.Configuration) configuration {
	c := configuration{index: index}
	for _, server := range of.Servers {
		if server.Suffrage == raft.Voter {
			address, _, _ := net.SplitHostPort(string(server.Address))
			c.voters = append(c.voters, address)
		}
	}
	slices.Sort(c.voters)
	return c
}

// snapshotVoters reads a snapshot's configuration. The twelve-byte footer contains the length of
// the metadata that precedes it.
func snapshotVoters(content []byte) (configuration, error) {
	const footer = 12
	var meta raft.SnapshotMeta
	if len(content) < footer {
		return configuration{}, fmt.Errorf("snapshot is too short: %d bytes", len(content))
	}
	description, end := int(binary.BigEndian.Uint32(content[len(content)-footer+4:])), len(content)-footer
	if description > end {
		return configuration{}, fmt.Errorf("snapshot of %d bytes claims %d bytes of metadata", len(content), description)
	}
	err := json.Unmarshal(content[end-description:end], &meta)
	return configurationOf(meta.ConfigurationIndex, meta.Configuration), err
}

// has reports whether an entry is in the log or covered by its snapshot.
func (l *quorumLog) has(index, term uint64) bool {
	return index <= l.snapshotIndex || index >= l.first && index < l.end() && l.terms[index-l.first] == term
}

// decisionInterval is the minimum time between two checks by Decided, because each check reads
// every node's metadata log.
const decisionInterval = 100 * time.Millisecond

// Decided checks that an entry of the metadata log was committed when the active controller acted
// on it. A majority of the current voters must have the entry. Each earlier change of the voter set
// must also be stored on a majority of the voters that it names. The check reads the disks, and
// does not rely on raft's own accounting.
func (c *Cluster) Decided(node string, now clock.Time, entry uint64) {
	if now < c.quorum.next {
		return
	}
	c.quorum.next = now.Add(decisionInterval)
	logs, err := c.readQuorum(now)
	if err != nil {
		return // Look reads the same files, and reports the error
	}
	at := slices.IndexFunc(logs, func(l quorumLog) bool { return l.node == node })
	if at < 0 || entry < logs[at].first || entry >= logs[at].end() {
		return // the disk is another node's, or a snapshot has replaced the entry
	}
	if detail := c.uncommitted(&logs[at], logs, entry); detail != "" {
		c.violate(now, "minority-decides", fmt.Sprintf("%s acts on entry %d of the metadata log: %s", node, entry, detail))
	}
}

// uncommitted checks that the given entry of the leader's log, and each voter configuration before
// it, is stored on a majority. It describes the first one that is not, or returns "".
func (c *Cluster) uncommitted(leader *quorumLog, logs []quorumLog, entry uint64) string {
	newest := configuration{}
	for _, voters := range leader.voters {
		if voters.index > entry {
			// Raft uses a new configuration before it is committed, so a majority of either one is
			// enough.
			if c.withoutMajority(leader, logs, voters, entry) == "" {
				return ""
			}
			break
		}
		if len(newest.voters) == 1 && len(voters.voters) == 2 && voters.index == entry {
			// Raft lets a single voter commit the addition of a second. It is part of every later majority.
			break
		}
		newest = voters
		if voters.index > leader.snapshotIndex {
			if detail := c.withoutMajority(leader, logs, voters, voters.index); detail != "" {
				return "the preceding configuration was not committed: " + detail
			}
		}
	}
	if len(newest.voters) == 0 {
		return ""
	}
	return c.withoutMajority(leader, logs, newest, entry)
}

// withoutMajority returns "" if a majority of the configuration's voters have the given entry of
// the leader's log. Otherwise it describes the shortfall. A node whose disk was swapped or damaged
// counts as having the entry.
func (c *Cluster) withoutMajority(leader *quorumLog, logs []quorumLog, of configuration, entry uint64) string {
	have := 0
	for _, address := range of.voters {
		number := slices.IndexFunc(c.Brokers, func(n *host.Node) bool { return n.IP().String() == address || n.Name() == address })
		if number < 0 {
			continue
		}
		name := c.Brokers[number].Name()
		at := slices.IndexFunc(logs, func(l quorumLog) bool { return l.node == name })
		if at < 0 || slices.Contains(c.copies.mayHaveLostData, number+1) || logs[at].has(entry, leader.terms[entry-leader.first]) {
			have++
		}
	}
	if have > len(of.voters)/2 {
		return ""
	}
	return fmt.Sprintf("entry %d is on %d of the voters %v", entry, have, of.voters)
}

// scanVoters compares the voters with those that the plan requested.
func (s *storageScan) scanVoters() error {
	logs, err := s.readQuorum(s.now)
	if err != nil {
		return err
	}
	var newest configuration
	for _, log := range s.withoutDownNodes(logs) {
		if n := len(log.voters); n > 0 && log.voters[n-1].index >= newest.index {
			newest = log.voters[n-1]
		}
	}
	var want []string
	for _, number := range s.Plan.Voters() {
		if slices.Contains(s.Plan.Removed(), number) {
			return nil // another node has replaced this voter
		}
		want = append(want, s.advertisedHost(s.Brokers[number-1]))
	}
	slices.Sort(want)
	if !slices.Equal(newest.voters, want) {
		s.add(oracle.Item{Check: "voters-differ", Progress: int64(newest.index), Wait: s.Plan.Cluster.SessionTimeout()},
			"the metadata quorum has had the voters %v since entry %d, expected %v", newest.voters, newest.index, want)
	}
	return nil
}

func (c *Cluster) advertisedHost(n *host.Node) string {
	if c.Plan.Schedule.UsesNames() {
		return n.Name()
	}
	return n.IP().String()
}
