package console

import (
	"context"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/testutil"
)

func TestErrorsSayWhatToDo(t *testing.T) {
	for err, want := range map[error]string{
		kerr.UnknownMemberID: "Stop them all",
		fmt.Errorf("unable to dial: %w", &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}): "A node of the cluster can't be reached. The overview",
		kerr.LeaderNotAvailable:  "has no leader at the moment. The overview",
		context.DeadlineExceeded: "did not respond in time. The overview",
	} {
		if got := explain(err).Text; !strings.Contains(got, want) {
			t.Errorf("%v is explained as %q, want %q", err, got, want)
		}
	}
}

func TestRefusalsNameTheMissingPermission(t *testing.T) {
	visit := serve(t, Options{Cluster: fakeCluster{cluster: startSecured(t)}})
	admin, bob := visit().logIn("admin"), visit().logIn("bob")
	admin.confirm(params{"kind": "create topic", "name": "orders"})
	admin.confirm(params{"kind": "add rule", "rule": rule{Principal: "User:bob", Allow: true, Operation: "describe", Resource: "topic", Name: "orders"}})
	testutil.Eventually(t, "the ACL to take effect", func() bool { status, _ := bob.do("GET", "api/topic?name=orders", ""); return status == 200 })
	for path, want := range map[string]string{
		"topic?name=other": "Describe on topic other", "group?name=g": "Describe on group g",
		"node?id=1": "DescribeConfigs on the cluster", "quotas": "DescribeConfigs on the cluster", "cluster": "Describe on the cluster",
		"clients": "DescribeConfigs on the cluster", "moves": "Describe on the cluster", "users": "Describe on the cluster", "rules": "Describe on the cluster",
	} {
		if status, response := bob.do("GET", "api/"+path, ""); status != 403 || !strings.Contains(response, want) {
			t.Errorf("%s = %d %s, want 403 with %q", path, status, response, want)
		}
	}
	for kind, want := range map[string]string{
		"create topic": "Create on topic orders", "delete records": "Delete on topic orders", "set topic": "AlterConfigs on topic orders",
		"produce": "Write on topic orders", "set offsets": "Read on group g, Read on topic orders", "delete group": "Delete on group g",
		"move partition": "Alter on the cluster", "set quota": "AlterConfigs on the cluster",
	} {
		bob.expectRejected(403, "lacks the permission "+want, params{"kind": kind, "topic": "orders", "group": "g"})
	}
}
