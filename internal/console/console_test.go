package console

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker"
	"odradek/broker/acl"
	"odradek/broker/brokertest"
	"odradek/broker/env/osenv"
	"odradek/broker/metadata"
	"odradek/internal/admin/browse"
	"odradek/internal/node/web/webtest"
)

// fakeCluster authenticates the users admin and bob, whose passwords equal their names. If it is
// open, it accepts everyone.
type fakeCluster struct {
	cluster *brokertest.Cluster
	isOpen  bool
}

func (e fakeCluster) Entrance(c broker.Credentials) (broker.Entrance, error) {
	way := broker.Entrance{Address: e.cluster.Bootstrap()[0], Net: osenv.New().Net, User: "ANONYMOUS"}
	switch {
	case e.isOpen:
		return way, nil
	case c.User != c.Password || c.User != "admin" && c.User != "bob":
		return way, broker.ErrUnauthenticated
	}
	way.User, way.Mechanism = c.User, "PLAIN"
	return way, nil
}

func (e fakeCluster) Logins(broker.Credentials) broker.Logins {
	return broker.Logins{Password: !e.isOpen, None: e.isOpen}
}

func (fakeCluster) HostRuleBypassedBy(acl.Action, netip.Addr) *metadata.ACL { return nil }

// startSecured starts a cluster with the users of fakeCluster. bob has no permissions.
func startSecured(t *testing.T, more ...brokertest.Option) *brokertest.Cluster {
	t.Helper()
	return brokertest.Start(t, append([]brokertest.Option{
		brokertest.Set("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"), brokertest.Set("inter.broker.listener.name", "PLAINTEXT"),
		brokertest.Set("sasl.enabled.mechanisms", "PLAIN"), brokertest.Set("sasl.mechanism.inter.broker.protocol", "PLAIN"),
		brokertest.Set("listener.name.plaintext.plain.sasl.jaas.config",
			`org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="admin" user_admin="admin" user_bob="bob";`),
		brokertest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		brokertest.Set("super.users", "User:admin;User:ANONYMOUS"),
	}, more...)...)
}

// browser calls the console's API as the page does.
type browser struct {
	t    *testing.T
	at   string
	http http.Client
}

func serve(t *testing.T, options Options) (visit func() *browser) {
	t.Helper()
	options.Logger = slog.New(slog.DiscardHandler)
	c := New(options)
	t.Cleanup(c.Close)
	url := webtest.Serve(t, allowAll{}, c.Routes()...)
	return func() *browser {
		jar, err := cookiejar.New(nil)
		if err != nil {
			t.Fatal(err)
		}
		return &browser{t, url + Path + "/", http.Client{Jar: jar}}
	}
}

// do sends a request, and returns the status and body.
func (b *browser) do(method, path, body string, headers ...string) (int, string) {
	b.t.Helper()
	return webtest.Do(b.t, &b.http, method, b.at+path, body, append([]string{csrfHeader + ": 1"}, headers...)...)
}

// call sends a request that must succeed, and decodes the response.
func (b *browser) call(method, path string, body, into any) {
	b.t.Helper()
	content, err := json.Marshal(body)
	if err != nil {
		b.t.Fatal(err)
	}
	status, response := b.do(method, "api/"+path, string(content))
	if status != http.StatusOK {
		b.t.Fatalf("%s %s = %d %s, want 200", method, path, status, response)
	}
	if into == nil {
		return
	}
	if err := json.Unmarshal([]byte(response), into); err != nil {
		b.t.Fatalf("%s %s: decoding the response: %v: %s", method, path, err, response)
	}
}

func (b *browser) logIn(user string) *browser {
	b.t.Helper()
	b.call("POST", "login", map[string]string{"user": user, "password": user}, nil)
	return b
}

// records runs a search, and merges all lines of the response.
func (b *browser) records(params search) (all line) {
	b.t.Helper()
	content, err := json.Marshal(params)
	if err != nil {
		b.t.Fatal(err)
	}
	status, response := b.do("POST", "api/records", string(content))
	if status != http.StatusOK {
		b.t.Fatalf("search = %d %s, want 200", status, response)
	}
	for lines := json.NewDecoder(strings.NewReader(response)); lines.More(); {
		var each line
		if err := lines.Decode(&each); err != nil {
			b.t.Fatal(err)
		}
		each.Rows = append(all.Rows, each.Rows...)
		if each.Progress == nil {
			each.Progress = all.Progress
		}
		all = each
	}
	return all
}

func TestClusterACLsApplyToConsoleUsers(t *testing.T) {
	cluster := startSecured(t, brokertest.Topic("orders", 3))
	visit := serve(t, Options{Cluster: fakeCluster{cluster: cluster}, Version: "1"})
	stranger := visit()
	for _, test := range []struct {
		method, path, body string
		headers            []string
		status             int
		text               string
	}{
		{"GET", "api/session", "", nil, 200, `{"logins":{"password":true,"token":false,"none":false},"schemas":false,"version":"1"}`},
		{"GET", "api/topics", "", nil, 401, "You are not logged in"},
		{"POST", "api/login", `{"user":"bob","password":"x"}`, nil, 401, "the password is wrong"},
		{"POST", "api/login", `{"user":"bob","password":"bob"}`, []string{csrfHeader + ": "}, 403, "is missing"},
		{"POST", "api/login", `{"user":"bob","password":"bob"}`, []string{"Origin: https://other.example"}, 403, "other sites"},
		{"GET", "", "", nil, 200, `src="main.js"`},
		{"GET", "frame.css", "", nil, 200, "--paper"},
		{"GET", "nothing", "", nil, 404, ""},
	} {
		if status, response := stranger.do(test.method, test.path, test.body, test.headers...); status != test.status || !strings.Contains(response, test.text) {
			t.Errorf("%s %s = %d %s, want %d with %q", test.method, test.path, status, response, test.status, test.text)
		}
	}

	admin, bob := visit().logIn("admin"), visit().logIn("bob")
	var topics list[topicRow]
	admin.call("GET", "topics?search=ORD", nil, &topics)
	if len(topics.Rows) != 1 || topics.Rows[0].Partitions != 3 || topics.Rows[0].Records != 0 || topics.Rows[0].Bytes < 0 {
		t.Errorf("topics = %+v, want one empty topic with 3 partitions and a known size", topics)
	}
	bob.call("GET", "topics?internal=1", nil, &topics)
	if topics.Total != 0 {
		t.Errorf("bob sees %+v, want no topics", topics)
	}
	for path, body := range map[string]string{"GET api/topic?name=orders": "", "GET api/partitions?name=orders": "", "POST api/records": `{"topic":"orders","from":"newest"}`} {
		method, path, _ := strings.Cut(path, " ")
		if status, response := bob.do(method, path, body); status != 403 || !strings.Contains(response, "not allowed") {
			t.Errorf("%s = %d %s, want 403", path, status, response)
		}
	}
	admin.call("POST", "logout", nil, nil)
	if status, _ := admin.do("GET", "api/topics", ""); status != 401 {
		t.Errorf("status after logging out = %d, want 401", status)
	}
}

// An open cluster needs no login, so the console must reject host names that another site could
// point at the node (DNS rebinding).
func TestUnsecuredClusterNeedsNoLoginButRejectsUnknownHostHeaders(t *testing.T) {
	visit := serve(t, Options{Cluster: fakeCluster{brokertest.Start(t), true}})
	somebody := visit()
	r, err := http.NewRequest("POST", somebody.at+"api/login", strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	r.Host = "rebound.example:9404"
	r.Header.Set(csrfHeader, "1")
	resp, err := somebody.http.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusForbidden {
		t.Errorf("status for host %s = %d, want 403", r.Host, resp.StatusCode)
	}
	somebody.call("POST", "login", struct{}{}, nil)
	var topics list[topicRow]
	somebody.call("GET", "topics", nil, &topics)
}

// The records contain HTML, which the API must return unchanged.
func TestBrowseSearchAndDownloadRecords(t *testing.T) {
	cluster := brokertest.Start(t, brokertest.Topic("orders", 2))
	kafka, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	hostile, large := `<script>alert(1)</script>`, bytes.Repeat([]byte("x"), 900_000)
	for i := range 30 {
		r := &kgo.Record{Topic: "orders", Partition: int32(i % 2), Key: fmt.Append(nil, i), Value: fmt.Appendf(nil, `{"n":%d}`, i), Timestamp: time.UnixMilli(int64(1e12) + int64(i))}
		switch i {
		case 3:
			r.Value, r.Headers = []byte(hostile), []kgo.RecordHeader{{Key: hostile, Value: nil}}
		case 29:
			r.Value = large
		}
		if err := kafka.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	b := serve(t, Options{Cluster: fakeCluster{cluster, true}})()
	b.call("POST", "login", struct{}{}, nil)

	page := b.records(search{Topic: "orders", From: "newest", Limit: 5})
	if len(page.Rows) < 5 || page.Rows[0].Key.Text != "29" || !page.Rows[0].Value.Cut || page.Rows[0].Value.Bytes != len(large) || len(page.Rows[0].Value.Text) != lineMax {
		t.Errorf("got %d rows starting with %+v, want at least 5, starting with the truncated record 29", len(page.Rows), page.Rows[0])
	}
	next := b.records(search{Topic: "orders", From: "newest", Limit: 5, Next: page.Next})
	if next.Rows[0].Key.Text != fmt.Sprint(29-len(page.Rows)) {
		t.Errorf("the next page starts with %+v, want the record after the first page", next.Rows[0])
	}
	found := b.records(search{Topic: "orders", From: "oldest", Limit: 5, Filter: browse.Filter{Text: "SCRIPT"}})
	if len(found.Rows) != 1 || found.Rows[0].Value.Text != hostile || found.Rows[0].Headers[0].Name.Text != hostile || found.Progress.Read != 30 {
		t.Errorf("search = %+v, want the one HTML record out of 30 read", found)
	}
	if status, response := b.do("GET", "api/data?topic=orders&partition=1&offset=14&part=value", ""); status != 200 || response != string(large) {
		t.Errorf("download has %d bytes and status %d, want the complete value and 200", len(response), status)
	}
	if status, response := b.do("GET", "api/record?topic=orders&partition=1&offset=99", ""); status != 404 || !strings.Contains(response, "no record at offset 99") {
		t.Errorf("GET of a missing record = %d %s, want 404", status, response)
	}
	for body, want := range map[string]int{`{"topic":"orders","from":"there"}`: 400, `{"topic":"orders","from":"newest","filter":{"field":"a["}}`: 400, `{"topic":"none","from":"newest"}`: 404, `{`: 400} {
		if status, response := b.do("POST", "api/records", body); status != want {
			t.Errorf("search %s = %d %s, want %d", body, status, response, want)
		}
	}
}

// confirm previews and applies a change.
func (b *browser) confirm(params map[string]any) change {
	b.t.Helper()
	var shown change
	b.call("POST", "preview", params, &shown)
	b.call("POST", "apply", map[string]string{"id": shown.ID, "topic": shown.Topic}, nil)
	return shown
}

func TestChangesApplyOnlyAfterConfirmation(t *testing.T) {
	cluster := startSecured(t)
	visit := serve(t, Options{Cluster: fakeCluster{cluster: cluster}})
	admin, bob := visit().logIn("admin"), visit().logIn("bob")

	create := map[string]any{"kind": "create topic", "name": "orders", "partitions": 2, "settings": "retention.ms=1000000"}
	var shown change
	admin.call("POST", "preview", create, &shown)
	if shown.Title != "Create topic orders" || len(shown.Effects) != 3 || shown.Effects[0] != (effect{What: "Partitions", After: "2"}) {
		t.Errorf("preview = %+v, want topic orders with 2 partitions and 3 effects", shown)
	}
	if status, _ := admin.do("GET", "api/topic?name=orders", ""); status != 404 {
		t.Errorf("status of the topic before confirmation = %d, want 404", status)
	}
	if status, _ := bob.do("POST", "api/apply", `{"id":"`+shown.ID+`"}`); status != 410 {
		t.Errorf("bob confirming admin's preview got status %d, want 410", status)
	}
	admin.call("POST", "apply", map[string]string{"id": shown.ID}, nil)
	if status, _ := admin.do("POST", "api/apply", `{"id":"`+shown.ID+`"}`); status != 410 {
		t.Errorf("second confirmation got status %d, want 410", status)
	}

	for i := range 10 {
		preview := admin.confirm(map[string]any{"kind": "produce", "topic": "orders", "partition": i % 2, "key": formData{"text", "k"}, "value": formData{"json", fmt.Sprintf(`{"n":%d}`, i)}, "headers": []string{"h: v"}})
		if preview.Effects[2].After != `7 bytes: {"n":`+fmt.Sprint(i)+`}` {
			t.Errorf("effects = %+v, want the JSON value with its size", preview.Effects)
		}
	}
	if page := admin.records(search{Topic: "orders", From: "oldest", Limit: 100}); len(page.Rows) != 10 || page.Rows[9].Headers[0].Value.Text != "v" {
		t.Errorf("page = %+v, want 10 records with their headers", page)
	}

	preview := admin.confirm(map[string]any{"kind": "set topic", "name": "orders", "settings": map[string]any{"retention.ms": nil, "cleanup.policy": "compact"}})
	admin.expectRejected(409, "only compacted", map[string]any{"kind": "delete records", "name": "orders", "all": true})
	admin.confirm(map[string]any{"kind": "set topic", "name": "orders", "settings": map[string]any{"cleanup.policy": "delete"}})
	if preview.Effects[0] != (effect{"cleanup.policy", "delete", "compact"}) || preview.Effects[1] != (effect{"retention.ms", "1000000 (16 minutes 40 seconds)", "the default"}) {
		t.Errorf("effects = %+v, want cleanup.policy changed and retention.ms reset", preview.Effects)
	}
	admin.confirm(map[string]any{"kind": "add partitions", "name": "orders", "partitions": 3})

	admin.confirm(map[string]any{"kind": "set offsets", "group": "billing", "topic": "orders", "to": "earliest"})
	preview = admin.confirm(map[string]any{"kind": "set offsets", "group": "billing", "to": "shift", "offset": 2})
	if preview.Effects[0] != (effect{"orders, partition 0", "offset 0", "offset 2: 2 records skipped"}) || preview.Warnings[0] != "The group will skip 4 records." {
		t.Errorf("preview = %+v, want 2 records skipped per partition and 4 in total", preview)
	}
	var groups list[groupRow]
	admin.call("GET", "groups", nil, &groups)
	if len(groups.Rows) != 1 || groups.Rows[0].Lag != 6 || groups.Rows[0].State != "Empty" {
		t.Errorf("groups = %+v, want one empty group with a lag of 6", groups)
	}
	var group groupView
	admin.call("GET", "group?name=billing", nil, &group)
	if group.Lag != 6 || group.BehindMs < 0 || len(group.Partitions) != 3 || group.Partitions[0].Current != 2 || group.Partitions[0].BehindMs < 0 {
		t.Errorf("group = %+v, want a lag of 6 over 3 partitions, with known ages", group)
	}
	preview = admin.confirm(map[string]any{"kind": "set offsets", "group": "billing", "topic": "orders", "partitions": []int{0}, "to": "skip"})
	if preview.Effects[0].After != "offset 3: 1 record skipped" {
		t.Errorf("preview = %+v, want 1 record skipped", preview)
	}
	admin.expectRejected(400, "Name the partition", map[string]any{"kind": "set offsets", "group": "billing", "topic": "orders", "to": "skip"})
	admin.expectRejected(409, "no record to skip", map[string]any{"kind": "set offsets", "group": "billing", "topic": "orders", "partitions": []int{2}, "to": "skip"})
	admin.confirm(map[string]any{"kind": "delete group", "group": "billing"})

	preview = admin.confirm(map[string]any{"kind": "delete records", "name": "orders", "all": true})
	if len(preview.Effects) != 2 || preview.Effects[0].After != "starts at offset 5: 5 records deleted" || !preview.Destroys {
		t.Errorf("preview = %+v, want a destructive change that deletes 5 records in each of 2 partitions", preview)
	}
	for _, refused := range []map[string]any{
		{"kind": "delete topic", "name": "orders"}, {"kind": "create topic", "name": "x", "partitions": 1, "replicas": 1}, {"kind": "delete records", "name": "orders", "all": true},
		{"kind": "produce", "topic": "orders", "key": formData{"null", ""}, "value": formData{"null", ""}}, {"kind": "set offsets", "group": "billing", "topic": "orders", "to": "latest"},
	} {
		bob.expectRejected(403, "", refused)
	}
	for body, want := range map[string]string{
		`{"kind":"create topic","name":"orders","partitions":1,"replicas":1}`:                             "already exists",
		`{"kind":"set topic","name":"orders","settings":{"retention.ms":"soon"}}`:                         "retention.ms",
		`{"kind":"produce","topic":"orders","key":{"kind":"null"},"value":{"kind":"json","text":"{"}}`:    "not valid JSON",
		`{"kind":"produce","topic":"orders","partition":9,"key":{"kind":"null"},"value":{"kind":"null"}}`: "no partition 9",
		`{"kind":"set offsets","group":"nobody","to":"latest"}`:                                           "Name a topic",
		`{"kind":"format the disk"}`: "Unknown kind of change",
	} {
		if status, response := admin.do("POST", "api/preview", body); status < 400 || status > 499 || !strings.Contains(response, want) {
			t.Errorf("preview of %s = %d %s, want a 4xx status with %q", body, status, response, want)
		}
	}
	admin.confirm(map[string]any{"kind": "delete topic", "name": "orders"})
	if status, _ := admin.do("GET", "api/topic?name=orders", ""); status != 404 {
		t.Errorf("status of the deleted topic = %d, want 404", status)
	}
}

func TestPendingChangesAreLimitedInNumberAndSize(t *testing.T) {
	var waiting changes
	var all []*change
	for range changesMax + 5 {
		all = append(all, &change{bytes: 10})
		waiting.add(all[len(all)-1])
	}
	if waiting.take(all[4].ID) != nil || waiting.take(all[5].ID) != all[5] {
		t.Error("want the five oldest changes evicted, and the sixth kept")
	}
	large := &change{bytes: bodyMax - 15}
	waiting.add(large)
	if len(waiting.all) != 2 || waiting.take(large.ID) != large {
		t.Errorf("%d changes are kept in addition to a large one, want 1", len(waiting.all)-1)
	}
}
