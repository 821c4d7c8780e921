package serde

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// protobufDepthMax is the maximum nesting depth of messages. It is the default of the C++ and Java
// runtimes.
const protobufDepthMax = 100

// protobufCost estimates the memory needed to convert a message to JSON, by scanning its wire
// format. The protobuf library has no memory limit of its own. Two bytes of input can decode to a
// message of several hundred bytes, and each occurrence of a field or enum value repeats its name,
// which can have any length.
type protobufCost struct {
	types        *typeResolver
	limit, spent int64
	hasAny       bool
}

// jsonCopies is how many copies of the JSON are in memory at the same time.
const jsonCopies = 3

const anyName = "google.protobuf.Any"

// unmarshal decodes a message, unless converting it to JSON would exceed the limit.
func (c *protobufCost) unmarshal(descriptor protoreflect.MessageDescriptor, data []byte, depth int) (*dynamicpb.Message, error) {
	if err := c.addMessage(descriptor, data, depth); err != nil {
		return nil, err
	}
	message := dynamicpb.NewMessage(descriptor)
	err := proto.UnmarshalOptions{Resolver: c.types, AllowPartial: true, DiscardUnknown: true}.Unmarshal(data, message)
	if err == nil && c.hasAny {
		err = c.addAnys(message, depth)
	}
	return message, err
}

func (c *protobufCost) add(cost int) error {
	if c.spent += int64(cost); c.spent > c.limit {
		return overBudget(int(c.limit))
	}
	return nil
}

func (c *protobufCost) addMessage(message protoreflect.MessageDescriptor, data []byte, depth int) error {
	if depth > protobufDepthMax {
		return tooDeep(protobufDepthMax)
	}
	if err := c.add(containerBytes + defaultsCost(message)); err != nil {
		return err
	}
	c.hasAny = c.hasAny || message.FullName() == anyName
	return eachField(data, func(number protowire.Number, wireType protowire.Type, value []byte) error {
		field := message.Fields().ByNumber(number)
		if field == nil {
			extension, err := c.types.FindExtensionByNumber(message.FullName(), number)
			if err != nil {
				return nil // Unknown fields are discarded.
			}
			field = extension.TypeDescriptor()
		}
		return c.addField(field, wireType, value, depth)
	})
}

// defaultsCost is the cost of the fields that the JSON has even if the wire format omits them.
func defaultsCost(message protoreflect.MessageDescriptor) (cost int) {
	fields := message.Fields()
	for i := range fields.Len() {
		switch field := fields.Get(i); {
		case message.IsMapEntry() && field.Message() != nil && !field.Message().IsMapEntry():
			cost += defaultsCost(field.Message()) // An entry without a value has an empty message.
		case field.HasPresence():
			cost++ // The field is only visited.
		default:
			cost += jsonCopies * (max(len(field.TextName()), len(field.JSONName())) + len(`"":false,`))
			if enum := field.Enum(); enum != nil && enum.Values().Len() > 0 {
				cost += jsonCopies * len(enum.Values().Get(0).Name())
			}
		}
	}
	return cost
}

// addAnys charges for the contents of each google.protobuf.Any in a decoded message, because
// protojson will decode those too. It needs the decoded message: in the wire format, the type URL
// and the contents of one Any may come from different occurrences of its field.
func (c *protobufCost) addAnys(message protoreflect.Message, depth int) (err error) {
	if fields := message.Descriptor().Fields(); message.Descriptor().FullName() == anyName {
		typeURL, contents := fields.ByNumber(1), fields.ByNumber(2)
		if typeURL == nil || contents == nil || typeURL.Kind() != protoreflect.StringKind || contents.Kind() != protoreflect.BytesKind || typeURL.IsList() || contents.IsList() {
			return errors.New("the schema redefines " + anyName)
		}
		if !message.Has(typeURL) {
			return nil
		}
		inner, err := c.types.FindMessageByURL(message.Get(typeURL).String())
		if err != nil {
			return nil // The contents are shown as bytes, which addField has charged.
		}
		_, err = c.unmarshal(inner.Descriptor(), message.Get(contents).Bytes(), depth+1)
		return err
	}
	message.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		switch {
		case field.IsMap() && field.MapValue().Message() != nil:
			value.Map().Range(func(_ protoreflect.MapKey, each protoreflect.Value) bool {
				err = c.addAnys(each.Message(), depth+1)
				return err == nil
			})
		case field.IsMap() || field.Message() == nil:
		case field.IsList():
			for i := 0; i < value.List().Len() && err == nil; i++ {
				err = c.addAnys(value.List().Get(i).Message(), depth+1)
			}
		default:
			err = c.addAnys(value.Message(), depth+1)
		}
		return err == nil
	})
	return err
}

func (c *protobufCost) addField(field protoreflect.FieldDescriptor, wireType protowire.Type, value []byte, depth int) error {
	// Reject a field of an undefined type, because the library would silently drop its data.
	if m := field.Message(); m != nil && m.IsPlaceholder() || !field.Kind().IsValid() {
		return fmt.Errorf("the type of field %s is not defined in the schema or its imports", field.FullName())
	}
	cost := scalarBytes + jsonCopies*max(len(field.TextName()), len(field.JSONName()))
	if oneof := field.ContainingOneof(); oneof != nil {
		cost += oneof.Fields().Len() / 8 // Setting a member clears each of the others.
	}
	if err := c.add(cost); err != nil {
		return err
	}
	switch field.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		if wireType == protowire.BytesType || wireType == protowire.StartGroupType {
			return c.addMessage(field.Message(), value, depth+1)
		}
		return nil
	case protoreflect.StringKind:
		escapes := 0
		for _, b := range value {
			if b < ' ' || b == '"' || b == '\\' {
				escapes += len(`u0000`)
			}
		}
		return c.add(len(value) + jsonCopies*(len(value)+escapes))
	case protoreflect.BytesKind:
		return c.add(len(value) + jsonCopies*len(value)*4/3)
	case protoreflect.FloatKind, protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return c.add(len(value) / 4 * scalarBytes)
	case protoreflect.DoubleKind, protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return c.add(len(value) / 8 * scalarBytes)
	}
	for len(value) > 0 { // one varint, or several if the field is packed
		n, size := protowire.ConsumeVarint(value)
		if size < 0 {
			return nil // The library reports it, or discards a field of the wrong wire type.
		}
		value, cost = value[size:], scalarBytes
		if field.Enum() != nil {
			if symbol := field.Enum().Values().ByNumber(protoreflect.EnumNumber(n)); symbol != nil {
				cost += jsonCopies * len(symbol.Name())
			}
		}
		if err := c.add(cost); err != nil {
			return err
		}
	}
	return nil
}

// eachField visits the fields of a message. A value is passed without its length or end-group tag.
func eachField(data []byte, visit func(protowire.Number, protowire.Type, []byte) error) error {
	for len(data) > 0 {
		number, wireType, size := protowire.ConsumeField(data)
		if size < 0 {
			return protowire.ParseError(size)
		}
		_, _, tagSize := protowire.ConsumeTag(data)
		value := data[tagSize:size]
		switch wireType {
		case protowire.BytesType:
			value, _ = protowire.ConsumeBytes(value)
		case protowire.StartGroupType:
			value, _ = protowire.ConsumeGroup(number, value)
		}
		if err := visit(number, wireType, value); err != nil {
			return err
		}
		data = data[size:]
	}
	return nil
}
