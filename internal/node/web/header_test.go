package web

import (
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
)

func TestTokenMayBeLongerThanAURL(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	server := Serve(listener, http.NotFoundHandler(), 10, slog.New(slog.DiscardHandler))
	defer server.Close()
	long := strings.Repeat("a", 40<<10)
	for _, c := range []struct {
		path, token string
		want        int
	}{{"", long, http.StatusNotFound}, {long, "a", http.StatusRequestURITooLong}} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+listener.Addr().String()+"/"+c.path, nil)
		testutil.Must(t, err)
		request.Header.Set("Authorization", "Bearer "+c.token)
		response, err := http.DefaultClient.Do(request)
		testutil.Must(t, err)
		testutil.Must(t, response.Body.Close())
		if response.StatusCode != c.want {
			t.Errorf("a path of %d bytes and a token of %d got status %d, want %d", len(c.path), len(c.token), response.StatusCode, c.want)
		}
	}
}
