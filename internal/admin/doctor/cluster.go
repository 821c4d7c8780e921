package doctor

import (
	"fmt"
	"slices"
	"time"

	"odradek/broker/protocol/clientload"
	"odradek/broker/protocol/health"
	"odradek/broker/protocol/problem"
)

// Cluster is a snapshot of a cluster as a client sees it. Parts that could not be queried are
// empty, and listed in Unknown.
type Cluster struct {
	At     time.Time
	Nodes  []Node
	Topics []Topic
	Voters []Voter // of the metadata quorum
	// Prober is the node that has probed the voters, or -1 if it is unknown. ProbeTime is how long that took.
	Prober    int32
	ProbeTime time.Duration
	// Verdicts describes the nodes that run but make no progress.
	Verdicts health.Verdicts
	// NoController is set if the quorum has no active controller. The rest of the snapshot may then
	// be stale.
	NoController bool
	// ControllerAhead is how far the active controller's clock is ahead of this machine's.
	ControllerAhead time.Duration
	Groups          []Group
	Unread          []Unread
	Deleted         []Deleted
	Displaced       []Displaced
	Mirrors         []Mirror
	Transactions    []Transaction
	Throttles       []Throttle
	Restore         Restore
	ACLs            []ACL
	// Level is the cluster's metadata.version, and Newest is the highest version that all nodes
	// support.
	Level, Newest int16
	// Maintenance lists the nodes in maintenance.
	Maintenance []int32
	// Unknown lists the parts of the snapshot that could not be queried, each with the reason.
	Unknown []string
	// Skipped lists the parts of the snapshot that were not queried, because the query needs a node
	// or controller that is unavailable.
	Skipped []string
	// SkippedGroups counts the groups whose offsets were not queried, for lack of time.
	SkippedGroups int
}

// Node is a broker, or a node that is assigned replicas without being a broker. A node that is down
// has no Dirs or Settings, because it could not be queried.
type Node struct {
	ID      int32
	Address string // as advertised to clients
	Down    bool
	// Unreachable is set if the node is registered as running but does not respond. Down is set
	// too.
	Unreachable bool
	// Hidden lists the keys whose values the node does not show.
	Hidden []string
	// Responds is set if the node is fenced but responds at its address, and Silent if that request
	// timed out. Down is set too.
	Responds, Silent bool
	// NoBroker is set if the node is not registered as a broker. Down is set too. Such a node is
	// controller-only if InQuorum is set, and unregistered otherwise.
	NoBroker, InQuorum bool
	Dirs               []Dir
	Budgets            []clientload.Budget
	Rejections         []clientload.Rejection
	// Settings are the node's configuration by key.
	Settings map[string]string
	// Ignored holds the values in the node's configuration file that a cluster-wide value
	// overrides.
	Ignored map[string]string
	// CertificateEnds is the expiry time of the certificate that the node presents to this client.
	// It is zero without TLS.
	CertificateEnds time.Time
	// ExpiringCA is the subject of the CA in the chain that expires at that time, before the leaf.
	ExpiringCA string
}

// Dir is a data directory. Sizes are in bytes, and -1 when not known.
type Dir struct {
	Path             string
	Total, Usable    int64
	Failed, Cordoned bool
	// Problems are those that a running node reports for the directory and its replicas.
	Problems []problem.Problem
	// Topics is set only if the node has a nearly full disk.
	Topics []TopicSize
}

// Topic is a topic with the settings that determine its durability.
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
	ID int32
	// Silent is the time since the quorum's leader last heard from the voter, or negative if it
	// never has.
	Silent  time.Duration
	Address string // of its controller listener; empty if unknown
	// Probed is set if a node has just tried to connect to the voter. Reachable is set if that
	// attempt succeeded.
	Probed, Reachable bool
}

// Group is a consumer group that has offsets.
type Group struct {
	Name    string
	Share   bool
	Members int
	Lag     int64 // records
	Grew    int64 // increase of Lag while the snapshot was collected
	// Ahead names the partitions in which the committed offset is beyond the end of the log.
	Ahead []string
	// Stuck lists the partitions whose members made no progress for the time Watched, the oldest
	// record first.
	Stuck   []StuckPartition
	Watched time.Duration
	// Blocked lists the partitions that are not in Stuck, because their next record belongs to an open
	// transaction.
	Blocked []BlockedPartition
}

// BlockedPartition is a partition in which a group has reached an open transaction.
type BlockedPartition struct {
	StuckPartition
	ProducerID      int64
	TransactionalID string // empty if no coordinator lists it
}

// StuckPartition is a partition whose member does not get past an old record.
type StuckPartition struct {
	Topic          string
	Index          int32
	Offset         int64         // the committed one, or -1
	Age            time.Duration // of the record
	ClientID, Host string        // of the member
}

// Transaction is a hanging transaction: it is open in a partition, but unknown to every
// coordinator.
type Transaction struct {
	Topic      string
	Partition  int32
	ProducerID int64
	Start      int64     // its first offset
	Last       time.Time // when its last record was written
}

// clusterChecks are all checks of a live cluster.
var clusterChecks = []func(*Cluster) []Finding{
	noController, unhealthyNodes, replicasWithoutBroker, noLeader, stalledPartitions, belowMinInsync, underReplicated, downNodes, leftThrottles,
	failedDirs, fullDirs, scarceBudgets, rejectedClients, failingLogins, ineffectiveACLs, lostVoters, cutVoters, certificates, hangingTransactions, stuckMoves, abandonedGroups, groupsAhead, unreadRecords,
	inconsistentSettings, clockSkew, uncheckedParts, fewReplicas, minInsyncOfOne, uncleanElections, quorumSize, openListeners, cordoned, inMaintenance, ignoredSettings, unfinishedUpgrade,
	unfinishedRestore, reportedProblems, blockedGroups, stuckMembers, skippedGroups, stalledMirrors, deletedTopics, displacedTopics,
}

// ExamineCluster returns the findings for a cluster, the most urgent first.
func ExamineCluster(c *Cluster) []Finding { return examine(c, clusterChecks) }

// isUp reports whether a node is registered and running.
func (c *Cluster) isUp(id int32) bool {
	return !c.node(id).Down
}

// node returns the node with the given ID. For an unknown ID, it returns a placeholder that is
// marked as down.
func (c *Cluster) node(id int32) Node {
	if at := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.ID == id }); at >= 0 {
		return c.Nodes[at]
	}
	return Node{ID: id, Down: true}
}

// uncheckedParts reports what could not be checked, so that an incomplete snapshot does not look
// healthy.
func uncheckedParts(c *Cluster) (found []Finding) {
	for _, what := range c.Unknown {
		found = append(found, Finding{Warning, fmt.Sprintf("not checked: %s", what), "Run this command again when all nodes respond, as a user with Describe and DescribeConfigs on the cluster, Read and DescribeConfigs on all topics, and Describe on all groups"})
	}
	if len(c.Skipped) > 0 {
		found = append(found, Finding{Advice, "skipped while nodes are missing: " + list(c.Skipped), "Run this command again when they are back"})
	}
	return found
}

// clockMax is the clock skew at which a finding is reported.
const clockMax = 5 * time.Second

func clockSkew(c *Cluster) []Finding {
	if c.ControllerAhead.Abs() < clockMax {
		return nil
	}
	direction := "ahead of"
	if c.ControllerAhead < 0 {
		direction = "behind"
	}
	return []Finding{{Warning, fmt.Sprintf("the active controller's clock is %v %s this machine's", c.ControllerAhead.Abs().Round(time.Second), direction),
		"Synchronize the clocks of all machines, for example with chrony: retention and timestamps depend on them"}}
}
