package cluster

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

func TestDoctorContinuesPastRejectedItems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory(), brokertest.Set("allow.everyone.if.no.acl.found", "true"),
			brokertest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
			brokertest.Topic("hidden", 1), brokertest.Topic("padded", 1, "min.insync.replicas= 1"), brokertest.Topic("risky", 1, "unclean.leader.election.enable=TRUE"))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial))
		testutil.Must(t, err)
		defer client.Close()
		admin := kadm.NewClient(client)
		var offsets kadm.Offsets
		offsets.AddOffset("risky", 0, 5, -1)
		for _, group := range []string{"ahead", "closed"} {
			testutil.Must(t, admin.CommitAllOffsets(t.Context(), group, offsets))
		}
		acl := func() *kadm.ACLBuilder {
			return kadm.NewACLs().Operations(kadm.OpDescribe).ResourcePatternType(kadm.ACLPatternLiteral)
		}
		for _, b := range []*kadm.ACLBuilder{acl().Topics("hidden").Allow("User:*"), acl().Groups("closed").Deny("User:*")} {
			_, err = admin.CreateACLs(t.Context(), b)
			testutil.Must(t, err)
		}
		findings, err := Examine(t.Context(), client, false)
		testutil.Must(t, err)
		for _, want := range []string{"topics (hidden: ", "transactions (hidden: ", "groups (group closed: ", "election.enable: risky", "group ahead has committed"} {
			if got := fmt.Sprint(findings); !strings.Contains(got, want) || strings.Contains(got, "padded") {
				t.Errorf("the findings are %s, want %q and none about topic padded", got, want)
			}
		}
	})
}

func TestDoctorReportsAnAbandonedRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory())
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial))
		testutil.Must(t, err)
		defer client.Close()
		const want = "the restore of cluster old/1 has not completed, so clients can't create topics automatically. " +
			"Unless it is still running, finish it: odradek restore --from URL --cluster old/1 --execute. Or give it up: odradek config"
		for _, op := range []kadm.IncrementalOp{kadm.SetConfig, kadm.DeleteConfig} {
			responses, err := kadm.NewClient(client).AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{
				{Op: op, Name: "internal.restore.source", Value: new("old/1")}, {Op: op, Name: "internal.restore.running", Value: new("true")},
			})
			testutil.Must(t, err)
			testutil.Must(t, responses[0].Err)
			synctest.Wait()
			findings, err := Examine(t.Context(), client, false)
			testutil.Must(t, err)
			if got := fmt.Sprint(findings); op == kadm.SetConfig && !strings.Contains(got, want) || op == kadm.DeleteConfig && strings.Contains(got, "restore") {
				t.Errorf("after %v, the findings are %s, want %q only while the notes are set", op, got, want)
			}
		}
	})
}
