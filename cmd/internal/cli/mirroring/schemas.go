package mirroring

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/serde"
)

func mirrorSchemasCommand() *cobra.Command {
	var fromConfig, toConfig string
	var execute bool
	var output cmdutil.Format
	command := &cobra.Command{
		Use:   "schemas",
		Short: "Copy schemas with their IDs from a registry whose topic can't be mirrored",
		Long: "Copies all subjects from one schema registry to another over HTTP, with their versions, IDs and configuration. Use it if the source has no readable topic _schemas, as in Confluent Cloud.\n" +
			"Without --execute, it only shows the changes. It replaces no version at the target, and can be repeated.",
		Example: "  odradek mirror schemas --from-config cloud.properties --to-config odradek.properties --execute",
		Args:    cmdutil.NoArgs,
	}
	flags := command.Flags()
	flags.StringVar(&fromConfig, "from-config", "", "properties file with the source's schema.registry.url and its credentials")
	flags.StringVar(&toConfig, "to-config", "", "properties file with the target's schema.registry.url and its credentials")
	flags.BoolVar(&execute, "execute", false, "copy the schemas; without this flag, only the changes are shown")
	flags.Duration("wait", remote.DefaultWait, "how long to retry while a registry is not ready")
	cmdutil.OutputFlag(flags, &output)
	cmdutil.Require(command, "from-config", "to-config")
	command.RunE = func(command *cobra.Command, _ []string) error {
		if !execute {
			remote.MarkDryRun(command)
		}
		source, err := openRegistry(command, "--from-config", fromConfig)
		if err != nil {
			return err
		}
		target, err := openRegistry(command, "--to-config", toConfig)
		if err != nil {
			return err
		}
		result, err := serde.Copy(command.Context(), source, target, !execute)
		if err == nil && len(result.Problems) > 0 {
			err = cmdutil.ExitError{Code: 1, Message: fmt.Sprintf("the target differs from the source in %d places", len(result.Problems))}
		}
		if output == "json" {
			return cmp.Or(err, json.NewEncoder(command.OutOrStdout()).Encode(result))
		}
		return cmp.Or(err, printSchemaCopy(command.OutOrStdout(), result, execute, err == nil))
	}
	return command
}

func openRegistry(command *cobra.Command, flag, file string) (*serde.Subjects, error) {
	cluster, err := remote.Open(file, nil, command.ErrOrStderr())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	cluster.Servers = cluster.Config.Servers // a registry on one of their hosts gets the same TLS settings
	client, err := cluster.Registry(command, "", nil)
	if errors.Is(err, remote.ErrNoRegistry) {
		return nil, fmt.Errorf("%s: %s does not set schema.registry.url", flag, file)
	} else if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	return serde.NewSubjects(func(ctx context.Context, method, path, body string) (int, string, error) {
		status, content, err := client.Send(ctx, method, path, body)
		if status == http.StatusForbidden { // a denial for one subject must not stop the others
			err = nil
		}
		return status, content, err
	}), nil
}

const unlistedSettingsNote = "a registry can't list subjects and contexts that never had a version, so their configuration and modes are not copied: set them at the target"

func printSchemaCopy(out io.Writer, result serde.CopyResult, executed, complete bool) (err error) {
	printLabeled(out, "Change", result.Changes)
	printLabeled(out, "Problem", result.Problems)
	printLabeled(out, "Note", append(result.Notes, unlistedSettingsNote))
	switch {
	case !complete:
	case executed || len(result.Changes) == 0:
		_, err = fmt.Fprintf(out, "The target has all %d versions that the source shows.\n", result.Versions)
	default:
		_, err = fmt.Fprintln(out, dryRunLine)
	}
	return err
}
