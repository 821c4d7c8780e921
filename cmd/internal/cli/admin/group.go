package admin

import (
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

	"odradek/broker/base/quote"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/groups"
)

// groupOptions holds the flags of `odradek group`, which mirror those of kafka-consumer-groups.
type groupOptions struct {
	list, describe, remove, reset, deleteOffsets bool
	members, offsets, verbose                    bool
	allGroups                                    bool
	groups                                       []string
	sort, noun                                   string
	states, types                                enumListFlag
	output                                       cmdutil.Format
	target                                       resetOptions
}

// groupActionFlags maps each flag to the actions that accept it.
var groupActionFlags = map[string]string{
	"members": "describe", "offsets": "describe", "verbose": "describe", "state": "list describe", "type": "list", "sort": "list describe", "all-groups": "describe delete reset-offsets",
	"topic": "reset-offsets delete-offsets", "all-topics": "reset-offsets", "export": "reset-offsets",
	"execute": "reset-offsets delete delete-offsets", "dry-run": "reset-offsets delete delete-offsets",
	"group": "describe delete reset-offsets delete-offsets", "output": "list describe reset-offsets",
}

// enumListFlag is a flag whose optional value is a comma-separated list of allowed words.
type enumListFlag struct {
	isSet    bool
	allowed  []string
	selected []string // empty means all
}

func (w *enumListFlag) Set(text string) error {
	w.isSet = true
	for word := range strings.SplitSeq(text, ",") {
		at := slices.IndexFunc(w.allowed, func(each string) bool { return strings.EqualFold(each, strings.TrimSpace(word)) })
		if at < 0 && word != "" {
			return fmt.Errorf("must be one of %s", strings.Join(w.allowed, ", "))
		}
		if at >= 0 {
			w.selected = append(w.selected, w.allowed[at])
		}
	}
	return nil
}

func (w *enumListFlag) String() string { return strings.Join(w.selected, ",") }

func (w *enumListFlag) Type() string { return "strings" }

func (w *enumListFlag) has(word string) bool {
	return len(w.selected) == 0 || slices.Contains(w.selected, word)
}

func groupCommand() *cobra.Command {
	o := groupOptions{
		states: enumListFlag{allowed: []string{"Stable", "Empty", "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling", "NotReady", "Dead"}},
		types:  enumListFlag{allowed: []string{"Classic", "Consumer", "Share", "Streams"}},
	}
	command := &cobra.Command{
		Use:   "group",
		Short: "List, describe and delete groups, and reset or delete their offsets",
		Long: "Lists, describes and deletes groups, and resets or deletes their offsets. Groups are of four types: classic, consumer, share and streams.\n" +
			"--export prints new offsets as lines of GROUP,TOPIC,PARTITION,OFFSET, without GROUP if one --group is given. --from-file reads them, also with semicolons or tabs, and with a header.",
		Example: "  odradek group list --state --type\n" +
			"  odradek group list --sort time-lag\n" +
			"  odradek group describe G\n" +
			"  odradek group reset-offsets G --topic T --to-earliest --execute\n" +
			"  odradek group reset-offsets --all-groups --all-topics --by-duration PT1H --dry-run\n" +
			"  odradek group delete G",
		Args: o.optionalValues,
	}
	seeds := remote.BootstrapFlags(command)
	flags := command.Flags()
	flags.BoolVar(&o.list, "list", false, "list the groups")
	flags.BoolVar(&o.describe, "describe", false, "show the groups' offsets, lag and assigned members")
	flags.BoolVar(&o.remove, "delete", false, "delete groups that have no members, with their offsets")
	flags.BoolVar(&o.reset, "reset-offsets", false, "reset the offsets of groups that have no members; without --execute, only show the new offsets")
	flags.BoolVar(&o.deleteOffsets, "delete-offsets", false, "delete a group's offsets for the topics that it no longer reads")
	flags.BoolVar(&o.members, "members", false, "with --describe: list members instead of partitions")
	flags.BoolVar(&o.offsets, "offsets", false, "with --describe: list partitions, which is the default")
	flags.BoolVar(&o.verbose, "verbose", false, "with --describe: show epochs and member assignments")
	flags.StringArrayVar(&o.groups, "group", nil, "group ID; may be repeated")
	flags.BoolVar(&o.allGroups, "all-groups", false, "select all groups instead of --group")
	flags.VarPF(&o.states, "state", "", "with --list: show states, or only groups in the given states (stable,empty); with --describe: show the group's state and coordinator").NoOptDefVal = ","
	flags.VarPF(&o.types, "type", "", "with --list: show types, or only groups of the given types (classic,consumer,share,streams)").NoOptDefVal = ","
	flags.StringVar(&o.sort, "sort", "", "with --list and --describe: sort by lag (records) or time-lag (age of the next record), the largest first; --list then shows both")
	flags.StringVar(&o.noun, "noun", "", "consumer or share, if the command was spelled consumer-group or share-group")
	flags.Lookup("noun").Hidden = true
	cmdutil.OutputFlag(flags, &o.output)
	cmdutil.TimeoutFlag(flags)
	o.target.flags(flags)
	command.MarkFlagsMutuallyExclusive("list", "describe", "delete", "reset-offsets", "delete-offsets")
	command.MarkFlagsOneRequired("list", "describe", "delete", "reset-offsets", "delete-offsets")
	command.MarkFlagsMutuallyExclusive("group", "all-groups")
	command.MarkFlagsMutuallyExclusive("execute", "dry-run")
	command.RunE = func(command *cobra.Command, _ []string) error {
		if err := o.check(command); err != nil {
			return err
		}
		if o.reset && !o.target.execute {
			remote.MarkDryRun(command)
		}
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		err = remote.RetrierOf(command).Run(command, client, o.target.topicNames(), func(out io.Writer) error { return o.run(command.Context(), client, out) })
		if err == nil && o.reset && !o.target.execute && !o.target.dryRun.Enabled {
			fmt.Fprintln(command.ErrOrStderr(), "odradek: nothing was changed; add --execute to set these offsets")
		}
		return err
	}
	return command
}

// optionalValues treats positional arguments as values of --state and --type, so that `--state
// stable` works. This is needed because pflag only recognizes a flag's optional value after an
// equals sign.
func (o *groupOptions) optionalValues(command *cobra.Command, arguments []string) error {
	for i, word := range arguments {
		switch {
		case o.types.isSet && o.types.Set(word) == nil:
		case o.states.isSet && o.states.Set(word) == nil:
		default:
			return cmdutil.NoArgs(command, arguments[i:])
		}
	}
	return nil
}

func (o *groupOptions) check(command *cobra.Command) error {
	if err := cmdutil.CheckActionFlags(command, groupActionFlags, "group"); err != nil {
		return err
	}
	switch {
	case o.describe && o.members && o.states.isSet || o.describe && o.offsets && (o.members || o.states.isSet):
		return errors.New("only one of --members, --offsets and --state is allowed")
	case o.noun != "" && o.noun != "consumer" && o.noun != "share":
		return fmt.Errorf("--noun must be consumer or share, got %q", o.noun)
	case o.describe && len(o.states.selected) > 0:
		return errors.New("--state takes a value only with --list")
	case command.Flags().Changed("sort") && lagMeasures[o.sort] == nil:
		return fmt.Errorf("--sort must be lag or time-lag, got %q", o.sort)
	case o.sort != "" && o.describe && (o.members || o.states.isSet):
		return errors.New("--sort can't be used with --describe --members or --state, which show no lag")
	case o.target.export && o.output == "json":
		return errors.New("only one of --export and --output json is allowed")
	case !o.list && !o.allGroups && (len(o.groups) == 0 || slices.Contains(o.groups, "")):
		return errors.New("--group ID is required")
	case o.deleteOffsets && (len(o.groups) != 1 || len(o.target.topics) == 0):
		return errors.New("--delete-offsets needs one --group ID, and --topic T or --topic T:0,1")
	case o.reset:
		o.target.stderr = command.ErrOrStderr()
		return o.target.check()
	}
	if way := o.target.strategy(); way != "" {
		return fmt.Errorf("--%s needs --reset-offsets", way)
	}
	return nil
}

func (o groupOptions) run(ctx context.Context, client *kgo.Client, out io.Writer) error {
	var listed []groups.Listed
	if o.list || o.allGroups {
		var err error
		if listed, err = groups.List(ctx, client); err != nil {
			return err
		}
		listed = slices.DeleteFunc(listed, func(g groups.Listed) bool { return !o.nounCovers(g.Type) })
		if o.list {
			return o.showList(ctx, client, out, listed)
		}
		o.groups = nil
		for _, g := range listed {
			o.groups = append(o.groups, g.Group)
		}
	} else if err := o.checkNoun(ctx, client); err != nil {
		return err
	}
	switch {
	case o.remove && o.target.dryRun.Enabled:
		return o.previewDeletion(ctx, client, out)
	case o.remove:
		return o.deleteGroups(ctx, client, out)
	case o.deleteOffsets:
		return o.deleteGroupOffsets(ctx, client, out)
	case o.reset:
		return o.resetOffsets(ctx, client, out)
	}
	return o.show(ctx, client, out)
}

// nounCovers reports whether the command's spelling includes a type of group.
func (o groupOptions) nounCovers(kind string) bool {
	return o.noun == "" || (o.noun == "share") == (kind == groups.Share)
}

// checkNoun rejects a change of a named group that the command's spelling excludes. A reset would
// create a missing group as a consumer group.
func (o groupOptions) checkNoun(ctx context.Context, client *kgo.Client) error {
	if o.noun == "" || o.describe {
		return nil
	}
	for _, id := range o.groups {
		g, err := groups.Describe(ctx, client, id)
		if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return err
		}
		if !o.nounCovers(g.Type) {
			return fmt.Errorf("there is no %s group %s; odradek group list --type shows all groups", o.noun, quote.Line(id))
		}
	}
	return nil
}

func (o groupOptions) previewDeletion(ctx context.Context, client *kgo.Client, out io.Writer) error {
	var deletable []string
	var failed []error
	for _, id := range o.groups {
		g, err := groups.Describe(ctx, client, id)
		if len(g.Members) > 0 {
			err = remote.GroupError(id, kerr.NonEmptyGroup)
		}
		if failed = append(failed, err); err == nil {
			deletable = append(deletable, id)
		}
	}
	return errors.Join(append(failed, o.target.dryRun.Print(out, cmdutil.Each("delete group %s with its offsets", deletable)...))...)
}

// deleteGroups deletes the groups. Only the JSON output lists them.
func (o groupOptions) deleteGroups(ctx context.Context, client *kgo.Client, out io.Writer) error {
	responses, err := kadm.NewClient(client).DeleteGroups(ctx, o.groups...)
	if err != nil {
		return err
	}
	var failed []error
	deleted := []string{}
	for _, resp := range responses.Sorted() {
		if failed = append(failed, remote.GroupError(resp.Group, resp.Err)); resp.Err == nil {
			deleted = append(deleted, resp.Group)
		}
	}
	if o.output == "json" {
		failed = append(failed, json.NewEncoder(out).Encode(map[string][]string{"Deleted": deleted}))
	}
	return errors.Join(failed...)
}

// showList prints the group IDs, and their types and states if --type and --state are given.
func (o groupOptions) showList(ctx context.Context, client *kgo.Client, out io.Writer, listed []groups.Listed) error {
	listed = slices.DeleteFunc(listed, func(g groups.Listed) bool {
		return !o.states.has(g.State) || !o.types.has(g.Type) || len(o.groups) > 0 && !slices.Contains(o.groups, g.Group)
	})
	if o.sort != "" {
		return o.showLags(ctx, client, out, listed)
	}
	if o.output == "json" {
		return json.NewEncoder(out).Encode(listed)
	}
	if !o.states.isSet && !o.types.isSet {
		for _, g := range listed {
			fmt.Fprintln(out, quote.Line(g.Group))
		}
		return nil
	}
	columns := []string{"GROUP"}
	if o.types.isSet {
		columns = append(columns, "TYPE")
	}
	if o.states.isSet {
		columns = append(columns, "STATE")
	}
	rows := cmdutil.NewTable(out, columns...)
	for _, g := range listed {
		cells := []any{g.Group}
		if o.types.isSet {
			cells = append(cells, g.Type)
		}
		if o.states.isSet {
			cells = append(cells, g.State)
		}
		rows.Row(cells...)
	}
	return rows.Flush()
}
