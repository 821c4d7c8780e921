// Package apply implements `odradek apply` and `odradek export`, which keep a cluster's topics, ACLs,
// quotas and schemas in a file.
package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/quote"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/desired"
)

const help = `Compares a cluster with YAML or JSON files, or those in and below a directory, and prints the changes that make it match. With --execute, it makes them.
Exit code: 0 if the cluster matches, 1 if changes are pending, 2 if the file cannot be applied.

    topics:
      orders:
        partitions: 6            # if omitted: the default, or what the topic has
        replication-factor: 3    # likewise
        config: {retention.ms: 604800000}
    groups:
      billing:
        config: {share.auto.offset.reset: earliest}
    acls:
      - principal: User:billing
        topic: orders            # or group, transactional-id, or cluster: true
        pattern: prefixed        # default: literal
        host: 10.0.0.0/8         # default: "*"
        allow: [read, describe]  # or deny
    quotas:
      - user: billing            # or client-id, both, or ip; a name may be <default>
        config: {consumer_byte_rate: 10485760}
    schemas:
      orders-value:
        file: order.avsc         # relative to this file; or schema: TEXT
        type: avro               # or protobuf, json; default: detected
        compatibility: FULL      # if omitted: not changed
        references:              # without a version: the subject's schema in this file, or its latest
          - {name: Money, subject: money, version: 1}

Each section is optional. Nothing is deleted or reset without --prune, and internal topics, mirror topics, the receipts of dead letters and the topics of an unfinished undo are never deleted.
New and changed topics, groups, quotas and schemas are validated first, and nothing is changed if one is rejected. If a change still fails, earlier ones remain.`

type options struct {
	connection
	prune, files []string
	execute      bool
	output       cmdutil.Format
}

// Command returns `odradek apply`.
func Command() *cobra.Command {
	var o options
	command := &cobra.Command{
		Use:               "apply FILE|DIRECTORY…",
		Short:             "Make a cluster's topics, group settings, ACLs, quotas and schemas match files",
		Long:              help,
		Example:           "  odradek apply cluster.yaml\n  odradek apply cluster.yaml --execute\n  odradek apply teams/shop --prefix shop. --prune topics,configs,acls --execute",
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault),
		RunE:              o.run,
	}
	o.addFlags(command, "prune")
	flags := command.Flags()
	flags.BoolVar(&o.execute, "execute", false, "make the changes; without this flag, only the plan is shown")
	flags.StringSliceVar(&o.prune, "prune", nil, "delete what the file does not list, KIND,…: topics, acls, quotas, schemas, groups for their settings, or configs for the keys of listed topics, groups and quotas")
	flags.StringArrayVarP(&o.files, "file", "f", nil, "a file or directory, like an argument; may be repeated")
	cmdutil.OutputFlag(flags, &o.output)
	return command
}

func (o *options) readFile(arguments []string) (*desired.State, error) {
	if err := checkKinds("prune", o.prune, append([]string{desired.Configs}, desired.Sections...)); err != nil {
		return nil, err
	}
	if arguments = append(arguments, o.files...); len(arguments) == 0 {
		return nil, errors.New("a FILE or DIRECTORY is required; odradek export writes such a file")
	}
	want, err := desired.ReadFiles(arguments...)
	if err != nil {
		return nil, err
	}
	for _, kind := range o.prune {
		if kind != desired.Configs && !want.Has(kind) {
			return nil, fmt.Errorf("--prune %s: %s has no section %[1]s; to delete all of them, add one with the value {} or []", kind, strings.Join(arguments, ", "))
		}
	}
	return want, nil
}

func (o *options) run(command *cobra.Command, arguments []string) error {
	want, err := o.readFile(arguments)
	if err != nil {
		return err
	}
	if !o.execute {
		remote.MarkDryRun(command)
	}
	cluster, client, err := o.open(command, want.Has(desired.Schemas))
	if err != nil {
		return err
	}
	defer client.Close()
	if want.Has(desired.Schemas) && cluster.Registry == nil {
		return fmt.Errorf("the file has schemas, but %w", remote.ErrNoRegistry)
	}
	ctx, retrier := command.Context(), remote.RetrierOf(command)
	settings := desired.Options{Prune: o.prune, DryRun: !o.execute, Wait: retrier.Timeout}
	settings.Spared = func(ctx context.Context) (map[string]string, error) { return unfinishedUndos(ctx, client) }
	var plan *desired.Plan
	if err := retrier.While(ctx, isRetriable, func() (err error) {
		plan, err = cluster.Plan(ctx, want, settings)
		return err
	}); err != nil {
		return err
	}
	out := cmdutil.Escaped(command.OutOrStdout())
	text := out
	if o.output == "json" {
		text = io.Discard
	}
	printPlan(text, plan)
	switch {
	case len(plan.Problems) > 0:
		err = fmt.Errorf("the file cannot be applied, and nothing was changed:\n  %s", strings.Join(plan.Problems, "\n  "))
	case len(plan.Changes) == 0:
		fmt.Fprintln(text, "No changes.")
	case !o.execute:
		fmt.Fprintf(text, "Changes pending: %d. Nothing was changed; add --execute to make them.\n", len(plan.Changes))
		err = cmdutil.ExitError{Code: 1}
	default:
		if err = plan.Execute(ctx); err != nil {
			break
		}
		retrier.AwaitPropagation(ctx, client, func(ctx context.Context, broker kmsg.Requestor) (bool, error) {
			return want.Matches(ctx, desired.Cluster{Brokers: broker, Prefixes: o.prefixes}, settings)
		})
		fmt.Fprintf(text, "Changes made: %d.\n", len(plan.Changes))
	}
	if o.output == "json" {
		encoder := json.NewEncoder(out)
		encoder.SetEscapeHTML(false)
		return cmp.Or(encoder.Encode(plan), err)
	}
	return err
}

func printPlan(out io.Writer, plan *desired.Plan) {
	for _, change := range plan.Changes {
		fmt.Fprintln(out, change.Action, change.Kind, quote.Line(change.Name))
		for _, detail := range change.Details {
			fmt.Fprintln(out, "    "+detail)
		}
	}
	for _, note := range plan.Notes {
		fmt.Fprintln(out, "note:", note)
	}
}
