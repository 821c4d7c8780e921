package serde

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"uuid"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Selection specifies the schema that an [Encoder] uses.
type Selection struct {
	// Subject is the subject whose schema is used. If ID is set, Subject only selects the registry
	// context in which the ID is looked up.
	Subject string
	// At most one of ID and Register is set. Without either, the latest version is used.
	ID       int
	Register *Definition // a schema to register under Subject if necessary
	// Message is the name of a Protobuf message. The default is the first one in the schema.
	Message string
	// InHeader writes the schema's GUID to a header, instead of its ID before the data.
	InHeader bool
}

// Encoder converts JSON to keys or values with one schema. It is not safe for concurrent use.
type Encoder struct {
	pool       *Pool
	part       Part
	identifier []byte // including Protobuf's message indexes
	inHeader   bool
	encode     func(ctx context.Context, to, text []byte, limit int) ([]byte, error)
	// useMessage is nil unless the schema is Protobuf.
	useMessage func(name string) error
}

// Encoder fetches the selected schema, and returns an Encoder for the given part of records.
func (c *Codec) Encoder(ctx context.Context, part Part, selected Selection) (*Encoder, error) {
	if err := c.pool.loading.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer c.pool.loading.Release(1)
	s, err := c.fetchSelected(ctx, selected)
	if err != nil {
		return nil, err
	}
	// Reject schemas with rules for producers, which this package can't run. Ignoring a rule could
	// write a field in clear text that has to be encrypted or masked.
	for _, r := range slices.Concat(s.RuleSet.DomainRules, s.RuleSet.EncodingRules) {
		if !r.Disabled && (r.Mode == "WRITE" || r.Mode == "WRITEREAD") {
			return nil, fmt.Errorf("schema %d requires producers to run its %s rule %q; use a client that supports data contract rules", s.ID, r.Type, r.Name)
		}
	}
	p, err := parse(s)
	if err != nil {
		return nil, fmt.Errorf("schema %d: %w", s.ID, err)
	}
	e := &Encoder{pool: c.pool, part: part, identifier: SchemaID{ID: s.ID}.bytes(), inHeader: selected.InHeader}
	if selected.InHeader {
		if s.GUID == uuid.Nil() {
			return nil, errors.New("the registry does not report schema GUIDs, which a schema ID header needs")
		}
		e.identifier = SchemaID{GUID: s.GUID}.bytes()
	}
	switch {
	case p.protobuf != nil:
		message, err := p.protobuf.messageNamed(selected.Message)
		if err != nil {
			return nil, fmt.Errorf("schema %d: %w", s.ID, err)
		}
		id, initial := slices.Clip(e.identifier), message
		e.identifier = appendIndexes(id, message)
		e.useMessage = func(name string) error {
			if name = cmp.Or(name, string(initial.FullName())); name == string(message.FullName()) {
				return nil
			}
			named, err := p.protobuf.messageNamed(name)
			if err != nil {
				return err
			}
			if selected.Message != "" && named != initial {
				return fmt.Errorf("got %s, but %s is selected", name, initial.FullName())
			}
			message, e.identifier = named, appendIndexes(id, named)
			return nil
		}
		e.encode = func(ctx context.Context, to, text []byte, _ int) ([]byte, error) {
			return encodeProtobuf(to, message, c.resolver(ctx, p.protobuf, selected.Subject), text)
		}
	case selected.Message != "":
		return nil, fmt.Errorf("schema %d is of type %s; only Protobuf schemas can select a message", s.ID, p.language)
	case p.avro != nil:
		e.encode = func(_ context.Context, to, text []byte, limit int) ([]byte, error) {
			return encodeAvro(to, p.avro, text, c.style, limit)
		}
	default:
		v, err := newValidator(s)
		if err != nil {
			return nil, fmt.Errorf("schema %d: %w", s.ID, err)
		}
		e.encode = v.encode
	}
	return e, nil
}

// Register adds a schema to a subject unless it is there already, and returns its ID.
func (c *Codec) Register(ctx context.Context, subject string, d Definition) (SchemaID, error) {
	return c.registry.register(ctx, subject, d)
}

func (c *Codec) fetchSelected(ctx context.Context, selected Selection) (s *source, err error) {
	id := SchemaID{ID: selected.ID}
	if selected.Register != nil {
		if id, err = c.registry.register(ctx, selected.Subject, *selected.Register); err != nil {
			return nil, fmt.Errorf("registering the schema under subject %s: %w", selected.Subject, err)
		}
	}
	if id.ID != 0 {
		if s, err = c.registry.byID(ctx, id, selected.Subject); err != nil {
			return nil, fmt.Errorf("schema %s: %w", id, err)
		}
		return s, nil
	}
	if s, err = c.registry.latest(ctx, selected.Subject); err != nil {
		return nil, fmt.Errorf("subject %s: %w", selected.Subject, err)
	}
	return s, nil
}

// UseMessage sets the Protobuf message of the following records, which must not contradict
// Selection.Message. An empty name restores the default. Schemas of other languages have only one
// type, so the name has no effect on them.
func (e *Encoder) UseMessage(name string) error {
	if e.useMessage == nil {
		return nil
	}
	return e.useMessage(name)
}

// Encode replaces the JSON in the record's key or value with its serialized form. A null key or value
// stays null. After an error the record is unchanged.
func (e *Encoder) Encode(ctx context.Context, r *kgo.Record) error {
	text := e.part.Of(r)
	if text == nil {
		return nil
	}
	if err := e.pool.large.Acquire(ctx, 1); err != nil {
		return err
	}
	defer e.pool.large.Release(1)
	limit := e.pool.budget(len(text))
	if err := checkParseCost(text, limit); err != nil {
		return err
	}
	data := []byte{}
	if !e.inHeader {
		data = slices.Clone(e.identifier)
	}
	data, err := e.encode(ctx, data, text, limit)
	if err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	e.part.Set(r, data)
	// Remove any existing schema ID header, for example one copied from another record. It would
	// take precedence over the new identifier.
	r.Headers = slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == e.part.Header() })
	if e.inHeader {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: e.part.Header(), Value: e.identifier})
	}
	return nil
}
