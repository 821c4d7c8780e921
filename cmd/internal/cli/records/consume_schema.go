package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/recordtext"
	"odradek/internal/admin/serde"
)

// decodingOptions selects whether `odradek consume` decodes keys and values with the schema
// registry. It accepts the flags of `rpk topic consume`, and the properties of Confluent's console
// consumers such as kafka-avro-console-consumer.
type decodingOptions struct {
	registryOptions
	use       []string
	formatter string

	requested bool // decoding is enabled for a part, whether or not it is printed
	parts     []serde.Part
	warn      func(message string)
	// idSeparator is printed between a decoded key or value and its schema ID. It is empty if
	// schema IDs are not printed.
	idSeparator string
}

func (o *decodingOptions) addFlags(command *cobra.Command) {
	o.registryOptions.addFlags(command)
	flags := command.Flags()
	flags.StringSliceVar(&o.use, "use-schema-registry", nil, "print keys and values that have a schema as JSON; =key or =value decodes only that part")
	flags.Lookup("use-schema-registry").NoOptDefVal = "key,value"
	flags.StringVar(&o.formatter, "formatter", "", "decode like this class: AvroMessageFormatter, ProtobufMessageFormatter or JsonSchemaMessageFormatter")
}

var schemaDeserializers = []string{"KafkaAvroDeserializer", "KafkaProtobufDeserializer", "KafkaJsonSchemaDeserializer"}

// prepare removes the schema-related keys from the formatter's properties, validates them, and
// decides whether to decode keys and values. printsAll is true if the output always includes both
// key and value, regardless of print.key and print.value.
func (o *decodingOptions) prepare(properties map[string]string, printsAll bool) error {
	o.extract(properties)
	switch simpleName(o.formatter) {
	case "", "DefaultMessageFormatter":
	case "AvroMessageFormatter", "ProtobufMessageFormatter", "JsonSchemaMessageFormatter":
		o.confluentSyntax = true
	default:
		return fmt.Errorf("--formatter must be DefaultMessageFormatter, AvroMessageFormatter, ProtobufMessageFormatter or JsonSchemaMessageFormatter, got %q", o.formatter)
	}
	if separator, set := properties["schema.id.separator"]; strings.EqualFold(cutProperty(properties, "print.schema.ids"), "true") {
		if o.idSeparator = cmp.Or(separator, "\t"); printsAll || set && separator == "" {
			return errors.New("print.schema.ids needs --output text, and a schema.id.separator that is not empty")
		}
	}
	delete(properties, "schema.id.separator")
	for _, name := range o.use {
		if name != "key" && name != "value" {
			return fmt.Errorf("--use-schema-registry must be key, value or key,value, got %q", name)
		}
	}
	both := len(o.use) == 0 && (o.confluentSyntax || o.urls != "" || o.style != "" || o.idSeparator != "")
	for _, part := range []serde.Part{serde.Key, serde.Value} {
		key := string(part) + ".deserializer"
		decodes := properties[key] == "" && (both || slices.Contains(o.use, string(part)))
		if slices.Contains(schemaDeserializers, simpleName(properties[key])) {
			decodes = true
			delete(properties, key)
		}
		o.requested = o.requested || decodes
		if decodes && (printsAll || isPrinted(properties, part)) {
			o.parts = append(o.parts, part)
		}
	}
	return nil
}

// isPrinted reports whether a formatter with these properties prints the key or the value.
func isPrinted(properties map[string]string, part serde.Part) bool {
	printed, set := properties["print."+string(part)]
	return strings.EqualFold(strings.TrimSpace(printed), "true") || !set && part == serde.Value
}

// isPlainKey reports whether a key that failed to decode may start like a schema ID only by chance.
// Most 64-bit integers do, and some of them start with the ID of an existing schema.
func isPlainKey(r *kgo.Record, err error) bool {
	if slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == serde.Key.Header() }) {
		return false
	}
	return serde.IsNotFound(err) || len(r.Key) == 8 && !errors.Is(err, remote.ErrRegistryAccess)
}

// decode returns a copy of a record with its key, its value or both converted to JSON, as selected.
// A key or value without a schema ID is left unchanged, because a topic with Avro values often has
// plain keys.
func (o *decodingOptions) decode(ctx context.Context, codec *serde.Codec, r *kgo.Record) (*kgo.Record, recordtext.Decoding, error) {
	var messages recordtext.Decoding
	converted := *r
	for _, part := range o.parts {
		decoded, err := codec.Decode(ctx, r, part)
		if errors.Is(err, serde.ErrNoSchemaID) {
			continue
		}
		if err != nil && part == serde.Key && isPlainKey(r, err) {
			o.warn("topic " + r.Topic + " has binary keys that match no schema; they are printed unchanged")
			continue
		}
		if err != nil {
			return nil, messages, fmt.Errorf("%s-%d, offset %d: %s: %w", r.Topic, r.Partition, r.Offset, part, err)
		}
		if o.idSeparator != "" {
			decoded.JSON = append(slices.Clip(decoded.JSON), o.idSeparator+decoded.Schema.String()...)
		}
		part.Set(&converted, decoded.JSON)
		if part == serde.Key {
			messages.KeyMessage, messages.KeySchema = decoded.Message, decoded.Schema.String()
		} else {
			messages.ValueMessage, messages.ValueSchema = decoded.Message, decoded.Schema.String()
		}
	}
	return &converted, messages, nil
}
