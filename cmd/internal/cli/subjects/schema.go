// Package subjects implements `odradek schema`, a client of schema registries with Confluent's API.
package subjects

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/serde"
)

// Command returns `odradek schema`.
func Command() *cobra.Command {
	command := &cobra.Command{Use: "schema", Short: "List, get and register schemas, and check their compatibility"}
	command.AddCommand(listCommand(), getCommand(), registerCommand(), checkCommand())
	return command
}

// call holds what every subcommand needs.
type call struct {
	registry *serde.Subjects
	subject  string
	out      io.Writer
	output   cmdutil.Format
}

// print writes value as JSON, or else text.
func (c call) print(value any, text string) error {
	if c.output == "json" {
		return json.NewEncoder(c.out).Encode(value)
	}
	_, err := io.WriteString(c.out, text)
	return err
}

// action adds the common flags and a RunE function to a subcommand.
func action(command *cobra.Command, run func(context.Context, call) error) *cobra.Command {
	var c call
	var urls string
	seeds, flags := remote.BootstrapFlags(command), command.Flags()
	flags.Lookup("bootstrap-server").Usage = "brokers, HOST:PORT,…; they are not contacted, but a registry on one of their hosts gets the same TLS settings"
	flags.Lookup("wait").Usage = "how long to retry while the registry is not ready"
	remote.PropertyFlag(command)
	remote.RegistryFlag(command, &urls)
	flags.StringVar(&c.subject, "subject", "", "the subject, such as orders-value for the values of the topic orders")
	cmdutil.OutputFlag(flags, &c.output)
	command.Args = func(command *cobra.Command, arguments []string) error {
		if len(arguments) > 0 || flags.Changed("subject") && c.subject == "" {
			return fmt.Errorf("each name must follow its flag, such as --subject NAME (see %s --help)", command.CommandPath())
		}
		return nil
	}
	command.RunE = func(command *cobra.Command, _ []string) error {
		r, err := remote.FromFlags(command, *seeds)
		if err != nil {
			return err
		}
		r.WarnUnused(command)
		client, err := r.Registry(command, urls, nil)
		if err != nil {
			return err
		}
		c.registry, c.out = serde.NewSubjects(client.Send), cmdutil.Escaped(command.OutOrStdout())
		return run(command.Context(), c)
	}
	return command
}
