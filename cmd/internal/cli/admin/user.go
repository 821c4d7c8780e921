package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/groups"
)

// scramMechanisms maps the names of the SCRAM mechanisms to their protocol codes.
var scramMechanisms = map[string]kadm.ScramMechanism{"SCRAM-SHA-256": kadm.ScramSha256, "SCRAM-SHA-512": kadm.ScramSha512}

// scramDefault is the mechanism of a new user if --mechanism is not given.
const scramDefault = "SCRAM-SHA-512"

// userOptions are the flags of `odradek user`.
type userOptions struct {
	add, remove, list bool
	rotate            bool
	dir               string // of odradek secure
	name              string
	mechanisms        []string
	iterations        int32
	passwordFile      string
	fromConfig        string
	credentials       string // in the syntax of kafka-configs --add-config
	output            cmdutil.Format
	dryRun            cmdutil.DryRun
}

// userActionFlags maps each flag to the actions that accept it.
var userActionFlags = map[string]string{"mechanism": "add delete", "iterations": "add rotate", "dir": "rotate", "dry-run": "add delete rotate", "output": "list"}

func userCommand() *cobra.Command {
	var o userOptions
	command := &cobra.Command{
		Use:   "user",
		Short: "Add, delete and list users who authenticate with SCRAM, and change their passwords",
		Long: "Adds, deletes and lists users who authenticate with SCRAM, and changes their passwords.\n" +
			"The password is read from a prompt, or from the first line of standard input or of a file.\n" +
			"A deleted user's connections are closed immediately, and those that use an old password after 10 minutes.",
		Example: "  odradek user add ann\n" +
			"  odradek user add ann --password-file ann.password\n" +
			"  odradek user rotate ann --dir secrets\n" +
			"  odradek user list\n" +
			"  odradek user delete ann",
		Args: cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	flags := command.Flags()
	flags.BoolVar(&o.add, "add", false, "add a user, or change the password of one")
	flags.BoolVar(&o.remove, "delete", false, "delete a user")
	flags.BoolVar(&o.rotate, "rotate", false, "give a user a new random password, and write it to the user's files in --dir")
	flags.StringVar(&o.dir, "dir", "", "with --rotate: the directory of odradek secure")
	flags.BoolVar(&o.list, "list", false, "list users with their mechanisms")
	flags.StringVar(&o.name, "user", "", "the user's name")
	flags.StringSliceVar(&o.mechanisms, "mechanism", nil, "SCRAM-SHA-256 or SCRAM-SHA-512 (default: the user's current mechanisms, or for a new user "+scramDefault+")")
	flags.Int32Var(&o.iterations, "iterations", 8192, "number of hash iterations, 4096 to 16384")
	flags.StringVar(&o.passwordFile, "password-file", "", "read the password from this file")
	flags.StringVar(&o.fromConfig, "from-config", "", "add the user of this client configuration, with its password")
	flags.StringVar(&o.credentials, "add-config", "", "mechanism and password as for kafka-configs, SCRAM-SHA-256=[password=PASSWORD]; others on this machine can see it")
	o.dryRun.AddFlag(flags)
	cmdutil.OutputFlag(flags, &o.output)
	flags.Lookup("output").Usage = "output format of --list: text or json"
	command.MarkFlagsMutuallyExclusive("add", "delete", "list", "rotate")
	command.MarkFlagsOneRequired("add", "delete", "list", "rotate")
	command.MarkFlagsMutuallyExclusive("password-file", "from-config", "add-config")
	command.MarkFlagsMutuallyExclusive("from-config", "user")
	command.MarkFlagsMutuallyExclusive("from-config", "mechanism")
	command.MarkFlagsMutuallyExclusive("add-config", "mechanism")
	command.MarkFlagsMutuallyExclusive("add-config", "iterations")
	command.RunE = func(command *cobra.Command, _ []string) error {
		if err := cmp.Or(o.check(), cmdutil.CheckActionFlags(command, userActionFlags, "mechanism", "iterations")); err != nil {
			return err
		}
		r, err := remote.FromFlags(command, *seeds)
		if err != nil {
			return err
		}
		if err := o.checkNotOwnLogin(r.Config.Login); err != nil {
			return err
		}
		client, err := r.Connect(command)
		if err != nil {
			return err
		}
		defer client.Close()
		if o.rotate {
			return o.rotatePassword(command, client)
		}
		return o.run(command, client)
	}
	return command
}

func (o *userOptions) run(command *cobra.Command, client *kgo.Client) (err error) {
	admin := kadm.NewClient(client)
	var wanted []config.User
	if o.add {
		if wanted, err = o.newCredentials(command, admin); err != nil {
			return err
		}
	}
	if o.remove {
		warnOfQueues(command, client, "User:"+o.name)
	}
	retrier := remote.RetrierOf(command)
	err = retrier.Run(command, client, nil, func(out io.Writer) error {
		switch {
		case o.add && o.dryRun.Enabled:
			return o.dryRun.Print(out, "set the password of "+cmp.Or(o.name, "the user of "+o.fromConfig))
		case o.add:
			return addUsers(command.Context(), admin, out, wanted)
		case o.remove:
			return o.delete(command.Context(), admin, out)
		}
		return o.show(command.Context(), admin, out)
	})
	switch {
	case o.dryRun.Enabled:
	case err == nil && o.add:
		retrier.AwaitPropagation(command.Context(), client, hasUsers(wanted))
	case err == nil && o.remove:
		retrier.AwaitPropagation(command.Context(), client, o.isDeleted)
	}
	return err
}

// warnOfQueues names the dead-letter queues that depend on the permissions of principals.
func warnOfQueues(command *cobra.Command, client *kgo.Client, principals ...string) {
	for _, warning := range groups.OwnerWarnings(command.Context(), client, principals...) {
		fmt.Fprintln(cmdutil.Escaped(command.ErrOrStderr()), "odradek: warning:", warning)
	}
}

// hasUsers returns a function that checks whether a broker has each user's credential. It cannot
// detect a password change, because brokers expose nothing that distinguishes the new credential
// from the old one.
func hasUsers(users []config.User) remote.ChangeCheck {
	return func(ctx context.Context, broker kmsg.Requestor) (bool, error) {
		for _, u := range users {
			if has, err := hasCredential(ctx, broker, u.Name, u.Mechanism); !has {
				return false, err
			}
		}
		return true, nil
	}
}

// isDeleted reports whether a broker has applied the deletion that --delete requested. It is a
// remote.ChangeCheck.
func (o *userOptions) isDeleted(ctx context.Context, broker kmsg.Requestor) (bool, error) {
	has, err := hasCredential(ctx, broker, o.name, o.mechanisms...)
	return !has && err == nil, err
}

// hasCredential queries one broker and reports whether a user has a credential for one of the
// mechanisms, or for any mechanism if none is given.
func hasCredential(ctx context.Context, broker kmsg.Requestor, name string, mechanisms ...string) (bool, error) {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	req.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: name}}
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return false, err
	}
	for _, user := range resp.Results {
		for _, c := range user.CredentialInfos {
			if len(mechanisms) == 0 || slices.ContainsFunc(mechanisms, func(m string) bool { return int8(scramMechanisms[m]) == c.Mechanism }) {
				return true, nil
			}
		}
	}
	return false, kerr.ErrorForCode(resp.ErrorCode)
}

func (o *userOptions) check() error {
	switch {
	case o.name == "" && (o.remove || o.rotate), o.name == "" && o.add && o.fromConfig == "":
		return errors.New("--user NAME is required")
	case o.rotate && o.dir == "":
		return errors.New("--rotate needs --dir, the directory of odradek secure; without one, change the password with odradek user add")
	case !o.add && o.passwordFile+o.fromConfig+o.credentials != "":
		return errors.New("--password-file, --from-config and --add-config need --add")
	case o.iterations < 4096 || o.iterations > 16384:
		return fmt.Errorf("--iterations must be between 4096 and 16384, got %d", o.iterations)
	}
	for _, name := range o.mechanisms {
		if scramMechanisms[name] == 0 {
			return fmt.Errorf("--mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512, got %q", name)
		}
	}
	return nil
}

// newCredentials returns the credentials that --add sets.
func (o *userOptions) newCredentials(command *cobra.Command, admin *kadm.Client) ([]config.User, error) {
	if o.credentials != "" {
		fmt.Fprintln(command.ErrOrStderr(), "odradek: warning: everyone on this machine can see the password of --add-config in the list of processes; --password-file and standard input hide it")
		users, err := config.ParseCredentials(o.name, o.credentials)
		if err != nil {
			return nil, fmt.Errorf("--add-config: %w", err)
		}
		return users, nil
	}
	if o.fromConfig != "" {
		return o.credentialsFromConfig(command, admin)
	}
	mechanisms := o.mechanisms
	if len(mechanisms) == 0 {
		var err error
		if mechanisms, err = mechanismsOf(command.Context(), admin, o.name); err != nil {
			return nil, err
		}
	}
	if len(mechanisms) == 0 {
		mechanisms = []string{scramDefault}
	}
	password, err := readPassword(command, o.passwordFile, "password of "+o.name)
	if err != nil {
		return nil, err
	}
	return o.credentialsFor(o.name, password, mechanisms), nil
}

func (o *userOptions) credentialsFor(name, password string, mechanisms []string) (users []config.User) {
	for _, mechanism := range mechanisms {
		users = append(users, config.User{Mechanism: mechanism, Name: name, Password: password, Iterations: o.iterations})
	}
	return users
}

// credentialsFromConfig returns the SCRAM credentials for the client configuration in --from-config.
// They include the user's other mechanisms, with which the old password would otherwise stay valid.
func (o *userOptions) credentialsFromConfig(command *cobra.Command, admin *kadm.Client) ([]config.User, error) {
	client, err := remote.Open(o.fromConfig, nil, command.ErrOrStderr())
	if err != nil {
		return nil, err
	}
	login := client.Config.Login
	if login == nil || scramMechanisms[login.Mechanism] == 0 {
		return nil, fmt.Errorf("--from-config %s: the file has no SCRAM user", o.fromConfig)
	}
	mechanisms, err := mechanismsOf(command.Context(), admin, login.User)
	if !slices.Contains(mechanisms, login.Mechanism) {
		mechanisms = append(mechanisms, login.Mechanism)
	}
	return o.credentialsFor(login.User, login.Password, mechanisms), err
}

// addUsers sets credentials one at a time, because a request may name each user only once.
func addUsers(ctx context.Context, admin *kadm.Client, out io.Writer, users []config.User) error {
	for _, u := range users {
		credential := kadm.UpsertSCRAM{User: u.Name, Mechanism: scramMechanisms[u.Mechanism], Iterations: u.Iterations, Password: u.Password}
		if err := setCredential(ctx, admin, out, credential); err != nil {
			return err
		}
	}
	return nil
}

func setCredential(ctx context.Context, admin *kadm.Client, out io.Writer, credential kadm.UpsertSCRAM) error {
	if err := alterError(admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{credential})); err != nil {
		return fmt.Errorf("user %s: %w", credential.User, err)
	}
	_, err := fmt.Fprintf(out, "%s can authenticate with %s.\n", credential.User, credential.Mechanism)
	return err
}

// checkNotOwnLogin rejects the deletion of the credential with which the command has logged in. It may be
// the only administrator's.
func (o *userOptions) checkNotOwnLogin(login *config.Login) error {
	if !o.remove || login == nil || login.User != o.name || scramMechanisms[login.Mechanism] == 0 ||
		len(o.mechanisms) > 0 && !slices.Contains(o.mechanisms, login.Mechanism) {
		return nil
	}
	return fmt.Errorf("nothing was changed: this command logs in as %s, who could not undo the deletion; run it as another administrator", o.name)
}

func (o *userOptions) delete(ctx context.Context, admin *kadm.Client, out io.Writer) error {
	has, err := mechanismsOf(ctx, admin, o.name)
	if err != nil {
		return err
	}
	mechanisms := o.mechanisms
	if len(mechanisms) == 0 {
		mechanisms = has
	}
	if len(has) == 0 {
		return errNoUser(o.name)
	}
	if o.dryRun.Enabled {
		return o.dryRun.Print(out, "delete the credentials of "+o.name+" for "+strings.Join(mechanisms, " and "))
	}
	for _, mechanism := range mechanisms {
		resp, err := admin.AlterUserSCRAMs(ctx, []kadm.DeleteSCRAM{{User: o.name, Mechanism: scramMechanisms[mechanism]}}, nil)
		if err := alterError(resp, err); err != nil {
			return fmt.Errorf("user %s, %s: %w", o.name, mechanism, err)
		}
		fmt.Fprintf(out, "%s can no longer authenticate with %s.\n", o.name, mechanism)
	}
	return nil
}

func errNoUser(name string) error {
	return fmt.Errorf("there is no user %s (see odradek user --list)", name)
}

// alterError returns the request's error or the first user's error, with the broker's message.
func alterError(resp kadm.AlteredUserSCRAMs, err error) error {
	if err != nil {
		return err
	}
	for _, user := range resp {
		if user.Err != nil {
			return remote.WithMessage(user.Err, user.ErrMessage)
		}
	}
	return nil
}

// mechanismsOf returns a user's SCRAM mechanisms, or nil if the user does not exist.
func mechanismsOf(ctx context.Context, admin *kadm.Client, name string) ([]string, error) {
	users, err := describeUsers(ctx, admin, name)
	if errors.Is(err, kerr.ResourceNotFound) || err == nil && len(users) == 0 {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var names []string
	for _, credential := range users[0].Credentials {
		names = append(names, credential.Mechanism)
	}
	return names, nil
}

// userInfo is a user in the output of --list.
type userInfo struct {
	Name        string           `json:"name"`
	Credentials []credentialInfo `json:"credentials"`
}

type credentialInfo struct {
	Mechanism  string `json:"mechanism"`
	Iterations int32  `json:"iterations"`
}

func describeUsers(ctx context.Context, admin *kadm.Client, names ...string) ([]userInfo, error) {
	resp, err := admin.DescribeUserSCRAMs(ctx, names...)
	if err != nil {
		return nil, err
	}
	users := []userInfo{}
	for _, each := range resp.Sorted() {
		if each.Err != nil {
			return nil, remote.WithMessage(each.Err, each.ErrMessage)
		}
		user := userInfo{Name: each.User}
		for _, c := range each.CredInfos {
			for name, number := range scramMechanisms {
				if number == c.Mechanism {
					user.Credentials = append(user.Credentials, credentialInfo{name, c.Iterations})
				}
			}
		}
		slices.SortFunc(user.Credentials, func(a, b credentialInfo) int { return strings.Compare(a.Mechanism, b.Mechanism) })
		users = append(users, user)
	}
	return users, nil
}

func (o *userOptions) show(ctx context.Context, admin *kadm.Client, out io.Writer) error {
	var names []string
	if o.name != "" {
		names = []string{o.name}
	}
	users, err := describeUsers(ctx, admin, names...)
	if err != nil {
		return err
	}
	if o.output == "json" {
		return json.NewEncoder(out).Encode(users)
	}
	for _, user := range users {
		var credentials []string
		for _, c := range user.Credentials {
			credentials = append(credentials, fmt.Sprintf("%s (%d iterations)", c.Mechanism, c.Iterations))
		}
		fmt.Fprintf(out, "%s: %s\n", user.Name, strings.Join(credentials, ", "))
	}
	return nil
}
