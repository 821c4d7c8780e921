package preflight

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/admin/readonly"
	"odradek/internal/mirror"
)

// source is a cluster that stands in for Kafka. It has the topic orders with one record.
type source struct {
	*brokertest.Cluster
	t      *testing.T
	client *kgo.Client
}

func withSource(t *testing.T, test func(*testing.T, source)) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory(), brokertest.Topic("orders", 1), brokertest.Set("super.users", "User:ANONYMOUS"),
			brokertest.Set("authorizer.class.name", "kafka.security.authorizer.AclAuthorizer"))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial))
		testutil.Must(t, err)
		defer client.Close()
		testutil.Must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		test(t, source{c, t, client})
	})
}

// check runs the checks through a client that fails on any request that could change the cluster.
func (s source) check(exclude string, file ...string) *Report {
	s.t.Helper()
	client, err := readonly.Clone(s.client)
	testutil.Must(s.t, err)
	defer client.Close()
	selection, err := mirror.NewSelection(".*", exclude, "")
	testutil.Must(s.t, err)
	r, err := Check(s.t.Context(), Options{Client: client, Selection: selection, Wait: time.Second, File: parse(s.t, file...)})
	testutil.Must(s.t, err)
	return r
}

// describe makes the cluster describe all resources of a type with the given KEY=VALUE settings. A
// setting without a value is hidden.
func (s source) describe(resource kmsg.ConfigResourceType, from kmsg.ConfigSource, settings ...string) {
	s.Inject(brokertest.Fault{Key: kmsg.DescribeConfigs, Match: func(r kmsg.Request) bool {
		return r.(*kmsg.DescribeConfigsRequest).Resources[0].ResourceType == resource
	}, Respond: func(r kmsg.Request) kmsg.Response {
		resp := r.ResponseKind().(*kmsg.DescribeConfigsResponse)
		for _, asked := range r.(*kmsg.DescribeConfigsRequest).Resources {
			described := kmsg.DescribeConfigsResponseResource{ResourceType: resource, ResourceName: asked.ResourceName}
			for _, setting := range settings {
				key, value, isShown := strings.Cut(setting, "=")
				c := kmsg.DescribeConfigsResponseResourceConfig{Name: key, Source: from, IsSensitive: !isShown}
				if isShown {
					c.Value = &value
				}
				described.Configs = append(described.Configs, c)
			}
			resp.Resources = append(resp.Resources, described)
		}
		return resp
	}})
}

func TestObstaclesOfAClusterAreListedAtOnce(t *testing.T) {
	withSource(t, func(t *testing.T, s source) {
		admin := kadm.NewClient(s.client)
		_, err := admin.CreateACLs(t.Context(), kadm.NewACLs().Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternLiteral).Topics("orders").Deny("Group:temps", "User:*"))
		testutil.Must(t, err)
		_, err = admin.CreateACLs(t.Context(), kadm.NewACLs().Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternPrefixed).Topics("ord").Allow("User:ann"))
		testutil.Must(t, err)
		_, err = admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: "ann", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "hunter2"}})
		testutil.Must(t, err)
		_, err = admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("bob")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1000}}}})
		testutil.Must(t, err)
		testutil.Must(t, s.CreateTopic("__heartbeat", 1))
		s.describe(kmsg.ConfigResourceTypeTopic, kmsg.ConfigSourceDynamicTopicConfig, "segment.bytes=1000", "message.format.version=0.10.2-IV0")
		s.describe(kmsg.ConfigResourceTypeBroker, kmsg.ConfigSourceStaticBrokerConfig, "listeners=SASL_PLAINTEXT://:9092", "sasl.enabled.mechanisms=GSSAPI,PLAIN",
			"listener.name.sasl_plaintext.plain.sasl.jaas.config", "super.users", "zookeeper.connect=a:1,b:1", "inter.broker.protocol.version=2.8-IV1")
		s.Inject(brokertest.Fault{Key: kmsg.Fetch, Respond: func(r kmsg.Request) kmsg.Response {
			resp, asked := r.ResponseKind().(*kmsg.FetchResponse), r.(*kmsg.FetchRequest).Topics[0]
			part := kmsg.NewFetchResponseTopicPartition()
			part.RecordBatches = (&kmsg.MessageV1{MessageSize: 22, Magic: 1}).AppendTo(nil)
			resp.Topics = []kmsg.FetchResponseTopic{{Topic: asked.Topic, TopicID: asked.TopicID, Partitions: []kmsg.FetchResponseTopicPartition{part}}}
			return resp
		}})

		r := s.check("")
		ofTopics := []string{"segment.bytes", "new records are stored", "partition orders-0", "Group:temps"}
		wantFindings(t, r, Obstacle, append(ofTopics, "enables GSSAPI", "ZooKeeper")...)
		wantFindings(t, r, Unchecked)
		wantFindings(t, r, Task, "__heartbeat", "data directories", "DENY User:* WRITE", "ord (PREFIXED)", "user ann", "user=bob")
		wantFindings(t, s.check("", "node.id=1"), Obstacle, ofTopics...)
	})
}

func TestFormatVersionIsNoObstacleWhereKafkaIgnoresIt(t *testing.T) {
	withSource(t, func(t *testing.T, s source) {
		s.describe(kmsg.ConfigResourceTypeTopic, kmsg.ConfigSourceDynamicTopicConfig, "message.format.version=0.10.2-IV0")
		s.describe(kmsg.ConfigResourceTypeBroker, kmsg.ConfigSourceDefaultConfig, "inter.broker.protocol.version=3.6-IV2")
		wantFindings(t, s.check(""), Obstacle)
	})
}

func TestDynamicSettingsAreCheckedOnTopOfTheFile(t *testing.T) {
	withSource(t, func(t *testing.T, s source) {
		s.describe(kmsg.ConfigResourceTypeBroker, kmsg.ConfigSourceDynamicDefaultBrokerConfig, "log.segment.bytes=1000")
		r := s.check("", "log.segment.bytes=2000000", "num.partitions=many")
		wantFindings(t, r, Obstacle, "broker 1 (dynamic)\n  Change or delete", "INT (allowed: [1,...])\n  - line 2\n  Correct")
		wantFindings(t, r, Task, "data directories", "- log.segment.bytes")
	})
}

func TestExcludedTopicsAreNotChecked(t *testing.T) {
	withSource(t, func(t *testing.T, s source) {
		testutil.Must(t, s.CreateTopic("prices", 1))
		s.describe(kmsg.ConfigResourceTypeTopic, kmsg.ConfigSourceDynamicTopicConfig, "segment.bytes=1000")
		if got := s.check("orders").Findings[0]; !slices.Equal(got.Subjects, []string{"topic prices"}) {
			t.Errorf("got %v, want an obstacle for only the topic prices", got)
		}
	})
}

func TestWhatCannotBeReadIsUnchecked(t *testing.T) {
	withSource(t, func(t *testing.T, s source) {
		for _, key := range []kmsg.Key{kmsg.DescribeACLs, kmsg.DescribeUserSCRAMCredentials} {
			s.Inject(brokertest.Fault{Key: key, Error: kerr.ClusterAuthorizationFailed})
		}
		s.Inject(brokertest.Fault{Key: kmsg.DescribeClientQuotas, Error: kerr.UnknownServerError})
		s.Inject(brokertest.Fault{Key: kmsg.Fetch, Error: kerr.TopicAuthorizationFailed})
		s.Inject(brokertest.Fault{Key: kmsg.DescribeConfigs, Error: kerr.TopicAuthorizationFailed})
		s.Inject(brokertest.Fault{Key: kmsg.Metadata, Error: kerr.TopicAuthorizationFailed, Match: func(r kmsg.Request) bool {
			topics := r.(*kmsg.MetadataRequest).Topics
			return len(topics) == 1 && topics[0].Topic != nil && *topics[0].Topic == absentTopic
		}})
		r := s.check("")
		wantFindings(t, r, Unchecked, "may not read the brokers' settings", "Describe on the topic *", "DescribeConfigs on the topics", "Read on the topics",
			"may not read the ACLs", "may not read the SCRAM users", "quotas could not be read: UNKNOWN_SERVER_ERROR")
		wantFindings(t, r, Obstacle)
	})
}

func TestLongListOfSubjectsIsAbbreviated(t *testing.T) {
	f := Finding{Kind: Task, What: "x\x1b"}
	for i := range subjectsMax + 2 {
		f.Subjects = append(f.Subjects, fmt.Sprint(i))
	}
	if got := f.String(); !strings.HasPrefix(got, `task: x\x1b`) || !strings.HasSuffix(got, "- 9\n  - and 2 more, which --output json lists") {
		t.Errorf("got %q, want an escaped text and ten subjects", got)
	}
}
