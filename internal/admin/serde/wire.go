package serde

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"uuid"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Confluent's wire format identifies a schema in one of two ways:
//
//	0x00 | ID, int32, big-endian | message indexes (Protobuf only)
//	0x01 | GUID, 16 bytes        | message indexes (Protobuf only)
//
// The identifier either precedes the payload, or is the value of the header __key_schema_id or
// __value_schema_id. The header takes precedence.
const (
	magicID   = 0
	magicGUID = 1
)

// Part is the key or the value of a record.
type Part string

// The parts of a record that can have a schema.
const (
	Key   Part = "key"
	Value Part = "value"
)

// Of returns this part of a record.
func (p Part) Of(r *kgo.Record) []byte {
	if p == Key {
		return r.Key
	}
	return r.Value
}

// Set replaces this part of a record.
func (p Part) Set(r *kgo.Record, data []byte) {
	if p == Key {
		r.Key = data
	} else {
		r.Value = data
	}
}

// Subject returns the registry subject for a topic's keys or values, according to Confluent's
// default TopicNameStrategy.
func (p Part) Subject(topic string) string { return topic + "-" + string(p) }

// Header returns the name of the header that can identify the part's schema.
func (p Part) Header() string {
	if p == Key {
		return "__key_schema_id"
	}
	return "__value_schema_id"
}

// SchemaID identifies a schema by its ID or, if that is 0, by its GUID.
type SchemaID struct {
	ID   int
	GUID uuid.UUID
}

// String returns the ID or the GUID.
func (s SchemaID) String() string {
	if s.ID == 0 {
		return s.GUID.String()
	}
	return strconv.Itoa(s.ID)
}

// CutSchemaID reads the schema identifier at the start of data, and returns the bytes after it.
func CutSchemaID(data []byte) (id SchemaID, rest []byte, ok bool) {
	switch {
	case len(data) >= 5 && data[0] == magicID:
		id.ID = int(int32(binary.BigEndian.Uint32(data[1:])))
		return id, data[5:], id.ID > 0
	case len(data) >= 17 && data[0] == magicGUID:
		return SchemaID{GUID: uuid.UUID(data[1:17])}, data[17:], true
	}
	return id, nil, false
}

func (s SchemaID) bytes() []byte {
	if s.ID == 0 {
		return append([]byte{magicGUID}, s.GUID[:]...)
	}
	return binary.BigEndian.AppendUint32([]byte{magicID}, uint32(s.ID))
}

// frame is a key or value, separated from its schema identifier.
type frame struct {
	schema  SchemaID
	payload []byte
	// inHeader reports whether the schema identifier is in a record header. If so, indexes holds
	// the bytes of that header after the identifier, which are Protobuf's message indexes.
	// Otherwise the message indexes are at the start of the payload.
	inHeader bool
	indexes  []byte
}

func frameOf(r *kgo.Record, part Part) (frame, error) {
	data := part.Of(r)
	if data == nil {
		return frame{}, ErrNoSchemaID
	}
	for _, h := range slices.Backward(r.Headers) {
		if h.Key != part.Header() || h.Value == nil {
			continue
		}
		id, indexes, ok := CutSchemaID(h.Value)
		if !ok {
			return frame{}, fmt.Errorf("header %s is not a schema ID", h.Key)
		}
		return frame{schema: id, payload: data, inHeader: true, indexes: indexes}, nil
	}
	id, payload, ok := CutSchemaID(data)
	if !ok {
		return frame{}, ErrNoSchemaID
	}
	return frame{schema: id, payload: payload}, nil
}

// HasSchemaID reports whether a record's key or value appears to be written with a schema.
func HasSchemaID(r *kgo.Record, part Part) bool {
	_, err := frameOf(r, part)
	return err == nil
}
