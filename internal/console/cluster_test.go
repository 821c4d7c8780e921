package console

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker"
	"odradek/broker/acl"
	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/admin/browse"
	"odradek/internal/admin/doctor"
	"odradek/internal/node/web"
	"odradek/internal/node/web/webtest"
	"odradek/internal/registry"
	"odradek/internal/registry/rest"
)

// expectRejected requests a preview, and expects an error with the given status and text.
func (b *browser) expectRejected(status int, text string, params map[string]any) {
	b.t.Helper()
	content, err := json.Marshal(params)
	if err != nil {
		b.t.Fatal(err)
	}
	if got, response := b.do("POST", "api/preview", string(content)); got != status || !strings.Contains(response, text) {
		b.t.Errorf("preview of %s = %d %s, want %d with %q", content, got, response, status, text)
	}
}

// awaitLeaders waits until every node reports the given leader and preferred leader for orders-0.
// The console may send each metadata request to a different node.
func awaitLeaders(t *testing.T, cluster *brokertest.Cluster, leader, preferred int32) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...))
	testutil.Must(t, err)
	defer client.Close()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: new("orders")}}
	for _, node := range client.SeedBrokers() {
		testutil.Eventually(t, "every node to have the partition's metadata", func() bool {
			resp, err := req.RequestWith(t.Context(), node)
			testutil.Must(t, err)
			p := resp.Topics[0].Partitions[0]
			return p.Leader == leader && p.Replicas[0] == preferred
		})
	}
}

func TestOverviewFindingsAndPartitionMoves(t *testing.T) {
	// Only the test changes leaders: neither the balancer nor a late heartbeat may do so.
	cluster := brokertest.Start(t, brokertest.Nodes(2), brokertest.Topic("orders", 2),
		brokertest.Set("auto.leader.rebalance.enable", "false"), brokertest.Set("broker.session.timeout.ms", "60000"))
	advice := []doctor.Finding{{Urgency: doctor.Advice, What: "a", Remedy: "b"}}
	b := serve(t, Options{Cluster: fakeCluster{cluster, true}, Examine: func(context.Context, *kgo.Client, bool) ([]doctor.Finding, error) { return advice, nil }})()
	b.call("POST", "login", struct{}{}, nil)

	var view overview
	testutil.Eventually(t, "the nodes to be up", func() bool {
		b.call("GET", "cluster", nil, &view)
		return len(view.Nodes) == 2 && view.Nodes[0].Up && view.Nodes[1].Up && view.Lacking == 0
	})
	if view.Topics != 1 || view.Partitions != 2 || view.ID == "" {
		t.Errorf("overview = %+v, want a cluster ID, 1 topic and 2 partitions", view)
	}
	var quorum []member
	b.call("GET", "quorum", nil, &quorum)
	if len(quorum) != 2 || !slices.ContainsFunc(quorum, func(m member) bool { return m.Role == "leader" }) {
		t.Errorf("quorum = %+v, want two members, including a leader", quorum)
	}
	if status, response := b.do("GET", "api/findings", ""); status != 200 || response != `[{"urgency":"advice","finding":"a","remedy":"b"}]`+"\n" {
		t.Errorf("GET findings = %d %s, want 200 and the one finding", status, response)
	}

	var partitions list[partitionRow]
	b.call("GET", "partitions?name=orders", nil, &partitions)
	preferred := partitions.Rows[0].Replicas[0]
	preview := b.confirm(map[string]any{"kind": "move partition", "topic": "orders", "partition": 0, "replicas": []int32{3 - preferred, preferred}})
	if !strings.HasPrefix(preview.Effects[0].Before, "nodes ") || preview.Effects[0].Before == preview.Effects[0].After {
		t.Errorf("preview = %+v, want a changed replica list", preview)
	}
	awaitLeaders(t, cluster, preferred, 3-preferred) // A reassignment keeps the leader.
	testutil.Eventually(t, "the partition to move", func() bool {
		b.call("GET", "partitions?name=orders", nil, &partitions)
		return partitions.Rows[0].Replicas[0] == 3-preferred && len(partitions.Rows[0].ISR) == 2
	})
	b.confirm(map[string]any{"kind": "elect leaders"})
	awaitLeaders(t, cluster, 3-preferred, 3-preferred)
	testutil.Eventually(t, "the preferred leader to be elected", func() bool {
		b.call("GET", "partitions?name=orders", nil, &partitions)
		return partitions.Rows[0].Leader == 3-preferred
	})
	b.expectRejected(409, "led by its preferred leader", map[string]any{"kind": "elect leaders"})
	b.expectRejected(400, "Node 7 is not running", map[string]any{"kind": "move partition", "topic": "orders", "partition": 0, "replicas": []int32{7}})
	var moves list[moveRow]
	b.call("GET", "moves", nil, &moves)
	if moves.Total != 0 {
		t.Errorf("moves = %+v, want none", moves)
	}
}

func TestManageUsersACLsAndQuotas(t *testing.T) {
	visit := serve(t, Options{Cluster: fakeCluster{cluster: startSecured(t, brokertest.Topic("orders", 1))}})
	admin, bob := visit().logIn("admin"), visit().logIn("bob")
	if preview := admin.confirm(map[string]any{"kind": "set password", "user": "<carl>", "password": "x"}); preview.Title != "Add user <carl>" {
		t.Errorf("preview = %+v, want it to add the user", preview)
	}
	var users list[userRow]
	testutil.Eventually(t, "the new user", func() bool {
		admin.call("GET", "users", nil, &users)
		return len(users.Rows) == 1 && users.Rows[0].Name == "<carl>" && slices.Equal(users.Rows[0].Mechanisms, []string{"SCRAM-SHA-512"})
	})
	if preview := admin.confirm(map[string]any{"kind": "set password", "user": "<carl>", "password": "y"}); preview.Title != "Change the password of <carl>" {
		t.Errorf("preview = %+v, want it to change the password", preview)
	}
	admin.confirm(map[string]any{"kind": "delete user", "user": "<carl>"})
	var history list[historyRow]
	admin.call("GET", "history?kind=user", nil, &history)
	if rows := history.Rows; len(rows) != 3 || rows[0].Title != "delete login of user" || rows[1].Title != "change password of user" || rows[2].Title != "create login of user" {
		t.Errorf("history = %+v, want the user's deletion, new password and creation", rows)
	}

	read := rule{Principal: "User:bob", Allow: true, Operation: "read", Resource: "topic", Name: "ord", Prefixed: true}
	bob.expectRejected(403, "not allowed", map[string]any{"kind": "add rule", "rule": read})
	if preview := admin.confirm(map[string]any{"kind": "add rule", "rule": read}); preview.Effects[0].After != "User:bob may read any topic whose name begins with ord" {
		t.Errorf("preview = %+v, want it to describe the prefixed ACL", preview)
	}
	var topics list[topicRow]
	testutil.Eventually(t, "the ACL to take effect", func() bool { bob.call("GET", "topics", nil, &topics); return topics.Total == 1 })
	var rules list[rule]
	admin.call("GET", "rules?search=BOB", nil, &rules)
	if read.Host = "*"; len(rules.Rows) != 1 || rules.Rows[0] != read {
		t.Errorf("ACLs = %+v, want only the added one", rules)
	}
	admin.confirm(map[string]any{"kind": "delete rule", "rule": read})
	testutil.Eventually(t, "the ACL's deletion to take effect", func() bool { bob.call("GET", "topics", nil, &topics); return topics.Total == 0 })
	for text, bad := range map[string]rule{
		"a type and a name": {Principal: "bob", Operation: "read", Resource: "topic", Name: "a"}, "Unknown operation": {Principal: "User:bob", Operation: "fly", Resource: "topic", Name: "a"},
		"the name of the topic": {Principal: "User:bob", Operation: "read", Resource: "topic"}, "an address": {Principal: "User:bob", Host: "here", Operation: "read", Resource: "topic", Name: "a"},
	} {
		admin.expectRejected(400, text, map[string]any{"kind": "add rule", "rule": bad})
	}

	ann := "ann"
	whom := []entity{{"user", &ann}}
	preview := admin.confirm(map[string]any{"kind": "set quota", "for": whom, "limits": map[string]any{"producer_byte_rate": 1024}})
	if preview.Effects[0] != (effect{What: "producer_byte_rate", After: "1024"}) {
		t.Errorf("preview = %+v, want producer_byte_rate set to 1024", preview)
	}
	var quotas list[quotaRow]
	testutil.Eventually(t, "the new quota", func() bool {
		admin.call("GET", "quotas", nil, &quotas)
		return len(quotas.Rows) == 1 && quotas.Rows[0].Limits["producer_byte_rate"] == 1024
	})
	admin.expectRejected(409, "Invalid configuration key", map[string]any{"kind": "set quota", "for": whom, "limits": map[string]any{"speed": 1}})
	preview = admin.confirm(map[string]any{"kind": "set quota", "for": whom, "limits": map[string]any{"producer_byte_rate": nil}})
	if preview.Effects[0] != (effect{What: "producer_byte_rate", Before: "1024"}) {
		t.Errorf("preview = %+v, want producer_byte_rate removed", preview)
	}
}

// allowAll is a cluster that authenticates every user and authorizes every request.
type allowAll struct{}

func (allowAll) Identify(broker.Credentials) (broker.Identity, error) {
	return broker.Identity{Principal: acl.Principal{Type: "User", Name: "ANONYMOUS"}}, nil
}
func (allowAll) Authorize(acl.Action, acl.Request) bool { return true }

func TestRegisterProduceAndSearchWithSchemas(t *testing.T) {
	cluster := brokertest.Start(t, brokertest.Topic("orders", 1))
	quiet := slog.New(slog.DiscardHandler)
	schemas := registry.Open([]kgo.Opt{kgo.SeedBrokers(cluster.Bootstrap()...)}, 1, quiet)
	defer schemas.Close()
	api := &rest.API{Registry: schemas, Logger: quiet}
	b := serve(t, Options{Cluster: fakeCluster{cluster, true}, Schemas: api})()
	b.call("POST", "login", struct{}{}, nil)
	testutil.Eventually(t, "the registry to start", func() bool { status, _ := b.do("GET", "api/subjects", ""); return status == http.StatusOK })

	order := `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"city","type":["null","string"],"default":null}]}`
	b.confirm(map[string]any{"kind": "register schema", "subject": "orders-value", "type": "AVRO", "schema": order})
	b.expectRejected(409, "not compatible", map[string]any{"kind": "register schema", "subject": "orders-value", "type": "AVRO", "schema": `"string"`})
	b.expectRejected(409, `level.\n• The field 'currency' at path '/fields/0' in the new schema has no default value and is missing in the old schema.","field":"schema"}`,
		map[string]any{"kind": "register schema", "subject": "orders-value", "schema": strings.Replace(order, `"id"`, `"currency"`, 1)})
	b.expectRejected(400, "Invalid schema", map[string]any{"kind": "register schema", "subject": "new-value", "schema": `{"type":`})
	b.confirm(map[string]any{"kind": "set compatibility", "subject": "orders-value", "level": "NONE"})
	b.confirm(map[string]any{"kind": "register schema", "subject": "orders-value", "type": "AVRO", "schema": strings.Replace(order, "long", "int", 1)})
	var subject subjectView
	b.call("GET", "subject?name=orders-value", nil, &subject)
	if len(subject.Versions) != 2 || subject.Versions[0].Version != 2 || subject.Level != "NONE" || !strings.Contains(subject.Versions[0].Schema, "\n  ") {
		t.Errorf("subject = %+v, want two indented versions, newest first, and compatibility NONE", subject)
	}

	none := formData{Kind: "null"}
	b.confirm(map[string]any{"kind": "produce", "topic": "orders", "key": none, "value": formData{"schema", `{"id": 7, "city": "Praha"}`}})
	b.expectRejected(400, "can't be written with the topic's schema", map[string]any{"kind": "produce", "topic": "orders", "key": none, "value": formData{"schema", `{"id": "x"}`}})
	found := b.records(search{Topic: "orders", From: "newest", Limit: 5, Filter: browse.Filter{Field: "city", Equals: "Praha"}})
	if len(found.Rows) != 1 || found.Rows[0].Value.Kind != "Avro" || found.Rows[0].Value.Schema != 2 || found.Rows[0].Value.Text != `{"id":7,"city":"Praha"}` {
		t.Errorf("search = %+v, want one Avro record decoded with schema 2", found)
	}

	money := `syntax = "proto3"; package shop; message Money { int64 cents = 1; }`
	b.confirm(map[string]any{"kind": "register schema", "subject": "money", "type": "PROTOBUF", "schema": money})
	var registered struct{ ID int }
	registryURL := webtest.Serve(t, allowAll{}, web.Route{Path: "/*", Access: web.Client, Handler: api})
	_, response := webtest.Do(t, http.DefaultClient, "POST", registryURL+"/subjects/orders-key/versions", `{"schemaType":"PROTOBUF","references":[{"name":"money.proto","subject":"money","version":1}],`+
		`"schema":"syntax = \"proto3\"; import \"money.proto\"; message Bill { message Line { int64 n = 1; } shop.Money total = 1; repeated Line lines = 2; }"}`)
	if err := json.Unmarshal([]byte(response), &registered); err != nil || registered.ID == 0 {
		t.Fatalf("registering the schema returned %s (%v), want an ID", response, err)
	}
	b.confirm(map[string]any{"kind": "produce", "topic": "orders", "key": formData{"schema", `{"total":{"cents":"12"},"lines":[{"n":"1"}]}`}, "value": none})
	line := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(registered.ID)), 4, 0, 0, 8, 7) // the type Bill.Line, with n=7
	b.confirm(map[string]any{"kind": "produce", "topic": "orders", "key": formData{"base64", base64.StdEncoding.EncodeToString(line)}, "value": none})
	found = b.records(search{Topic: "orders", From: "newest", Limit: 5})
	if len(found.Rows) != 3 || found.Rows[0].Key.Text != `{"n":"7"}` || found.Rows[1].Key.Text != `{"total":{"cents":"12"},"lines":[{"n":"1"}]}` || found.Rows[1].Key.Kind != "Protobuf" {
		t.Errorf("search = %+v, want three records, the first two with decoded Protobuf keys", found)
	}

	unions := `{"type":"record","name":"Event","fields":[{"name":"n","type":["int","long"]},{"name":"note","type":["null","string"]},{"name":"ev","type":[` +
		`{"type":"record","name":"Created","fields":[{"name":"id","type":"int"}]},{"type":"record","name":"Cancelled","fields":[{"name":"id","type":"int"}]}]}]}`
	b.confirm(map[string]any{"kind": "register schema", "subject": "orders-value", "type": "AVRO", "schema": unions})
	cancelled := `{"n":{"long":1},"note":"a","ev":{"Cancelled":{"id":2}}}`
	b.confirm(map[string]any{"kind": "produce", "topic": "orders", "key": none, "value": formData{"schema", cancelled}})
	var stored browse.Row
	b.call("GET", "record?topic=orders&partition=0&offset=3", nil, &stored)
	edited := b.preview(map[string]any{"kind": "produce", "topic": "orders", "key": none, "value": formData{"schema", strings.Replace(stored.Value.Text, `"a"`, `"b"`, 1)}})
	if got := edited.Effects[2].After; !strings.HasSuffix(got, strings.Replace(cancelled, `"a"`, `"b"`, 1)) {
		t.Errorf("an edited copy is previewed as %s, want the original's branches", got)
	}

	b.confirm(map[string]any{"kind": "delete subject", "subject": "orders-value"})
	var subjects list[string]
	b.call("GET", "subjects?search=VALUE", nil, &subjects)
	if subjects.Total != 0 {
		t.Errorf("subjects = %+v, want none after the deletion", subjects)
	}
}

func TestOverviewWithoutQuorum(t *testing.T) {
	cluster := brokertest.Start(t, brokertest.Nodes(3), brokertest.Topic("orders", 3))
	b := serve(t, Options{Cluster: fakeCluster{cluster, true}})()
	b.call("POST", "login", struct{}{}, nil)
	cluster.Node(2).Kill()
	cluster.Node(3).Kill()
	var view overview
	testutil.Eventually(t, "the overview to show the lost quorum", func() bool {
		b.call("GET", "cluster", nil, &view)
		return view.QuorumLost
	})
	if view.Controller != -1 || view.Nodes[1].Up || view.Nodes[2].Up || view.Offline+view.Lacking != 3 || len(view.Quorum) != 3 || !view.Quorum[2].Unreachable {
		t.Errorf("got %+v, want no controller, nodes 2 and 3 missing, and all 3 partitions affected", view)
	}
	var topics list[topicRow]
	if b.call("GET", "topics", nil, &topics); topics.Rows[0].Lacking != 3 || topics.Rows[0].Offline != view.Offline {
		t.Errorf("got %+v, want all 3 partitions under-replicated, and %d offline as in the overview", topics, view.Offline)
	}
}

func TestTieredTopicShowsItsSizeInTheStore(t *testing.T) {
	cluster := brokertest.Start(t, brokertest.TieredStorage(), brokertest.Set("remote.log.copy.lag.max.ms", "1"),
		brokertest.Topic("tiered", 1, "remote.storage.enable=true"), brokertest.Topic("plain", 1))
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...))
	testutil.Must(t, err)
	defer client.Close()
	testutil.Must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "tiered", Value: []byte("v")}).FirstErr())
	b := serve(t, Options{Cluster: fakeCluster{cluster, true}})()
	b.call("POST", "login", struct{}{}, nil)
	testutil.Eventually(t, "the tiered size to reach the local size", func() bool {
		var topic topicView
		b.call("GET", "topic?name=tiered", nil, &topic)
		return topic.TieredBytes != nil && topic.Bytes > 0 && *topic.TieredBytes == topic.Bytes
	})
	for name, want := range map[string]bool{"tiered": true, "plain": false} {
		var partitions list[partitionRow]
		b.call("GET", "partitions?name="+name, nil, &partitions)
		if row := partitions.Rows[0]; (row.TieredBytes != nil) != want || (row.LocalStart != nil) != want {
			t.Errorf("the partition of %s is %+v, want a tiered size and a local start: %t", name, row, want)
		}
	}
}
