// Package webtest provides helpers for testing HTTP servers.
package webtest

import (
	"cmp"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"odradek/internal/node/web"
)

// Serve serves routes behind a gate until the test ends, and returns the server's URL.
func Serve(t testing.TB, cluster web.Cluster, routes ...web.Route) string {
	t.Helper()
	gate := web.Gate{Cluster: cluster, Logger: slog.New(slog.DiscardHandler)}
	handler, err := gate.Handler(routes)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// Do sends a request with headers, each given as "Name: value", and returns the response's status
// and body. It fails the test if there is no response.
func Do(t testing.TB, client *http.Client, method, url, body string, headers ...string) (status int, response string) {
	t.Helper()
	r, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, each := range headers {
		name, value, _ := strings.Cut(each, ": ")
		r.Header.Set(name, value)
	}
	r.Host = cmp.Or(r.Header.Get("Host"), r.Host)
	resp, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(content)
}
