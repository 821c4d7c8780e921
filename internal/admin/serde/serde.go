// Package serde converts between JSON and the keys and values of records that are serialized with a
// schema of a registry: Avro, Protobuf or JSON Schema, in Confluent's wire format. The console and
// the produce and consume commands share it.
//
// The console runs inside the broker, and both schemas and records come from its users. A few bytes
// of either can describe gigabytes of JSON, so every conversion has a budget that is proportional to
// its input and capped by [Limits].
package serde

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	// ErrNoSchemaID means that neither the data nor the record's headers name a schema.
	ErrNoSchemaID = errors.New("no schema ID in the data or in the headers")
	// ErrTooExpensive means that a conversion exceeded its budget.
	ErrTooExpensive = errors.New("limit exceeded")
)

// Style selects the JSON representation of Avro and Protobuf data.
type Style int

const (
	// Readable is meant for people. It writes Avro union values without the name of their branch,
	// Avro logical types as numbers, dates and times, and Protobuf fields under their names in the
	// schema.
	Readable Style = iota
	// Standard is the JSON encoding of the Avro and Protobuf specifications, which Confluent's
	// console tools use.
	Standard
	// Editable is like Readable, but names the branch of each Avro union that has several besides null.
	// Encoding the text again therefore selects the same branches.
	Editable
)

// Codec converts records with the schemas that one user can read. It is safe for concurrent use.
type Codec struct {
	id       uint64 // separates this user's entries in the pool's cache from all others
	registry registry
	pool     *Pool
	style    Style
}

var lastCodecID atomic.Uint64

// NewCodec returns a Codec that reaches its registry through send, and uses the resources of pool.
func NewCodec(send Transport, pool *Pool, style Style) *Codec {
	return &Codec{id: lastCodecID.Add(1), registry: registry{send}, pool: pool, style: style}
}

// WithStyle returns a Codec for the same user, which shares the cached schemas.
func (c Codec) WithStyle(style Style) *Codec {
	c.style = style
	return &c
}

// Decoded is a key or value as JSON.
type Decoded struct {
	JSON     []byte // may share memory with the record
	Language string // Avro, Protobuf or JSON
	Schema   SchemaID
	Message  string // the full name of the Protobuf message
}

// Decode converts a record's key or value to JSON. If the schema was found but the data can't be
// decoded, it returns an error, but still sets the result's Schema and Language.
func (c *Codec) Decode(ctx context.Context, r *kgo.Record, part Part) (Decoded, error) {
	f, err := frameOf(r, part)
	if err != nil {
		return Decoded{}, err
	}
	subject := ""
	if r.Topic != "" {
		subject = part.Subject(r.Topic)
	}
	s, err := c.pool.schema(ctx, cacheKey{c.id, f.schema, subject}, func() (*source, error) {
		return c.registry.byID(ctx, f.schema, subject)
	})
	if err != nil {
		return Decoded{}, fmt.Errorf("schema %s: %w", f.schema, err)
	}
	decoded := Decoded{Language: s.language, Schema: f.schema}
	if len(f.payload) > smallInputMax {
		if err := c.pool.large.Acquire(ctx, 1); err != nil {
			return decoded, err
		}
		defer c.pool.large.Release(1)
	}
	limit := c.pool.budget(len(f.payload))
	switch {
	case s.avro != nil:
		decoded.JSON, err = decodeAvro(s.avro, f.payload, c.style, limit)
	case s.protobuf != nil:
		decoded.JSON, decoded.Message, err = s.protobuf.decode(f, c.resolver(ctx, s.protobuf, subject), c.style, limit)
	default:
		decoded.JSON, err = f.payload, checkSyntax(f.payload)
	}
	if err != nil {
		decoded.JSON, err = nil, fmt.Errorf("can't be decoded with %s schema %s: %w", s.language, f.schema, err)
	}
	return decoded, err
}
