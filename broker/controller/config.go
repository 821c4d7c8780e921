package controller

import (
	"cmp"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
)

// Config configures a node's controller.
type Config struct {
	NodeID int32
	// ClusterID, if set, must match the cluster's ID. A new cluster uses it, or generates an ID if
	// it is empty.
	ClusterID string
	Net       env.Net
	Disk      env.Disk
	// Dir is the node's metadata directory. It holds meta.properties, broker.state and the metadata
	// log. The caller must hold the directory's lock.
	Dir string
	// DataDirs are the directories for the node's replicas, as returned by OpenDataDir. Dir may be
	// one of them.
	DataDirs []DataDir
	// Room reports whether the disk that holds Dir is full. If it is nil, the disk never counts as
	// full.
	Room Room
	// Listen is the host:port on which the controller accepts Raft connections and controller
	// requests.
	Listen string
	// Advertise is the address that other nodes dial. It defaults to this node's entry in
	// Controllers, or else to the listener's address.
	Advertise string
	// Controllers holds the voters' addresses by node ID. If it is empty or lists only this node,
	// the node is the only voter. A node that is not listed joins as a non-voter.
	Controllers map[int32]string
	// Bootstrap lists controller addresses as host:port, as an alternative to Controllers (see
	// bootstrap.go). If Bootstrap is set, Controls allows this node to become a voter. JoinsVoters
	// makes the node ask to become a voter even if Bootstrap doesn't list it.
	Bootstrap             []string
	Controls, JoinsVoters bool
	// DialsOut means that controllers may be unable to connect to this node (see raftnode.Listener.Offer).
	DialsOut bool
	// Host and Port are the address that other brokers connect to. Clients use it too if Endpoints
	// has no entry for their listener. A node without a Host is a controller only.
	Host string
	Port int32
	// Endpoints are the advertised client addresses, one per listener.
	Endpoints []metadata.Endpoint
	Rack      string
	// RedirectsReads is set if the broker sends consumers to followers in their racks.
	RedirectsReads bool
	// StoreURL names the object store of a broker, or is empty if it has none.
	StoreURL string
	// Cordoned returns the paths of the data directories that accept no new replicas, according to
	// the dynamic configuration in an image. If it is nil, no directory is ever cordoned.
	Cordoned func(*metadata.Image) []string
	// Ready is closed when the node's logs are open and it can lead and follow partitions. The node
	// stays fenced until then. A nil channel counts as ready.
	Ready <-chan struct{}
	// Static holds the node's configuration under Kafka's keys, and supplies topic defaults such as
	// min.insync.replicas and num.partitions.
	Static map[string]string
	// Users holds the initial SCRAM credentials of a new cluster.
	Users map[metadata.ScramUser]metadata.ScramCredential
	// InitialLevel is the level of metadata.MetadataVersion for a new cluster. Zero selects the
	// latest.
	InitialLevel int16
	// Control holds the controller settings. The zero value selects the defaults.
	config.Control

	// Mutate checks topic changes against a client's controller mutation quota, and charges them to
	// it. It is called on the active controller. By default there is no quota.
	Mutate func(Mutation) (granted int, wait time.Duration)

	// LogDirs describes the node's data directories to the active controller. It is called only
	// after Ready is closed, and is nil on nodes without replicas.
	LogDirs func() *kmsg.DescribeLogDirsResponse
	// Logs describes the node's replicas of leaderless partitions. It is used after Start, and is
	// nil on nodes without replicas.
	Logs LogReporter
	// Tails lists the records that the node has acknowledged above the high watermarks. It must not wait
	// for the disk, and is only used after a call of Controller.Lease.
	Tails func() []health.Tail
	// Orphaned reports whether the node has waited long enough for a controller that does not respond. It
	// must not block, and is only used by Controller.Lease.
	Orphaned func() bool
	// Recovered, if set, reports whether this process has opened all logs that earlier ones left in a
	// data directory. It must not wait for a disk.
	Recovered func(dir metadata.UUID) bool

	Logger *slog.Logger
	// OnFailure is called once if the quorum's storage fails or the metadata log can't be decoded.
	// The process can't remain a member of the quorum after that, and should exit. The default
	// panics.
	OnFailure func(error)

	// release lets tests run nodes of other releases. Zero selects metadata.CurrentRelease.
	release metadata.Release
}

func (c Config) withDefaults() Config {
	if c.Control == (config.Control{}) {
		c.Control = config.Defaults().Control
	}
	c.Advertise = cmp.Or(c.Advertise, c.Controllers[c.NodeID])
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Mutate == nil {
		c.Mutate = func(m Mutation) (int, time.Duration) { return len(m.Sizes), 0 }
	}
	if c.OnFailure == nil {
		c.OnFailure = func(err error) { panic(err) }
	}
	return c
}
