package subjects

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"odradek/broker/base/yamlfile"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/internal/admin/serde"
)

// fileBytesMax limits a schema's file. Registries have lower limits of their own.
const fileBytesMax = 16 << 20

// fileAction is like action for a subcommand that sends a schema from a file.
func fileAction(command *cobra.Command, run func(context.Context, call, serde.Definition) error) *cobra.Command {
	var file, language string
	var references []string
	action(command, func(ctx context.Context, c call) error {
		text, err := yamlfile.ReadFile(file, fileBytesMax)
		if err != nil {
			return err
		}
		d, err := serde.NewDefinition(language, string(text))
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		for _, text := range references {
			ref, err := serde.ParseReference(text)
			if err != nil {
				return cmdutil.OfFlag("reference", err)
			}
			d.References = append(d.References, ref)
		}
		return run(ctx, c, d)
	})
	flags := command.Flags()
	flags.StringVar(&file, "file", "", "read the schema from this file")
	flags.StringVar(&language, "schema-type", "", "the schema's language: avro, protobuf or json (default: detected)")
	flags.StringArrayVar(&references, "reference", nil, "resolve an imported file or type, NAME=SUBJECT:VERSION; may be repeated")
	cmdutil.Require(command, "subject", "file")
	return command
}

func registerCommand() *cobra.Command {
	return fileAction(&cobra.Command{
		Use:     "register",
		Short:   "Add a schema to a subject, unless the subject already has it",
		Example: "  odradek schema register orders-value --file order.proto --reference money.proto=money:1",
	}, func(ctx context.Context, c call, d serde.Definition) error {
		v, err := c.registry.Register(ctx, c.subject, d)
		if err != nil {
			return err
		}
		return c.print(v, fmt.Sprintf("The schema is version %d of %s, with the ID %d.\n", v.Version, v.Subject, v.ID))
	})
}

func checkCommand() *cobra.Command {
	return fileAction(&cobra.Command{
		Use:     "check",
		Short:   "Check that a schema is compatible with a subject, and exit with 1 if not",
		Example: "  odradek schema check orders-value --file order.avsc",
	}, check)
}

func check(ctx context.Context, c call, d serde.Definition) error {
	versions, err := c.registry.Versions(ctx, c.subject)
	if err != nil && !serde.IsNotFound(err) {
		return err
	}
	reasons, err := c.registry.Check(ctx, c.subject, d)
	if err != nil {
		return err
	}
	verdict := struct {
		Compatible bool     `json:"compatible"`
		Versions   int      `json:"versions"`
		Reasons    []string `json:"reasons,omitempty"`
	}{len(reasons) == 0, len(versions), reasons}
	switch {
	case !verdict.Compatible:
		text := fmt.Sprintf("%s would reject the schema:\n  %s\n", c.subject, strings.Join(reasons, "\n  "))
		return cmp.Or[error](c.print(verdict, text), cmdutil.ExitError{Code: 1})
	case len(versions) == 0:
		return c.print(verdict, fmt.Sprintf("The schema is valid, but %s has no version to compare it with.\n", c.subject))
	}
	return c.print(verdict, fmt.Sprintf("The schema is compatible with %s.\n", c.subject))
}
