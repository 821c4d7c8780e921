package console

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"odradek/broker"
	"odradek/broker/acl"
	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/metadata"
	"odradek/internal/node/web"
)

func TestRepeatedLoginsEvictOnlyOwnSessions(t *testing.T) {
	var all sessions
	defer all.close()
	logIn := func(user string) *session {
		s := &session{User: user}
		s.ctx, s.cancel = context.WithCancel(t.Context())
		all.add(s)
		return s
	}
	others := []*session{logIn("ann"), logIn("ann"), logIn("bob")}
	first := logIn("eve")
	for range 2 * sessionsMax {
		logIn("eve")
	}
	others = append(others, logIn("carl"))
	for _, s := range others {
		if s.ctx.Err() != nil {
			t.Errorf("a session of %s was evicted by another user's logins", s.User)
		}
	}
	if first.ctx.Err() == nil || len(all.all) != sessionsMax {
		t.Errorf("%d sessions, and the oldest of eve has error %v; want %d, and that one ended", len(all.all), first.ctx.Err(), sessionsMax)
	}
}

// revocable is a cluster whose users and host rules a test can change.
type revocable struct {
	fakeCluster
	deleted, hostRule atomic.Bool
}

func (r *revocable) Entrance(c broker.Credentials) (broker.Entrance, error) {
	if r.deleted.Load() {
		return broker.Entrance{}, broker.ErrUnauthenticated
	}
	return r.fakeCluster.Entrance(c)
}

func (r *revocable) HostRuleBypassedBy(acl.Action, netip.Addr) *metadata.ACL {
	if r.hostRule.Load() {
		return &metadata.ACL{Principal: "User:admin", Host: "10.0.0.1"}
	}
	return nil
}

func TestDeletedUserStopsFollowingATopic(t *testing.T) {
	t.Parallel()
	cluster := &revocable{fakeCluster: fakeCluster{cluster: startSecured(t, brokertest.Topic("orders", 1))}}
	b := serve(t, Options{Cluster: cluster})().logIn("admin")
	r, err := http.NewRequest("POST", b.at+"api/records", strings.NewReader(`{"topic":"orders","from":"live"}`))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set(csrfHeader, "1")
	b.http.Timeout = 2 * time.Minute
	var resp *http.Response
	var responded atomic.Bool
	go func() {
		resp, err = b.http.Do(r)
		responded.Store(true)
	}()
	testutil.Eventually(t, "a new record", func() bool { // the response starts with the first one
		b.confirm(map[string]any{"kind": "produce", "topic": "orders", "key": formData{Kind: "null"}, "value": formData{Kind: "null"}})
		return responded.Load()
	})
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("following the topic: %v, %v; want 200", resp, err)
	}
	defer resp.Body.Close()
	cluster.deleted.Store(true)
	if _, err := io.ReadAll(resp.Body); err != nil {
		t.Fatalf("the response did not end with the session: %v", err)
	}
	cluster.deleted.Store(false)
	if status, _ := b.do("GET", "api/topics", ""); status != http.StatusUnauthorized {
		t.Errorf("after the user was created again: status %d, want 401", status)
	}
}

func TestSessionDoesNotBypassHostRules(t *testing.T) {
	t.Parallel()
	cluster := &revocable{fakeCluster: fakeCluster{cluster: startSecured(t)}}
	visit := serve(t, Options{Cluster: cluster})
	b := visit().logIn("admin")
	cluster.hostRule.Store(true)
	if status, body := b.do("GET", "api/topics", ""); status == http.StatusOK {
		t.Errorf("an existing session: %d %s, want a rejection", status, body)
	}
	status, body := visit().do("POST", "api/login", `{"user":"admin","password":"admin"}`)
	if status != http.StatusForbidden || !strings.Contains(body, "10.0.0.1") {
		t.Errorf("a new login: %d %s, want 403 with the ACL's host", status, body)
	}
}

func TestAbortedRequestKeepsTheSession(t *testing.T) {
	t.Parallel()
	c := New(Options{Cluster: fakeCluster{brokertest.Start(t), true}, Logger: slog.New(slog.DiscardHandler)})
	defer c.Close()
	port, err := (&web.Gate{Cluster: allowAll{}}).Handler(c.Routes())
	if err != nil {
		t.Fatal(err)
	}
	var cookies []*http.Cookie
	send := func(ctx context.Context, method, path string) int {
		r, w := httptest.NewRequestWithContext(ctx, method, "http://localhost"+Path+"/api/"+path, strings.NewReader("{}")), httptest.NewRecorder()
		r.Header.Set(csrfHeader, "1")
		for _, each := range cookies {
			r.AddCookie(each)
		}
		port.ServeHTTP(w, r)
		cookies = append(cookies, w.Result().Cookies()...)
		return w.Code
	}
	send(t.Context(), "POST", "login")
	aborted, cancel := context.WithCancel(t.Context())
	cancel()
	if status := send(aborted, "GET", "topics"); status == http.StatusOK {
		t.Fatal("the aborted request succeeded")
	}
	if status := send(t.Context(), "GET", "topics"); status != http.StatusOK {
		t.Errorf("after an aborted request: status %d, want 200", status)
	}
}
