package services

import (
	"encoding/base64"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"odradek/chaos"
	"odradek/chaos/apps/external"
)

// schemaTypes maps the extension of a schema's file to its type in the registry.
var schemaTypes = map[string]string{".avsc": "AVRO", ".proto": "PROTOBUF", ".json": "JSON"}

// A schemaInput is an input that has a schema.
type schemaInput struct {
	index    int    // in App.Inputs
	position string // as FILE:LINE
	schema   external.Schema
}

// addSchema reads the schema of the last input.
func (r *reader) addSchema(n *yaml.Node) {
	name, index := r.path(r.Text(n, "schema")), len(r.file.App.Inputs)-1
	schema := external.Schema{Topic: r.file.App.Inputs[index].Topic, Type: schemaTypes[strings.ToLower(filepath.Ext(name))]}
	if schema.Type == "" {
		r.Fail(n, "schema must name a file that ends in .avsc, .proto or .json")
		return
	}
	text, err := r.open.readText(name, fileBytesMax)
	if err != nil {
		r.Fail(n, "%w", err)
	}
	schema.Text = string(text)
	r.file.unencoded = append(r.file.unencoded, schemaInput{index, r.Position(n), schema})
}

// EncodeInputs encodes the values of the inputs that have a schema, and lists those schemas in
// f.External. Call it before Plan: plans store the encoded records. serde may be nil if no input has
// a schema.
func (f *File) EncodeInputs(serde external.Serde) error {
	if len(f.unencoded) == 0 {
		return nil
	}
	for _, in := range f.unencoded {
		if err := f.encodeInput(serde, in); err != nil {
			return fmt.Errorf("%s: input %s: %w", in.position, in.schema.Topic, err)
		}
	}
	f.unencoded = nil
	return f.App.Validate() // the sizes have changed
}

func (f *File) encodeInput(serde external.Serde, in schemaInput) error {
	switch {
	case serde == nil:
		return errors.New("this program has no schema registry; run the same command with odradek")
	case f.External.HasAddress(&f.App, external.Registry):
		return fmt.Errorf("a schema needs the cluster's registry, but the file defines its own %s", external.Registry)
	}
	id, encode, err := serde.Encoder(append(slices.Clone(f.External.Schemas), in.schema))
	if err != nil {
		return err
	}
	in.schema.ID = id
	plain := f.App.Inputs[in.index]
	records := make([]chaos.InputRecord, plain.Len())
	for i := range records {
		key, text := plain.Record(i)
		value, err := encode(text)
		if err != nil {
			return fmt.Errorf("the value of record %d does not fit the schema: %w", i+1, err)
		}
		records[i].ValueBase64 = base64.StdEncoding.EncodeToString(value)
		if !utf8.Valid(key) {
			records[i].KeyBase64 = base64.StdEncoding.EncodeToString(key)
		} else if key != nil {
			records[i].Key = new(string(key))
		}
		if plain.Count == 0 {
			records[i].Headers = plain.Records[i].Headers
		}
	}
	f.App.Inputs[in.index] = chaos.Input{Topic: plain.Topic, Headers: plain.Headers, Records: records}
	f.External.Schemas = append(f.External.Schemas, in.schema)
	return nil
}
