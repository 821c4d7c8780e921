package group

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"

	"odradek/broker/coord"
	"odradek/broker/group/assign"
	"odradek/broker/metadata"
)

// Consumer, share and streams groups use Kafka's coordinator-key and coordinator-value schemas,
// which kmsg does not provide. A key is a record type followed by strings. A value is a version,
// then fields in compact encoding, then tagged fields.

// key encodes a record key from its type and its strings.
func key(kind int16, names ...string) []byte {
	b := kbin.AppendInt16(nil, kind)
	for _, name := range names {
		b = kbin.AppendString(b, name)
	}
	return b
}

// keyNames decodes the n strings of a key.
func keyNames(k []byte, n int) ([]string, error) {
	r := kbin.Reader{Src: k[2:]}
	names := make([]string, n)
	for i := range names {
		names[i] = r.String()
	}
	if err := coord.CheckKey(&r); err != nil {
		return nil, fmt.Errorf("%w: key of type %d: %w", errMalformed, binary.BigEndian.Uint16(k), err)
	}
	return names, nil
}

// value returns the start of a version 0 record value.
func value() []byte { return kbin.AppendInt16(nil, 0) }

// tag is a tagged field.
type tag struct {
	number  uint32
	content []byte
}

func appendTags(b []byte, tags ...tag) []byte {
	b = kbin.AppendUvarint(b, uint32(len(tags)))
	for _, t := range tags {
		b = kbin.AppendUvarint(b, t.number)
		b = kbin.AppendUvarint(b, uint32(len(t.content)))
		b = append(b, t.content...)
	}
	return b
}

func appendStrings(b []byte, list []string) []byte {
	b = kbin.AppendCompactArrayLen(b, len(list))
	for _, s := range list {
		b = kbin.AppendCompactString(b, s)
	}
	return b
}

// fields decodes the fields of a record value.
type fields struct{ kbin.Reader }

// readFields checks the version of a value and returns a decoder for the rest. It rejects newer
// versions, because their fields are unknown.
func readFields(v []byte) (*fields, error) {
	f := &fields{kbin.Reader{Src: v}}
	if version := f.Int16(); version != 0 || !f.Ok() {
		return nil, fmt.Errorf("%w: unsupported value version %d", errMalformed, version)
	}
	return f, nil
}

// done returns an error if decoding has failed.
func (f *fields) done(what string) error {
	if err := f.Complete(); err != nil {
		return fmt.Errorf("%w: %s: %w", errMalformed, what, err)
	}
	return nil
}

// tags decodes tagged fields and passes each to visit, which may be nil and may ignore any tag.
func (f *fields) tags(visit func(number uint32, content *fields)) {
	for n := f.Uvarint(); n > 0 && f.Ok(); n-- {
		number := f.Uvarint()
		content := f.Span(int(f.Uvarint()))
		if f.Ok() && visit != nil {
			visit(number, &fields{kbin.Reader{Src: content}})
		}
	}
}

// taggedInt64 decodes tagged fields and returns the one with a number, or 0 if it is missing.
func (f *fields) taggedInt64(want uint32) (v int64) {
	f.tags(func(number uint32, content *fields) {
		if number == want {
			v = content.Int64()
		}
	})
	return v
}

func (f *fields) strings() []string {
	var list []string
	for n := f.CompactArrayLen(); n > 0 && f.Ok(); n-- {
		list = append(list, f.CompactString())
	}
	return list
}

func (f *fields) int32s() []int32 {
	var list []int32
	for n := f.CompactArrayLen(); n > 0 && f.Ok(); n-- {
		list = append(list, f.Int32())
	}
	return list
}

// appendPartitions encodes topics with their partitions. Each topic is followed by the tagged
// fields that extra returns.
func appendPartitions(b []byte, p assign.Partitions, extra func(topic metadata.UUID, list []int32) []tag) []byte {
	b = kbin.AppendCompactArrayLen(b, len(p))
	for _, topic := range assign.Topics(p) {
		b = kbin.AppendUuid(b, topic)
		b = appendInt32s(b, p[topic])
		var tags []tag
		if extra != nil {
			tags = extra(topic, p[topic])
		}
		b = appendTags(b, tags...)
	}
	return b
}

func appendInt32s(b []byte, list []int32) []byte {
	b = kbin.AppendCompactArrayLen(b, len(list))
	for _, i := range list {
		b = kbin.AppendInt32(b, i)
	}
	return b
}

// partitions decodes topics with their partitions.
func (f *fields) partitions(extra func(topic metadata.UUID, list []int32, number uint32, content *fields)) assign.Partitions {
	p := assign.Partitions{}
	for n := f.CompactArrayLen(); n > 0 && f.Ok(); n-- {
		topic, list := metadata.UUID(f.Uuid()), f.int32s()
		for _, index := range list {
			p.Add(topic, index)
		}
		f.tags(func(number uint32, content *fields) {
			if extra != nil {
				extra(topic, list, number, content)
			}
		})
	}
	return p
}

func tombstone(key []byte) coord.Record { return coord.Record{Key: key} }
