package serde

import (
	"encoding/json"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Some values have no JSON form, such as an Any of an unknown type or a Timestamp after the year 9999.
// protojson then fails for the whole message. withRawValues shows them as {"base64": …} instead.

// withRawValues converts a message to a value for encoding/json.
func withRawValues(options protojson.MarshalOptions, message protoreflect.Message) any {
	descriptor := message.Descriptor()
	if descriptor.ParentFile().Package() == "google.protobuf" {
		if text, err := options.Marshal(message.Interface()); err == nil {
			return json.RawMessage(text)
		}
		return raw(message)
	}
	// protojson converts the fields that contain no messages.
	scalars, members := message.New(), map[string]any{}
	message.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		name := field.JSONName()
		if options.UseProtoNames {
			name = field.TextName()
		}
		switch {
		case field.Message() == nil, field.IsMap() && field.MapValue().Message() == nil:
			scalars.Set(field, value)
		case field.IsMap():
			entries := map[string]any{}
			value.Map().Range(func(key protoreflect.MapKey, each protoreflect.Value) bool {
				entries[key.String()] = withRawValues(options, each.Message())
				return true
			})
			members[name] = entries
		case field.IsList():
			items := make([]any, value.List().Len())
			for i := range items {
				items[i] = withRawValues(options, value.List().Get(i).Message())
			}
			members[name] = items
		default:
			members[name] = withRawValues(options, value.Message())
		}
		return true
	})
	var others map[string]json.RawMessage
	if text, err := options.Marshal(scalars.Interface()); err != nil || json.Unmarshal(text, &others) != nil {
		return raw(message) // A string of proto2 is not UTF-8.
	}
	for name, text := range others {
		if members[name] == nil {
			members[name] = text
		}
	}
	return members
}

// raw returns the wire format of a message, or that of an Any's contents with their type.
func raw(message protoreflect.Message) map[string]any {
	if fields := message.Descriptor().Fields(); message.Descriptor().FullName() == anyName {
		return map[string]any{"@type": message.Get(fields.ByNumber(1)).String(), "base64": message.Get(fields.ByNumber(2)).Bytes()}
	}
	data, _ := proto.MarshalOptions{AllowPartial: true, Deterministic: true}.Marshal(message.Interface()) // It was just unmarshalled.
	return map[string]any{"base64": data}
}
