// Package metadata represents the cluster as an immutable image of its nodes, topics, partitions
// and configurations, and defines the records that transform one image into the next. The metadata
// quorum replicates batches of records. Each node applies them to its own image and acts on the
// changes.
//
// The quorum replicates records rather than requests, because a record states a result: applying it
// needs no rules, no clock and no random numbers. Only the active controller makes decisions, so
// releases with different rules can't interpret an old log differently.
//
// A batch names the image version from which it was computed (Batch.BaseVersion). A controller that
// has been deposed without knowing it computes from an old image, so every node rejects its
// batches.
//
// The package does no I/O. An [Image] never changes after it has been returned.
package metadata

import "uuid"

// UUID identifies a topic, a directory or an incarnation of a process. Kafka prints it as URL-safe
// base64.
type UUID = uuid.UUID

// NoLeader is the value of Partition.Leader for a leaderless partition.
const NoLeader int32 = -1

// Image is the complete metadata at one version. It is immutable, so readers share it without locks.
//
// Methods such as [Image.Topic] and [Image.Config] return the topics, configs, quotas, credentials,
// ACLs, tiers and tombstones. The zero Image is empty and can be read, but records apply only to an
// image that derives from [NewImage].
type Image struct {
	// Version is the number of batches applied. A batch applies only to the version from which it
	// was computed.
	Version uint64
	// ClusterID is empty until the first batch sets it.
	ClusterID string
	Brokers   map[int32]*Broker
	// Features holds the finalized feature levels by name. Level 0 is omitted.
	Features map[string]int16
	// Voters lists the desired voters of the metadata quorum in ascending order. It is nil while
	// the nodes' configurations determine them (see VotersRecord).
	Voters []int32
	// NextProducerID is the first producer ID that has not been allocated.
	NextProducerID int64

	index index
}

// ConfigResource identifies a set of configs. Type is Kafka's resource type: 2 topic, 4 broker, 16
// client metrics, 32 group. Name is a topic's or group's name, a broker's ID in decimal, or "" for the
// cluster-wide broker default.
type ConfigResource struct {
	Type int8
	Name string
}

// The types of ConfigResource in use.
const (
	ResourceTopic  int8 = 2
	ResourceBroker int8 = 4
	ResourceGroup  int8 = 32

	ResourceClientMetrics int8 = 16
)

// Broker is a registered node.
type Broker struct {
	ID int32
	// Epoch increases with every registration. A request with an older epoch comes from a process
	// that has been replaced.
	Epoch int64
	// IncarnationID is a random ID that the process generates when it starts.
	IncarnationID UUID
	// DirectoryID is generated when the node's metadata directory is first used, so it changes if
	// the node loses its disk.
	DirectoryID UUID
	Host        string // the advertised host for clients
	Port        int32
	Rack        string // empty when unknown
	// ControllerAddress is the host:port for Raft traffic and controller requests.
	ControllerAddress string
	// Fenced nodes lead no partitions and belong to no ISR. A node is fenced when it registers and
	// when its session expires.
	Fenced bool
	// ShuttingDown is set while a node hands over its leaderships in a controlled shutdown.
	ShuttingDown bool
	// Cordoned nodes get no new replicas, because all their data directories are cordoned
	// (KIP-1066).
	Cordoned bool
	// Features lists the feature levels that the process supports.
	Features []FeatureRange
}

// Topic is a topic and its partitions. Partitions[i] is partition i.
type Topic struct {
	ID         UUID
	Name       string
	Partitions []*Partition
}

// Partition is the committed state of a partition.
type Partition struct {
	// Replicas lists node IDs in order of preference. The first is the preferred leader.
	Replicas []int32
	// Adding lists the replicas that a reassignment adds, and Removing those that it removes once
	// the added ones have caught up.
	//
	// Invariant: they are disjoint subsets of Replicas, and both are empty without a reassignment.
	Adding, Removing []int32
	// ISR lists the replicas that have every acknowledged record. It is empty if the last member
	// was fenced. That member is then in the ELR, unless it may have lost data.
	//
	// Invariant: it is a subset of Replicas, and never contains a fenced node.
	ISR []int32
	// ELR lists the eligible leader replicas (KIP-966). They are outside the ISR, but have every
	// record below the high watermark, because they left when the ISR was too small for the high
	// watermark to advance.
	//
	// Invariant: it is a subset of Replicas, disjoint from ISR, and empty while the ISR has at
	// least min.insync.replicas members.
	ELR []int32
	// LastKnownLeader is the node that led when the ISR became empty. It is NoLeader whenever the
	// partition has a leader.
	LastKnownLeader int32
	// Leader is the leader's node ID, or NoLeader. Invariant: a leader is a member of ISR.
	Leader int32
	// LeaderEpoch increases with every leader change, when a reassignment removes replicas, and when
	// the controller has to invalidate what the leader or consumers know about a follower.
	LeaderEpoch int32
	// PartitionEpoch increases with every change to this struct. An AlterPartition request with an
	// older epoch is stale.
	PartitionEpoch int32
}

// NewImage returns the empty image, which has version 0.
func NewImage() *Image {
	return &Image{Brokers: map[int32]*Broker{}, Features: map[string]int16{}, index: emptyIndex}
}

// Reassigning reports whether the partition is being moved to other replicas.
func (p *Partition) Reassigning() bool { return len(p.Adding)+len(p.Removing) > 0 }

// Partition returns a partition, or nil if there is no such topic or index.
func (t *Topic) Partition(index int32) *Partition {
	if t == nil || index < 0 || int(index) >= len(t.Partitions) {
		return nil
	}
	return t.Partitions[index]
}

// Alive reports whether a node is registered and not fenced.
func (i *Image) Alive(node int32) bool {
	b := i.Brokers[node]
	return b != nil && !b.Fenced
}

// Servers returns the number of registered nodes that can host replicas, which excludes
// controller-only nodes.
func (i *Image) Servers() (n int) {
	for _, b := range i.Brokers {
		if b.Serves() {
			n++
		}
	}
	return n
}

// Serves reports whether a node is a broker.
func (b *Broker) Serves() bool { return !b.Is(OnlyController) }

// Active reports whether a node may join an ISR or become a leader: it is alive and not shutting down.
func (i *Image) Active(node int32) bool {
	b := i.Brokers[node]
	return b != nil && !b.Fenced && !b.ShuttingDown
}
