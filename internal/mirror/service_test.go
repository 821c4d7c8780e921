package mirror_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/aws"

	"odradek/broker/base/passing"
	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/admin/preflight"
	"odradek/internal/mirror"
)

// offer makes a cluster advertise only the APIs that keep selects.
func (s *side) offer(keep func(kmsg.Key) bool) {
	offered, err := kmsg.NewPtrApiVersionsRequest().RequestWith(s.t.Context(), s.client)
	testutil.Must(s.t, err)
	offered.ApiKeys = slices.DeleteFunc(offered.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return !keep(kmsg.Key(k.ApiKey)) })
	s.Inject(brokertest.Fault{Key: kmsg.ApiVersions, Respond: func(kmsg.Request) kmsg.Response { return new(*offered) }})
}

// Managed services such as Event Hubs offer only a part of Kafka's protocol.
func TestSourceWithOnlyTheAPIsOfClients(t *testing.T) {
	ofClients := []kmsg.Key{
		kmsg.ApiVersions, kmsg.Metadata, kmsg.Produce, kmsg.InitProducerID, kmsg.Fetch, kmsg.ListOffsets, kmsg.FindCoordinator, kmsg.OffsetCommit, kmsg.OffsetFetch,
		kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.ListGroups, kmsg.DescribeGroups, kmsg.CreateTopics,
	}
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := migration{t, features{kafka: true}.start(t, brokertest.Topic("orders", 1)), startSide(t)}
		m.wantWritable(m.source, "orders", true)
		m.source.offer(func(key kmsg.Key) bool { return slices.Contains(ofClients, key) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		client := m.source.connect()
		defer client.Close()
		report, err := preflight.Check(ctx, preflight.Options{Client: client, Selection: selection(t, ".*"), Wait: time.Second, HasRegistry: true})
		testutil.Must(t, err)
		if report.Count(preflight.Unchecked) > 0 {
			t.Errorf("got the findings %v, want nothing unchecked", report.Findings)
		}
		for _, want := range []string{"ACL requests", "request for the quotas", "request for the SCRAM users", "unlimited retention", "odradek mirror schemas"} {
			m.wantLine([]string{fmt.Sprint(report.Findings)}, want)
		}

		m.wantExposed("orders")
		m.target.acceptsOpen = true
		link, kill := run(t, m.source, m.target, "orders")
		if err := link.CatchUp(ctx); err != nil || !strings.Contains(fmt.Sprint(link.UncopiedACLs()), "does not offer") {
			t.Errorf("got error %v and the notes %q, want success and a note about the missing requests", err, link.UncopiedACLs())
		}
		kill()
		m.wantLine(m.plan(mirror.SwitchOptions{SourceHasRegistry: true}).Notes, "odradek mirror schemas")
		m.wantProblem("--accept-writable-source")
		_, err = m.execute(mirror.SwitchOptions{AcceptWritableSource: true}, nil)
		testutil.Must(t, err)
		wantSame(t, m.source, m.target, "orders", 1)
		settings, err := m.target.admin.DescribeTopicConfigs(ctx, "orders")
		if err != nil || !slices.ContainsFunc(settings[0].Configs, func(c kadm.Config) bool { return c.Key == "retention.ms" && c.MaybeValue() == "-1" }) {
			t.Errorf("the copy has a limited retention, or error %v", err)
		}
	})
}

// Without the list of groups, a mirror can't know whether it has copied all their offsets.
func TestCatchUpFailsIfTheSourceCannotListGroups(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source := startSide(t, brokertest.Topic("orders", 1))
		source.offer(func(key kmsg.Key) bool { return key != kmsg.ListGroups })
		link, _ := run(t, source, startSide(t), "orders")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := link.CatchUp(ctx); !passing.IsUnsupported(err) {
			t.Errorf("got error %v, want one about the missing API", err)
		}
	})
}

func TestSwitchWaitsForProducersWithIAMIdentities(t *testing.T) {
	t.Setenv("AWS_REGION", "eu-test-1")
	synctest.Test(t, func(t *testing.T) {
		m := migration{t, kafkaWithACLs.start(t, brokertest.Topic("orders", 1), brokertest.Set("super.users", "User:ANONYMOUS")), startSide(t)}
		m.wantWritable(m.source, "orders", true)
		m.copyOnce()
		m.source.Inject(brokertest.Fault{Key: kmsg.SASLHandshake, Respond: func(r kmsg.Request) kmsg.Response { return r.ResponseKind() }})
		m.source.Inject(brokertest.Fault{Key: kmsg.SASLAuthenticate, Respond: func(kmsg.Request) kmsg.Response {
			return &kmsg.SASLAuthenticateResponse{SASLAuthBytes: []byte("{}")}
		}})
		m.source.Inject(brokertest.Fault{Key: kmsg.IncrementalAlterConfigs, Error: kerr.TopicAuthorizationFailed})
		iam := kgo.SASL(aws.Auth{AccessKey: "a", SecretKey: "s"}.AsManagedStreamingIAMMechanism())
		var named atomic.Bool
		tell := func(text string) {
			if strings.Contains(text, "still writing to orders") {
				named.Store(true)
			}
		}
		link, err := mirror.Open(t.Context(), mirror.Options{Source: m.source.options(iam), Target: m.target.options(), Selection: selection(t, ".*"), Tell: tell})
		testutil.Must(t, err)
		defer link.Close()
		s, err := link.PlanSwitch(t.Context(), mirror.SwitchOptions{Wait: time.Second, AcceptWritableSource: true})
		testutil.Must(t, err)
		m.wantLine(s.Notes, "can still write")

		// Like an IAM identity, a super user is exempt from ACLs.
		stopped := make(chan struct{})
		go func() {
			defer close(stopped)
			for range 5 {
				time.Sleep(8 * time.Second)
				m.wantWritable(m.source, "orders", true)
			}
		}()
		_, err = s.Execute(t.Context(), func(int, string) {})
		select {
		case <-stopped:
			testutil.Must(t, err)
		default:
			<-stopped
			t.Fatalf("the switch returned error %v while a producer was still writing", err)
		}
		wantSame(t, m.source, m.target, "orders", 1)
		m.source.expectACLs()
		if !named.Load() {
			t.Error("the switch did not name the topic for which it waited")
		}
	})
}

func TestServiceIsRecognizedByItsHosts(t *testing.T) {
	for host, want := range map[string]mirror.Service{
		"b-1.demo.a1b2c3.c2.kafka.eu-central-1.amazonaws.com": mirror.MSK, "b0-pkc-1.eu-west-1.aws.confluent.cloud": mirror.ConfluentCloud,
		"demo.servicebus.windows.net": mirror.EventHubs, "ec2-192-0-2-1.eu-west-1.compute.amazonaws.com": "",
	} {
		synctest.Test(t, func(t *testing.T) {
			s := startSide(t) // its network is in memory
			s.Inject(brokertest.Fault{Key: kmsg.Metadata, Respond: func(kmsg.Request) kmsg.Response {
				return &kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1, Host: host, Port: 9092}}}
			}})
			if got, err := mirror.DetectService(t.Context(), s.client); got != want || err != nil {
				t.Errorf("%s: got %q and error %v, want %q", host, got, err, want)
			}
		})
	}
}
