package chaos

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A Cluster describes the nodes, numbered from 1, and the topics created in the calm phase.
type Cluster struct {
	Nodes  int               `json:"nodes"`
	Config map[string]string `json:"config,omitempty"` // Kafka's broker keys, the same on every node
	Topics []Topic           `json:"topics"`
	// GroupConfig holds Kafka's group keys, by group name. They are set before the clients start.
	GroupConfig map[string]map[string]string `json:"group_config,omitempty"`
	// Own holds per-node settings, which override Config.
	Own []OwnSettings `json:"own,omitempty"`
	// Racks is the number of racks, which are assigned to the nodes round-robin; 0 for none.
	Racks int `json:"racks,omitempty"`
	// Dirs is the number of log directories per node; 0 means one.
	Dirs int `json:"dirs,omitempty"`
	// ClientListener gives each node a client listener in addition to the inter-broker one.
	// Non-voters then have no controller listener.
	ClientListener bool `json:"client_listener,omitempty"`
	// Mechanism is the SASL mechanism that clients and nodes use on every listener; "" for none.
	Mechanism string `json:"mechanism,omitempty"`
	Quorum    Quorum `json:"quorum,omitzero"`
	// ObjectStore adds an object store for tiered topics, and sets remote.log.storage.url.
	ObjectStore bool `json:"object_store,omitempty"`
	// Quotas are set once the topics exist.
	Quotas []Quota `json:"quotas,omitempty"`
	// Buggify enables points at which brokers choose a legal but rare behaviour.
	Buggify *Buggify `json:"buggify,omitempty"`
	// Age, if set, scales the brokers' long timers, limits and counters.
	Age *Age `json:"age,omitempty"`
	// Disk, if set, limits the brokers' page caches.
	Disk *Disk `json:"disk,omitempty"`
}

// Buggify selects the enabled buggify points: places in the broker's code that can choose a legal
// but rare behaviour. Share is the probability that an enabled point does so.
type Buggify struct {
	Points []string `json:"points"` // a subset of BuggifyPoints
	Share  float64  `json:"share"`
}

// BuggifyPoints lists the broker's buggify points, in the broker's order.
var BuggifyPoints = []string{"roll-early", "refuse-append", "forsake-append", "sip-fetched", "fetch-little", "skip-heartbeat", "late-metadata", "late-sync", "slow-compaction", "late-markers", "skip-snapshot", "lose-tier-commit", "small-pages", "late-request", "late-response", "fail-verification", "late-fence", "slow-seek", "evict-early", "linger"}

// corpusBuggifyPoints are the BuggifyPoints that only stored plans and their variations enable. They
// would slow other plans down, or have no effect there.
var corpusBuggifyPoints = []string{"late-request", "late-response", "fail-verification", "late-fence", "slow-seek", "evict-early"}

// tierBuggifyPoints are the BuggifyPoints that only plans with tiered topics enable.
var tierBuggifyPoints = []string{"lose-tier-commit", "small-pages"}

// A Topic is created in the calm phase.
type Topic struct {
	Name              string            `json:"name"`
	Partitions        int               `json:"partitions"`
	ReplicationFactor int               `json:"replication_factor"`
	Config            map[string]string `json:"config,omitempty"` // Kafka's topic keys
	// FirstOffset is the offset at which its partitions start.
	FirstOffset int64 `json:"first_offset,omitempty"`
}

// topicName is Kafka's rule for names (Topic.validate), without "." and "..".
var topicName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[a-zA-Z0-9_-][a-zA-Z0-9._-]{0,248}$`) })

// RackOf returns the name of a node's rack, or "" if there are no racks.
func (c *Cluster) RackOf(number int) string {
	if c.Racks == 0 {
		return ""
	}
	return RackName((number-1)%c.Racks + 1)
}

const shareBackoffKey = "group.share.redelivery.backoff.ms"

// SettingsOf returns a node's settings at the start of the simulation.
func (c *Cluster) SettingsOf(number int) map[string]string { return c.SettingsAt(number, 0) }

// SettingsAt returns the settings of a node that starts at the given time.
func (c *Cluster) SettingsAt(number int, at Duration) map[string]string {
	settings := maps.Clone(c.Config)
	if settings == nil {
		settings = map[string]string{}
	}
	if c.needsKafkaReplication() {
		for _, key := range []string{"default.replication.factor", "min.insync.replicas"} {
			if settings[key] == "" {
				settings[key] = "1"
			}
		}
	}
	if settings[shareBackoffKey] == "" {
		settings[shareBackoffKey] = "250" // the default would outlast a run
	}
	for _, own := range c.Own {
		if own.Node == number && own.From <= at {
			maps.Copy(settings, own.Config)
		}
	}
	if rack := c.RackOf(number); rack != "" {
		settings["broker.rack"] = rack
	}
	return settings
}

func (c *Cluster) topic(name string) *Topic {
	i := slices.IndexFunc(c.Topics, func(t Topic) bool { return t.Name == name })
	if i < 0 {
		return nil
	}
	return &c.Topics[i]
}

// HasTopic reports whether a topic is one of Topics.
func (c *Cluster) HasTopic(name string) bool { return c.topic(name) != nil }

// MinInsyncReplicas returns the topic's min.insync.replicas, or else the cluster's, or else Kafka's
// default of 1. If nodes start with different values, it returns the lowest, because any of them
// may bootstrap the cluster.
func (c *Cluster) MinInsyncReplicas(t Topic) int {
	const key = "min.insync.replicas"
	least, err := strconv.Atoi(c.setting(t, key, key, "1"))
	if err != nil {
		return 1
	}
	if _, own := t.Config[key]; !own {
		for number := range c.Nodes {
			if n, err := strconv.Atoi(c.SettingsOf(number + 1)[key]); err == nil {
				least = min(least, n)
			}
		}
	}
	return least
}

// flushesEach reports whether a topic has flush.messages=1.
func (c *Cluster) flushesEach(t Topic) bool {
	return c.setting(t, "flush.messages", "log.flush.interval.messages", "") == "1"
}

// unclean reports whether a replica outside the ISR may be elected.
func (c *Cluster) unclean(t Topic) bool {
	const key = "unclean.leader.election.enable"
	return c.setting(t, key, key, "false") == "true"
}

func (c *Cluster) setting(t Topic, topicKey, brokerKey, otherwise string) string {
	if v, ok := t.Config[topicKey]; ok {
		return v
	}
	if v, ok := c.Config[brokerKey]; ok {
		return v
	}
	return otherwise
}

func (c *Cluster) check() error {
	if c.Nodes < 1 || c.Nodes > nodesMax {
		return fmt.Errorf("cluster.nodes must be between 1 and %d, got %d", nodesMax, c.Nodes)
	}
	if b := c.Buggify; b != nil {
		for _, point := range b.Points {
			if !slices.Contains(BuggifyPoints, point) {
				return fmt.Errorf("cluster.buggify: point must be one of %s, got %q", strings.Join(BuggifyPoints, ", "), point)
			}
		}
		if !(b.Share > 0 && b.Share <= 1) {
			return fmt.Errorf("cluster.buggify: share must be greater than 0 and at most 1, got %v", b.Share)
		}
	}
	if c.Racks < 0 || c.Racks > c.Nodes {
		return fmt.Errorf("cluster.racks must be between 0 and %d, the number of nodes, got %d", c.Nodes, c.Racks)
	}
	if err := c.Quorum.check(c.Nodes); err != nil {
		return fmt.Errorf("cluster.quorum: %w", err)
	}
	for i, own := range c.Own {
		if err := own.check(c.Nodes); err != nil {
			return fmt.Errorf("cluster.own[%d]: %w", i, err)
		}
	}
	for i, quota := range c.Quotas {
		if err := quota.check(); err != nil {
			return fmt.Errorf("cluster.quotas[%d]: %w", i, err)
		}
	}
	if len(c.Topics) > topicsMax {
		return fmt.Errorf("cluster.topics: too many topics: got %d, the maximum is %d", len(c.Topics), topicsMax)
	}
	for i, t := range c.Topics {
		if err := c.checkTopic(t); err != nil {
			return fmt.Errorf("cluster.topics[%d]: %w", i, err)
		}
		if c.topic(t.Name) != &c.Topics[i] {
			return fmt.Errorf("cluster.topics[%d]: duplicate topic name %q", i, t.Name)
		}
	}
	return nil
}

func (c *Cluster) checkTopic(t Topic) error {
	switch {
	case !topicName().MatchString(t.Name):
		return fmt.Errorf("name must be 1 to 249 characters from a-z, A-Z, 0-9, '.', '_' and '-', and must not start with '.', got %q", t.Name)
	case t.Partitions < 1 || t.Partitions > partitionsMax:
		return fmt.Errorf("partitions must be between 1 and %d, got %d", partitionsMax, t.Partitions)
	case t.FirstOffset < 0 || t.FirstOffset > firstOffsetMax:
		return fmt.Errorf("first_offset must be between 0 and %d, got %d", int64(firstOffsetMax), t.FirstOffset)
	case t.ReplicationFactor < 1 || t.ReplicationFactor > len(c.Brokers()):
		return fmt.Errorf("replication_factor must be between 1 and %d, the number of brokers, got %d", len(c.Brokers()), t.ReplicationFactor)
	}
	const key = "min.insync.replicas"
	value := c.setting(t, key, key, "1")
	if n, err := strconv.Atoi(value); err != nil || n < 1 || n > t.ReplicationFactor {
		return fmt.Errorf("%s must be between 1 and %d, the replication factor, got %q", key, t.ReplicationFactor, value)
	}
	return nil
}

func (c *Cluster) checkRack(rack int) error {
	if rack < 0 || rack > c.Racks {
		return fmt.Errorf("rack must be between 0 and %d, the number of racks, got %d", c.Racks, rack)
	}
	return nil
}

func (c *Cluster) checkTopics(names []string) error {
	if len(names) == 0 {
		return fmt.Errorf("topics must not be empty")
	}
	for _, name := range names {
		if c.topic(name) == nil {
			return fmt.Errorf("topics: the cluster has no topic %q", name)
		}
	}
	return nil
}

// RackName returns the name of the rack with the given number, or "" for 0.
func RackName(rack int) string {
	if rack == 0 {
		return ""
	}
	return "rack-" + strconv.Itoa(rack)
}

// OwnSettings are broker settings by which one node differs from the cluster.
type OwnSettings struct {
	Node int `json:"node"`
	// From is when the node's configuration file changes; the new values apply from its next start.
	// 0 means before the first start.
	From   Duration          `json:"from,omitzero"`
	Config map[string]string `json:"config"`
}

func (o *OwnSettings) check(nodes int) error {
	switch {
	case o.Node < 1 || o.Node > nodes:
		return fmt.Errorf("node must be between 1 and %d, got %d", nodes, o.Node)
	case o.From < 0:
		return fmt.Errorf("from must be at least 0, got %s", o.From)
	}
	return nil
}

// Quota limits clients, like AlterClientQuotas. User and ClientID are empty if they are not part of
// the quota's entity, and QuotaDefault for the default entity.
type Quota struct {
	User     string             `json:"user,omitempty"`
	ClientID string             `json:"client_id,omitempty"`
	Limits   map[string]float64 `json:"limits"` // by Kafka's quota keys
}

func (q Quota) check() error {
	switch {
	case q.User == "" && q.ClientID == "":
		return fmt.Errorf("user or client_id is required")
	case len(q.Limits) == 0:
		return fmt.Errorf("limits must not be empty")
	}
	for key, limit := range q.Limits {
		if !(limit > 0) {
			return fmt.Errorf("limits: %s must be greater than 0, got %v", key, limit)
		}
	}
	return nil
}

// QuotaDefault names the default user or client ID.
const QuotaDefault = "<default>"

// session returns broker.session.timeout.ms. A broker that is silent for longer is fenced.
func (c *Cluster) session() Duration {
	ms, err := strconv.Atoi(c.Config["broker.session.timeout.ms"])
	if err != nil {
		return Duration(9 * time.Second) // Kafka's default
	}
	return millis(ms)
}

// SessionTimeout returns how long a node may be silent before it is fenced.
func (c *Cluster) SessionTimeout() time.Duration { return c.session().D() }

// HeartbeatInterval returns the time between a node's heartbeats.
func (c *Cluster) HeartbeatInterval() time.Duration {
	otherwise := 2 * time.Second
	if c.Config["broker.session.timeout.ms"] == "" {
		otherwise /= 2
	}
	return c.duration("broker.heartbeat.interval.ms", otherwise).D()
}

func (c *Cluster) allDurable() bool {
	return !slices.ContainsFunc(c.Topics, func(t Topic) bool { return !c.flushesEach(t) })
}

// duration returns the value of a broker setting that is given in milliseconds. otherwise is the
// default for a key that is not set.
func (c *Cluster) duration(key string, otherwise time.Duration) Duration {
	ms, err := strconv.Atoi(c.Config[key])
	if err != nil {
		return Duration(otherwise)
	}
	return millis(ms)
}
