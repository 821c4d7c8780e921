package admin

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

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
	current, err := credentialsOf(ctx, client, o.name)
	switch {
	case err != nil:
		return err
	case len(current) == 0:
		return errNoUser(o.name)
	case o.dryRun.Enabled:
		return o.dryRun.Print(out, "replace the password of "+o.name)
	}
	overlaps := true
	err = files.Rotate(o.name, func(password string) error {
		return remote.RetrierOf(command).Run(command, client, nil, func(out io.Writer) error {
			for _, c := range current { // A request may name each user only once.
				next := kadm.UpsertSCRAM{User: o.name, Mechanism: kadm.ScramMechanism(c.Mechanism), Iterations: o.iterations, Password: password}
				if !command.Flags().Changed("iterations") {
					next.Iterations = c.Iterations
				}
				if err := keepSalt(&next, c); err != nil {
					return err
				}
				overlaps = overlaps && next.Salt != nil && next.Iterations == c.Iterations
				if err := setCredential(ctx, admin, out, next); err != nil {
					return err
				}
			}
			return nil
		})
	})
	if err != nil {
		return err
	}
	old := "The old one works for %.0f more minutes."
	if !overlaps {
		old = "New connections need it immediately, and those that use the old one are closed in %.0f minutes."
	}
	_, err = fmt.Fprintf(out, "The new password is in %s. "+old+"\n", files.ClientFile(o.name, "properties"), sasl.PasswordGrace.Minutes())
	return err
}

type describedCredential = kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo

// credentialsOf describes a user's credentials, with their salts if the cluster reveals them.
func credentialsOf(ctx context.Context, client *kgo.Client, name string) ([]describedCredential, error) {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	req.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: name}}
	req.UnknownTags.Set(sasl.SaltTag, nil)
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil || len(resp.Results) == 0 {
		return nil, err
	}
	return resp.Results[0].CredentialInfos, nil
}

// keepSalt hashes the new password with the current credential's salt, if that is known. The nodes then
// accept both passwords for a while.
func keepSalt(next *kadm.UpsertSCRAM, current describedCredential) (err error) {
	hash := sasl.SHA512
	if next.Mechanism == kadm.ScramSha256 {
		hash = sasl.SHA256
	}
	current.UnknownTags.Each(func(tag uint32, salt []byte) {
		if tag == sasl.SaltTag {
			next.SaltedPassword, err = hash.Salted(next.Password, salt, next.Iterations)
			next.Salt, next.Password = salt, ""
		}
	})
	return err
}
