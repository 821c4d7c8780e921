package subjects

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/internal/admin/serde"
)

func listCommand() *cobra.Command {
	return action(&cobra.Command{
		Use:     "list",
		Short:   "List the latest version of each subject, or all versions of one",
		Example: "  odradek schema list --schema-registry-url http://127.0.0.1:8081\n  odradek schema list orders-value --output json",
	}, func(ctx context.Context, c call) error {
		all, err := c.list(ctx)
		if err != nil {
			return err
		}
		if c.output == "json" {
			return json.NewEncoder(c.out).Encode(all)
		}
		table := cmdutil.NewTable(c.out, "SUBJECT", "VERSION", "ID", "TYPE")
		for _, v := range all {
			table.Row(v.Subject, v.Version, v.ID, v.Type)
		}
		return table.Flush()
	})
}

func (c call) list(ctx context.Context) (_ []serde.Registered, err error) {
	names, numbers := []string{c.subject}, []int{serde.Latest}
	if c.subject == "" {
		names, err = c.registry.Names(ctx)
	} else {
		numbers, err = c.registry.Versions(ctx, c.subject)
	}
	if err != nil {
		return nil, err
	}
	all := []serde.Registered{}
	for _, name := range names {
		for _, number := range numbers {
			v, err := c.registry.Get(ctx, name, number)
			if err != nil {
				return nil, fmt.Errorf("subject %s: %w", name, err)
			}
			all = append(all, v)
		}
	}
	return all, nil
}

func getCommand() *cobra.Command {
	var id int
	var version string
	command := action(&cobra.Command{
		Use:     "get",
		Short:   "Print a schema, by its subject or its ID",
		Example: "  odradek schema get orders-value > order.avsc\n  odradek schema get --id 7 --output json",
	}, func(ctx context.Context, c call) error {
		number, err := serde.ParseVersion(version)
		var found serde.Registered
		switch {
		case err != nil:
		case c.subject == "":
			found, err = c.registry.GetByID(ctx, id)
		default:
			found, err = c.registry.Get(ctx, c.subject, number)
		}
		if err != nil {
			return err
		}
		return c.print(found, found.Indented())
	})
	command.Flags().IntVar(&id, "id", 0, "select the schema by the ID that records carry")
	command.Flags().StringVar(&version, "version", "latest", "with --subject: the version's number, or latest")
	command.MarkFlagsOneRequired("subject", "id")
	command.MarkFlagsMutuallyExclusive("subject", "id")
	command.MarkFlagsMutuallyExclusive("version", "id")
	return command
}
