package mirror_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
)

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
