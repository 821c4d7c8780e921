// Package containers implements `odradek import-compose`, and the hidden command that `odradek chaos`
// runs next to each of a user's containers.
package containers

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"odradek/broker/base/quote"
	"odradek/chaos/apps/container"
	"odradek/sim/compose"
	"odradek/sim/services"
)

// Commands returns both commands.
func Commands() []*cobra.Command {
	return []*cobra.Command{importCommand(), {
		Use: container.HoldCommand, Short: "Hold the network of a container for odradek chaos", Example: "  odradek " + container.HoldCommand,
		Hidden: true, Args: cobra.NoArgs, RunE: func(*cobra.Command, []string) error { return container.Hold() },
	}}
}

func importCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "import-compose [FILE]...",
		Short: "Write a first services file from a Compose file",
		Long: `Write a first services file for odradek chaos from a Compose file.

Files are found, merged and interpolated as by docker compose. Brokers, ZooKeeper, the schema registry
and user interfaces are left out. What you must add has the tag ` + services.Mark + `, and a run rejects the file
until all of these are replaced.`,
		Example: "  odradek import-compose\n  odradek import-compose compose.yaml compose.test.yaml --services test/services.yaml",
	}
	name := command.Flags().String("services", "services.yaml", "write this file, which must not exist")
	command.RunE = func(command *cobra.Command, files []string) error {
		text, marks, err := compose.Convert(command.Context(), files, filepath.Dir(*name))
		if err != nil {
			return err
		}
		// The text has the values from .env and the shell, which may be secrets.
		file, err := os.OpenFile(*name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("%s exists: delete it, or name another file with --services", *name)
		} else if err != nil {
			return err
		}
		_, err = file.Write(text)
		if err := errors.Join(err, file.Close()); err != nil {
			return err
		}
		fmt.Fprintf(command.OutOrStdout(), "wrote %s; replace its %d values with the tag %s, and then run: odradek chaos --services %s\n",
			*name, marks, services.Mark, quote.Shell(*name))
		return nil
	}
	return command
}
