package doctor

import (
	"fmt"
	"slices"
	"time"

	"odradek/internal/problem"
)

// Cluster is what a client could find out about a cluster. Parts that nobody told are empty, and listed in Unknown.
type Cluster struct {
	At     time.Time
	Nodes  []Node
	Topics []Topic
	Voters []Voter // of the metadata quorum
	// NoController reports that the quorum has no active controller, so the rest may be stale.
	NoController bool
	// ControllerAhead is how far the active controller's clock is ahead of this machine's.
	ControllerAhead time.Duration
	Groups          []Group
	Transactions    []Transaction
	Throttles       []Throttle
	// Level is the cluster's metadata.version, and Newest the highest that all nodes know.
	Level, Newest int16
	// Unknown are parts that could not be asked for, with the reason.
	Unknown []string
	// Skipped are parts that were not queried, because they need a missing node or controller.
	Skipped []string
}

// Node is a broker, or another node that has replicas. One that is down has reported nothing.
type Node struct {
	ID      int32
	Address string // as advertised to clients
	Down    bool
	// Unreachable nodes are Down although they are registered as running.
	Unreachable bool
	// NoBroker nodes are Down because they are not registered as brokers. They are only controllers
	// if they are InQuorum, and unregistered otherwise.
	NoBroker, InQuorum bool
	Dirs               []Dir
	// Settings are the node's configuration by key.
	Settings map[string]string
	// Ignored are values of the node's file that have no effect, as the cluster has another one.
	Ignored map[string]string
	// CertificateEnds is when the certificate of the client's listener expires; zero when it has none.
	CertificateEnds time.Time
}

// Dir is a data directory. Sizes are in bytes, and -1 when not known.
type Dir struct {
	Path             string
	Total, Usable    int64
	Failed, Cordoned bool
	// Problems are those that a running node reports for the directory and its replicas.
	Problems []problem.Problem
}

// Topic is a topic with the settings that decide what it may lose.
type Topic struct {
	Name       string
	MinInsync  int
	Unclean    bool // unclean.leader.election.enable
	Partitions []Partition
}

// Partition is a partition's state. Leader is -1 for none.
type Partition struct {
	Index         int32
	Leader        int32
	Replicas, ISR []int32
	Adding        []int32 // replicas that a reassignment adds
}

// Voter is a member of the metadata quorum. ID is -1 for one that never registered.
type Voter struct {
	ID      int32
	Silent  time.Duration // since the quorum's leader heard of it; below 0 for one that it hasn't heard of
	Address string        // of its controller listener; empty if unknown
	// Probed reports that a node has tried to reach the voter just now, and Reachable that it could.
	Probed, Reachable bool
}

// Group is a consumer group that has offsets.
type Group struct {
	Name    string
	Members int
	Lag     int64 // records
	Grew    int64 // by how many records the lag grew while the picture was gathered
	// Ahead names the partitions in which the committed offset is beyond the end of the log.
	Ahead []string
}

// Transaction is open in a partition, although no coordinator knows of it.
type Transaction struct {
	Topic      string
	Partition  int32
	ProducerID int64
	Start      int64     // its first offset
	Last       time.Time // when its last record was written
}

// clusterChecks are all checks of a live cluster.
var clusterChecks = []func(*Cluster) []Finding{
	noController, replicasWithoutBroker, noLeader, stalledPartitions, belowMinInsync, underReplicated, downNodes, leftThrottles,
	failedDirs, fullDirs, lostVoters, certificates, hangingTransactions, stuckMoves, abandonedGroups, groupsAhead,
	disagreements, clocks, unasked, fewReplicas, minInsyncOfOne, uncleanElections, quorumSize, openListeners, cordoned, ignoredSettings, unfinishedUpgrade,
	reportedProblems,
}

// ExamineCluster returns what is wrong with a cluster, the most urgent first.
func ExamineCluster(c *Cluster) []Finding { return examine(c, clusterChecks) }

// isUp says whether a node is registered and running.
func (c *Cluster) isUp(id int32) bool {
	return !c.node(id).Down
}

// node returns a node by its ID, or one that is down if there is none.
func (c *Cluster) node(id int32) Node {
	if at := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.ID == id }); at >= 0 {
		return c.Nodes[at]
	}
	return Node{ID: id, Down: true}
}

// unasked: a picture with holes isn't a clean bill.
func unasked(c *Cluster) (found []Finding) {
	for _, what := range c.Unknown {
		found = append(found, Finding{Warning, fmt.Sprintf("not checked: %s", what), "Run this command again with a user that may describe the cluster, or when its nodes answer"})
	}
	if len(c.Skipped) > 0 {
		found = append(found, Finding{Advice, "skipped while nodes are missing: " + list(c.Skipped), "Run this command again when they are back"})
	}
	return found
}

// clockMax is how far clocks may differ before that is a finding.
const clockMax = 5 * time.Second

func clocks(c *Cluster) []Finding {
	if c.ControllerAhead.Abs() < clockMax {
		return nil
	}
	way := "ahead of"
	if c.ControllerAhead < 0 {
		way = "behind"
	}
	return []Finding{{Warning, fmt.Sprintf("the active controller's clock is %v %s this machine's", c.ControllerAhead.Abs().Round(time.Second), way),
		"Synchronize the clocks of all machines, for example with chrony: retention and timestamps go by them"}}
}
