package mirror_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
	"odradek/internal/mirror"
)

func TestCatchUpFailsForOversizedBatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source, target := startSide(t, brokertest.Topic("good", 1)), startSide(t)
		source.check(source.admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"compression.type": new("uncompressed"), "max.message.bytes": new("200000000")}, "bad"))
		producer := source.connect(kgo.BrokerMaxWriteBytes(256<<20), kgo.ProducerBatchMaxBytes(128<<20))
		defer producer.Close()
		source.check(nil, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "bad", Value: make([]byte, 101<<20)}).FirstErr())
		source.appendValues("good", "v", 5)
		expectOnlyBadFails(t, source, target, "bad-0: the batch at offset 0")
	})
}

func TestCatchUpFailsForRejectedBatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source, target := startSide(t, brokertest.Topic("bad", 1), brokertest.Topic("good", 1)), startSide(t)
		source.appendValues("good", "v", 5)
		mirrorOnce(t, source, target, "bad,good")
		source.appendValues("bad", "v", 1)
		target.Inject(brokertest.Fault{Key: kmsg.Produce, Error: kerr.InvalidRecord, Match: func(r kmsg.Request) bool {
			topics := r.(*kmsg.ProduceRequest).Topics
			return len(topics[0].Partitions[0].Records)+len(topics[len(topics)-1].Partitions[0].Records) > 0
		}})
		expectOnlyBadFails(t, source, target, "bad-0: mirror: INVALID_RECORD")
	})
}

func expectOnlyBadFails(t *testing.T, source, target *side, want string) {
	t.Helper()
	link, _ := run(t, source, target, "bad,good")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := link.CatchUp(ctx); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "good") {
		t.Errorf("expected an error with %q and nothing good, got %v", want, err)
	}
	wantSame(t, source, target, "good", 1)
}

func TestCatchUpCopiesTheRestAndFailsForRejectedItems(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source := startSide(t, brokertest.Set("allow.everyone.if.no.acl.found", "true"),
			brokertest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
			brokertest.Topic("bad", 1), brokertest.Topic("good", 1), brokertest.Topic("hidden", 1))
		target := startAuthorizing(t)
		mirrorOnce(t, source, target, "bad,good")

		source.appendValues("good", "v", 5)
		source.commitOffset("bad", "good", 3)
		source.commitOffset("good", "good", 3)
		source.check(source.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("123456789")}}, "bad", "good"))
		on := func(operation kadm.ACLOperation, topics ...string) *kadm.ACLBuilder {
			return kadm.NewACLs().Operations(operation).ResourcePatternType(kadm.ACLPatternLiteral).Topics(topics...)
		}
		source.grant(on(kadm.OpAll, "bad", "good").Allow("User:*"), on(kadm.OpRead, "hidden").Allow("User:*"), on(kadm.OpRead, "bad").Deny("User:eve"))
		target.Inject(brokertest.Fault{Key: kmsg.OffsetCommit, Error: kerr.InvalidGroupID, Match: func(r kmsg.Request) bool {
			return r.(*kmsg.OffsetCommitRequest).Group == "bad"
		}})
		target.Inject(brokertest.Fault{Key: kmsg.CreateACLs, Error: kerr.InvalidRequest, Match: func(r kmsg.Request) bool {
			return r.(*kmsg.CreateACLsRequest).Creations[0].Principal == "User:eve"
		}})
		target.Inject(brokertest.Fault{Key: kmsg.IncrementalAlterConfigs, Match: func(r kmsg.Request) bool {
			return r.(*kmsg.IncrementalAlterConfigsRequest).Resources[0].ResourceName == "bad"
		}, Respond: func(r kmsg.Request) kmsg.Response {
			response := r.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
			response.Resources = []kmsg.IncrementalAlterConfigsResponseResource{{ErrorCode: kerr.InvalidConfig.Code, ErrorMessage: new("retention.ms is too low")}}
			return response
		}})

		link, _ := run(t, source, target, ".*")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err := link.CatchUp(ctx)
		for _, want := range []string{"topic hidden", "topic bad", "group bad", "DENY User:eve"} {
			if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "good") {
				t.Errorf("expected an error that names %s and nothing good, got %v", want, err)
			}
		}
		target.expectPosition("good", "good", 3)
		target.expectACLs("ALLOW User:* TOPIC LITERAL good")
		described, err := target.admin.DescribeTopicConfigs(ctx, "good")
		target.check(nil, err)
		for _, c := range described[0].Configs {
			if c.Key == "retention.ms" && c.MaybeValue() != "123456789" {
				t.Errorf("expected topic good to get the retention that was rejected for topic bad, got %s", c.MaybeValue())
			}
		}
	})
}

func TestCatchUpFailsForFalselyMarkedTopic(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source, target := startSide(t, brokertest.Topic("bad", 1), brokertest.Topic("good", 1)), startSide(t)
		source.appendValues("good", "v", 2)
		cluster, err := target.admin.BrokerMetadata(t.Context())
		target.check(nil, err)
		source.setConfig("bad", "mirror.source", mirror.SourceOf(cluster.Cluster, kadm.TopicID{1}))
		catchUp(t, source, target, func(_ *mirror.Link, err error) {
			if err == nil || !strings.Contains(err.Error(), "topic bad: its mirror.source") {
				t.Errorf("expected an error that names the marked topic, got %v", err)
			}
		})
		wantSame(t, source, target, "good", 1)
	})
}

func TestCatchUpFailsForMissingTopic(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source, target := startSide(t, brokertest.Topic("good", 1)), startSide(t)
		source.appendValues("good", "v", 2)
		expectOnlyBadFails(t, source, target, `no topic to mirror for "bad"`)
	})
}

func TestCatchUpFailsForOrdinaryTopic(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source, target := startSide(t, brokertest.Topic("bad", 1), brokertest.Topic("good", 1)), startSide(t, brokertest.Topic("bad", 1))
		source.appendValues("good", "v", 2)
		expectOnlyBadFails(t, source, target, "topic bad: the target has an ordinary topic")
	})
}
