package admin

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/sasl"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/setup"
)

// rotatePassword replaces a user's password in the cluster, and in the files of `odradek secure`.
func (o *userOptions) rotatePassword(command *cobra.Command, client *kgo.Client) error {
	ctx, admin, out := command.Context(), kadm.NewClient(client), command.OutOrStdout()
	files, err := setup.Open(o.dir)
	if err != nil {
		return err
	}
	if _, err := files.User(o.name); err != nil {
		return err
	}
	mechanisms, err := mechanismsOf(ctx, admin, o.name)
	switch {
	case err != nil:
		return err
	case len(mechanisms) == 0:
		return errNoUser(o.name)
	case o.dryRun.Enabled:
		return o.dryRun.Print(out, "replace the password of "+o.name)
	}
	err = files.Rotate(o.name, func(password string) error {
		return remote.RetrierOf(command).Run(command, client, nil, func(out io.Writer) error {
			return addUsers(ctx, admin, out, o.credentialsFor(o.name, password, mechanisms))
		})
	})
	if err == nil {
		fmt.Fprintf(out, "The new password is in %s. Connections that use the old one are closed in %.0f minutes.\n",
			files.ClientFile(o.name, "properties"), sasl.PasswordGrace.Minutes())
	}
	return err
}
