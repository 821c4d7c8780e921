package console

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/admintest"
)

type params = map[string]any

func (b *browser) preview(request params) (shown change) {
	b.t.Helper()
	b.call("POST", "preview", request, &shown)
	return shown
}

func (b *browser) expectNotApplied(shown change, typed string, status int, text string) {
	b.t.Helper()
	body, _ := json.Marshal(params{"id": shown.ID, "topic": typed})
	if got, response := b.do("POST", "api/apply", string(body)); got != status || !strings.Contains(response, text) {
		b.t.Errorf("confirming %q = %d %s, want %d with %q", shown.Title, got, response, status, text)
	}
}

// withOrders returns a browser for a cluster whose topic orders has three records.
func withOrders(t *testing.T) *browser {
	b := serve(t, Options{Cluster: fakeCluster{brokertest.Start(t, brokertest.Topic("orders", 1)), true}})()
	b.call("POST", "login", struct{}{}, nil)
	for range 3 {
		b.produceOrder()
	}
	return b
}

func (b *browser) produceOrder() {
	b.t.Helper()
	b.confirm(params{"kind": "produce", "topic": "orders", "key": formData{Kind: "null"}, "value": formData{"text", "v"}})
}

func (b *browser) orders() int {
	b.t.Helper()
	return len(b.records(search{Topic: "orders", From: "oldest", Limit: 100}).Rows)
}

func TestDeletingRecordsNeedsTheTopicsName(t *testing.T) {
	b := withOrders(t)
	for _, request := range []params{
		{"kind": "delete topic", "name": "orders"},
		{"kind": "delete records", "name": "orders", "all": true},
		{"kind": "set topic", "name": "orders", "settings": params{"retention.ms": "7"}},
		{"kind": "set topic", "name": "orders", "settings": params{"cleanup.policy": "compact"}},
	} {
		b.expectNotApplied(b.preview(request), "", 400, "type the topic's name")
	}
	shown := b.preview(params{"kind": "set topic", "name": "orders", "settings": params{"retention.ms": "2592000000"}})
	if shown.Topic != "" || shown.Effects[0].After != "2592000000 (30 days)" {
		t.Errorf("a longer retention is previewed as %+v", shown)
	}
	b.expectRejected(409, "no records to delete", params{"kind": "delete records", "name": "orders", "time": "1970-01-01"})
	if n := b.orders(); n != 3 {
		t.Errorf("%d records remain, want 3", n)
	}
}

func TestOutdatedPreviewIsNotApplied(t *testing.T) {
	b := withOrders(t)
	reset := func(offset any) params {
		return params{"kind": "set offsets", "group": "billing", "topic": "orders", "to": "offset", "offset": offset}
	}
	b.expectRejected(400, "Enter a number", reset(nil))
	b.confirm(reset(0))
	skip := b.preview(params{"kind": "set offsets", "group": "billing", "topic": "orders", "partitions": []int{0}, "to": "skip"})
	b.confirm(reset(2))
	b.expectNotApplied(skip, "", 409, "Preview it again")

	deletion := b.preview(params{"kind": "delete topic", "name": "orders"})
	b.confirm(params{"kind": "delete topic", "name": "orders"})
	b.confirm(params{"kind": "create topic", "name": "orders", "partitions": 1, "replicas": 1})
	b.produceOrder()
	b.expectNotApplied(deletion, "orders", 409, "Preview it again")
}

func TestNewRecordsDoNotOutdateADeletion(t *testing.T) {
	b := withOrders(t)
	shown := b.preview(params{"kind": "delete records", "name": "orders", "all": true})
	b.produceOrder()
	b.call("POST", "apply", params{"id": shown.ID, "topic": "orders"}, nil)
	if n := b.orders(); n != 1 {
		t.Errorf("%d records remain, want the one that the preview did not show", n)
	}
}

func TestAdministratorsCannotLockThemselvesOut(t *testing.T) {
	visit := serve(t, Options{Cluster: fakeCluster{cluster: startSecured(t)}})
	admin, bob := visit().logIn("admin"), visit().logIn("bob")
	manage := rule{Principal: "User:bob", Host: "*", Allow: true, Operation: "all", Resource: "cluster", Name: "kafka-cluster"}
	deny := rule{Principal: "User:*", Host: "*", Operation: "alter", Resource: "cluster"}
	admin.confirm(params{"kind": "add rule", "rule": manage})
	admin.confirm(params{"kind": "set password", "user": "bob", "password": "x"})
	bob.expectRejected(409, "lock you out", params{"kind": "delete user", "user": "bob"})
	bob.expectRejected(409, "lock you out", params{"kind": "delete rule", "rule": manage})
	bob.expectRejected(409, "lock you out", params{"kind": "add rule", "rule": deny})
	admin.preview(params{"kind": "add rule", "rule": deny}) // a super user is not affected
	admin.confirm(params{"kind": "delete rule", "rule": manage})
}

func TestNewRulesMustHaveAnEffect(t *testing.T) {
	admin := serve(t, Options{Cluster: fakeCluster{cluster: startSecured(t)}})().logIn("admin")
	deny := rule{Principal: "User: bob ", Operation: "read", Resource: "topic", Name: "secret "}
	if got := admin.confirm(params{"kind": "add rule", "rule": deny}).Effects[0].After; got != "User:bob may not read topic secret" {
		t.Errorf("the rule is %q", got)
	}
	admin.expectRejected(400, "wildcard", params{"kind": "add rule", "rule": rule{Principal: "User:bob", Operation: "read", Resource: "topic", Name: "pay*"}})
	deny.Principal = "User:admin"
	admin.expectRejected(409, "super.users", params{"kind": "add rule", "rule": deny})
	deny.Principal = "User:"
	admin.expectRejected(400, "Enter the principal's name", params{"kind": "add rule", "rule": deny})
}

func TestMoveToFewerReplicasWarns(t *testing.T) {
	cluster := brokertest.Start(t, brokertest.Nodes(3), brokertest.Topic("orders", 1, "min.insync.replicas=2"))
	b := serve(t, Options{Cluster: fakeCluster{cluster, true}})()
	b.call("POST", "login", struct{}{}, nil)
	move := func(replicas ...int) params {
		return params{"kind": "move partition", "topic": "orders", "partition": 0, "replicas": replicas}
	}
	b.expectRejected(400, "Enter the IDs", move())
	if warnings := b.preview(move(1)).Warnings; len(warnings) != 2 || !strings.Contains(warnings[1], "min.insync.replicas of 2") {
		t.Errorf("got the warnings %q", warnings)
	}
}

func TestDeletionPreviewsSayWhatIsAtStake(t *testing.T) {
	cluster := brokertest.Start(t, brokertest.Nodes(3), brokertest.Topic("_schemas", 1, "cleanup.policy=compact"))
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()[0]))
	testutil.Must(t, err)
	defer client.Close()
	testutil.Must(t, admintest.CreateTopic(t.Context(), client, admintest.AssignedTopic("orders", [][]int32{{3}})))
	testutil.Must(t, cluster.Node(3).Shutdown())
	b := serve(t, Options{Cluster: fakeCluster{cluster, true}})()
	b.call("POST", "login", struct{}{}, nil)
	testutil.Eventually(t, "the records of an offline topic to be previewed as unknown", func() bool {
		_, shown := b.do("POST", "api/preview", `{"kind":"delete topic","name":"orders"}`)
		return strings.Contains(shown, "an unknown number")
	})
	shown := b.preview(params{"kind": "delete topic", "name": "_schemas"})
	if len(shown.Warnings) != 1 || !strings.Contains(shown.Warnings[0], "schema registry") || !strings.HasSuffix(shown.Undo, "--execute") {
		t.Errorf("got %+v, want a warning about the registry, and a complete undo command", shown)
	}
	shown = b.preview(params{"kind": "set topic", "name": "_schemas", "settings": params{"cleanup.policy": "delete"}})
	if !strings.Contains(strings.Join(shown.Warnings, " "), "schema registry") {
		t.Errorf("got the warnings %q for a retention, want one about the registry", shown.Warnings)
	}
}

func TestShiftThatSkipsNoRecordWarns(t *testing.T) {
	cluster := brokertest.Start(t, brokertest.Topic("orders", 1))
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...), kgo.TransactionalID("shop"), kgo.DefaultProduceTopic("orders"))
	testutil.Must(t, err)
	defer client.Close()
	for _, outcome := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		testutil.Must(t, client.BeginTransaction())
		testutil.Must(t, client.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr())
		testutil.Must(t, client.EndTransaction(t.Context(), outcome))
	}
	b := serve(t, Options{Cluster: fakeCluster{cluster, true}})()
	b.call("POST", "login", struct{}{}, nil)
	b.confirm(params{"kind": "set offsets", "group": "billing", "topic": "orders", "to": "earliest"})
	warnings := b.preview(params{"kind": "set offsets", "group": "billing", "to": "shift", "offset": 1}).Warnings
	if !strings.Contains(strings.Join(warnings, " "), "the next one is at offset 2") {
		t.Errorf("got the warnings %q, want one that names the next committed record", warnings)
	}
	warnings = b.preview(params{"kind": "set offsets", "group": "billing", "to": "offset", "offset": 1500}).Warnings
	if !strings.Contains(strings.Join(warnings, " "), "only the offsets from 0") {
		t.Errorf("got the warnings %q, want one that the offset is out of range", warnings)
	}
}

func TestMoveIsListed(t *testing.T) {
	cluster := brokertest.Start(t, brokertest.Nodes(3))
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()[0]))
	testutil.Must(t, err)
	defer client.Close()
	testutil.Must(t, admintest.CreateTopic(t.Context(), client, admintest.AssignedTopic("orders", [][]int32{{1}})))
	testutil.Must(t, cluster.Node(3).Shutdown()) // so that the move can't complete
	var move kadm.AlterPartitionAssignmentsReq
	move.Assign("orders", 0, []int32{1, 3})
	testutil.Eventually(t, "an active controller to accept the move", func() bool {
		responses, err := kadm.NewClient(client).AlterPartitionAssignments(t.Context(), move)
		return err == nil && responses.Error() == nil
	})
	b := serve(t, Options{Cluster: fakeCluster{cluster, true}})()
	b.call("POST", "login", struct{}{}, nil)
	var moves list[moveRow]
	if b.call("GET", "moves", nil, &moves); moves.Total != 1 || !slices.Equal(moves.Rows[0].Adding, []int32{3}) {
		t.Fatalf("got the moves %+v, want one that adds node 3", moves)
	}
	if moves.Rows[0].Copied != -1 || !strings.Contains(moves.Missing, "can't be reached") {
		t.Errorf("got %+v, want the progress unknown, because node 3 can't report it", moves)
	}
}
