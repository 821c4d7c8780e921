package mirroring

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	humanize "github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"odradek/broker/base/quote"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/mirror"
)

const allowsEveryoneFlag = "source-allows-everyone"

// switchOptions are the flags of odradek mirror switch.
type switchOptions struct {
	mirrorOptions
	mirror.SwitchOptions
	execute, undo, allowsEveryone bool
	rewind, acceptSkipped         []string
}

func mirrorSwitchCommand() *cobra.Command {
	var o switchOptions
	command := &cobra.Command{
		Use:   "switch",
		Short: "Move producers and consumers to the target: stop, drain, check, promote",
		Long: "Moves topics to the target without losing or duplicating a record: stops producers, copies what is left, verifies both clusters, and promotes the mirrors.\n" +
			"Without --execute, it only shows the plan. If a step fails before the commit, producers can write to the source again.\n" +
			"If the command was killed, repeat it to complete the switch, or add --undo to make the source writable again.\n" +
			"An undo fails until the groups that may have read input while their output was rejected are rewound or accepted.",
		Example: "  odradek mirror switch --from kafka-1:9092 --to localhost:9092\n  odradek mirror switch --from kafka-1:9092 --to localhost:9092 --execute\n" +
			"  odradek mirror switch --from kafka-1:9092 --undo --execute",
		Args: cmdutil.NoArgs,
	}
	o.addCopyFlags(command)
	flags := command.Flags()
	flags.BoolVar(&o.execute, "execute", false, "perform the switch; without this flag, only the plan is shown")
	flags.BoolVar(&o.SkipCheck, "skip-check", false, "don't compare the records, which reads all of them from both clusters")
	flags.BoolVar(&o.AcceptGaps, "accept-gaps", false, "switch although the source deleted records before they were copied")
	flags.BoolVar(&o.AcceptFewerReplicas, "accept-fewer-replicas", false, "switch although topics have fewer replicas on the target than on the source")
	flags.BoolVar(&o.AcceptWritableSource, "accept-writable-source", false, "switch although the source can't be made to reject all producers; stop them yourself first")
	flags.BoolVar(&o.undo, "undo", false, "undo a switch that was killed before its commit; does not contact the target")
	flags.StringArrayVar(&o.rewind, "rewind", nil, "with --undo, return these stopped groups to their offsets from before the switch, in the same form as --topics")
	flags.StringArrayVar(&o.acceptSkipped, "accept-skipped-input", nil, "with --undo, let these groups keep their offsets although the switch may have rejected their output, in the same form")
	flags.BoolVar(&o.allowsEveryone, allowsEveryoneFlag, false, "give the source's allow.everyone.if.no.acl.found, =true or =false, if the plan asks for it (default: detected)")
	command.RunE = func(command *cobra.Command, _ []string) error {
		if !o.execute {
			remote.MarkDryRun(command)
		}
		o.Wait = remote.RetrierOf(command).Timeout
		if flags.Changed(allowsEveryoneFlag) {
			o.AllowEveryone = &o.allowsEveryone
		}
		if o.undo {
			return o.undoSwitch(command)
		}
		if len(o.rewind)+len(o.acceptSkipped) > 0 {
			return errors.New("--rewind and --accept-skipped-input need --undo")
		}
		link, err := o.open(command, 0)
		if err != nil {
			return err
		}
		defer link.Close()
		o.SourceHasRegistry = o.sourceHasRegistry
		o.Progress = func(done, total int) {
			fmt.Fprintf(command.ErrOrStderr(), "   %d of %d partitions compared\n", done, total)
		}
		s, err := link.PlanSwitch(command.Context(), o.SwitchOptions)
		if err != nil {
			return err
		}
		if !o.execute {
			return o.showPlan(command.OutOrStdout(), &s.Plan)
		}
		return o.executeSwitch(command, s)
	}
	return command
}

// dryRunLine ends the output of a dry run.
const dryRunLine = "Nothing was changed. Repeat the command with --execute to do this."

func (o *switchOptions) showPlan(out io.Writer, plan *mirror.Plan) error {
	gaps := gapLines(plan)
	if o.output == "json" {
		lists := map[string][]string{"topics": plan.Topics, "steps": plan.Steps}
		for key, list := range map[string][]string{"switched": plan.Switched, "gaps": gaps, "problems": plan.Problems, "notes": plan.Notes} {
			if len(list) > 0 {
				lists[key] = list
			}
		}
		return json.NewEncoder(out).Encode(lists)
	}
	fmt.Fprintf(out, "%d topics: %s\n", len(plan.Topics), strings.Join(plan.Topics, ", "))
	if len(plan.Switched) > 0 {
		fmt.Fprintf(out, "Already switched: %s\n", strings.Join(plan.Switched, ", "))
	}
	for i, title := range plan.Steps {
		fmt.Fprintf(out, "%d. %s\n", i+1, title)
	}
	printLabeled(out, "Note", plan.Notes)
	printLabeled(out, "Gap", gaps)
	printLabeled(out, "Problem", plan.Problems)
	last := dryRunLine
	if len(plan.Problems) > 0 {
		last = "Nothing was changed. Resolve the problems, then repeat the command with --execute."
	}
	_, err := fmt.Fprintln(out, last)
	return err
}

func gapLines(plan *mirror.Plan) (lines []string) {
	for _, gap := range plan.Gaps {
		lines = append(lines, gap.String())
	}
	return lines
}

func printLabeled(out io.Writer, label string, lines []string) {
	for _, line := range lines {
		fmt.Fprintf(cmdutil.Escaped(out), "%s: %s\n", label, quote.Line(line))
	}
}

func (o *switchOptions) executeSwitch(command *cobra.Command, s *mirror.Switch) error {
	out := command.OutOrStdout()
	if o.output == "json" {
		out = command.ErrOrStderr()
	}
	printLabeled(out, "Note", s.Notes)
	printLabeled(out, "Gap", gapLines(&s.Plan))
	result, err := s.Execute(command.Context(), func(number int, title string) { fmt.Fprintf(out, "%d. %s\n", number, title) })
	if err != nil {
		return err
	}
	printLabeled(out, "Note", result.Notes)
	if o.output == "json" {
		return json.NewEncoder(command.OutOrStdout()).Encode(map[string]any{"topics": result.Topics, "records_compared": result.Records, "groups_at_source": result.Consuming})
	}
	fmt.Fprintf(out, "The target has taken over %d topics; %s records were compared.\n", len(result.Topics), humanize.Comma(result.Records))
	if len(result.Consuming) > 0 {
		fmt.Fprintf(out, "These groups still have members at the source; at the target, they will resume from their offsets before producers were stopped: %s\n", strings.Join(result.Consuming, ", "))
	}
	return nil
}

func (o *switchOptions) undoSwitch(command *cobra.Command) error {
	// These flags are accepted, so that --undo can be added to the command that was interrupted.
	for _, flag := range []string{"to", "to-config", "name", "groups", "skip-check", "accept-gaps", "accept-open-target", "accept-fewer-replicas", "accept-writable-source", allowsEveryoneFlag} {
		if command.Flags().Changed(flag) {
			fmt.Fprintf(command.ErrOrStderr(), "odradek: --%s has no effect with --undo\n", flag)
		}
	}
	selection, err := o.selection()
	if err != nil {
		return err
	}
	source, err := openCluster(command, "from", o.from, o.fromConfig)
	if err != nil {
		return err
	}
	out := command.OutOrStdout()
	result, err := mirror.UndoSwitch(command.Context(), source.Options(), mirror.UndoOptions{
		Selection: selection, Wait: o.Wait, Execute: o.execute, Rewind: strings.Join(o.rewind, ","), Accept: strings.Join(o.acceptSkipped, ","),
	})
	topics, nothing := result.Topics, errors.Is(err, mirror.ErrNothingToUndo)
	if o.output != "json" {
		printLabeled(out, "Rewound group", result.Rewound)
		printLabeled(out, "Group to rewind or accept", result.Unsettled)
	}
	switch {
	case err != nil && !nothing:
		return err
	case o.output == "json":
		return json.NewEncoder(out).Encode(map[string]any{"topics": append([]string{}, topics...), "undone": o.execute && !nothing,
			"rewound_groups": append([]string{}, result.Rewound...), "unsettled_groups": append([]string{}, result.Unsettled...)})
	case nothing:
		_, err = fmt.Fprintf(out, "Nothing was changed: %v.\n", err)
	case o.execute:
		_, err = fmt.Fprintf(out, "The switch is undone; producers can write to the source again: %s\n", strings.Join(topics, ", "))
	default:
		_, err = fmt.Fprintf(out, "An incomplete switch can be undone: %s\n%s\n", strings.Join(topics, ", "), dryRunLine)
	}
	return err
}
