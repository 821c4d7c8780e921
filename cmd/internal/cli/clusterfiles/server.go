package clusterfiles

import (
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"odradek/broker/config"
	"odradek/sim/durability"
)

const (
	minInsyncKey = "min.insync.replicas"
	replicasKey  = "default.replication.factor"
	uncleanKey   = "unclean.leader.election.enable"
)

var (
	// nodeKeys matches the keys of replication, failure detection and elections. The simulated nodes get them.
	nodeKeys = []string{
		"broker.*.ms", "broker.demotion.enable", "controller.quorum.*.ms", "replica.*.ms", "replica.fetch.*", "*.recovery.timeout.ms",
		"empty.leader.election.enable", "auto.leader.rebalance.enable", "leader.imbalance.check.interval.seconds", "producer.id.expiration.*",
	}
	// topicDefaultKeys matches the keys that reach the simulation as settings of topics.
	topicDefaultKeys = []string{minInsyncKey, replicasKey, uncleanKey, "log.flush.*"}
)

func matches(patterns []string, key string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matched, _ := path.Match(pattern, key) // The patterns are valid.
		return matched
	})
}

func isBrokerKey(key string) bool {
	return config.Lookup(config.ScopeBroker, key) != nil || config.IsKnownInert(key)
}

func isSimulated(key string) bool {
	return config.Lookup(config.ScopeBroker, key) != nil && key != "replica.rebalance.delay.ms" && (matches(nodeKeys, key) || matches(topicDefaultKeys, key))
}

// The reasons why a key is left out.
const (
	irrelevant = "because the incidents do not depend on them"
	unknown    = "because odradek does not know them"
	kafkaOnly  = "although they can change Kafka's results"
	internal   = "although they decide whether committed offsets and transactions survive, which is not tested"
)

// omissionReason returns why a key of a broker is left out, or "" if it is not.
func omissionReason(key string) string {
	switch {
	case isSimulated(key), slices.Contains(shapeKeys, key):
		return ""
	case matches([]string{"controlled.shutdown.enable", "unclean.leader.election.interval.ms", "zookeeper.session.timeout.ms"}, key):
		return kafkaOnly
	case !isBrokerKey(key):
		return unknown
	case matches([]string{"*.replication.factor", "*.min.isr"}, key):
		return internal
	}
	return irrelevant
}

func (r *reader) readServer() (err error) {
	isKnown := func(key string) bool { return isBrokerKey(key) && !config.IsClientKey(key) }
	if r.server, err = readProperties(r.files.Server, "broker", isKnown); err != nil {
		return err
	}
	static, warnings, err := config.Load(slices.DeleteFunc(slices.Clone(r.server.all), func(p config.Property) bool { return !isSimulated(p.Key) }))
	if err != nil {
		return err
	}
	for _, warning := range warnings {
		r.note("warning", warning)
	}
	r.values = static.Values()
	if r.values[replicasKey] == "-1" { // which selects the default
		delete(r.values, replicasKey)
	}
	for _, reason := range []string{irrelevant, unknown, kafkaOnly, internal} {
		r.omit(r.files.Server, reason, r.server.keys(func(key string) bool { return omissionReason(key) == reason }))
	}
	return nil
}

// differingDefaults lists the simulated keys for which odradek's default is not Kafka's. For a key that
// Kafka lacks, it has the value with which odradek behaves as Kafka does.
var differingDefaults = []struct {
	key, kafkaValue string
	unlessSet       []string // patterns of other keys that replace the default
	kafka, odradek  string
}{
	{replicasKey, "1", nil, "1", "3, or the number of brokers"},
	{minInsyncKey, "1", nil, "1", "2 with three replicas"},
	{"log.flush.scheduler.interval.ms", strconv.Itoa(durability.Never), []string{"log.flush.*"}, "never sync", "sync each write to a single replica"},
	{"broker.demotion.enable", "false", nil, "wait for a silent node's session", "replace it early"},
}

// applyDefaults completes the settings, and states each default that differs between Kafka and odradek.
func (r *reader) applyDefaults() {
	if len(r.values) > 0 {
		r.note("settings", strings.Join(pairs(r.values), " "))
	}
	var unset []string
	for _, d := range differingDefaults {
		if slices.ContainsFunc(slices.Collect(maps.Keys(r.values)), func(key string) bool { return key == d.key || matches(d.unlessSet, key) }) {
			continue
		}
		unset = append(unset, slices.Concat(d.unlessSet, []string{d.key})[0]+" (Kafka: "+d.kafka+"; odradek: "+d.odradek+")")
		if !r.files.OdradekDefaults {
			r.values[d.key] = d.kafkaValue
		}
	}
	if unset != nil {
		choice := "Kafka's defaults are simulated; --defaults odradek selects the others."
		if r.files.OdradekDefaults {
			choice = "odradek's defaults are simulated."
		}
		r.note("not set", strings.Join(unset, ", ")+". "+choice)
	}
	r.cluster.Settings = maps.Clone(r.values)
	maps.DeleteFunc(r.cluster.Settings, func(key, _ string) bool { return !matches(nodeKeys, key) })
}
