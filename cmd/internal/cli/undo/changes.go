// Package undo implements the commands that show a cluster's administrative changes and revert them.
package undo

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/protocol/changes"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
)

// Commands returns the commands changes and undo.
func Commands() []*cobra.Command { return []*cobra.Command{changesCommand(), undoCommand()} }

var groupKinds = []changes.Kind{changes.Group, changes.ShareGroup}

type changesOptions struct {
	query                            changes.Query
	topic, group, kind, since, until string
	output                           cmdutil.Format
}

func changesCommand() *cobra.Command {
	var o changesOptions
	command := &cobra.Command{
		Use:   "changes [ID]",
		Short: "Show who changed topics, groups, settings and permissions",
		Long: "Lists the cluster's latest administrative changes, the oldest first, whichever tool made them. With an ID, it shows all values of that change.\n" +
			"You see the resources that you may describe, and settings only with DescribeConfigs. " +
			"The history has 2 MiB, or about 8,000 entries, each for offset resets, for deleted records and for all other changes.\n" +
			"The protocol does not distinguish an offset reset from the commit of a consumer that assigns its own partitions. " +
			"A commit counts as a reset if it moves an offset back, if it overrides the members' offsets from outside the group, or if the client has just described a group and is not a member, or found this one empty and then joined it. " +
			"One client's resets of different partitions within 10 seconds of each other are one change.",
		Example: "  odradek changes --topic orders\n  odradek changes --user alice --since -2h\n  odradek changes 42",
		Args:    cobra.MaximumNArgs(1),
	}
	seeds, flags := remote.BootstrapFlags(command), command.Flags()
	flags.StringVar(&o.topic, "topic", "", "show only this topic")
	flags.StringVar(&o.group, "group", "", "show only this group")
	flags.StringVar(&o.kind, "kind", "", fmt.Sprint("show only this kind of resource, one of ", changes.Kinds))
	flags.StringVar(&o.query.Name, "name", "", "show only resources with this name")
	flags.StringVar(&o.query.Principal, "user", "", "show only what this user has changed")
	flags.StringVar(&o.since, "since", "", "start at "+cmdutil.TimeForms)
	flags.StringVar(&o.until, "until", "", "end at this time")
	flags.IntVar(&o.query.Limit, "limit", 100, "show this many of the latest changes; 0: all")
	cmdutil.OutputFlag(flags, &o.output)
	command.MarkFlagsMutuallyExclusive("topic", "group", "kind")
	command.MarkFlagsMutuallyExclusive("topic", "group", "name")
	command.RunE = func(command *cobra.Command, arguments []string) error {
		if err := o.parse(arguments); err != nil {
			return err
		}
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		return remote.RetrierOf(command).Run(command, client, nil, func(out io.Writer) error {
			history, err := readHistory(command.Context(), client, o.query)
			if err != nil {
				return err
			}
			return o.show(out, history)
		})
	}
	return command
}

func (o *changesOptions) parse(arguments []string) (err error) {
	switch q := &o.query; {
	case q.Limit < 0:
		return fmt.Errorf("--limit must not be negative, got %d", q.Limit)
	case o.topic != "":
		q.Kinds, q.Name = []changes.Kind{changes.Topic}, o.topic
	case o.group != "":
		q.Kinds, q.Name = groupKinds, o.group
	case slices.Contains(changes.Kinds, changes.Kind(o.kind)):
		q.Kinds = []changes.Kind{changes.Kind(o.kind)}
	case o.kind != "":
		return fmt.Errorf("--kind must be one of %v, got %q", changes.Kinds, o.kind)
	}
	o.query.ID, err = parseID(arguments)
	return errors.Join(err, parseMs("since", o.since, &o.query.SinceMs), parseMs("until", o.until, &o.query.UntilMs))
}

func parseMs(flag, text string, ms *int64) error {
	if text == "" {
		return nil
	}
	t, err := cmdutil.ParseTime(flag, text)
	*ms = t.UnixMilli()
	return err
}

// parseID returns the change ID among a command's arguments, or 0 if there is none.
func parseID(arguments []string) (int64, error) {
	if len(arguments) == 0 {
		return 0, nil
	}
	id, err := strconv.ParseInt(arguments[0], 10, 64)
	if err != nil || id < 1 {
		return 0, fmt.Errorf("the argument must be an ID that odradek changes lists, got %q; for a name, use --topic or --group", arguments[0])
	}
	return id, nil
}

// readHistory runs a query. It is an error if the query has an ID that is not found.
func readHistory(ctx context.Context, client *kgo.Client, q changes.Query) (changes.History, error) {
	history, err := changes.Read(ctx, client, q)
	if err == nil && q.ID != 0 && len(history.Changes) == 0 {
		err = fmt.Errorf("change %d is not in the history, or you lack Describe on its topic, its group or the cluster", q.ID)
	}
	return history, err
}

func (o *changesOptions) show(out io.Writer, history changes.History) error {
	slices.Reverse(history.Changes)
	if o.output == "json" {
		return json.NewEncoder(out).Encode(history)
	}
	if o.query.ID != 0 {
		c := history.Changes[0]
		fmt.Fprintln(out, headline(c))
		for _, item := range c.Items {
			fmt.Fprintln(out, " ", item)
		}
		if c.Omitted > 0 {
			fmt.Fprintf(out, "  %d values are not stored, or you may not see them\n", c.Omitted)
		}
		return nil
	}
	const itemsMax = 3
	table := cmdutil.NewTable(out, "ID", "TIME", "PRINCIPAL", "ADDRESS", "CLIENT-ID", "ACTION", "RESOURCE", "VALUES")
	for _, c := range history.Changes {
		table.Row(c.ID, formatTime(c.TimeMs), changes.Printable(c.Principal), cmp.Or(c.Address, "-"), changes.Printable(cmp.Or(c.ClientID, "-")), c.Action, resourceOf(c), c.Summary(itemsMax))
	}
	err := table.Flush()
	if history.More {
		fmt.Fprintln(out, "There are earlier changes; --limit 0 shows all.")
	}
	return err
}

func headline(c changes.Change) string {
	return fmt.Sprintf("Change %d at %s by %s from %s with client ID %s: %s %s", c.ID, formatTime(c.TimeMs),
		changes.Printable(c.Principal), cmp.Or(c.Address, "an unknown address"), changes.Printable(c.ClientID), c.Action, resourceOf(c))
}

func resourceOf(c changes.Change) string {
	if c.Name == "" {
		return string(c.Kind)
	}
	return string(c.Kind) + " " + changes.Printable(c.Name)
}

func formatTime(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
