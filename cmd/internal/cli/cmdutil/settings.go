package cmdutil

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"odradek/broker/config"
)

// ParseSettings parses the KEY=VALUE arguments of a repeatable flag. The error message omits a
// malformed argument, because it may contain a password.
func ParseSettings(flag string, pairs []string) (settings []config.Property, err error) {
	for i, pair := range pairs {
		key, value, ok := strings.Cut(pair, "=")
		// Also reject a secret written as "KEY VALUE" or "KEY:VALUE". If its value contains an
		// equals sign, part of the secret would be mistaken for the key.
		if before, _, found := strings.Cut(strings.ReplaceAll(strings.TrimSpace(key), ":", " "), " "); !ok || found && config.IsSecret(before) {
			return nil, fmt.Errorf("%s number %d must be KEY=VALUE", flag, i+1)
		}
		settings = append(settings, config.Property{Key: key, Value: value, Origin: flag})
	}
	return settings, nil
}

// secretFlags lists the flags after which a stray argument may be a secret. Either the flag's value
// can contain a secret, or a user might type a password after it.
var secretFlags = []string{"set", "add-scram", "add-config", "command-property", "store-property", "to-store-property", "user"}

// NoStraySecret rejects positional arguments if one of secretFlags is set. Such an argument may be
// part of a secret that the shell has split at a space, so the error does not include it.
func NoStraySecret(command *cobra.Command, arguments []string) error {
	for _, name := range secretFlags {
		if len(arguments) > 0 && command.Flags().Changed(name) {
			return errors.New("unexpected argument, not shown because it may be a secret: quote the value of --" + name + " if it contains spaces")
		}
	}
	return nil
}
