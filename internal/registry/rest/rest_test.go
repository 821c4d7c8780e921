package rest

import (
	"encoding/base64"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker"
	"odradek/broker/acl"
	"odradek/broker/brokertest"
	"odradek/internal/node/web"
	"odradek/internal/node/web/webtest"
	"odradek/internal/registry"
	"odradek/internal/registry/store"
)

// users is a cluster that accepts every password. root has all permissions, and the function
// authorizes the other users.
type users func(acl.Action) bool

func (users) Identify(credentials broker.Credentials) (broker.Identity, error) {
	return broker.Identity{Principal: acl.Principal{Type: "User", Name: credentials.User}}, nil
}

func (allows users) Authorize(a acl.Action, _ acl.Request) bool {
	return a.Principal.Name == "root" || allows(a)
}

// ann may read the topics a and b, and write a.
func ann(a acl.Action) bool {
	return a.Resource == kmsg.ACLResourceTypeTopic && (a.Name == "a" || a.Name == "b" && a.Operation == kmsg.ACLOperationDescribe) && a.Operation != kmsg.ACLOperationDelete
}

// fixture is a registry on a cluster of one node.
type fixture struct {
	t   *testing.T
	url string
	api *API
}

func server(t *testing.T) string { return start(t, ann).url }

func start(t *testing.T, acls users) *fixture {
	c := brokertest.Start(t, brokertest.InMemory())
	r := registry.Open([]kgo.Opt{kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial)}, 1, slog.New(slog.DiscardHandler))
	t.Cleanup(r.Close)
	api := &API{Registry: r, Logger: slog.New(slog.DiscardHandler), Version: "1", ClusterID: func() string { return "c" }}
	return &fixture{t, webtest.Serve(t, acls, web.Route{Path: "/*", Access: web.Client, Handler: api, Reject: WriteError}), api}
}

// state returns the registry's current snapshot. Every record in the topic results in a new one.
func (f *fixture) state() (current *store.State) {
	if err := f.api.Registry.Query(f.t.Context(), func(s *store.State) error {
		current = s
		return nil
	}); err != nil {
		f.t.Fatal(err)
	}
	return current
}

// step is a request, with the expected status and a part of the expected response.
type step struct {
	request, body string
	status        int
	contains      string
}

func (s step) check(t *testing.T, status int, response string) {
	t.Helper()
	if status != s.status || !strings.Contains(response, s.contains) {
		t.Errorf("%s %.200s:\ngot  %d %s\nwant %d with %s", s.request, s.body, status, response, s.status, s.contains)
	}
}

func (f *fixture) run(steps ...step) {
	f.t.Helper()
	for _, s := range steps {
		status, response := send(f.t, f.url, s.request, s.body)
		s.check(f.t, status, response)
	}
}

// send sends a request given as "METHOD USER PATH".
func send(t *testing.T, url, request, body string, headers ...string) (int, string) {
	t.Helper()
	parts := strings.SplitN(request, " ", 3)
	login := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(parts[1]+":x"))
	status, response := webtest.Do(t, http.DefaultClient, parts[0], url+parts[2], body, append(headers, login)...)
	return status, strings.TrimSpace(response)
}

// TestAPIWalkthrough sends a sequence of requests in which each depends on the earlier ones.
func TestAPIWalkthrough(t *testing.T) {
	url := server(t)
	const user, user2 = `{"schema":"{\"type\":\"record\",\"name\":\"U\",\"fields\":[{\"name\":\"a\",\"type\":\"int\"}]}"}`, `{"schema":"{\"type\":\"record\",\"name\":\"U\",\"fields\":[{\"name\":\"b\",\"type\":\"int\"}]}"}`
	for _, each := range []struct {
		request, body string
		status        int
		want          string // the response, or a prefix of it followed by …
	}{
		{"GET root /", "", 200, `{}`},
		{"GET root /subjects/", "", 200, `[]`},
		{"GET root /schemas/types", "", 200, `["AVRO","JSON","PROTOBUF"]`},
		{"GET root /config", "", 200, `{"compatibilityLevel":"BACKWARD"}`},
		{"POST root /subjects/a-value/versions", user, 200, `{"version":1,"id":1,"guid":"a77ff81d-4697-3d51-3f0d-c2a596aec849","schemaType":"AVRO","schema":"{\"type\":\"record\",\"name\":\"U\",\"fields\":[{\"name\":\"a\",\"type\":\"int\"}]}","deleted":false}`},
		{"POST root /subjects/a-value/versions", user2, 409, `{"error_code":409,"message":"Schema being registered is incompatible with an earlier schema for subject \"a-value\", details: [{errorType:'READER_FIELD_MISSING_DEFAULT_VALUE', …`},
		{"POST root /compatibility/subjects/a-value/versions/latest", user2, 200, `{"is_compatible":false}`},
		{"POST root /compatibility/subjects/a-value/versions?verbose=true", user, 200, `{"is_compatible":true,"messages":[]}`},
		{"POST root /compatibility/subjects/none/versions/latest", user2, 200, `{"is_compatible":true}`},
		{"PUT root /config/a-value", `{"compatibility":"none"}`, 200, `{"compatibility":"NONE"}`},
		{"GET root /config/a-value", "", 200, `{"compatibilityLevel":"NONE"}`},
		{"GET root /config/b-value", "", 404, `{"error_code":40408,…`},
		{"GET root /config/b-value?defaultToGlobal=true", "", 200, `{"compatibilityLevel":"BACKWARD"}`},
		{"POST root /subjects/a-value/versions", user2, 200, `{"version":2,"id":2,…`},
		{"POST root /subjects/c%2Fd/versions", user2, 200, `{"version":1,"id":2,…`},
		{"GET root /subjects", "", 200, `["a-value","c/d"]`},
		{"GET root /subjects?subjectPrefix=c", "", 200, `["c/d"]`},
		{"GET root /subjects/a-value/versions", "", 200, `[1,2]`},
		{"GET root /subjects/a-value/versions/1", "", 200, `{"subject":"a-value","version":1,"id":1,"guid":"a77ff81d-4697-3d51-3f0d-c2a596aec849","schemaType":"AVRO","schema":"{\"type\":\"record\",\"name\":\"U\",\"fields\":[{\"name\":\"a\",\"type\":\"int\"}]}","ts":…`},
		{"GET root /subjects/a-value/versions/1/schema", "", 200, `{"type":"record","name":"U","fields":[{"name":"a","type":"int"}]}`},
		{"GET root /subjects/a-value/versions/3", "", 404, `{"error_code":40402,"message":"Version 3 not found."}`},
		{"GET root /subjects/a-value/versions/0", "", 422, `{"error_code":42202,…`},
		{"GET root /subjects/x/versions", "", 404, `{"error_code":40401,"message":"Subject 'x' not found."}`},
		{"POST root /subjects/a-value", user, 200, `{"subject":"a-value","version":1,"id":1,…`},
		{"POST root /subjects/c%2Fd", user, 404, `{"error_code":40403,"message":"Schema not found"}`},
		{"GET root /schemas/ids/2", "", 200, `{"guid":"2ca9b16d-a9ca-0ab6-06c8-300c2943f3d7","schemaType":"AVRO","schema":"{\"type\":\"record\",\"name\":\"U\",\"fields\":[{\"name\":\"b\",\"type\":\"int\"}]}","ts":…`},
		{"GET root /schemas/ids/2/versions", "", 200, `[{"subject":"a-value","version":2},{"subject":"c/d","version":1}]`},
		{"GET root /schemas/ids/2/subjects", "", 200, `["a-value","c/d"]`},
		{"GET root /schemas/ids/3", "", 404, `{"error_code":40403,"message":"Schema 3 not found"}`},
		{"GET root /schemas/ids/x", "", 404, `{"error_code":404,…`},
		{"GET root /schemas?latestOnly=true", "", 200, `[{"subject":"a-value","version":2,…`},
		{"POST root /contexts/.t/subjects/a-value/versions", user2, 200, `{"version":1,"id":1,…`},
		{"GET root /subjects/:.t:a-value/versions", "", 200, `[1]`},
		{"GET root /contexts", "", 200, `[".",".t"]`},
		{"GET root /contexts/t/subjects", "", 200, `[":.t:a-value"]`},
		{"DELETE root /contexts/t", "", 422, `{"error_code":42211,…`},
		{"DELETE root /subjects/a-value/versions/1?permanent=true", "", 404, `{"error_code":40407,…`},
		{"DELETE root /subjects/a-value/versions/1", "", 200, `1`},
		{"DELETE root /subjects/a-value", "", 200, `[2]`},
		{"GET root /subjects/a-value/versions?deleted=true", "", 200, `[1,2]`},
		{"GET root /subjects?deletedOnly=true", "", 200, `["a-value"]`},
		{"GET root /schemas/ids/1", "", 200, `{"guid":"a77ff81d-4697-3d51-3f0d-c2a596aec849",…`},
		{"DELETE root /subjects/a-value?permanent=true", "", 200, `[1,2]`},
		{"GET root /schemas/ids/1", "", 404, `{"error_code":40403,…`},
		{"PUT root /mode/a-value", `{"mode":"IMPORT"}`, 200, `{"mode":"IMPORT"}`},
		{"GET root /mode/a-value", "", 200, `{"mode":"IMPORT"}`},
		{"DELETE root /mode/a-value", "", 200, `{"mode":"IMPORT"}`},
		{"GET root /v1/metadata/id", "", 200, `{"id":"","scope":{"path":[],"clusters":{"kafka-cluster":"c","schema-registry-cluster":"schema-registry"}}}`},

		{"POST root /subjects/a-value/versions", `{"schema":`, 400, `{"error_code":400,"message":"Unreadable request: …`},
		{"POST root /subjects/a-value/versions", `{"schema":"{"}`, 422, `{"error_code":42201,…`},
		{"POST root /subjects/a-value/versions", `{"schema":"x","schemaType":"XML"}`, 422, `{"error_code":42201,"message":"Invalid schema type XML;…`},
		{"POST root /subjects/a-value/versions", `{"schema":"` + strings.Repeat("x", bodyMax) + `"}`, 413, `{"error_code":413,…`},
		{"GET root /nothing", "", 404, `{"error_code":404,"message":"HTTP 404 Not Found"}`},
		{"PUT root /subjects", "", 405, `{"error_code":405,…`},

		{"POST ann /subjects/a-key/versions", user, 200, `{"version":1,"id":3,…`},
		{"POST ann /subjects/b-value/versions", user, 403, `{"error_code":40301,"message":"User is denied operation Write on Subject: b-value"}`},
		{"GET ann /subjects", "", 200, `[":.t:a-value","a-key"]`},
		{"GET ann /schemas/ids/3", "", 200, `{"guid":"a77ff81d-4697-3d51-3f0d-c2a596aec849",…`},
		{"GET ann /schemas/ids/2", "", 403, `{"error_code":40301,…`},
		{"DELETE ann /subjects/a-key", "", 403, `{"error_code":40301,…`},
		{"PUT ann /config", `{"compatibility":"NONE"}`, 403, `{"error_code":40301,…`},

		{"POST root /subjects/city/versions", `{"schemaType":"JSON","schema":"{ \"type\": \"string\" }"}`, 200, `{"version":1,"id":4,…`},
		{"POST root /subjects/home/versions", `{"schemaType":"JSON","schema":"{\"properties\":{\"a\":{\"$ref\":\"city.json\"}}}"}`, 422, `{"error_code":42201,…`},
		{"POST root /subjects/home/versions", `{"schemaType":"JSON","schema":"{\"properties\":{\"a\":{\"$ref\":\"city.json\"}}}","references":[{"name":"city.json","subject":"city","version":1}]}`, 200, `{"version":1,"id":5,…`},
		{"GET root /subjects/city/versions/1/referencedby", "", 200, `[5]`},
		{"DELETE root /subjects/city/versions/1", "", 422, `{"error_code":42206,…`},
		{"GET root /schemas/ids/5", "", 200, `{"guid":"2e1f485d-88e6-7d63-3869-57b8b7d6dcd6","schemaType":"JSON","references":[{"name":"city.json","subject":"city","version":1}],"schema":"{\"properties\":…`},
		{"POST root /compatibility/subjects/city/versions?verbose=true", `{"schemaType":"JSON","schema":"{\"type\":\"number\"}"}`, 200, `{"is_compatible":false,"messages":["{errorType:\"TYPE_CHANGED\", …`},
		{"POST root /subjects/p/versions", `{"schemaType":"PROTOBUF","schema":"syntax=\"proto3\"; message P { int32 a = 1; }"}`, 200, `{"version":1,"id":6,…`},
		{"POST root /subjects/p", `{"schemaType":"PROTOBUF","schema":"CgFwIhEKAVASDAoBYRgBIAEoBVIBYWIGcHJvdG8z"}`, 200, `{"subject":"p","version":1,"id":6,…`},
		{"GET root /schemas/ids/6/schema", "", 200, "syntax = \"proto3\";\n\nmessage P {\n  int32 a = 1;\n}"},
		{"POST root /subjects/p/versions", `{"schemaType":"PROTOBUF","schema":"syntax=\"proto3\"; message P { string a = 1; }"}`, 409, `{"error_code":409,…`},
		{"POST root /subjects/p/versions", user, 409, `{"error_code":409,"message":"Schema being registered is incompatible with an earlier schema for subject \"p\", details: [Incompatible because of different schema type…`},
	} {
		status, got := send(t, url, each.request, each.body)
		want, isBeginning := strings.CutSuffix(each.want, "…")
		if status != each.status || got != want && !(isBeginning && strings.HasPrefix(got, want)) {
			t.Errorf("%s %.100s:\ngot  %d %s\nwant %d %s", each.request, each.body, status, got, each.status, each.want)
		}
	}
	if status, got := send(t, url, "POST root /subjects/a-value/versions", user, "Content-Type: text/plain"); status != 415 {
		t.Errorf("text/plain request: got %d %s, want 415", status, got)
	}
	const old, modern = "User-Agent: Java/11.0.2", "Confluent-Accept-Unknown-Properties: true"
	if _, got := send(t, url, "GET root /schemas/ids/3", "", old); !strings.HasPrefix(got, `{"schema":"`) || strings.Contains(got, `"ts"`) {
		t.Errorf("old client: got %s, want a response without guid and ts", got)
	}
	if _, got := send(t, url, "POST root /subjects/a-key/versions", user, old); got != `{"id":3}` {
		t.Errorf("old client: got %s, want only the ID 3", got)
	}
	if _, got := send(t, url, "GET root /schemas/ids/3", "", old, modern); !strings.HasPrefix(got, `{"guid":"`) {
		t.Errorf("client that accepts unknown fields: got %s, want a guid", got)
	}
}
