// Package storeflags provides the flags with which commands reach an object store. They accept the
// broker's own keys, so a broker's properties file can be used as it is.
package storeflags

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"odradek/broker/config"
	"odradek/broker/tier/store"
	"odradek/broker/tier/store/open"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/internal/node/providers"
)

// Flags holds the settings of one store.
type Flags struct {
	name     string
	file     string
	settings []string
}

// Add adds --NAME-config and --NAME-property to a command. name is "store" unless the command has
// two stores. what completes the help text, as in "the object store".
func Add(command *cobra.Command, name, what string) *Flags {
	f := &Flags{name: name}
	command.Flags().StringVar(&f.file, name+"-config", "", "read the remote.log.storage.* keys for "+what+" from this properties file, such as a broker's; default: the AWS_* variables")
	command.Flags().StringArrayVar(&f.settings, name+"-property", nil, "set a remote.log.storage.* key for "+what+", KEY=VALUE; overrides --"+name+"-config; may be repeated")
	return f
}

// IsSet reports whether one of the flags was given.
func (f *Flags) IsSet() bool { return f.file != "" || len(f.settings) > 0 }

// Open returns the store at url, or at the settings' remote.log.storage.url if url is empty. Its
// requests time out, but are not retried. Open does not access the store.
func (f *Flags) Open(url string) (store.Store, error) {
	var properties []config.Property
	if f.file != "" {
		var err error
		if properties, err = cmdutil.ReadProperties(f.file); err != nil {
			return nil, fmt.Errorf("--%s-config: %w", f.name, err)
		}
	}
	settings, err := cmdutil.ParseSettings("--"+f.name+"-property", f.settings)
	if err != nil {
		return nil, err
	}
	properties, _ = providers.Resolve(append(properties, settings...))
	node, err := config.LoadStore(properties)
	if err != nil {
		return nil, err
	}
	if url = cmp.Or(url, node.Tiering.URL); url == "" {
		return nil, fmt.Errorf("no object store: give its URL, or set %s in the file of --%s-config", config.StoreURLKey, f.name)
	}
	if location, _ := config.ParseStoreURL(url); location.Dir != "" && node.Tiering.URL != "" {
		// The S3 settings belong to the store that they name, as in a restore from a directory into
		// the bucket of a broker's file.
		node.S3 = config.S3{}
	}
	opened, err := open.Store(url, open.Settings{S3: node.S3})
	if err != nil {
		return nil, err
	}
	return store.WithTimeout(opened, node.Tiering.Timeout), nil
}
