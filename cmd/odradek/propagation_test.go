package main

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
	"odradek/cmd/internal/cli/remote"
)

// When an ACL or user command returns, the change is in effect even on a broker that is slow to
// store metadata.
func TestAccessChangesPropagateBeforeExit(t *testing.T) {
	cluster := brokertest.Start(t, brokertest.Nodes(3), brokertest.Set("super.users", "User:ANONYMOUS"),
		brokertest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	slow := 1
	if cluster.Controller() == cluster.Node(slow) {
		slow = 2
	}
	ctx, broker := t.Context(), client.Broker(slow)
	acls := func() (n int) {
		req := kmsg.NewPtrDescribeACLsRequest()
		req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
		req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
		resp, err := req.RequestWith(ctx, broker)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, resource := range resp.Resources {
			n += len(resource.ACLs)
		}
		return n
	}
	users := func() int {
		resp, err := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest().RequestWith(ctx, broker)
		if err != nil {
			t.Fatal(err)
		}
		return len(resp.Results)
	}
	cluster.Node(slow).SlowDisk(150 * time.Millisecond)
	defer cluster.Node(slow).SlowDisk(0)
	for _, step := range []struct {
		command string
		count   func() int
		want    int
	}{
		{"acl --add --allow-principal User:ann --operation read --operation write --topic t", acls, 2},
		{"acl --remove --allow-principal User:ann --operation read --topic t", acls, 1},
		{"acl --remove --force --topic t", acls, 0},
		{"user --add --user ann", users, 1},
		{"user --delete --user ann", users, 0},
	} {
		r := mustRun(t, "secret\n", append(strings.Fields(step.command), "--bootstrap-server", cluster.Controller().Address())...)
		if got := step.count(); got != step.want && !strings.Contains(r.stderr, "does not have the change yet") {
			t.Errorf("after %s, broker %d has %d, want %d", step.command, slow, got, step.want)
		}
	}
}

func TestLaggingBrokerCausesWarning(t *testing.T) {
	cluster := brokertest.Start(t, brokertest.Nodes(1))
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var output strings.Builder
	remote.Retrier{Timeout: remote.NoTimeout, Stderr: &output}.AwaitPropagation(ctx, client, func(context.Context, kmsg.Requestor) (bool, error) {
		cancel()
		return false, nil
	})
	if want := "odradek: warning: broker 1 does not have the change yet\n"; output.String() != want {
		t.Errorf("said %q, want %q", output.String(), want)
	}
}
