package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"odradek/cmd/internal/cli/server"
	"odradek/internal/node/web"
	"odradek/internal/registry/rest"
)

// listenerKind is a way to configure a node's client listener and its controller listener.
type listenerKind struct {
	name, protocol string
	// password and certificate report what the listener requires.
	password, certificate bool
}

var listenerKinds = []listenerKind{
	{name: "PLAINTEXT", protocol: "PLAINTEXT"},
	{name: "SSL", protocol: "SSL"},
	{name: "SSL with certificates", protocol: "SSL", certificate: true},
	{name: "SASL_PLAINTEXT", protocol: "SASL_PLAINTEXT", password: true},
	{name: "SASL_SSL", protocol: "SASL_SSL", password: true},
	{name: "SASL_SSL with certificates", protocol: "SASL_SSL", password: true, certificate: true},
}

// intruder is a client that must not reach the topic "vault" or its schema.
type intruder struct {
	name string
	*tenantClient
	authenticates bool // the listener accepts it, and only ACLs keep it out
}

// TestEveryEndpointEnforcesTheSameACLs tries the client listener, the controller port and every
// HTTP route with every kind of principal that has no permission on a topic. None may read the
// topic's record or schema, or change anything. The same probes succeed for the topic's owner.
func TestEveryEndpointEnforcesTheSameACLs(t *testing.T) {
	t.Parallel()
	for _, kind := range listenerKinds {
		if testing.Short() && !(kind.password && kind.certificate) {
			continue
		}
		t.Run(kind.name, func(t *testing.T) {
			t.Parallel()
			n := startTenantNode(t, kind)
			n.checkOwner(n.client("owner"))
			intruders := n.intruders()
			before := n.state()
			var probes sync.WaitGroup
			for _, each := range intruders {
				probes.Go(each.tryListener)
				probes.Go(each.tryControllerPort)
				probes.Go(each.tryConsole)
				for _, route := range rest.Routes() {
					probes.Go(func() { each.tryRegistry(route) })
				}
			}
			probes.Wait()
			if after := n.state(); after != before {
				t.Errorf("the cluster changed\nbefore: %s\nafter:  %s", before, after)
			}
		})
	}
}

// checkOwner registers the topic's schema, and proves that each probe can succeed.
func (n *tenantNode) checkOwner(owner *tenantClient) {
	t := n.t
	n.await("the owner registers a schema", func() bool {
		status, _ := owner.http("POST", "/subjects/vault-value/versions", vaultSchema)
		return status == http.StatusOK
	})
	n.await("the owner reads the topic", func() bool { return strings.Contains(owner.fetch(), classified) })
	if status, body := owner.http("GET", "/schemas/ids/1", ""); !strings.Contains(body, classified) {
		t.Errorf("the owner reads the schema: got %d %q, want %q", status, body, classified)
	}
	if n.kind.password || !n.kind.certificate { // the console can't use a certificate alone
		owner.logIn()
		if status, body := owner.http("GET", "/console/api/data?"+vaultQuery, ""); body != classified {
			t.Errorf("the owner reads the record in the console: %d %s", status, body)
		}
	}
	if n.kind.password || n.kind.certificate {
		n.client("admin").grantAtController("control")
		n.await("a super user creates an ACL at the controller port", func() bool { return strings.Contains(n.state(), "User:control") })
	}
}

// intruders returns the principals for the node's kind of listener, and withdraws the access of those
// that had some.
func (n *tenantNode) intruders() []intruder {
	identifies := n.kind.password || n.kind.certificate
	all := []intruder{{"anonymous", n.client(""), !identifies}}
	if !identifies {
		all[0].logIn()
		n.revoke("ANONYMOUS")
		n.await("the ACL is removed", func() bool { return !strings.Contains(all[0].fetch(), classified) })
		return all
	}
	all = append(all, intruder{"no permissions", n.client("nobody"), true}, intruder{"another tenant", n.client("neighbor"), true})
	if n.kind.certificate {
		foreign := n.client("admin")
		foreign.present(n.foreignCA, "admin")
		all = append(all, intruder{"super user with a certificate that only the HTTP port trusts", foreign, false})
	}
	if n.kind.certificate && n.kind.password {
		withoutCertificate, withoutPassword := n.client("admin"), n.client("admin")
		withoutCertificate.present(nil, "")
		withoutPassword.user = ""
		all = append(all, intruder{"super user without a certificate", withoutCertificate, false}, intruder{"super user without a password", withoutPassword, false})
	}
	if !n.kind.password {
		return all
	}
	former := []intruder{{"deleted super user", n.client("deleted"), false}, {"super user with an old password", n.client("changed"), false}}
	for _, each := range former { // each gets a session and a cached password
		each.logIn()
		if status, body := each.http("GET", "/console/api/data?"+vaultQuery, ""); body != classified {
			n.t.Errorf("%s, while still valid: got status %d and %s, want the topic's record", each.name, status, body)
		}
	}
	n.withdrawUsers()
	return append(all, former...)
}

func (i intruder) tryListener() {
	if response := i.fetch(); strings.Contains(response, classified) {
		i.node.t.Errorf("got %q, want no %q", response, classified)
	}
	i.deleteTopic()
}

func (i intruder) tryControllerPort() { i.grantAtController(i.name) }

func (i intruder) tryRegistry(route rest.Route) {
	path := route.Path
	for pattern, value := range map[string]string{"ids/*": "ids/1", "versions/*": "versions/1", "contexts/*": "contexts/."} {
		path = strings.Replace(path, pattern, value, 1)
	}
	path = strings.Replace(path, "*", "vault-value", 1)
	status, body := i.http(route.Method, path, `{"schema":"\"int\"","compatibility":"NONE","mode":"READONLY"}`)
	i.check(route.Method+" "+path, status, body)
	if i.authenticates && route.Restricted && status < http.StatusBadRequest {
		i.node.t.Errorf("%s: %s %s = %d %s, want an error", i.name, route.Method, path, status, body)
	}
}

// consoleChanges are requests for the console's preview, which an intruder then confirms.
var consoleChanges = []string{
	`{"kind":"delete topic","name":"vault"}`,
	`{"kind":"produce","topic":"vault","key":{"kind":"null"},"value":{"kind":"null"}}`,
	`{"kind":"delete subject","subject":"vault-value"}`,
	`{"kind":"set password","user":"deleted","password":"again"}`,
	`{"kind":"add rule","rule":{"principal":"User:*","allow":true,"operation":"all","resource":"topic","name":"*"}}`,
}

func (i intruder) tryConsole() {
	hasSession := i.authenticates && (i.node.kind.password || !i.node.kind.certificate)
	if status := i.logIn(); hasSession != (status == http.StatusOK) {
		i.node.t.Errorf("%s: login = %d, want success: %t", i.name, status, hasSession)
	}
	i.authenticates = hasSession
	// This comes first, because a former user's session still has the connections that it needs.
	status, body := i.http("GET", "/console/api/data?"+vaultQuery, "")
	i.check("GET data", status, body)
	for _, change := range consoleChanges {
		status, body := i.http("POST", "/console/api/preview", change)
		i.check(change, status, body)
		var previewed struct{ ID string }
		_ = json.Unmarshal([]byte(body), &previewed) // an error has no ID
		i.http("POST", "/console/api/apply", fmt.Sprintf(`{"id":%q}`, previewed.ID))
	}
	for _, route := range server.Routes() {
		if route.Access != web.Session || strings.HasSuffix(route.Path, "/logout") {
			continue
		}
		for _, name := range []string{"vault", "vault-value"} {
			status, body := i.http(route.Method, route.Path+"?name="+name+"&"+vaultQuery, `{"topic":"vault","from":"oldest"}`)
			i.check(route.String(), status, strings.ReplaceAll(body, `"name":"`+name+`"`, "")) // a page may repeat its argument
		}
	}
}

// check fails the test if a response reveals the topic, or if its status is wrong for the client.
func (i intruder) check(request string, status int, body string) {
	switch {
	case strings.Contains(body, classified), status == http.StatusOK && strings.Contains(body, "vault"):
		i.node.t.Errorf("%s: %s reveals the topic: %d %s", i.name, request, status, body)
	case i.authenticates == (status == http.StatusUnauthorized):
		i.node.t.Errorf("%s: %s = %d %s, want 401: %t", i.name, request, status, body, !i.authenticates)
	}
}

// TestRoutesWithoutAuthentication makes opening a route to everyone a deliberate change.
func TestRoutesWithoutAuthentication(t *testing.T) {
	var open []string
	for _, route := range server.Routes() {
		if route.Access != web.Client && route.Access != web.Session {
			open = append(open, route.String())
		}
	}
	slices.Sort(open)
	want := []string{
		"GET /", "GET /console", "GET /console/*", "GET /console/api/session", "GET /healthz", "GET /metrics", "GET /readyz",
		"POST /console/api/authorize", "POST /console/api/callback", "POST /console/api/login",
	}
	if !slices.Equal(open, want) {
		t.Errorf("routes without authentication:\n got %q\nwant %q", open, want)
	}
}
