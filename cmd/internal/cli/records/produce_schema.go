package records

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"odradek/broker/base/textfile"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/serde"
)

// encodingOptions selects the schemas with which `odradek produce` serializes keys and values. It
// accepts the flags of `rpk topic produce`, and the properties of Confluent's console producers
// such as kafka-avro-console-producer.
type encodingOptions struct {
	registryOptions
	key, value partFlags
	lineReader string
	inHeader   bool

	selections map[serde.Part]serde.Selection
}

// partFlags are the flags for the schema of the key or of the value.
type partFlags struct{ id, subject, message string }

func (o *encodingOptions) addFlags(command *cobra.Command) {
	o.registryOptions.addFlags(command)
	flags := command.Flags()
	flags.StringVar(&o.value.id, "schema-id", "", "serialize values, which are JSON, with the schema of this ID; topic: with the latest schema of subject TOPIC-value")
	flags.StringVar(&o.key.id, "schema-key-id", "", "serialize keys, which are JSON, with the schema of this ID; topic: with the latest schema of subject TOPIC-key")
	flags.StringVar(&o.value.subject, "schema-subject", "", "use this subject for values instead of TOPIC-value")
	flags.StringVar(&o.key.subject, "schema-key-subject", "", "use this subject for keys instead of TOPIC-key")
	flags.StringVar(&o.value.message, "schema-type", "", "serialize values as this Protobuf message (default the schema's first)")
	flags.StringVar(&o.key.message, "schema-key-type", "", "serialize keys as this Protobuf message (default the schema's first)")
	flags.BoolVar(&o.inHeader, "schema-id-header", false, "write the schema's GUID to a header instead of its ID before the data")
	flags.StringVar(&o.lineReader, "line-reader", "", "register value.schema and key.schema in the language of this class: AvroMessageReader, ProtobufMessageReader or JsonSchemaMessageReader")
}

// simpleName returns the name of a Java class without its package.
func simpleName(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }

// cutProperty removes a property and returns its value.
func cutProperty(properties map[string]string, key string) string {
	value := strings.TrimSpace(properties[key])
	delete(properties, key)
	return value
}

// prepare removes the schema-related keys from the reader's properties, validates them, and selects
// the schemas for keys and values.
func (o *encodingOptions) prepare(topic string, properties map[string]string) error {
	o.extract(properties)
	language, known := map[string]string{
		"": "", "LineMessageReader": "", "AvroMessageReader": "AVRO", "ProtobufMessageReader": "PROTOBUF", "JsonSchemaMessageReader": "JSON",
	}[simpleName(o.lineReader)]
	if !known {
		return fmt.Errorf("--line-reader must be LineMessageReader, AvroMessageReader, ProtobufMessageReader or JsonSchemaMessageReader, got %q", o.lineReader)
	}
	if class := cutProperty(properties, "key.serializer"); class != "" && simpleName(class) != "StringSerializer" {
		return fmt.Errorf("key.serializer must be StringSerializer, got %q", class)
	}
	if strings.EqualFold(cutProperty(properties, "use.latest.version"), "true") {
		o.value.id = cmp.Or(o.value.id, "topic")
	}
	mayRegister := !strings.EqualFold(cutProperty(properties, "auto.register.schemas"), "false")
	o.selections = map[serde.Part]serde.Selection{}
	for part, flags := range map[serde.Part]partFlags{serde.Key: o.key, serde.Value: o.value} {
		before := len(properties)
		s, selected, err := flags.selection(part, topic, language, properties)
		if err != nil {
			return err
		}
		if s.Register != nil && !mayRegister {
			return fmt.Errorf("%s.schema would be registered, but auto.register.schemas is false: use %[1]s.schema.id", part)
		}
		if o.confluentSyntax = o.confluentSyntax || language != "" || len(properties) < before; selected {
			s.InHeader = o.inHeader
			o.selections[part] = s
		}
	}
	if len(o.selections) == 0 && (o.confluentSyntax || o.urls != "" || o.style != "" || o.inHeader) {
		return errors.New("no schema is selected: add --schema-id topic, --schema-id ID or --property value.schema=SCHEMA")
	}
	return nil
}

// selection determines the schema for keys or for values, depending on part, from the flags and the
// properties. selected is false if they specify no schema.
func (f partFlags) selection(part serde.Part, topic, language string, properties map[string]string) (s serde.Selection, selected bool, err error) {
	property := func(name string) string { return cutProperty(properties, string(part)+"."+name) }
	s = serde.Selection{Subject: cmp.Or(f.subject, part.Subject(topic)), Message: cmp.Or(f.message, property("schema.full.name"))}
	id, text, file, references := cmp.Or(f.id, property("schema.id")), property("schema"), property("schema.file"), property("refs")
	if strategy := property("subject.name.strategy"); strategy != "" && simpleName(strategy) != "TopicNameStrategy" {
		return s, false, fmt.Errorf("%s.subject.name.strategy must be TopicNameStrategy; name any other subject with --schema-subject or --schema-key-subject", part)
	}
	switch {
	case id != "" && text+file != "", text != "" && file != "":
		return s, false, fmt.Errorf("the %s has more than one schema: give an ID, %[1]s.schema or %[1]s.schema.file", part)
	case text+file != "":
		if s.Register, err = definition(language, text, file, references); err != nil {
			return s, false, fmt.Errorf("the %s's schema: %w", part, err)
		}
	case references != "":
		return s, false, fmt.Errorf("%s.refs needs %[1]s.schema or %[1]s.schema.file", part)
	case id != "" && id != "topic":
		n, err := strconv.ParseInt(id, 10, 32)
		if err != nil || n <= 0 {
			return s, false, fmt.Errorf("the %s's schema ID must be a positive number or the word topic, got %q", part, id)
		}
		s.ID = int(n)
	}
	return s, id+text+file+f.subject+s.Message != "", nil
}

// definition returns the schema to register, from text or from a file. If language is empty, it is
// guessed from the schema's text.
func definition(language, text, file, references string) (*serde.Definition, error) {
	if file != "" {
		content, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		if content, err = textfile.Decode(content); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		text = string(content)
	}
	d := &serde.Definition{Type: cmp.Or(language, serde.GuessLanguage(text)), Schema: text}
	if references != "" && json.Unmarshal([]byte(references), &d.References) != nil {
		return nil, errors.New(`the references must look like [{"name":"a.proto","subject":"a","version":1}]`)
	}
	return d, nil
}

// encoders fetches the selected schemas and returns their encoders, for keys and for values. It
// returns nil if no schema is selected.
func (o *encodingOptions) encoders(command *cobra.Command, r *remote.Cluster) (map[serde.Part]*serde.Encoder, error) {
	if len(o.selections) == 0 {
		return nil, nil
	}
	codec, err := o.codec(command, r)
	if err != nil {
		return nil, err
	}
	encoders := map[serde.Part]*serde.Encoder{}
	for part, selection := range o.selections {
		if encoders[part], err = codec.Encoder(command.Context(), part, selection); err != nil {
			return nil, err
		}
	}
	return encoders, nil
}
