package serde

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"odradek/internal/registry/schema/protobuf"
)

// protobufFile is a Protobuf schema.
type protobufFile struct {
	file protoreflect.FileDescriptor
	// types resolves extensions and the contents of google.protobuf.Any in the file and its imports.
	types *dynamicpb.Types
}

func parseProtobuf(s *source) (*protobufFile, error) {
	file, err := protobuf.Descriptor(s.Schema, s.references)
	if err != nil {
		return nil, err
	}
	files := new(protoregistry.Files)
	registerWithImports(files, file)
	protoregistry.GlobalFiles.RangeFilesByPackage("google.protobuf", func(wellKnown protoreflect.FileDescriptor) bool {
		registerWithImports(files, wellKnown)
		return true
	})
	return &protobufFile{file, dynamicpb.NewTypes(files)}, nil
}

// registerWithImports adds a file and its imports, except those that conflict with an earlier one.
func registerWithImports(files *protoregistry.Files, file protoreflect.FileDescriptor) {
	if _, err := files.FindFileByPath(file.Path()); err == nil || files.RegisterFile(file) != nil {
		return
	}
	for i := range file.Imports().Len() {
		registerWithImports(files, file.Imports().Get(i).FileDescriptor)
	}
}

// declared returns the messages without the entry types that the compiler generates for map fields.
func declared(messages protoreflect.MessageDescriptors) []protoreflect.MessageDescriptor {
	var all []protoreflect.MessageDescriptor
	for i := range messages.Len() {
		if m := messages.Get(i); !m.IsMapEntry() {
			all = append(all, m)
		}
	}
	return all
}

var errNoMessage = errors.New("the message indexes match no message in the schema")

// cutIndexes parses the message indexes of Confluent's wire format at the start of data, and
// returns the message type that they select and the remaining bytes. The indexes are zigzag
// varints: a count, followed by one index per level of nesting. A count of 0 selects the file's
// first message.
func (p *protobufFile) cutIndexes(data []byte) (message protoreflect.MessageDescriptor, rest []byte, err error) {
	d := avroDecoder{data: data} // Avro's long is the same zigzag varint.
	length, messages := d.long(), p.file.Messages()
	for level := int64(0); level == 0 || level < length; level++ {
		index := int64(0)
		if length != 0 {
			index = d.long()
		}
		if d.err != nil || length < 0 || index < 0 || index >= int64(messages.Len()) {
			return nil, nil, errNoMessage
		}
		if message = messages.Get(int(index)); message.IsMapEntry() {
			// Serializers that work from the schema's text don't count the entry types of map fields.
			others := declared(messages)
			if index >= int64(len(others)) {
				return nil, nil, errNoMessage
			}
			message = others[index]
		}
		messages = message.Messages()
	}
	return message, d.data, nil
}

// appendIndexes appends the message indexes that identify a message within its file. It is the
// inverse of cutIndexes.
func appendIndexes(to []byte, message protoreflect.MessageDescriptor) []byte {
	var path []int64
	for d := protoreflect.Descriptor(message); d.Parent() != nil; d = d.Parent() {
		path = append(path, int64(d.Index()))
	}
	if len(path) == 1 && path[0] == 0 {
		return append(to, 0)
	}
	to = binary.AppendVarint(to, int64(len(path)))
	for _, index := range slices.Backward(path) {
		to = binary.AppendVarint(to, index)
	}
	return to
}

// messageNamed finds a message by its name, with or without the package. "" is the first message.
func (p *protobufFile) messageNamed(name string) (protoreflect.MessageDescriptor, error) {
	all := declared(p.file.Messages())
	if len(all) == 0 {
		return nil, errors.New("the schema has no messages")
	}
	name = strings.TrimPrefix(name, ".")
	var names []string
	for i := 0; i < len(all); i++ {
		full := string(all[i].FullName())
		if name == "" || full == name || full == string(p.file.Package())+"."+name {
			return all[i], nil
		}
		all, names = append(all, declared(all[i].Messages())...), append(names, full)
	}
	return nil, fmt.Errorf("message %s not found; the schema has %.500s", name, strings.Join(names, ", "))
}

func (p *protobufFile) decode(f frame, types *typeResolver, style Style, limit int) (text []byte, name string, err error) {
	var descriptor protoreflect.MessageDescriptor
	if f.inHeader {
		descriptor, _, err = p.cutIndexes(f.indexes)
	} else {
		descriptor, f.payload, err = p.cutIndexes(f.payload)
	}
	if err != nil {
		return nil, "", err
	}
	cost := protobufCost{types: types, limit: int64(limit)}
	message, err := cost.unmarshal(descriptor, f.payload, 0)
	if err != nil {
		return nil, "", err
	}
	options := protojson.MarshalOptions{Resolver: types, AllowPartial: true, EmitDefaultValues: true, UseProtoNames: style != Standard}
	if text, err = options.Marshal(message); err != nil {
		text, err = json.Marshal(withRawValues(options, message))
		return text, string(descriptor.FullName()), err
	}
	var compact bytes.Buffer // protojson adds spaces at random
	err = json.Compact(&compact, text)
	return compact.Bytes(), string(descriptor.FullName()), err
}

func encodeProtobuf(to []byte, descriptor protoreflect.MessageDescriptor, types *typeResolver, text []byte) ([]byte, error) {
	message := dynamicpb.NewMessage(descriptor)
	if err := (protojson.UnmarshalOptions{Resolver: types, RecursionLimit: protobufDepthMax}).Unmarshal(text, message); err != nil {
		return nil, err
	}
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(to, message)
}
