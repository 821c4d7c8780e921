package console

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"time"

	"odradek/internal/admin/serde"
	"odradek/internal/node/web"
)

// schemas calls the schema registry's API in-process, with the permissions of a session's user.
type schemas struct {
	registry http.Handler
	visitor  func() *web.Visitor // the session's user

	once  sync.Once
	codec *serde.Codec
}

// schemaPool limits the memory for cached schemas and for decoding records. All sessions share it,
// because they all use the memory of the broker's process.
var schemaPool = serde.NewPool(serde.Limits{RecordBytes: 32 << 20, CacheBytes: 64 << 20, CacheAge: time.Minute})

// bufferedResponse is an http.ResponseWriter that keeps the registry's response in memory.
type bufferedResponse struct {
	header http.Header
	status int
	body   strings.Builder
}

func (a *bufferedResponse) Header() http.Header               { return a.header }
func (a *bufferedResponse) WriteHeader(status int)            { a.status = status }
func (a *bufferedResponse) Write(content []byte) (int, error) { return a.body.Write(content) }

// request sends a request to the registry, and returns the HTTP status and body.
func (s *schemas) request(ctx context.Context, method, path, body string) (status int, content string) {
	r, err := http.NewRequestWithContext(ctx, method, path, strings.NewReader(body))
	if err != nil {
		return http.StatusBadRequest, err.Error()
	}
	r.Header.Set("Content-Type", "application/json")
	a := bufferedResponse{header: http.Header{}, status: http.StatusOK}
	s.registry.ServeHTTP(&a, web.WithVisitor(r, s.visitor()))
	return a.status, a.body.String()
}

// serde returns the session's codec for keys and values.
func (s *schemas) serde() *serde.Codec {
	s.once.Do(func() {
		s.codec = serde.NewCodec(func(ctx context.Context, method, path, body string) (int, string, error) {
			ctx, cancel := context.WithTimeout(ctx, requestTimeout)
			defer cancel()
			status, content := s.request(ctx, method, path, body)
			return status, content, nil
		}, schemaPool, serde.Readable)
	})
	return s.codec
}
