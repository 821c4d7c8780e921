package simregistry

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
)

func TestRegistryKeepsSchemas(t *testing.T) {
	registry, err := New(func() time.Time { return time.Unix(1, 0) })
	testutil.Must(t, err)
	for _, c := range []struct{ method, path, body, want string }{
		{"POST", "/subjects/orders-value/versions", `{"schema":"\"string\""}`, `"id":1`},
		{"POST", "/subjects/orders-value/versions", `{"schema":"\"int\""}`, `"error_code":409`},
		{"GET", "/schemas/ids/1", "", `string`},
	} {
		request, response := httptest.NewRequest(c.method, c.path, strings.NewReader(c.body)), httptest.NewRecorder()
		request.SetBasicAuth("any", "password")
		if registry.ServeHTTP(response, request); !strings.Contains(response.Body.String(), c.want) {
			t.Errorf("%s %s: got %s, want %s", c.method, c.path, response.Body, c.want)
		}
	}
}
