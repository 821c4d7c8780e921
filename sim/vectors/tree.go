package vectors

import (
	"encoding/base64"
	"fmt"
	"hash/crc32"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// memberUUID matches the random part of a group member's ID.
var memberUUID = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

// recordedBytesMax is the size limit for recorded byte fields. Larger ones are recorded as a checksum.
const recordedBytesMax = 1 << 16

// symbols maps the topic IDs that a script has seen to topic names.
type symbols map[[16]byte]string

// tree converts a message to the form that is recorded and compared: maps, lists, strings, numbers
// and nil. Topic IDs are replaced by symbols such as "id of <name>". Empty and null lists are
// equal, because kmsg does not distinguish them. Documentation strings are masked, because each
// broker has its own.
func (s symbols) tree(message any) any {
	return s.of(reflect.ValueOf(message))
}

func (s symbols) of(v reflect.Value) any {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			return nil
		}
		return s.of(v.Elem())
	case reflect.Struct:
		fields := make(map[string]any)
		for i := range v.NumField() {
			field := v.Type().Field(i)
			switch {
			case field.Name == "Version" || field.Name == "UnknownTags" || !field.IsExported():
			case field.Name == "Documentation" && !v.Field(i).IsNil():
				fields[field.Name] = "(text)"
			default:
				fields[field.Name] = s.of(v.Field(i))
			}
		}
		return fields
	case reflect.Array: // the only arrays are IDs
		id := v.Interface().([16]byte)
		switch name, known := s[id]; {
		case id == [16]byte{}:
			return ""
		case known:
			return "id of " + name
		}
		return "unknown id"
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			if v.IsNil() {
				return nil
			}
			if v.Len() > recordedBytesMax {
				return fmt.Sprintf("%d bytes with CRC-32 %08x", v.Len(), crc32.ChecksumIEEE(v.Bytes()))
			}
			return base64.StdEncoding.EncodeToString(v.Bytes())
		}
		list := make([]any, v.Len())
		for i := range list {
			list[i] = s.of(v.Index(i))
		}
		return list
	case reflect.Bool:
		return v.Bool()
	case reflect.String:
		// The reference quotes the whole request, including object addresses.
		if strings.HasPrefix(v.String(), "Request Request(") {
			return "(text)"
		}
		return memberUUID.ReplaceAllString(v.String(), "(drawn)")
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return v.Uint()
	case reflect.Float64:
		return v.Float()
	}
	return v.Int()
}

// learnFrom collects the topic names and IDs in a response.
func (s symbols) learnFrom(message any) { s.learn(reflect.ValueOf(message)) }

func (s symbols) learn(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			s.learn(v.Elem())
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Struct {
			for i := range v.Len() {
				s.learn(v.Index(i))
			}
		}
	case reflect.Struct:
		s.learnPair(v)
		for i := range v.NumField() {
			s.learn(v.Field(i))
		}
	}
}

func (s symbols) learnPair(v reflect.Value) {
	id, name := v.FieldByName("TopicID"), v.FieldByName("Topic")
	if !id.IsValid() || !name.IsValid() {
		return
	}
	if name.Kind() == reflect.Pointer {
		name = name.Elem()
	}
	if name.IsValid() && name.String() != "" && !id.IsZero() {
		// A re-created topic keeps only its latest ID.
		maps.DeleteFunc(s, func(_ [16]byte, known string) bool { return known == name.String() })
		s[id.Interface().([16]byte)] = name.String()
	}
}

// identity returns a sort key for an element of a list in a response. Lists are sorted before they
// are compared, because Kafka returns most of them in hash table order. Elements without a key keep
// their order.
func identity(element any) string {
	fields, ok := element.(map[string]any)
	if !ok {
		return ""
	}
	var parts []string
	for _, name := range []string{"ApiKey", "ResourceType", "ResourceName", "Topic", "TopicID", "Partition", "Name", "NodeID", "Group", "GroupID", "Key", "Feature", "User", "Mechanism", "Type", "TransactionalID", "FirstOffset", "LastSequence", "MemberID"} {
		switch value := fields[name].(type) {
		case string:
			parts = append(parts, value)
		case float64:
			parts = append(parts, numberKey(value))
		}
	}
	if entity, ok := fields["Entity"].([]any); ok { // a quota entity
		var names []string
		for _, part := range entity {
			names = append(names, fmt.Sprint(part))
		}
		slices.Sort(names)
		parts = append(parts, names...)
	}
	return strings.Join(parts, "\x00")
}
