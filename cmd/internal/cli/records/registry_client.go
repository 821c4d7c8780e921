package records

import (
	"fmt"

	"github.com/spf13/cobra"

	"odradek/broker/protocol/recordsize"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/serde"
)

// registryOptions are the settings for a schema registry that produce and consume have in common.
type registryOptions struct {
	urls, style string
	// properties holds the schema registry settings that were given as reader or formatter
	// properties.
	properties map[string]string
	// confluentSyntax is set if the command line uses options of Confluent's console tools. It
	// makes standard JSON the default for --json-style.
	confluentSyntax bool
	// exact is set if the output may be imported, so that the default style must lose nothing.
	exact bool
}

func (o *registryOptions) addFlags(command *cobra.Command) {
	remote.RegistryFlag(command, &o.urls)
	command.Flags().StringVar(&o.style, "json-style", "", "represent Avro and Protobuf data as readable or standard JSON (default readable, or standard with the properties of Confluent's tools)")
}

// extract moves the registry's keys out of a reader's or formatter's properties.
func (o *registryOptions) extract(properties map[string]string) {
	o.properties = map[string]string{}
	for key, value := range properties {
		if remote.IsRegistryKey(key) {
			o.properties[key], o.confluentSyntax = value, true
			delete(properties, key)
		}
	}
}

// codec returns a codec that uses the configured schema registry. Flags override reader and
// formatter properties, which in turn override the client configuration.
func (o *registryOptions) codec(command *cobra.Command, r *remote.Cluster) (*serde.Codec, error) {
	style := serde.Readable
	switch {
	case o.style == "standard", o.style == "" && o.confluentSyntax:
		style = serde.Standard
	case o.style == "" && o.exact:
		style = serde.Editable
	case o.style != "readable" && o.style != "":
		return nil, fmt.Errorf("--json-style must be readable or standard, got %q", o.style)
	}
	client, err := r.Registry(command, o.urls, o.properties)
	if err != nil {
		return nil, err
	}
	return serde.NewCodec(client.Send, serde.NewPool(serde.Limits{RecordBytes: recordsize.Max, CacheBytes: 256 << 20}), style), nil
}
