package chaos

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// keysFile describes the broker's configuration keys that have a range or a set of values. This
// package may not import the broker, so TestKeysFileIsCurrent generates the file.
//
//go:embed keys.json
var keysFile []byte

// A configKey is an entry of keysFile.
type configKey struct {
	Scope   string `json:"scope"` // brokerScope, topicScope or groupScope
	Name    string `json:"name"`
	Default string `json:"default,omitempty"`
	// Values lists the values to choose from. If it is empty, the key is an integer in Range.
	Values []string   `json:"values,omitempty"`
	Range  valueRange `json:"range,omitzero"`
	// Bounds names the broker keys that hold the minimum and maximum of a group key.
	Bounds [2]string `json:"bounds,omitzero"`
}

// The scopes of keys.
const (
	brokerScope = "broker"
	topicScope  = "topic"
	groupScope  = "group"
)

// A valueRange holds the lowest and the highest value of an integer.
type valueRange [2]int64

const unbounded = math.MaxInt64

var anyValue = valueRange{math.MinInt64, unbounded}

// configKeys returns the entries of keysFile.
func configKeys() []configKey {
	keyTable.once.Do(func() {
		if err := json.Unmarshal(keysFile, &keyTable.keys); err != nil {
			panic(fmt.Sprintf("chaos: keys.json: %v", err))
		}
	})
	return keyTable.keys
}

// keyTable caches the parsed keysFile. It is filled on first use, so that the linker can omit
// keysFile from the WebAssembly build that runs inside the simulator.
var keyTable struct {
	once sync.Once
	keys []configKey
}

// patterns is a list of key names, separated by spaces, in which * matches any text.
type patterns string

func (p patterns) match(name string) bool {
	for pattern := range strings.FieldsSeq(string(p)) {
		if matched, _ := path.Match(pattern, name); matched {
			return true
		}
	}
	return false
}

// excludedKeys lists the configuration keys that never get random values from their declared
// ranges. All other keys in keysFile do.
var excludedKeys = []patterns{
	// Identity, membership and security.
	"node.id process.roles initial.metadata.version controller.quorum.auto.join.enable",
	"sasl.* ssl.* security.* authorizer.* allow.everyone.* acl.* delegation.token.* connections.max.reauth.ms",
	// The simulated broker has no HTTP server and no schema registry.
	"metrics.* console.* schema.registry.* confluent.*",
	// It would reject the deletions and the changes of retention that plans make.
	"deletion.protection.enable",
	// These keys are not settings: the cluster or a command stores its own state in them.
	"internal.replication.factor internal.min.insync.lowered internal.placement.* mirror.paused",
	// Other generators choose these together with the clients and faults that depend on them.
	"*num.partitions *.replication.factor *.min.isr min.insync.replicas unclean.leader.election.enable cleanup.policy",
	"internal.segment.bytes auto.replica.rebalance.enable replica.rebalance.delay.ms offsets.retention.check.interval.ms",
	// generateTenant sets a budget that only the second tenant exceeds.
	"client.state.max.bytes max.broker.partitions",
	// generate_tiering.go chooses these.
	"remote.* local.retention.*",
	// Restarts and clock steps already make brokers check for expired producers.
	"producer.id.expiration.check.interval.ms",
	// The share group's members set these.
	"share.isolation.level errors.deadletterqueue.*",
	// Cluster.SettingsAt shortens it to fit into a run.
	"*share.redelivery.backoff.ms",
	// Even the minimum, one minute, is as long as a run.
	"offsets.retention.minutes",
	// The checks assume that a record's timestamp is its send time.
	"message.timestamp.type",
	// Without these validations, clients can leave transactions open and store wrong batch headers.
	"transaction.partition.verification.enable log.record.validation.enable",
}

// A keyRange narrows the declared range of some keys. In a list, the first match applies.
type keyRange struct {
	keys patterns
	valueRange
}

// keyLimits narrows the ranges from which random values are chosen, in every plan. Values of topic
// and group keys last for the entire run, so their ranges must also let the clients make progress.
var keyLimits = []keyRange{
	// A node rejects other values at startup. Some keys must also satisfy keyOrders.
	{"broker.session.timeout.ms", valueRange{2, unbounded}},
	{"broker.heartbeat.interval.ms", valueRange{1, math.MaxInt32 / 2}},
	{"controller.quorum.*.timeout.ms replica.lag.time.max.ms replica.fetch.wait.max.ms replica.socket.timeout.ms", valueRange{1, unbounded}},
	// The durability limits assume that the controller waits this long for absent replicas.
	{"leader.recovery.timeout.ms", valueRange{5000, unbounded}},
	{"unclean.recovery.timeout.ms", valueRange{300_000, unbounded}},
	// The history checks allow a share group to give up on a record only after five deliveries.
	{"*share.delivery.count.limit", valueRange{5, unbounded}},
	// The buffer is allocated at this size, and a guest has 4 GiB.
	{"log.cleaner.io.buffer.size", valueRange{0, 1 << 24}},
	// A member keeps using its heartbeat interval after the Misconfigure fault that set it has
	// ended.
	{"group.*.heartbeat.interval.ms", valueRange{1, 2000}},

	// Lower values could make a broker reject the retry of a stored batch. The client would wrongly
	// conclude that no attempt was stored.
	{"max.message.bytes max.decompressed.message.bytes", valueRange{1 << 17, unbounded}},
	{"message.timestamp.*.max.ms", valueRange{600_000, unbounded}},
	// A segment for every batch would make a run several times as expensive.
	{"segment.ms max.compaction.lag.ms", valueRange{200, unbounded}},
	{"segment.index.bytes", valueRange{16, unbounded}},
	// A longer lag would prevent all compaction.
	{"min.compaction.lag.ms", valueRange{0, 10_000}},
	// Groups must process all records within the heal phase.
	{"consumer.session.* share.session.* streams.session.*", valueRange{2500, 6000}},
	{"consumer.heartbeat.* share.heartbeat.* streams.heartbeat.*", valueRange{50, 1000}},
	{"consumer.assignment.* share.assignment.* streams.assignment.* streams.initial.rebalance.delay.ms", valueRange{0, 1000}},
	{"share.record.lock.duration.ms", valueRange{200, 4000}},
	{"share.partition.max.record.locks", valueRange{10, unbounded}},
}

// lastingRanges holds, for some broker keys, the values that may be used for an entire run, because
// the cluster still makes progress and the run stays cheap. All other values and broker keys are
// used only briefly, in Misconfigure faults.
var lastingRanges = []keyRange{
	{"*.load.buffer.size *.compression.codec log.cleaner.io.buffer.size", anyValue},
	{"fetch.max.bytes replica.fetch.max.bytes replica.fetch.response.max.bytes max.incremental.fetch.session.cache.slots", anyValue},
	{"num.recovery.threads.per.data.dir num.replica.alter.log.dirs.threads open.files.max", anyValue},
	{"log.dir.reserve.bytes log.initial.task.delay.ms log.truncated.retention.ms", anyValue},
	{"*.segment.bytes", valueRange{1 << 11, 1 << 16}},
	{"producer.id.expiration.ms", valueRange{1, 10_000}},
	{"internal.metadata.snapshot.entries", valueRange{1, 64}},
	{"log.cleaner.threads", valueRange{1, 8}},
	{"log.cleaner.dedupe.buffer.size", valueRange{240, 1024}},
	{"log.cleaner.backoff.ms log.retention.check.interval.ms", valueRange{50, 1000}},
	{"log.scrub.interval.ms", valueRange{500, 4000}},
	{"replica.high.watermark.checkpoint.interval.ms", valueRange{100, unbounded}},
	{"replica.fetch.backoff.ms", valueRange{0, 1000}},
	{"replica.lag.time.max.ms", valueRange{500, 1500}},
	{"replica.socket.timeout.ms offsets.commit.timeout.ms share.coordinator.write.timeout.ms", valueRange{300, 5000}},
	{"connections.max.idle.ms", valueRange{2000, 10_000}},
}

// lastingOnly matches the broker keys that Misconfigure faults must not change, because the effect
// would outlast the fault. A topic keeps the segment size with which it was created, and a
// duplicate caused by an expired producer ID stays in the log.
const lastingOnly patterns = "*.segment.bytes producer.id.expiration.ms"

// keyOrders lists the constraints between pairs of keys: the value of lesser, multiplied by factor,
// must not exceed the value of greater. A constraint does not apply if the value of greater is zero
// or negative.
var keyOrders = []struct {
	lesser, greater string
	factor          int64
}{
	{"broker.heartbeat.interval.ms", "broker.session.timeout.ms", 2},
	{"replica.fetch.wait.max.ms", "replica.lag.time.max.ms", 1},
	{requestMaxKey, "queued.max.request.bytes", 1},
	{"min.compaction.lag.ms", "max.compaction.lag.ms", 1},
}

// within returns k with its range narrowed by the first matching entry of ranges. It also reports
// whether any entry matched.
func (k configKey) within(ranges []keyRange) (configKey, bool) {
	i := slices.IndexFunc(ranges, func(r keyRange) bool { return r.keys.match(k.Name) })
	if i >= 0 {
		k.Range = valueRange{max(k.Range[0], ranges[i].valueRange[0]), min(k.Range[1], ranges[i].valueRange[1])}
	}
	return k, i >= 0
}

// variableKeys returns the keys that may get random values, each with its allowed range. The
// lasting keys may be set for an entire run, and the temporary keys in Misconfigure faults.
func variableKeys() (lasting, temporary []configKey) {
	variable.once.Do(func() {
		for _, k := range configKeys() {
			if slices.ContainsFunc(excludedKeys, func(p patterns) bool { return p.match(k.Name) }) {
				continue
			}
			k, _ = k.within(keyLimits)
			if k.Scope != brokerScope {
				variable.lasting = append(variable.lasting, k)
				continue
			}
			if narrower, listed := k.within(lastingRanges); listed {
				variable.lasting = append(variable.lasting, narrower)
			}
			if !lastingOnly.match(k.Name) {
				variable.temporary = append(variable.temporary, k)
			}
		}
	})
	return variable.lasting, variable.temporary
}

var variable struct {
	once               sync.Once
	lasting, temporary []configKey
}

// randomValue returns a random value for the key. For an integer key, nearly half of the results
// are the minimum, -1, 0 or 1, and some are the maximum. The rest are spread evenly over the orders
// of magnitude up to the default.
func (k configKey) randomValue(r *rand.Rand) string {
	if len(k.Values) > 0 {
		others := slices.DeleteFunc(slices.Clone(k.Values), func(value string) bool { return value == k.Default })
		return others[r.IntN(len(others))]
	}
	low, high := k.Range[0], k.Range[1]
	value := high
	switch n := r.IntN(20); {
	case n < 9:
		value = []int64{low, -1, 0, 1}[r.IntN(4)]
	case n < 17:
		base := max(low, 0)
		usual, _ := strconv.ParseInt(k.Default, 10, 64) // 0 if there is none
		width := min(high-base, max(usual-base, 1<<10), 1<<24)
		value = base + r.Int64N(1<<between(r, 1, max(1, bits.Len64(uint64(width)))))
	}
	return strconv.FormatInt(min(max(value, low), high), 10)
}

// settings returns a map that sets the key to value. If keyOrders constrains the key against a
// second key, the map also sets that key: to its value in current if the constraint holds, and
// otherwise to the nearest value that satisfies it.
func (k configKey) settings(value string, current map[string]string) map[string]string {
	settings := map[string]string{k.Name: value}
	number := func(name string) int64 {
		i := slices.IndexFunc(configKeys(), func(other configKey) bool { return other.Scope == k.Scope && other.Name == name })
		n, _ := strconv.ParseInt(cmp.Or(settings[name], current[name], configKeys()[i].Default), 10, 64)
		return n
	}
	for _, o := range keyOrders {
		switch k.Name {
		case o.lesser:
			greater := number(o.greater)
			if greater > 0 {
				greater = max(greater, number(o.lesser)*o.factor)
			}
			settings[o.greater] = strconv.FormatInt(greater, 10)
		case o.greater:
			lesser := number(o.lesser)
			if greater := number(o.greater); greater > 0 {
				lesser = min(lesser, greater/o.factor)
			}
			settings[o.lesser] = strconv.FormatInt(lesser, 10)
		}
	}
	return settings
}
