package external

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"

	"odradek/chaos/apps/traffic"
)

// A Schema is that of an input's values. It is registered before dependencies and services start.
type Schema struct {
	Topic string
	Type  string // AVRO, PROTOBUF or JSON
	Text  string
	ID    int // the ID in the encoded values, which the run's registry must assign too
}

// A Transport sends a request to the REST API of a schema registry.
type Transport = func(ctx context.Context, method, path, body string) (status int, content string, err error)

// HandlerTransport returns the Transport to a registry in this process.
func HandlerTransport(registry http.Handler) Transport {
	return func(ctx context.Context, method, path, body string) (int, string, error) {
		request, response := httptest.NewRequestWithContext(ctx, method, path, strings.NewReader(body)), httptest.NewRecorder()
		request.Header.Set("Content-Type", "application/json")
		registry.ServeHTTP(response, request)
		return response.Code, response.Body.String(), nil
	}
}

// A Serde converts between JSON and records that are encoded with schemas. Package schemas has the
// only implementation; the interface keeps the registry and its schema languages out of odradek-sim.
// Concurrent runs may share one.
type Serde interface {
	// Encoder returns the ID that an empty registry assigns to the last of the schemas if they are
	// registered in order, and a function that encodes a JSON value with it. A nil value stays nil.
	Encoder(schemas []Schema) (id int, encode func(value []byte) ([]byte, error), err error)
	// Register registers the schemas in order, and verifies their IDs.
	Register(ctx context.Context, registry Transport, schemas []Schema) error
	// Decode fills in each Decoding of the records that is not done.
	Decode(ctx context.Context, registry Transport, records []traffic.TopicRecord)
}
