// Package schemas encodes the inputs of a services file with their schemas, and decodes the records
// of a run for its checks. It is a package of its own so that odradek-sim need not compile it.
package schemas

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/chaos/apps/external"
	"odradek/chaos/apps/simregistry"
	"odradek/chaos/apps/traffic"
	"odradek/internal/admin/serde"
)

// Serde implements [external.Serde].
type Serde struct{}

// newCodec returns a codec with an empty cache. A cache that outlived a call would remember a missing
// schema for a span of wall time, which would make simulations nondeterministic.
func newCodec(registry external.Transport) *serde.Codec {
	return serde.NewCodec(registry, serde.NewPool(serde.Limits{RecordBytes: 64 << 20, CacheBytes: 64 << 20}), serde.Readable)
}

// Encoder implements [external.Serde].
func (Serde) Encoder(schemas []external.Schema) (id int, encode func([]byte) ([]byte, error), err error) {
	registry, err := simregistry.New(time.Now)
	if err != nil {
		return 0, nil, err
	}
	ctx, send := context.Background(), external.HandlerTransport(registry)
	for _, s := range schemas {
		if id, err = register(ctx, send, s); err != nil {
			return 0, nil, err
		}
	}
	encoder, err := newCodec(send).Encoder(ctx, serde.Value, serde.Selection{ID: id})
	if err != nil {
		return 0, nil, err
	}
	return id, func(value []byte) ([]byte, error) {
		r := kgo.Record{Value: value}
		err := encoder.Encode(ctx, &r)
		return r.Value, err
	}, nil
}

func register(ctx context.Context, registry external.Transport, s external.Schema) (int, error) {
	subject := serde.Value.Subject(s.Topic)
	id, err := newCodec(registry).Register(ctx, subject, serde.Definition{Type: s.Type, Schema: s.Text})
	if err != nil {
		return 0, fmt.Errorf("register the schema of %s: %w", subject, err)
	}
	return id.ID, nil
}

// Register implements [external.Serde].
func (Serde) Register(ctx context.Context, registry external.Transport, schemas []external.Schema) error {
	for _, s := range schemas {
		id, err := register(ctx, registry, s)
		if err != nil {
			return err
		}
		if id != s.ID {
			return fmt.Errorf("the registry assigned ID %d to the schema of %s, but the inputs are encoded with ID %d", id, s.Topic, s.ID)
		}
	}
	return nil
}

// Decode implements [external.Serde].
func (Serde) Decode(ctx context.Context, registry external.Transport, records []traffic.TopicRecord) {
	codec := newCodec(registry)
	for _, r := range records {
		record := kgo.Record{Topic: r.Topic, Key: r.Key, Value: r.Value}
		for name, value := range r.Headers.All() {
			record.Headers = append(record.Headers, kgo.RecordHeader{Key: name, Value: value})
		}
		decode := func(part serde.Part, into *traffic.Decoding) {
			if into != nil && !into.Done {
				decoded, err := codec.Decode(ctx, &record, part)
				*into = traffic.Decoding{JSON: decoded.JSON, Err: err, Done: decoded.Language != "" && (err == nil || ctx.Err() == nil)}
			}
		}
		decode(serde.Key, r.Decoded.Key)
		decode(serde.Value, r.Decoded.Value)
	}
}
