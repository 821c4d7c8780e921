package records

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/quote"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/browse"
	"odradek/internal/admin/deadletters"
)

// letterOptions holds the flags of `odradek dead-letters`.
type letterOptions struct {
	topic, source     string
	partitions        []int32
	letters           []string
	showSent, execute bool
	discard           bool
	registry          registryOptions
	output            cmdutil.Format
	span              spanOptions
	filter            filterOptions
}

func deadLettersCommand() *cobra.Command {
	o := letterOptions{span: spanOptions{fromBeginning: true}}
	command := &cobra.Command{
		Use:   "dead-letters",
		Short: "List dead letters, and send them back to their topics or discard them",
		Long: "Lists the dead letters of share groups, Kafka Connect, Kafka Streams and Spring Kafka, with a plan for sending them back. --execute sends those that are ready,\n" +
			"and exits with 1 if others are unsendable or rejected. After an interruption, run it again: the topic TOPIC.odradek-sent records which letters were sent.\n\n" +
			"--key, --header and --contains apply to the record that would be sent, and to the letter's headers. TIME is as in odradek consume.",
		Example: "  odradek dead-letters list dlq.orders\n" +
			"  odradek dead-letters resend dlq.orders --letter 0:17,0:21 --execute\n" +
			"  odradek dead-letters resend orders-dlt --source-topic orders --offset @-1d --contains timeout --execute",
		Args:        cmdutil.NoArgs,
		Annotations: map[string]string{cmdutil.DefaultVerb: "resend"},
	}
	seeds := remote.BootstrapFlags(command)
	flags := command.Flags()
	flags.StringVar(&o.topic, "topic", "", "the dead-letter topic's name")
	flags.StringVar(&o.source, "source-topic", "", "select only letters that came from this topic, and also send those that contradict its records")
	flags.StringSliceVar(&o.letters, "letter", nil, "select only these letters, PARTITION:OFFSET,…")
	flags.Int32SliceVar(&o.partitions, "partition", nil, "select only these partitions of the dead-letter topic")
	flags.StringVar(&o.span.offset, "offset", "", "where to start: earliest, an offset, -N or @TIME (default earliest)")
	flags.StringVar(&o.span.until, "until", "", "where to stop: end, an offset or @TIME (default end)")
	flags.BoolVar(&o.showSent, "show-sent", false, "also list the letters that were already sent back or discarded")
	flags.Bool("list", false, "list the letters")
	flags.Bool("resend", false, "send the letters back, which is the default; without --execute, only show the plan")
	flags.BoolVar(&o.discard, "discard", false, "give up the letters, so that only --letter can still send them; without --execute, only show the plan")
	o.registry.addFlags(command)
	flags.BoolVar(&o.execute, "execute", false, "send or discard the letters; without this flag, only the plan is shown")
	cmdutil.OutputFlag(flags, &o.output)
	o.filter.addFlags(command, "select")
	cmdutil.Require(command, "topic")
	command.MarkFlagsOneRequired("list", "resend", "discard")
	command.MarkFlagsMutuallyExclusive("list", "resend", "discard")
	command.MarkFlagsMutuallyExclusive("list", "execute")
	for _, name := range []string{"partition", "offset", "until"} {
		command.MarkFlagsMutuallyExclusive("letter", name)
	}
	command.RunE = func(command *cobra.Command, _ []string) error {
		if err := o.prepare(command); err != nil {
			return err
		}
		if !o.execute {
			remote.MarkDryRun(command)
		}
		cluster, err := remote.FromFlags(command, *seeds)
		if err != nil {
			return err
		}
		cluster.WarnUnused(command)
		codec, err := o.registry.codec(command, cluster)
		if err != nil && !errors.Is(err, remote.ErrNoRegistry) {
			return err
		}
		if err := o.filter.prepare(command, codec); err != nil {
			return err
		}
		client, err := cluster.Connect(command)
		if err != nil {
			return err
		}
		defer client.Close()
		return o.run(command, client)
	}
	return command
}

func (o *letterOptions) prepare(command *cobra.Command) error {
	// An unset variable in a script must not select all letters.
	for name, value := range map[string]string{"topic": o.topic, "source-topic": o.source, "letter": strings.Join(o.letters, ""), "contains": o.filter.text, "offset": o.span.offset} {
		if value == "" && command.Flags().Changed(name) {
			return fmt.Errorf("--%s must not be empty", name)
		}
	}
	return o.span.prepare(command, "")
}

// open returns the letters that the flags select.
func (o *letterOptions) open(command *cobra.Command, client *kgo.Client) (*deadletters.Queue, error) {
	q, err := deadletters.Open(command.Context(), client, o.topic, o.partitions...)
	if err != nil {
		return nil, err
	}
	q.WithSent, q.SourceTopic = o.showSent || len(o.letters) > 0, o.source
	q.Matches = func(r *kgo.Record) bool {
		matches, _ := o.filter.matches(r) // run checks registryErr.
		return matches
	}
	if len(o.letters) == 0 {
		q.Ranges, err = o.span.ranges(command.Context(), o.topic, q.Topic, q.Ranges)
		return q, err
	}
	places := make([]deadletters.Place, len(o.letters))
	for i, text := range o.letters {
		if _, err := fmt.Sscanf(text, "%d:%d", &places[i].Partition, &places[i].Offset); err != nil || places[i].String() != text {
			return nil, fmt.Errorf("--letter must be PARTITION:OFFSET, got %q", text)
		}
	}
	return q, q.Only(places)
}

func (o *letterOptions) run(command *cobra.Command, client *kgo.Client) error {
	ctx, out, retrier := command.Context(), command.OutOrStdout(), remote.RetrierOf(command)
	var q *deadletters.Queue
	var report letterReport
	err := retrier.Do(ctx, client, []string{o.topic}, func() (err error) {
		if q, err = o.open(command, client); err != nil {
			return err
		}
		report.Letters = []deadletters.Row{}
		report.Plan, err = q.Plan(ctx, func(l deadletters.Letter, r *kgo.Record) {
			report.Letters = append(report.Letters, l.Row(o.excerptView(), r))
		})
		return err
	})
	if err == nil && len(o.filter.conditions) > 0 {
		err = o.filter.registryErr
	}
	if o.discard {
		report.Plan = deadletters.Plan{States: report.States}
	}
	if err == nil && o.output == "text" {
		err = report.printPlan(out)
	}
	if err != nil {
		return err
	}
	wait := max(retrier.Timeout, remote.QueryTimeout)
	if o.discard {
		return o.discardLetters(command, q, report, wait)
	}
	return o.sendLetters(command, q, report, wait)
}

func (o *letterOptions) sendLetters(command *cobra.Command, q *deadletters.Queue, report letterReport, wait time.Duration) (err error) {
	out, ready, unsendable := command.OutOrStdout(), report.States[deadletters.Ready], report.States[deadletters.Unsendable]
	var rejections deadletters.Rejections
	if o.execute && ready > 0 {
		if report.Sent, err = q.Send(command.Context(), wait); err != nil && !errors.As(err, &rejections) {
			return fmt.Errorf("stopped after %d of %d letters (run the command again to continue): %w", report.Sent, ready, err)
		}
	}
	for _, rejection := range rejections {
		fmt.Fprintln(cmdutil.Escaped(command.ErrOrStderr()), "odradek:", rejection)
	}
	if o.output == "json" {
		err = json.NewEncoder(out).Encode(report)
	} else {
		if !o.execute && ready > 0 {
			fmt.Fprintln(out, "Nothing was changed. To send the letters that are ready, use resend with --execute.")
		}
		_, err = fmt.Fprintf(out, "ready=%d duplicate=%d unsendable=%d sent=%d\n", ready, report.States[deadletters.Duplicate], unsendable, report.Sent)
	}
	if err == nil && o.execute && (unsendable > 0 || report.Sent < ready) {
		return cmdutil.ExitError{Code: 1, Message: "some of the selected letters were not sent back; to give one up, run odradek dead-letters discard " + o.topic + " --letter PARTITION:OFFSET --execute"}
	}
	return err
}

func (o *letterOptions) discardLetters(command *cobra.Command, q *deadletters.Queue, report letterReport, wait time.Duration) (err error) {
	out, selected := command.OutOrStdout(), report.States[deadletters.Ready]+report.States[deadletters.Unsendable]
	if o.execute && selected > 0 {
		if report.Discarded, err = q.Discard(command.Context(), wait); err != nil {
			return fmt.Errorf("stopped after %d of %d letters (run the command again to continue): %w", report.Discarded, selected, err)
		}
	}
	if o.output == "json" {
		return json.NewEncoder(out).Encode(report)
	}
	if !o.execute && selected > 0 {
		fmt.Fprintln(out, "Nothing was changed. To discard these letters, add --execute.")
	}
	_, err = fmt.Fprintf(out, "selected=%d discarded=%d\n", selected, report.Discarded)
	return err
}

// excerptBytes is how much of a key or value is listed.
const excerptBytes = 32

// excerptView stops decoding once the registry has failed, because each attempt may wait for it.
func (o *letterOptions) excerptView() browse.View {
	view := browse.View{Length: excerptBytes}
	if o.filter.registryErr == nil {
		view.Schemas = o.filter.view.Schemas
	}
	return view
}

type letterReport struct {
	Letters []deadletters.Row `json:"letters"`
	deadletters.Plan
	Sent      int `json:"sent"` // by this run
	Discarded int `json:"discarded,omitempty"`
}

func (r letterReport) printPlan(out io.Writer) error {
	excerpt := func(t browse.Text) string {
		if t.Cut {
			return t.Text + "…"
		}
		return t.Text
	}
	table := cmdutil.NewTable(out, "LETTER", "TIME", "STATE", "SOURCE", "GROUP", "KEY", "VALUE", "ERROR")
	for _, l := range r.Letters {
		table.Row(l.Place, time.UnixMilli(l.TimeMs).UTC().Format(time.RFC3339), l.State, l.Source, l.Group, excerpt(l.Key), excerpt(l.Value), l.Message)
	}
	fmt.Fprintln(table)
	for _, l := range r.Letters {
		if l.Note != "" {
			fmt.Fprintf(table, "Letter %v is %s: %s.\n", l.Place, l.State, l.Note)
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(r.Topics)) {
		fmt.Fprintf(table, "Records to send to %s: %d%s\n", topic, r.Topics[topic], r.UnverifiedText(topic))
	}
	for _, warning := range r.Warnings {
		fmt.Fprintln(table, quote.Line(warning))
	}
	return table.Flush()
}
