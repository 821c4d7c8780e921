package web_test

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker"
	"odradek/broker/acl"
	"odradek/internal/node/web"
)

// testCluster has the user ann, with the password sesame and the token t, who may do everything.
// It accepts anonymous clients, who may do nothing.
type testCluster struct{ starting error }

func (c testCluster) Identify(credentials broker.Credentials) (broker.Identity, error) {
	name := "ANONYMOUS"
	switch {
	case c.starting != nil:
		return broker.Identity{}, c.starting
	case credentials.User == "ann" && credentials.Password == "sesame", credentials.Token == "t":
		name = "ann"
	case credentials.User != "" || credentials.Token != "":
		return broker.Identity{}, broker.ErrUnauthenticated
	}
	return broker.Identity{Principal: acl.Principal{Type: "User", Name: name}}, nil
}

func (testCluster) Authorize(a acl.Action, r acl.Request) bool {
	return r.Name == "POST /client/x" && a.Principal.Name == "ann"
}

// send passes a request, "METHOD PATH", from an address through a gate.
func send(t *testing.T, cluster testCluster, from, request string, headers ...string) (int, string) {
	t.Helper()
	gate := web.Gate{
		Cluster: cluster, Logger: slog.New(slog.DiscardHandler), Names: []string{"", "Node.example", "*.kafka.example"},
		TrustedProxies: []netip.Prefix{netip.MustParsePrefix("10.9.0.0/16"), netip.MustParsePrefix("127.0.0.9/32")},
	}
	peer := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p := web.PeerOf(r.Context())
		fmt.Fprintf(w, "%s https=%t prefix=%s", p.Credentials.Host, p.IsEncrypted, p.Prefix)
	})
	visitor := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v := web.VisitorOf(r.Context())
		fmt.Fprintf(w, "%s writes=%t", v.Principal.Name, v.May(kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "t", acl.Needed))
	})
	handler, err := gate.Handler([]web.Route{
		{Method: "GET", Path: "/login", Access: web.Login, Handler: peer},
		{Method: "GET", Path: "/public", Access: web.Public, Handler: visitor},
		{Path: "/client/*", Access: web.Client, Handler: visitor},
	})
	if err != nil {
		t.Fatal(err)
	}
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequest(method, "http://localhost:8081"+path, nil)
	r.RemoteAddr = from + ":5000"
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Add(name, value)
	}
	if host := r.Header.Get("Host"); host != "" {
		r.Host = host
	}
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, r)
	return w.Code, strings.TrimSpace(w.Body.String())
}

func TestRouteMustDeclareAccess(t *testing.T) {
	for _, route := range []web.Route{{Path: "/a"}, {Path: "/a", Access: web.Session}} {
		if _, err := new(web.Gate).Handler([]web.Route{route}); err == nil || !strings.Contains(err.Error(), "/a") {
			t.Errorf("access %d: error %v, want one that names the route", route.Access, err)
		}
	}
}

func TestGateAdmitsOrRejectsRequests(t *testing.T) {
	const password, browser, foreign = "Authorization: Basic YW5uOnNlc2FtZQ==", "Accept-Language: ", "Host: rebound.example:8081"
	const alias = "Host: schema-registry:8081"
	for _, test := range []struct {
		name, request string
		headers       []string
		status        int
		body          string // a substring of the response
	}{
		{"password", "POST /client/x", []string{password}, 200, "ann writes=true"},
		{"wrong password", "POST /client/x", []string{"Authorization: Basic YW5uOm9wZW4="}, 401, "Unauthorized"},
		{"token", "POST /client/x", []string{"Authorization: bearer t"}, 200, "ann writes=true"},
		{"unknown scheme", "POST /client/x", []string{"Authorization: Digest x"}, 401, "Unauthorized"},
		{"no credentials", "POST /client/x", nil, 200, "ANONYMOUS writes=false"},
		{"empty name and password", "POST /client/x", []string{"Authorization: Basic Og=="}, 200, "ANONYMOUS writes=false"},
		{"password without a name", "POST /client/x", []string{"Authorization: Basic OnNlc2FtZQ=="}, 401, "Unauthorized"},
		{"unknown path", "GET /client", nil, 404, ""},
		{"wrong method", "POST /public", nil, 405, ""},
		{"page of another site", "POST /client/x", []string{password, "Origin: https://other.example"}, 403, "other sites"},
		{"page behind a proxy", "POST /client/x", []string{password, "Origin: http://proxy.example", "X-Forwarded-Host: proxy.example"}, 200, "ann"},

		{"browser at a foreign name", "GET /client/x", []string{foreign, browser}, 403, "rebound.example, add it to http.allowed.hosts"},
		{"same origin at a foreign name", "POST /client/x", []string{foreign, "Origin: http://rebound.example:8081"}, 403, "http.allowed.hosts"},
		{"public route at a foreign name", "GET /public", []string{foreign, "User-Agent: Mozilla/5.0"}, 403, "http.allowed.hosts"},
		{"foreign name at a proxy", "GET /public", []string{"X-Forwarded-Host: rebound.example", browser}, 403, "http.allowed.hosts"},
		{"forged forwarded name", "GET /public", []string{foreign, "X-Forwarded-Host: localhost", browser}, 403, "http.allowed.hosts"},
		{"suffix of an allowed domain", "GET /public", []string{"Host: notkafka.example", browser}, 403, "http.allowed.hosts"},
		{"password at a foreign name", "GET /client/x", []string{foreign, browser, password}, 200, "ann"},
		{"login at a foreign name", "GET /login", []string{foreign, browser}, 200, ""},
		{"program at a foreign name", "GET /client/x", []string{foreign}, 200, "ANONYMOUS"},
		{"fetch of Node.js", "POST /client/x", []string{foreign, "Accept-Language: *", "User-Agent: node", "Sec-Fetch-Mode: cors"}, 200, "ANONYMOUS"},
		{"fetch of Node.js 26 at an alias", "GET /client/x", []string{alias, "Accept-Language: *", "User-Agent: node"}, 200, "ANONYMOUS"},
		{"browser at an alias", "GET /client/x", []string{alias, "Accept-Language: *", "User-Agent: Mozilla/5.0"}, 403, "http.allowed.hosts"},
		{"script behind a proxy that uses an alias", "GET /client/x", []string{alias, "X-Forwarded-Host: rebound.example", "Accept-Language: *", "User-Agent: node"}, 403, "http.allowed.hosts"},
		{"script that imitates Node.js", "GET /client/x", []string{foreign, "Accept-Language: *", "User-Agent: node"}, 403, "http.allowed.hosts"},
		{"the same over HTTPS", "GET /client/x", []string{foreign, "Accept-Language: *", "User-Agent: node", "Sec-Fetch-Mode: cors", "Sec-Fetch-Site: same-origin"}, 403, "http.allowed.hosts"},
		{"own name", "GET /public", []string{"Host: node.EXAMPLE.:1", browser}, 200, ""},
		{"allowed domain", "GET /public", []string{"Host: a.kafka.example", browser}, 200, ""},
		{"IPv6 address", "GET /public", []string{"Host: [::1]", browser}, 200, ""},

		{"HTTPS and a prefix at a proxy", "GET /login", []string{"X-Forwarded-Proto: HTTPS, http", "X-Forwarded-Prefix: /a/b/"}, 200, "https=true prefix=/a/b"},
	} {
		if status, body := send(t, testCluster{}, "127.0.0.1", test.request, test.headers...); status != test.status || !strings.Contains(body, test.body) {
			t.Errorf("%s: got %d %q, want %d with %q", test.name, status, body, test.status, test.body)
		}
	}
	if _, body := send(t, testCluster{}, "127.0.0.1", "GET /login", "X-Forwarded-Prefix: //other.example"); !strings.HasSuffix(body, "prefix=") {
		t.Errorf("a prefix that names another site was accepted: %q", body)
	}
	if status, body := send(t, testCluster{errors.New("starting")}, "127.0.0.1", "GET /client/x"); status != 503 || body != "starting" {
		t.Errorf("while the node starts: got %d %q, want 503 starting", status, body)
	}
}

func TestClientAddress(t *testing.T) {
	const unknown = "invalid IP"
	for _, test := range []struct {
		name, from string
		headers    []string
		want       string
	}{
		{"local client", "127.0.0.1", nil, "127.0.0.1"},
		{"IPv4 in IPv6 form", "[::ffff:10.0.0.1]", nil, "10.0.0.1"},
		{"untrusted local proxy", "127.0.0.1", []string{"X-Forwarded-For: 10.0.0.1"}, unknown},
		{"untrusted local proxy with Forwarded", "[::1]", []string{"Forwarded: for=10.0.0.1"}, unknown},
		{"untrusted remote proxy", "10.0.0.2", []string{"X-Forwarded-For: 127.0.0.1"}, "10.0.0.2"},
		{"trusted proxy", "127.0.0.9", []string{"X-Forwarded-For: 10.0.0.1:4711"}, "10.0.0.1"},
		{"trusted proxy without the header", "127.0.0.9", nil, unknown},
		{"two trusted proxies and a forged address", "10.9.0.1", []string{"X-Forwarded-For: 10.0.0.7, 10.0.0.1", "X-Forwarded-For: 10.9.0.2"}, "10.0.0.1"},
		{"loopback behind a trusted proxy", "10.9.0.1", []string{"X-Forwarded-For: 127.0.0.1"}, unknown},
		{"no address behind a trusted proxy", "10.9.0.1", []string{"X-Forwarded-For: 10.0.0.7, unknown"}, unknown},
	} {
		if _, body := send(t, testCluster{}, test.from, "GET /login", test.headers...); !strings.HasPrefix(body, test.want+" ") {
			t.Errorf("%s: got %q, want the address %s", test.name, body, test.want)
		}
	}
}
