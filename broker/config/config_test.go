package config

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// The table must match Kafka 4.3.1's DescribeConfigs response for a topic without settings.
func TestTopicKeysMatchKafka(t *testing.T) {
	text, err := os.ReadFile("testdata/kafka-4.3.1-topic-keys.json")
	if err != nil {
		t.Fatal(err)
	}
	var reference []struct {
		Name, Value, ConfigType string
		ReadOnly                bool
		Synonyms                []string
	}
	if err := json.Unmarshal(text, &reference); err != nil {
		t.Fatal(err)
	}
	insync := map[string]string{"min.insync.replicas": "1"}
	// a single-node cluster has it in both its file and its metadata
	ours := Layers{Cluster: insync, Static: insync}.DescribeTopic(nil)
	if len(ours) != len(reference) {
		t.Fatalf("%d keys, the reference has %d", len(ours), len(reference))
	}
	for i, want := range reference {
		got := ours[i]
		if got.Key.Name != want.Name || got.Value != want.Value || got.Key.Type.String() != want.ConfigType || got.ReadOnly != want.ReadOnly {
			t.Errorf("got %s=%s (%v, read-only %v), the reference has %+v", got.Key.Name, got.Value, got.Key.Type, got.ReadOnly, want)
		}
		var names []string
		for _, s := range got.Synonyms {
			names = append(names, s.Name)
		}
		if !slices.Equal(names, want.Synonyms) {
			t.Errorf("%s: synonyms %v, the reference has %v", want.Name, names, want.Synonyms)
		}
	}
}

func TestKeyTablesAreConsistent(t *testing.T) {
	for _, scope := range []Scope{ScopeTopic, ScopeGroup, ScopeBroker, ScopeClientMetrics} {
		for _, k := range Keys(scope) {
			if !k.Null {
				if _, err := k.parse(k.Default); err != nil && k.Name != "default.replication.factor" {
					t.Errorf("the default of %s does not parse: %v", k.Name, err)
				}
			}
			if k.Doc == "" || k.Type == 0 {
				t.Errorf("%s lacks its doc or type", k.Name)
			}
			if IsKnownInert(k.Name) && scope == ScopeBroker {
				t.Errorf("%s is in a table and in inert.txt", k.Name)
			}
			for _, bound := range k.Bounds {
				if bound != "" && brokerIndex[bound] == nil {
					t.Errorf("%s is bound by %s, which is unknown", k.Name, bound)
				}
			}
			for _, f := range k.Fallbacks {
				if brokerIndex[f.Name] == nil || brokerIndex[f.Name].Inert != k.Inert {
					t.Errorf("%s falls back to %s, which is unknown or differs in effect", k.Name, f.Name)
				}
			}
		}
	}
	if !slices.IsSorted(strings.Fields(inertNames)) {
		t.Error("inert.txt is not sorted")
	}
}

func settings(pairs ...string) []Property {
	var list []Property
	for _, p := range pairs {
		key, value, _ := strings.Cut(p, "=")
		list = append(list, Property{Key: key, Value: value, Origin: "--set"})
	}
	return list
}

func TestLoadsKafkaServerProperties(t *testing.T) {
	text, err := os.ReadFile("testdata/server.properties")
	if err != nil {
		t.Fatal(err)
	}
	properties, err := ParseProperties(string(text))
	if err != nil {
		t.Fatal(err)
	}
	static, warnings, err := Load(append(properties, settings("num.partitions=6", "num.network.threads=6")...))
	if err != nil {
		t.Fatal(err)
	}
	n := static.Node()
	if n.ID != 2 || !n.Voter || !slices.Equal(n.LogDirs, []string{"/var/lib/kafka/data"}) || n.MetadataDir != "/var/lib/kafka/data" || n.NumPartitions != 6 || n.InterBroker != "PLAINTEXT" {
		t.Errorf("Node() = %+v, want voter 2 with the file's directory, partition count and inter-broker listener", n)
	}
	if len(n.Listeners) != 1 || n.Listeners[0].Address() != "127.0.0.1:19093" || n.Listeners[0].AdvertisedAddress() != "broker-2.example:9092" {
		t.Errorf("listeners = %+v, want one at 127.0.0.1:19093 that is advertised as broker-2.example:9092", n.Listeners)
	}
	if n.Controller == nil || n.Controller.Address() != "127.0.0.1:19103" {
		t.Errorf("controller listener is %+v, want one at 127.0.0.1:19103", n.Controller)
	}
	if len(n.Voters) != 3 || n.Voters[1] != (Voter{2, "127.0.0.1:19103"}) {
		t.Errorf("voters are %v, want three, with node 2 at 127.0.0.1:19103", n.Voters)
	}
	if n.SessionTimeout != 9*time.Second {
		t.Errorf("session timeout is %v, want 9s", n.SessionTimeout)
	}
	want := []string{"num.network.threads"}
	if len(warnings) != len(want) {
		t.Errorf("warnings %q, want one for each of %v", warnings, want)
	}
	for i := range min(len(want), len(warnings)) {
		if !strings.Contains(warnings[i], want[i]) {
			t.Errorf("warning %q does not name %s", warnings[i], want[i])
		}
	}
}

func TestLoadRejectsInvalidSettings(t *testing.T) {
	for _, test := range []struct{ name, setting, says string }{
		{"unknown key", "log.segment.byte=1", "unknown configuration key log.segment.byte"},
		{"not a number", "num.partitions=many", "Invalid value many for configuration num.partitions: Not a number of type INT (allowed: [1,...])"},
		{"beyond an int", "num.partitions=2147483648", "Not a number of type INT"},
		{"too small", "log.segment.bytes=14", "Value must be at least 1048576"},
		{"too large", "compression.zstd.level=23", "Value must be no more than 22"},
		{"not a number at all", "log.cleaner.min.cleanable.ratio=NaN", "Value must be at least 0"},
		{"not a boolean", "auto.create.topics.enable=yes", "Expected value to be either true or false"},
		{"not a choice", "log.message.timestamp.type=Mine", "String must be one of: CreateTime, LogAppendTime"},
		{"listed twice", "log.cleanup.policy=delete,delete", "duplicate"},
		{"a cordoned directory that is none", "cordoned.log.dirs=/c", "cordoned.log.dirs"},
		{"a directory twice", "log.dirs=/a,/b,/a/", "log.dirs"},
		{"bad listener", "listeners=localhost:9092", "NAME://host:port"},
		{"no client listener", "listeners=CONTROLLER://:9093", "not a controller listener"},
		{"same listener", "listeners=A://:1,A://:2", "A is listed twice"},
		{"unknown protocol", "listener.security.protocol.map=PLAINTEXT:TLS", "listener PLAINTEXT has the unknown protocol TLS; allowed: PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL"},
		{"unmapped listener", "listeners=MINE://:9093", "MINE has no security protocol"},
		{"advertised elsewhere", "advertised.listeners=SSL://x:1", "SSL is not among the listeners"},
		{"advertised nowhere", "advertised.listeners=PLAINTEXT://0.0.0.0:1", "wildcard address"},
		{"bad voter", "controller.quorum.voters=1@localhost", "id@host:port"},
		{"not a voter", "controller.quorum.voters=7@localhost:1", "node.id 1 is not among"},
		{"a controller for clients", "process.roles=controller", "a controller needs one of controller.listener.names"},
		{"no role", "process.roles=", "process.roles"},
		{"a broker without controllers", "process.roles=broker", "controller.quorum.bootstrap.servers"},
		{"a bootstrap server without a port", "controller.quorum.bootstrap.servers=a", "host:port"},
		{"a controller that none reaches", "controller.quorum.bootstrap.servers=a:1", "controller.listener.names"},
		{"slow heartbeat", "broker.heartbeat.interval.ms=8000", "at most half"},
		{"slow fetch", "replica.fetch.wait.max.ms=40000", "replica.lag.time.max.ms"},
		{"another authorizer", "authorizer.class.name=a.B", "configuration authorizer.class.name"},
		{"no principal", "super.users=User:a;bob", "bob is not a principal"},
		{"a policy for topics", "create.topic.policy.class.name=a.Policy", "create.topic.policy.class.name"},
		{"a policy for configs", "alter.config.policy.class.name=a.Policy", "(allowed: only an empty value)"},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, _, err := Load(settings(test.setting))
			if err == nil || !strings.Contains(err.Error(), test.says) {
				t.Fatalf("error %v does not contain %q", err, test.says)
			}
			var e *Error
			if !errors.As(err, &e) || e.Key == "" {
				t.Errorf("error %v names no key", err)
			}
		})
	}
}

func TestCheckValidatesDynamicSettings(t *testing.T) {
	for _, test := range []struct {
		scope       Scope
		name, value string
		want        error
	}{
		{ScopeTopic, "retention.ms", "-1", nil},
		{ScopeTopic, "retention.ms", "-2", ErrInvalidValue},
		{ScopeTopic, "no.such", "1", ErrUnknownKey},
		{ScopeTopic, "log.segment.bytes", "2000000", ErrUnknownKey},
		{ScopeTopic, "cleanup.policy", "compact, delete", nil},
		{ScopeTopic, "compression.gzip.level", "-1", nil},
		{ScopeTopic, "compression.gzip.level", "0", ErrInvalidValue},
		{ScopeTopic, "leader.replication.throttled.replicas", "*", nil},
		{ScopeTopic, "leader.replication.throttled.replicas", "0:1,1:2", nil},
		{ScopeTopic, "leader.replication.throttled.replicas", "0-1", ErrInvalidValue},
		{ScopeBroker, "log.segment.bytes", "2000000", nil},
		{ScopeBroker, "node.id", "2", ErrReadOnly},
		{ScopeBroker, "ssl.keystore.location", "/x", ErrReadOnly}, // dynamic only per listener
		{ScopeBroker, "listener.name.a.ssl.keystore.location", "/x", nil},
		{ScopeBroker, "authorizer.class.name", "a.B", ErrReadOnly},
		{ScopeBroker, "no.such", "2", ErrUnknownKey},
		{ScopeGroup, "consumer.session.timeout.ms", "1", nil},
		{ScopeGroup, "consumer.session.timeout.ms", "x", ErrInvalidValue},
		{ScopeGroup, "retention.ms", "1", ErrUnknownKey},
		{ScopeGroup, "share.isolation.level", "read_committed", nil},
		{ScopeGroup, "share.isolation.level", "serializable", ErrInvalidValue},
		{ScopeClientMetrics, "interval.ms", "x", ErrInvalidValue},
		{ScopeClientMetrics, "match", "", nil},
		{ScopeClientMetrics, "match", "client_id=a.*, client_source_port=1,client_id=b", nil},
		{ScopeClientMetrics, "match", "client_id", ErrInvalidValue},
		{ScopeClientMetrics, "match", "client_id=", ErrInvalidValue},
		{ScopeClientMetrics, "match", "client_id=[", ErrInvalidValue},
		{ScopeClientMetrics, "match", "client_id=a=b", ErrInvalidValue},
		{ScopeClientMetrics, "match", "no_such=a", ErrInvalidValue},
		{ScopeClientMetrics, "retention.ms", "1", ErrUnknownKey},
	} {
		if err := Check(test.scope, test.name, test.value); !errors.Is(err, test.want) {
			t.Errorf("%s=%s: %v, want %v", test.name, test.value, err, test.want)
		}
	}
}

func TestClientMetricsAreValidatedAndDescribed(t *testing.T) {
	for interval, good := range map[string]bool{"99": false, "100": true, "3600000": true, "3600001": false} {
		if err := CheckClientMetrics(map[string]string{"interval.ms": interval}); (err == nil) != good {
			t.Errorf("CheckClientMetrics(interval.ms=%s) = %v, want accepted = %v", interval, err, good)
		}
	}
	if err := CheckClientMetrics(nil); err != nil {
		t.Error(err)
	}
	for _, entry := range DescribeClientMetrics(map[string]string{"metrics": "a.,b."}) {
		want := map[string]string{"interval.ms": "300000", "match": "", "metrics": "a.,b."}[entry.Key.Name]
		source, synonyms := SourceDefault, 0
		if entry.Key.Name == "metrics" {
			source, synonyms = SourceClientMetrics, 1
		}
		if entry.Value != want || entry.Source != source || len(entry.Synonyms) != synonyms || entry.ReadOnly {
			t.Errorf("got %+v, want the writable value %v from source %v with %d synonyms", entry, want, source, synonyms)
		}
	}
}

func TestTopicResolvesThroughLayers(t *testing.T) {
	static, _, err := Load(settings("log.roll.hours=2", "log.retention.minutes=3", "message.max.bytes=1000", "log.flush.scheduler.interval.ms=77", "log.retention.bytes=-1"))
	if err != nil {
		t.Fatal(err)
	}
	layers := static.Layers(map[string]string{"log.index.interval.bytes": "100", "message.max.bytes": "2000"}, map[string]string{"message.max.bytes": "3000"})
	topic := layers.Topic(map[string]string{"segment.bytes": "2000000", "flush.messages": "1", "message.timestamp.type": "LogAppendTime", "segment.index.bytes": "garbage"})
	want := Topic{
		SegmentBytes: 2000000, SegmentMs: 2 * hourMs, IndexBytesMax: 10485760, IndexIntervalBytes: 100, MessageBytesMax: 3000, RecordBytesMax: 2147483639,
		FlushMessages: 1, FlushMs: 77, TimestampBeforeMaxMs: NeverMs, TimestampAfterMaxMs: 3600000,
		FileDeleteDelayMs: 60_000, ProducerIDExpirationMs: 86400000, ProducerIDCheckMs: 600_000, VerifyTransactions: true,
		Compression: "producer", LogAppendTime: true, MinInsyncReplicas: 1, Delete: true, RetentionMs: 3 * minuteMs, RetentionBytes: -1,
		DeleteRetentionMs: 24 * hourMs, CompactionLagMsMax: NeverMs, DirtyRatioMin: 0.5, ValidateRecords: true,
		LocalRetentionMs: FollowRetention, LocalRetentionBytes: FollowRetention}
	if topic != want {
		t.Errorf("got  %+v\nwant %+v", topic, want)
	}

	for _, each := range []struct {
		set   map[string]string
		level int32
	}{
		{map[string]string{"compression.type": "gzip"}, 0},
		{map[string]string{"compression.type": "gzip", "compression.gzip.level": "7", "compression.zstd.level": "5"}, 7},
		{map[string]string{"compression.type": "zstd"}, 3},
		{map[string]string{"compression.type": "lz4"}, 9},
		{map[string]string{"compression.type": "snappy", "compression.gzip.level": "7"}, 0},
	} {
		if got := layers.Topic(each.set); got.Compression != each.set["compression.type"] || got.CompressionLevel != each.level {
			t.Errorf("%v: got codec %s at level %d, want the configured codec at level %d", each.set, got.Compression, got.CompressionLevel, each.level)
		}
	}

	entries := layers.DescribeTopic(map[string]string{"max.message.bytes": "4000"})
	find := func(name string) Entry {
		return entries[slices.IndexFunc(entries, func(e Entry) bool { return e.Key.Name == name })]
	}
	got := find("max.message.bytes").Synonyms
	sources := []Synonym{
		{"max.message.bytes", "4000", false, SourceTopic}, {"message.max.bytes", "3000", false, SourceBroker},
		{"message.max.bytes", "2000", false, SourceCluster}, {"message.max.bytes", "1000", false, SourceStatic},
		{"message.max.bytes", "1048588", false, SourceDefault}}
	if !slices.Equal(got, sources) || find("max.message.bytes").Source != SourceTopic {
		t.Errorf("synonyms of max.message.bytes = %v, want %v", got, sources)
	}
	if e := find("segment.ms"); e.Value != "7200000" || e.Source != SourceDefault || len(e.Synonyms) != 0 {
		t.Errorf("segment.ms = %+v, want the default 7200000 from log.roll.hours", e)
	}
	if e := find("retention.ms"); e.Value != "180000" {
		t.Errorf("retention.ms = %+v, want 180000 from log.retention.minutes", e)
	}
}

func TestNegativeMeansNoLimitInAnyUnit(t *testing.T) {
	layers := Layers{Static: map[string]string{"log.retention.hours": "-1"}}
	for _, e := range layers.DescribeTopic(nil) {
		if e.Key.Name == "retention.ms" && e.Value != "-1" {
			t.Errorf("retention.ms is %s, want -1", e.Value)
		}
	}
}

func TestDescribeBroker(t *testing.T) {
	static, _, err := Load(settings("node.id=4", "num.partitions=3"))
	if err != nil {
		t.Fatal(err)
	}
	layers := static.Layers(map[string]string{"message.max.bytes": "2000"}, nil)
	byName := map[string]Entry{}
	for _, e := range layers.DescribeBroker() {
		byName[e.Key.Name] = e
	}
	if e := byName["num.partitions"]; e.Value != "3" || e.Source != SourceStatic || !e.ReadOnly || len(e.Synonyms) != 2 {
		t.Errorf("num.partitions = %+v, want the read-only static value 3 with two synonyms", e)
	}
	if e := byName["message.max.bytes"]; e.Value != "2000" || e.Source != SourceCluster || e.ReadOnly {
		t.Errorf("message.max.bytes = %+v, want the writable cluster-wide value 2000", e)
	}
	if e := byName["log.roll.ms"]; !e.Null || e.Source != SourceDefault || len(e.Synonyms) != 0 {
		t.Errorf("log.roll.ms = %+v, want a null default without synonyms", e)
	}
	// Keys that are internal in Kafka are described only if they are set.
	if e, told := byName["log.initial.task.delay.ms"]; told {
		t.Errorf("log.initial.task.delay.ms is described as %+v, want it omitted", e)
	}
	if static, _, err = Load(settings("node.id=4", "log.initial.task.delay.ms=5")); err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(static.Layers(nil, nil).DescribeBroker(), func(e Entry) bool { return e.Key.Name == "log.initial.task.delay.ms" && e.Value == "5" }) {
		t.Error("log.initial.task.delay.ms is set, and not described")
	}
	if all := layers.DescribeCluster(); len(all) != 1 || all[0].Value != "2000" || all[0].Source != SourceCluster {
		t.Errorf("DescribeCluster() = %+v, want one cluster-wide entry with the value 2000", all)
	}
}

func TestGroupSettingsAreResolvedAndBounded(t *testing.T) {
	layers := Layers{Cluster: map[string]string{"group.consumer.assignment.interval.ms": "2000"}}
	const session, heartbeat, assignment = "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms", "consumer.assignment.interval.ms"
	if layers.GroupValue(session, map[string]string{session: "50000"}) != 50000 || layers.GroupValue(session, nil) != 45000 || layers.GroupValue(assignment, nil) != 2000 {
		t.Error("not resolved through the layers")
	}
	for _, test := range []struct {
		set  map[string]string
		fits bool
	}{
		{nil, true},
		{map[string]string{session: "45000", heartbeat: "15000"}, true},
		{map[string]string{session: "44999"}, false},
		{map[string]string{session: "60001"}, false},
		{map[string]string{heartbeat: "4999"}, false},
	} {
		if err := layers.CheckGroup(test.set); (err == nil) != test.fits {
			t.Errorf("%v: got error %v, want valid: %t", test.set, err, test.fits)
		}
	}
	narrow := Layers{Static: map[string]string{"group.consumer.min.session.timeout.ms": "5000"}}
	if err := narrow.CheckGroup(map[string]string{session: "5000", heartbeat: "5000"}); err == nil {
		t.Error("a heartbeat interval equal to the session timeout was accepted")
	}
}

// The keys that apply to all logs can be set dynamically, for one broker or for all.
func TestLogKeysAreDynamic(t *testing.T) {
	static, _, err := Load(settings("producer.id.expiration.ms=3000"))
	if err != nil {
		t.Fatal(err)
	}
	cluster := map[string]string{"producer.id.expiration.ms": "2000", "transaction.partition.verification.enable": "false"}
	own := map[string]string{"producer.id.expiration.ms": "1000"}
	for _, c := range []struct {
		layers   Layers
		expires  int64
		verifies bool
	}{
		{static.Layers(nil, nil), 3000, true},
		{static.Layers(cluster, nil), 2000, false},
		{static.Layers(cluster, own), 1000, false},
	} {
		got := c.layers.Topic(nil)
		if got.ProducerIDExpirationMs != c.expires || got.VerifyTransactions != c.verifies {
			t.Errorf("%v: got expiration %d ms and verification %v, want %d ms and %v", c.layers, got.ProducerIDExpirationMs, got.VerifyTransactions, c.expires, c.verifies)
		}
	}
	for name := range cluster {
		if err := Check(ScopeBroker, name, cluster[name]); err != nil {
			t.Errorf("%s can't be set: %v", name, err)
		}
	}
}

// Contradictory topic or broker settings are rejected, even if one of them is a default.
func TestContradictorySettingsAreRejected(t *testing.T) {
	for _, test := range []struct {
		cluster, topic map[string]string
		topicFits      bool
		brokerFits     bool
	}{
		{nil, nil, true, true},
		{nil, map[string]string{"min.compaction.lag.ms": "5", "max.compaction.lag.ms": "5"}, true, true},
		{nil, map[string]string{"min.compaction.lag.ms": "6", "max.compaction.lag.ms": "5"}, false, true},
		{map[string]string{"log.cleaner.max.compaction.lag.ms": "5"}, map[string]string{"min.compaction.lag.ms": "6"}, false, true},
		{nil, map[string]string{"retention.ms": "5", "local.retention.ms": "6"}, true, true},
		{map[string]string{"log.local.retention.ms": "5", "log.retention.ms": "5"}, nil, true, true},
		{map[string]string{"log.local.retention.ms": "6", "log.retention.ms": "5"}, nil, true, false},
		{map[string]string{"log.local.retention.ms": "3600001", "log.retention.hours": "1"}, nil, true, false},
		{map[string]string{"log.local.retention.ms": "-1", "log.retention.ms": "-1"}, nil, true, true},
		{map[string]string{"log.local.retention.bytes": "-1", "log.retention.bytes": "7"}, nil, true, false},
		{map[string]string{"log.local.retention.bytes": "8", "log.retention.bytes": "7"}, nil, true, false},
	} {
		layers := Layers{Cluster: test.cluster}
		if err := layers.CheckTopic(test.topic); (err == nil) != test.topicFits {
			t.Errorf("cluster %v: CheckTopic(%v) = %v, want accepted = %v", test.cluster, test.topic, err, test.topicFits)
		}
		if err := layers.CheckBroker(); (err == nil) != test.brokerFits {
			t.Errorf("%v: got error %v, want valid: %t", test.cluster, err, test.brokerFits)
		}
	}
}

// The expected errors are Kafka 4.3.1's responses to dynamic changes of connection limits and
// thread pools.
func TestConnectionAndThreadErrorsMatchKafka(t *testing.T) {
	const invalid = "Invalid value org.apache.kafka.common.config.ConfigException: %s for configuration Invalid dynamic configuration"
	threads := "Dynamic thread count update validation failed for num.io.threads="
	for _, test := range []struct{ key, value, says string }{
		{"num.io.threads", "16", ""},
		{"num.io.threads", "4", ""},
		{"num.io.threads", "17", strings.Replace(invalid, "%s", threads+"17, value should not be greater than double the current value 8", 1)},
		{"num.io.threads", "3", strings.Replace(invalid, "%s", threads+"3, value should be at least half the current value 8", 1)},
		{"num.io.threads", "0", "Invalid value 0 for configuration num.io.threads: Value must be at least 1"},
		{"num.replica.fetchers", "2", ""},
		{"max.connections", "0", strings.Replace(invalid, "%s", "Invalid max.connections 0", 1)},
		{"max.connections", "-1", "Invalid value -1 for configuration max.connections: Value must be at least 0"},
		{"max.connections.per.ip", "0", "requirement failed: max.connections.per.ip can be set to zero only if max.connections.per.ip.overrides property is set."},
		{"max.connections.per.ip.overrides", "127.0.0.1:5, ::1:7,[::2]:9", ""},
	} {
		err := Check(ScopeBroker, test.key, test.value)
		if after := (Layers{Cluster: map[string]string{test.key: test.value}}); err == nil {
			if err = after.CheckBroker(); err == nil {
				err = after.CheckChange(Layers{})
			}
		}
		said := ""
		if err != nil {
			said = err.Error()
		}
		if said != test.says {
			t.Errorf("%s=%s: %q, want %q", test.key, test.value, said, test.says)
		}
	}
	for _, bad := range []string{"nonsense", "127.0.0.1:x", "localhost:5"} {
		if err := Check(ScopeBroker, "max.connections.per.ip.overrides", bad); !errors.Is(err, ErrInvalidValue) {
			t.Errorf("%q: got %v, want ErrInvalidValue", bad, err)
		}
	}
	few := Layers{Static: map[string]string{"max.connections.per.ip": "0", "max.connections.per.ip.overrides": "127.0.0.1:5,::1:7"}}
	if most, perIP, of := few.ConnectionLimits(); few.CheckBroker() != nil || most == 0 || perIP != 0 || of["127.0.0.1"] != 5 || of["::1"] != 7 {
		t.Errorf("ConnectionLimits() = %d in total, %d per address, overrides %v; want a total above 0, 0 per address, and overrides of 5 and 7", most, perIP, of)
	}
}

// Explicitly empty authorizer and policy keys are the same as unset ones.
func TestEmptyAuthorizerKeysAreAccepted(t *testing.T) {
	_, warnings, err := Load(settings("authorizer.class.name=", "create.topic.policy.class.name="))
	if err != nil || len(warnings) > 0 {
		t.Errorf("got error %v and warnings %q, want neither", err, warnings)
	}
}

func TestAnyFlushSettingReplacesTheSyncOfSingleReplicas(t *testing.T) {
	if !(Layers{}).Topic(map[string]string{"retention.ms": "1"}).SyncSingleReplica {
		t.Error("single replicas are not synced by default")
	}
	for _, key := range []string{"flush.messages", "flush.ms", "log.flush.interval.messages", "log.flush.interval.ms", "log.flush.scheduler.interval.ms"} {
		set := map[string]string{key: "9223372036854775807"}
		if (Layers{Static: set}).Topic(set).SyncSingleReplica {
			t.Errorf("%s is ignored", key)
		}
	}
}
