package console

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"odradek/broker/brokertest"
	"odradek/internal/admin/browse"
	"odradek/internal/admin/recordtext"
)

func exportPath(t *testing.T, asked search) string {
	t.Helper()
	content, err := json.Marshal(asked)
	if err != nil {
		t.Fatal(err)
	}
	return "api/export?search=" + url.QueryEscape(string(content))
}

func TestExportGroupsAndNodeFollowPermissions(t *testing.T) {
	visit := serve(t, Options{Cluster: fakeCluster{cluster: startSecured(t, brokertest.Topic("orders", 1), brokertest.Topic("other", 1))}})
	admin, bob := visit().logIn("admin"), visit().logIn("bob")
	long := strings.Repeat("match ", 1000)
	for _, value := range []string{long, "other", "MATCH"} {
		admin.confirm(map[string]any{"kind": "produce", "topic": "orders", "key": formData{"null", ""}, "value": formData{"text", value}})
	}
	path := exportPath(t, search{Topic: "orders", From: "newest", Limit: 1, Filter: browse.Filter{Text: "match"}})
	status, file := admin.do("GET", path, "")
	var values []string
	for line := range strings.Lines(file) {
		r, _, err := recordtext.FromJSON([]byte(line), nil)
		if err != nil {
			t.Fatalf("odradek produce can't read the exported line %q: %v", line, err)
		}
		values = append(values, string(r.Value))
	}
	if status != http.StatusOK || len(values) != 2 || values[0] != long || values[1] != "MATCH" {
		t.Errorf("got status %d and values %.20q, want both matches in full", status, values)
	}

	for group, topic := range map[string]string{"billing": "orders", "audit": "other"} {
		admin.confirm(map[string]any{"kind": "set offsets", "group": group, "topic": topic, "to": "earliest"})
	}
	var groups list[groupRow]
	if admin.call("GET", "groups?topic=orders", nil, &groups); len(groups.Rows) != 1 || groups.Rows[0].Name != "billing" || groups.Rows[0].Lag != 3 {
		t.Errorf("got groups %+v, want only billing, with a lag of 3", groups)
	}

	for _, test := range []struct {
		user   *browser
		path   string
		status int
		text   string
	}{
		{admin, "api/node?id=1", 200, `"key":"super.users","value":"User:admin;User:ANONYMOUS"`},
		{admin, "api/node?id=9", 404, "not a running broker"},
		{admin, "api/node?id=x", 400, "a whole number"},
		{admin, exportPath(t, search{Topic: "orders", From: "live"}), 400, "can't be exported"},
		{admin, exportPath(t, search{Topic: "other", From: "oldest"}), 200, ""},
		{bob, "api/node?id=1", 403, "not allowed"},
		{bob, "api/groups?topic=orders", 200, `"total":0`},
		{bob, path, 403, "not allowed"},
	} {
		status, body := test.user.do("GET", test.path, "")
		if status != test.status || !strings.Contains(body, test.text) || strings.Contains(body, "user_bob") {
			t.Errorf("%s: got %d %.200s, want %d with %q and no password", test.path, status, body, test.status, test.text)
		}
	}
}

func TestProduceUpToTheTopicsLimit(t *testing.T) {
	b := serve(t, Options{Cluster: fakeCluster{brokertest.Start(t, brokertest.Topic("t", 1)), true}})()
	b.call("POST", "login", struct{}{}, nil)
	incompressible := func(size int) map[string]any {
		data := make([]byte, size)
		rand.NewChaCha8([32]byte{}).Read(data)
		return map[string]any{"kind": "produce", "topic": "t", "key": formData{"null", ""}, "value": formData{"base64", base64.StdEncoding.EncodeToString(data)}}
	}
	if made := b.confirm(incompressible(1_040_000)); len(made.Warnings) > 0 {
		t.Errorf("got warnings %q for a record within the limit, want none", made.Warnings)
	}
	var shown change
	b.call("POST", "preview", incompressible(1_050_000), &shown)
	const limit = "max.message.bytes=1048588 of topic t"
	status, body := b.do("POST", "api/apply", `{"id":"`+shown.ID+`"}`)
	if status != http.StatusConflict || !strings.Contains(body, limit) || !strings.Contains(fmt.Sprint(shown.Warnings), limit) {
		t.Errorf("got warnings %q and then %d %s, want both to name %s", shown.Warnings, status, body, limit)
	}
}

func TestLargeRequestsWaitForASlot(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c, running := &call{Request: httptest.NewRequestWithContext(ctx, "GET", "/", nil), session: &session{User: "ANONYMOUS"}}, 0
	var nested func(*call) (any, error)
	nested = limited(func(c *call) (any, error) {
		if running++; running == largeRequestsMax {
			cancel() // The next request gives up instead of waiting.
			if release, ok := largeRequests.TryAcquire("ann", 1); ok {
				t.Errorf("a slot is free while %d requests are in progress, want none", running)
				release()
			}
		}
		return nested(c)
	})
	if _, err := nested(c); !errors.Is(err, errBusy) || running != largeRequestsMax {
		t.Errorf("got %v after %d requests, want errBusy after %d", err, running, largeRequestsMax)
	}
}

func TestOneUserCannotHoldAllSearches(t *testing.T) {
	c := New(Options{})
	defer c.Close()
	held := func(user string) (count int) {
		for {
			if _, ok := c.searches.TryAcquire((&call{session: &session{User: user}}).slotUser(), 1); !ok {
				return count
			}
			count++
		}
	}
	if eve, ann := held("eve"), held("ann"); eve != searchesMax/2 || ann != searchesMax/2 {
		t.Errorf("two users got %d and %d searches, want %d each", eve, ann, searchesMax/2)
	}
}
