package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"time"

	humanize "github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"odradek/internal/mirror"
)

// undoMax bounds how long a failed switch tries to let producers write to the source again.
const undoMax = 30 * time.Second

func mirrorSwitchCommand() *cobra.Command {
	var o mirrorOptions
	var execute, unchecked bool
	command := &cobra.Command{
		Use:   "switch",
		Short: "Move producers and consumers to the target: stop, drain, check, promote",
		Long: "Has the target take over topics from the source, without losing or doubling a record: it stops producers, copies what is left, compares all records, and promotes the mirrors.\n" +
			"Without --execute, it only shows the steps. If a step fails, producers can write to the source again.",
		Example: "  odradek mirror switch --from kafka-1:9092 --to localhost:9092\n  odradek mirror switch --from kafka-1:9092 --to localhost:9092 --execute",
		Args:    noArguments,
	}
	o.define(command, true)
	command.Flags().StringVar(&o.groups, "groups", ".*", "consumer groups whose positions are copied, in the same form as --topics")
	command.Flags().BoolVar(&execute, "execute", false, "take the steps; without it they are only shown")
	command.Flags().BoolVar(&unchecked, "skip-check", false, "don't compare the records, which reads all of them from both clusters")
	command.RunE = func(command *cobra.Command, _ []string) error {
		if !execute {
			markDryRun(command)
		}
		link, err := o.open(command, 0)
		if err != nil {
			return err
		}
		defer link.Close()
		plan, err := link.PlanSwitch(command.Context())
		if err != nil {
			return err
		}
		steps := plan.Steps(!unchecked)
		if !execute {
			return o.showSteps(command, plan, steps)
		}
		ctx, stop := context.WithCancel(command.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		running.Go(func() { _ = link.Run(ctx) }) // if it is taken over, a step doesn't end
		return o.takeSteps(command, plan, steps)
	}
	return command
}

func (o *mirrorOptions) showSteps(command *cobra.Command, plan *mirror.Switch, steps []mirror.Step) error {
	out := command.OutOrStdout()
	if o.output == "json" {
		var titles []string
		for _, step := range steps {
			titles = append(titles, step.Title)
		}
		return json.NewEncoder(out).Encode(map[string][]string{"topics": plan.Topics(), "steps": titles})
	}
	fmt.Fprintf(out, "%d topics: %s\n", len(plan.Topics()), strings.Join(plan.Topics(), ", "))
	for i, step := range steps {
		fmt.Fprintf(out, "%d. %s\n", i+1, step.Title)
	}
	_, err := fmt.Fprintln(out, "Nothing was changed. Repeat the command with --execute to do this.")
	return err
}

func (o *mirrorOptions) takeSteps(command *cobra.Command, plan *mirror.Switch, steps []mirror.Step) error {
	out, ctx := command.OutOrStdout(), command.Context()
	if o.output == "json" {
		out = command.ErrOrStderr()
	}
	for i, step := range steps {
		fmt.Fprintf(out, "%d. %s\n", i+1, step.Title)
		err := step.Take(ctx)
		if err == nil {
			continue
		}
		if i == len(steps)-1 {
			return fmt.Errorf("%w (some of the topics may be promoted: repeat odradek mirror promote)", err)
		}
		undo, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoMax)
		defer cancel()
		if undoErr := plan.Undo(undo); undoErr != nil {
			return fmt.Errorf("%w; producers can't write to the source yet: %w", err, undoErr)
		}
		return fmt.Errorf("%w (producers can write to the source again)", err)
	}
	consuming, err := plan.Consuming(ctx)
	if err != nil {
		return err
	}
	if o.output == "json" {
		return json.NewEncoder(command.OutOrStdout()).Encode(map[string]any{"topics": plan.Topics(), "records_compared": plan.Records(), "groups_at_source": consuming})
	}
	fmt.Fprintf(out, "The target has taken over %d topics; %s records were compared.\n", len(plan.Topics()), humanize.Comma(plan.Records()))
	if len(consuming) > 0 {
		fmt.Fprintf(out, "These groups still have members at the source, and go on at the target from where they were just now: %s\n", strings.Join(consuming, ", "))
	}
	return nil
}
