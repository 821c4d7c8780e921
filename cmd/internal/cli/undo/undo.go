package undo

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/permission"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/topicinfo"
)

// plan is what an undo would do.
type plan struct {
	Steps []string `json:"steps"`
	Notes []string `json:"notes"`
	// Conflicts prevent the execution, unless it is forced.
	Conflicts []string `json:"conflicts"`
	// Unreverted lists the selected changes that the plan leaves in place. The undo then fails, after it
	// has reverted the others.
	Unreverted []string `json:"unreverted,omitempty"`
	// Next lists what remains to be done after the execution.
	Next []string `json:"next,omitempty"`
	Done bool     `json:"done"`
	// actions make the changes, and checks then wait for their effect. Each may be repeated.
	actions, checks []func(context.Context) error
}

func addf(lines *[]string, format string, args ...any) {
	*lines = append(*lines, fmt.Sprintf(format, args...))
}

// undoer holds the flags and the state of `odradek undo`.
type undoer struct {
	id                    int64
	topic, group, as      string
	erase, execute, force bool
	since, user           string
	sinceMs               int64
	replace, appends      bool
	partitioner           string
	output                cmdutil.Format

	client  *kgo.Client
	retrier remote.Retrier
	// batchLimits maps the topics that an append writes to their max.message.bytes.
	batchLimits sync.Map
	// owner identifies this command in its claims to append.
	owner string
	plan
}

// newPart returns an undoer with the same client and options, and an empty plan.
func (u *undoer) newPart() *undoer {
	return &undoer{client: u.client, retrier: u.retrier, since: u.since, replace: u.replace, execute: u.execute, force: u.force, partitioner: u.partitioner, owner: u.owner}
}

func undoCommand() *cobra.Command {
	u := undoer{owner: rand.Text()}
	command := &cobra.Command{
		Use:   "undo [ID]",
		Short: "Restore a deleted topic, a group's offsets, a setting or ACLs",
		Long: "Reverts a change that odradek changes lists: the deletion of a topic, a reset or deletion of a group's offsets, or a change of settings or ACLs. " +
			"--since reverts all of them since a time, and fails after that if any other change remains. " +
			"It shows a plan, and changes nothing without --execute. Without arguments, it lists the deleted topics that are kept.\n" +
			"A topic returns with its records, its settings and its groups' offsets. That needs Read on its old name and Create on its new one. " +
			"A transaction that was open at the deletion must have ended, and returns with its outcome. " +
			"A mirror topic that returns under another name becomes an ordinary topic.\n" +
			"If a newer topic has the name, --replace renames that one to _odradek-replaced-ID, appends its records to the restored topic, and deletes it. " +
			"Meanwhile, producers wait, so that each key's records stay in order. That also needs Write and Delete. " +
			"If the command is interrupted, the producers keep waiting: repeat it, or finish it with --append.\n" +
			"Offsets and settings need the same permissions as any change of them. A share group gets back its start offsets, but not the state of later records.\n" +
			"Records that retention, compaction or DeleteRecords have removed do not return.",
		Example: "  odradek undo --topic orders --replace --execute\n  odradek undo --group billing\n  odradek undo --group billing --since -30m\n  odradek undo --since -10m --user alice --replace\n  odradek undo 42 --execute\n  odradek undo --topic secrets --erase --execute",
		Args:    cobra.MaximumNArgs(1),
	}
	seeds, flags := remote.BootstrapFlags(command), command.Flags()
	flags.StringVar(&u.topic, "topic", "", "restore the deleted topics with this name, topic ID or regular expression")
	flags.StringVar(&u.group, "group", "", "revert the last reset or deletion of this group's offsets")
	flags.StringVar(&u.since, "since", "", "revert all changes since this time or, with --group, restore its offsets as they were then: "+cmdutil.TimeForms)
	flags.StringVar(&u.user, "user", "", "with --since: revert only this user's changes")
	flags.StringVar(&u.as, "as", "", "restore a topic under this name; by default its own or, if that is taken, NAME-restored")
	flags.BoolVar(&u.replace, "replace", false, "give each topic its own name, also if it was restored under another, and append the records of a newer topic that has the name")
	flags.BoolVar(&u.appends, "append", false, "finish an interrupted --replace: append the records of the renamed topics to the restored ones, and delete the renamed ones")
	flags.StringVar(&u.partitioner, "partitioner", "", "with --replace or --append: place the keys that the restored topic lacks by "+partitionerChoices+"; by default as in the restored topic")
	flags.BoolVar(&u.erase, "erase", false, "erase the deleted topics from the nodes' disks instead of restoring them; needs Delete")
	flags.BoolVar(&u.execute, "execute", false, "execute the plan")
	flags.BoolVar(&u.force, "force", false, "execute it despite conflicts, such as a later change")
	cmdutil.OutputFlag(flags, &u.output)
	command.MarkFlagsMutuallyExclusive("topic", "group", "user")
	for _, other := range []string{"topic", "as", "erase"} {
		command.MarkFlagsMutuallyExclusive("since", other)
	}
	command.MarkFlagsMutuallyExclusive("group", "replace")
	command.MarkFlagsMutuallyExclusive("as", "erase", "replace", "append")
	command.RunE = func(command *cobra.Command, arguments []string) (err error) {
		u.id, err = parseID(arguments)
		err = cmp.Or(err, parseMs("since", u.since, &u.sinceMs))
		lists := u.id == 0 && u.topic+u.group+u.since == ""
		switch {
		case err != nil:
			return err
		case u.id != 0 && u.topic+u.group+u.since != "", lists && (u.execute || u.erase || u.force || u.replace || u.as != ""):
			return errors.New("name exactly one of a change's ID, --topic, --group and --since")
		case command.Flags().Changed("user") && (u.user == "" || u.since == ""):
			return errors.New("--user needs a name, and --since")
		case u.since != "" && u.group == "" && command.Flags().Changed("group"):
			return errors.New("--group must not be empty")
		case u.appends && u.topic == "":
			return errors.New("--append needs --topic")
		case flags.Changed("partitioner") && (!u.appends && !u.replace || partitioners[u.partitioner] == nil && u.partitioner != keepNumbers):
			return fmt.Errorf("--partitioner needs --replace or --append, and must be %s", partitionerChoices)
		case !u.execute:
			remote.MarkDryRun(command)
		}
		if u.client, err = remote.Connect(command, *seeds); err != nil {
			return err
		}
		defer u.client.Close()
		if u.retrier = remote.RetrierOf(command); lists {
			return u.retrier.Run(command, u.client, nil, func(out io.Writer) error { return u.listKept(command.Context(), out) })
		}
		return u.run(command.Context(), cmdutil.Escaped(command.OutOrStdout()))
	}
	return command
}

func (u *undoer) run(ctx context.Context, out io.Writer) error {
	if err := u.retrier.Do(ctx, u.client, nil, func() error { return u.makePlan(ctx) }); err != nil {
		return err
	}
	if u.output == "json" {
		err := u.executePlan(ctx, io.Discard)
		return errors.Join(err, json.NewEncoder(out).Encode(u.plan))
	}
	for i, lines := range [][]string{u.Steps, u.Notes, u.Conflicts, u.Unreverted} {
		for _, line := range lines {
			fmt.Fprintln(out, []string{"", "Note: ", "Conflict: ", "Not reverted: "}[i]+line)
		}
	}
	return u.executePlan(ctx, out)
}

func (u *undoer) executePlan(ctx context.Context, out io.Writer) (err error) {
	switch {
	case len(u.actions) == 0 && len(u.Conflicts)+len(u.Unreverted) > 0:
		return errors.New("nothing can be restored")
	case len(u.Conflicts) > 0 && !u.force:
		return errors.New("nothing was changed because of the conflicts; to proceed anyway, add --force --execute")
	case len(u.actions) == 0:
		fmt.Fprintln(out, "The previous values already apply.")
		return nil
	case !u.execute:
		fmt.Fprintln(out, "Nothing was changed. To execute this plan, add --execute.")
		return nil
	}
	if err := u.runActions(ctx); err != nil {
		return err
	}
	u.Done = len(u.Unreverted) == 0
	if u.Done {
		fmt.Fprintln(out, "Done.")
	} else {
		err = fmt.Errorf("the plan was executed, but these changes remain:\n%s", strings.Join(u.Unreverted, "\n"))
	}
	for _, line := range u.Next {
		fmt.Fprintln(out, line)
	}
	return err
}

func (u *undoer) runActions(ctx context.Context) error {
	for _, action := range slices.Concat(u.actions, u.checks) {
		if err := u.retrier.Do(ctx, u.client, nil, func() error { return action(ctx) }); err != nil {
			return err
		}
	}
	return nil
}

func (u *undoer) makePlan(ctx context.Context) error {
	u.plan = plan{Steps: []string{}, Notes: []string{}, Conflicts: []string{}}
	switch {
	case u.appends:
		return u.planAppend(ctx)
	case u.since != "" && u.group != "":
		return u.planPastOffsets(ctx)
	case u.since != "":
		return u.planIncident(ctx)
	case u.topic != "":
		return u.planTopics(ctx, u.topic)
	}
	c, err := u.findChange(ctx)
	if err != nil {
		return err
	}
	addf(&u.Steps, "%s", headline(c))
	switch {
	case c.Kind == changes.Topic && c.Action == changes.Delete:
		return u.planTopics(ctx, c.TopicID)
	case u.erase || u.replace || u.as != "":
		return errors.New("--as, --replace and --erase apply only to a deleted topic")
	}
	return u.planValues(ctx, c)
}

// planValues plans reverting any change but the deletion of a topic.
func (u *undoer) planValues(ctx context.Context, c changes.Change) error {
	if c.Omitted > 0 {
		u.cannotRestore("%d values can't be restored: they were too many to store, or you may not see them. Settings need DescribeConfigs, and offsets Describe on their topic.", c.Omitted)
	}
	switch {
	case c.HasOffsets():
		return u.planOffsets(ctx, c)
	case c.Action == changes.Configure:
		return u.planSettings(ctx, c)
	case c.Kind == changes.ACL:
		return u.planACLs(ctx, c)
	case c.Action == changes.DeleteRecords:
		return fmt.Errorf("change %d can't be undone: deleted records are not kept", c.ID)
	}
	return fmt.Errorf("change %d (%s %s) can't be undone by this command; odradek changes %[1]d shows the previous values", c.ID, c.Action, resourceOf(c))
}

func (u *undoer) findChange(ctx context.Context) (changes.Change, error) {
	history, err := readHistory(ctx, u.client, changes.Query{ID: u.id, Name: u.group})
	found := slices.DeleteFunc(history.Changes, func(c changes.Change) bool { return u.id == 0 && !c.HasOffsets() })
	if len(found) == 0 {
		return changes.Change{}, cmp.Or(err, fmt.Errorf("the history has no reset or deletion of the offsets of group %s that you may see, which needs Read on the group; --since TIME restores them as they were then", u.group))
	}
	undone := undoneOffsets(found)
	if last := found[0]; len(last.Items) > 0 && !slices.ContainsFunc(last.Items, func(item changes.Item) bool { return !undone[item.Key] }) {
		addf(&u.Conflicts, "Change %d has reverted an earlier change, which this would apply again.", last.ID)
	}
	u.findEarlierResets(found, undone)
	return found[0], nil
}

// undoneOffsets reports, for each partition, whether the newest change of a group's offset restored the
// value that the previous change had replaced, unless that change was itself an undo.
func undoneOffsets(history []changes.Change) map[string]bool {
	previous, undone := map[string]changes.Item{}, map[string]bool{}
	for _, c := range slices.Backward(history) {
		for _, item := range c.Items {
			before, changed := previous[item.Key]
			undone[item.Key] = changed && !undone[item.Key] && c.Action != changes.Delete && cmdutil.Deref(item.New) == cmdutil.Deref(before.Old)
			previous[item.Key] = item
		}
	}
	return undone
}

// relatedResetsMs is how long before a group's last reset another one may belong to the same mistake.
const relatedResetsMs = 3_600_000

// findEarlierResets reports the recent resets of other partitions than those of the newest change. An
// operator who resets one topic after another makes a change for each.
func (u *undoer) findEarlierResets(history []changes.Change, undone map[string]bool) {
	superseded := map[string]bool{}
	for i, c := range history {
		remains := slices.ContainsFunc(c.Items, func(item changes.Item) bool {
			return item.Old != nil && !superseded[item.Key] && !undone[item.Key]
		})
		if i > 0 && remains && history[0].TimeMs-c.TimeMs <= relatedResetsMs {
			addf(&u.Unreverted, "An earlier reset remains: change %d at %s, %s. To revert it too, run: odradek undo %[1]d", c.ID, formatTime(c.TimeMs), c.Summary(3))
		}
		for _, item := range c.Items {
			superseded[item.Key] = true
		}
	}
}

// require fails unless the user has the permissions for the plan. A dry run only notes that.
func (u *undoer) require(ctx context.Context, needs ...permission.Need) error {
	err := permission.Require(ctx, u.client, needs...)
	if !u.execute && errors.As(err, new(permission.Missing)) {
		addf(&u.Notes, "This plan can't be executed, because %v.", err)
		return nil
	}
	return err
}

// cannotRestore reports a value that stays. For a single change, --force accepts that.
func (u *undoer) cannotRestore(format string, args ...any) {
	if u.since == "" {
		addf(&u.Conflicts, format, args...)
	} else {
		addf(&u.Unreverted, format, args...)
	}
}

// revert adds the step that sets a value back, and reports whether one is needed.
func (u *undoer) revert(item changes.Item, current *string) bool {
	same := func(a, b *string) bool { return a == b || a != nil && b != nil && topicinfo.SameValue(*a, *b) }
	if same(current, item.Old) {
		return false
	}
	if !same(current, item.New) {
		addf(&u.Conflicts, "%s has changed since, from %s to %s.", changes.Printable(item.Key), changes.Shown(item.New), changes.Shown(current))
	}
	addf(&u.Steps, "Set %s", changes.Item{Key: item.Key, Old: current, New: item.Old})
	return true
}

// topicNames returns the current names of the topics by ID.
func (u *undoer) topicNames(ctx context.Context) (map[string]string, error) {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, u.client)
	if err != nil {
		return nil, err
	}
	names := map[string]string{}
	for _, t := range resp.Topics {
		names[cmdutil.FormatUUID(t.TopicID)] = cmdutil.Deref(t.Topic)
	}
	return names, nil
}
