package serde

import "fmt"

// parsed is a schema that is ready for decoding. JSON needs no schema to be decoded, so for a JSON
// Schema only the language is set.
type parsed struct {
	language string
	avro     *avroType
	protobuf *protobufFile
	bytes    int // estimated memory
}

// These are the estimated bytes of memory that a parsed schema takes per byte of its text. They
// assume the worst case, a schema with very short names.
const (
	avroBytesPerByte     = 16
	protobufBytesPerByte = 48
)

func parse(s *source) (p *parsed, err error) {
	switch s.Type {
	case "", "AVRO":
		p = &parsed{language: "Avro", bytes: s.bytes * avroBytesPerByte}
		p.avro, err = parseAvro(s)
	case "PROTOBUF":
		p = &parsed{language: "Protobuf", bytes: s.bytes * protobufBytesPerByte}
		p.protobuf, err = parseProtobuf(s)
	case "JSON":
		p = &parsed{language: "JSON"}
	default:
		err = fmt.Errorf("unsupported schema type %q", s.Type)
	}
	if err != nil {
		return nil, err
	}
	return p, nil
}
