package config

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"
)

// Node is a node's configuration. Times that Kafka names in milliseconds are durations here.
type Node struct {
	ID          int32
	Voter       bool // has the controller role, and votes in the metadata quorum
	Broker      bool // has the broker role, and serves clients and replicas
	Rack        string
	LogDirs     []string   // the data directories
	MetadataDir string     // holds the metadata log and the node's identity; need not be in LogDirs
	Listeners   []Listener // for clients and other brokers, in the configured order
	Controller  *Listener  // this node's listener for the metadata quorum, or nil
	// Quorum describes how nodes connect to the metadata quorum. It equals Controller if that is
	// set, and otherwise has the listener's name and security settings but no address.
	Quorum Listener
	// InterBroker is the name of the listener that other brokers use.
	InterBroker string
	Voters      []Voter // if empty, see Bootstrap
	// Bootstrap holds controller addresses, as host:port, if Voters is empty. If both are empty,
	// the node forms a single-node cluster.
	Bootstrap   []string
	JoinsVoters bool // becomes a voter even if it is not in Bootstrap

	RequestBytesMax       int32
	QueuedBytesMax        int64 // total memory for requests; 0 or less means a share of the available memory
	ConnectionIdle        time.Duration
	AutoCreateTopics      bool
	DeleteTopics          bool
	FetchBytesMax         int32
	FetchSessionsMax      int32
	DescribePartitionsMax int32 // partitions per DescribeTopicPartitions response
	OpenFilesMax          int32 // idle sealed segments that stay open
	ReserveBytes          int64 // reserved in each data directory for the node's own files
	StreamsSizeMax        int32 // members of a streams group
	// InitialMetadataVersion is the Kafka release whose metadata.version a new cluster starts with.
	// Empty means the newest.
	InitialMetadataVersion string

	// These sections are passed unchanged to the packages that use them.
	Control
	Replicas
	Cleaner      Cleaner
	Scrub        Scrub
	Tiering      Tiering
	S3           S3
	Groups       Groups
	Transactions Transactions
	Shares       Shares
	Quotas       Quotas
	Access       Access
	Tokens       Tokens
	Metrics      Metrics
	Mirrors      Mirrors
	Budgets      Budgets
}

// sections returns the parts of a node's configuration, each with the keys that fill it.
func (n *Node) sections() []section {
	return []section{
		{n, nodeKeys},
		{&n.Control, controlKeys},
		{&n.Replicas, replicaKeys},
		{&n.Cleaner, cleanerKeys},
		{&n.Scrub, scrubKeys},
		{&n.Tiering, tieringKeys},
		{&n.S3, s3Keys},
		{&n.Tokens, tokenKeys},
		{&n.Groups, groupsKeys},
		{&n.Transactions, transactionKeys},
		{&n.Shares, sharesKeys},
		{&n.Quotas, quotaKeys},
		{&n.Budgets, budgetKeys},
		{&n.Access, accessKeys},
		{&n.Metrics, metricsKeys},
		{&n.Metrics.OpenID, openIDKeys},
		{&n.Mirrors, mirrorsKeys},
	}
}

func invalid(key, format string, args ...any) error {
	return &Error{Kind: ErrInvalidValue, Key: key, Text: "Invalid value for configuration " + key + ": " + fmt.Sprintf(format, args...)}
}

// node resolves a node's configuration and validates the constraints between keys.
func (l Layers) node() (Node, error) {
	r := reader{func(name string) any { return l.brokerValue(Lookup(ScopeBroker, name)) }}
	var n Node
	for _, s := range n.sections() {
		fill(s.fields, s.keys, l.brokerValue)
	}
	n.Replicas.RackAwareReads = r.string("replica.selector.class") == selectorRackAware
	n.Metrics.readTLS(r)
	n.Groups.readProtocols(r.list(rebalanceProtocols))
	n.Groups.Consumer.readMigration(r.string(migrationPolicy))
	return n, errors.Join(n.readDirs(r), n.readListeners(r), n.readQuorum(r), n.checkTimes(r), n.checkQueued(), n.checkRegistry(), n.readOpenID(r), l.checkStore(&n))
}

func (n *Node) checkRegistry() error {
	if n.Metrics.SchemaRegistry && !n.Broker {
		return invalid("schema.registry.enable", "process.roles does not include broker, which the registry requires")
	}
	return nil
}

func (n *Node) readDirs(r reader) error {
	key := "log.dirs"
	n.LogDirs = r.list(key)
	if len(n.LogDirs) == 0 {
		key = "log.dir"
		n.LogDirs = r.list(key)
	}
	if len(n.LogDirs) == 0 {
		return invalid(key, "no directory")
	}
	for i := range n.LogDirs {
		n.LogDirs[i] = path.Clean(n.LogDirs[i])
		if slices.Contains(n.LogDirs[:i], n.LogDirs[i]) {
			return invalid(key, "%s is listed twice", n.LogDirs[i])
		}
	}
	if err := n.CheckOwn(CordonedDirs, strings.Join(r.list(CordonedDirs), ",")); err != nil {
		return err
	}
	n.MetadataDir = n.LogDirs[0]
	if dir := r.string("metadata.log.dir"); dir != "" {
		n.MetadataDir = path.Clean(dir)
	}
	return nil
}

func (n *Node) checkTimes(r reader) error {
	positive := []string{"broker.session.timeout.ms", "broker.heartbeat.interval.ms", "controller.quorum.fetch.timeout.ms", "controller.quorum.election.timeout.ms",
		"controller.quorum.request.timeout.ms", "replica.lag.time.max.ms", "replica.fetch.wait.max.ms", "replica.socket.timeout.ms", "default.replication.factor"}
	for _, key := range positive {
		if r.int64(key) < 1 && !(key == "default.replication.factor" && r.int64(key) == -1) {
			return invalid(key, "%d; must be at least 1", r.int64(key))
		}
	}
	if r.int64("default.replication.factor") > 1<<15-1 {
		return invalid("default.replication.factor", "%d; must be at most 32767", r.int64("default.replication.factor"))
	}
	if n.HeartbeatInterval*2 > n.SessionTimeout {
		return invalid("broker.heartbeat.interval.ms", "%v; must be at most half of broker.session.timeout.ms (%v)", n.HeartbeatInterval, n.SessionTimeout)
	}
	if n.ReplicaFetchWaitMax > n.ReplicaLagTimeMax {
		return invalid("replica.fetch.wait.max.ms", "%v; must be at most replica.lag.time.max.ms (%v), or the ISR flaps", n.ReplicaFetchWaitMax, n.ReplicaLagTimeMax)
	}
	return nil
}

// checkQueued rejects a budget that is too small for a single request.
func (n *Node) checkQueued() error {
	if n.QueuedBytesMax > 0 && n.QueuedBytesMax < int64(n.RequestBytesMax) {
		return invalid("queued.max.request.bytes", "%d is less than socket.request.max.bytes (%d)", n.QueuedBytesMax, n.RequestBytesMax)
	}
	return nil
}
