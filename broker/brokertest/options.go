package brokertest

import (
	"log/slog"
	"strings"

	"odradek/broker/config"
	"odradek/broker/tier/store"
)

// Option configures a cluster for [Start] and [New].
type Option func(*options)

type options struct {
	nodes      int
	inMemory   bool
	topics     []topic
	properties []config.Property
	logger     *slog.Logger
	store      store.Store
}

type topic struct {
	name       string
	partitions int
	configs    []string
}

// defaults lists the settings in which a test cluster differs from Kafka's defaults. Groups do not
// wait for further members, unresponsive nodes are detected sooner, and single replicas are not synced.
var defaults = []string{
	"group.initial.rebalance.delay.ms=0",
	"offsets.topic.num.partitions=1",
	"broker.session.timeout.ms=2000",
	"broker.heartbeat.interval.ms=200",
	config.NoFlush,
}

// Nodes sets the number of brokers, which are numbered from 1. The default is one.
func Nodes(n int) Option { return func(o *options) { o.nodes = n } }

// InMemory makes the brokers listen on a network inside the process instead of the loopback
// interface. Clients connect with Cluster.Dial. In a testing/synctest bubble, franz-go needs the
// build tag synctests.
func InMemory() Option { return func(o *options) { o.inMemory = true } }

// Topic creates a topic before Start returns, with replicas on all nodes but at most three. Each
// config is "key=value".
func Topic(name string, partitions int, configs ...string) Option {
	return func(o *options) { o.topics = append(o.topics, topic{name, partitions, configs}) }
}

// Set sets a broker configuration key on every node, for example Set("auto.create.topics.enable",
// "false").
func Set(key, value string) Option {
	return func(o *options) {
		o.properties = append(o.properties, config.Property{Key: key, Value: value, Origin: "brokertest.Set"})
	}
}

// TieredStorage gives the brokers a shared object store in memory, so that topics can set
// remote.storage.enable=true. Leaders look for segments to upload every 100 ms.
func TieredStorage() Option { return func(o *options) { ObjectStore(&store.Memory{})(o) } }

// ObjectStore is like TieredStorage with a given store, which a test can inspect, make fail, or
// share between clusters.
func ObjectStore(s store.Store) Option {
	return func(o *options) {
		o.store = s
		Set("remote.log.storage.url", "file:///brokertest")(o)
		Set("remote.log.manager.task.interval.ms", "100")(o)
	}
}

// Logger sets the logger of the brokers. By default they log nothing.
func Logger(logger *slog.Logger) Option { return func(o *options) { o.logger = logger } }

func newOptions(opts []Option) options {
	o := options{nodes: 1, logger: slog.New(slog.DiscardHandler)}
	for _, each := range defaults {
		key, value, _ := strings.Cut(each, "=")
		o.properties = append(o.properties, config.Property{Key: key, Value: value, Origin: "brokertest"})
	}
	for _, apply := range opts {
		apply(&o)
	}
	return o
}
