package main

import (
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"

	"odradek/internal/node/web/webtest"
)

// TestServeConsole loads a node's console and reads a record through its API.
func TestServeConsole(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0", "--metrics", ":0", "--console", "--log-format", "json")
	defer s.stop(t)
	mustRun(t, "", "--bootstrap-server", s.address, "topic", "--create", "--topic", "a")
	mustRun(t, "a record\n", "--bootstrap-server", s.address, "produce", "--topic", "a")
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	client, at := http.Client{Jar: jar}, "http://"+s.metrics(t)
	for _, test := range []struct{ method, path, body, want string }{
		{"GET", "/", "", "<title>odradek</title>"},
		{"GET", "/metrics", "", "odradek_ready 1"},
		{"POST", "/console/api/login", "{}", `"user":"ANONYMOUS"`},
		{"POST", "/console/api/records", `{"topic":"a","from":"oldest"}`, `"text":"a record"`},
	} {
		status, resp := webtest.Do(t, &client, test.method, at+test.path, test.body, "X-Odradek-Console: 1", "Accept: text/html")
		if !strings.Contains(resp, test.want) {
			t.Errorf("%s %s: got %d %q, want %q", test.method, test.path, status, resp, test.want)
		}
	}
}
