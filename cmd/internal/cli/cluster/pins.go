package cluster

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/operate"
)

func clusterPinCommand() *cobra.Command {
	return pinCommand(&cobra.Command{
		Use:   "pin",
		Short: "Exclude topics or nodes from the controller's automatic balancing",
		Long: "Keeps the controller's balancer from moving the replicas of topics, and from moving replicas to or from nodes.\n" +
			"A manual assignment or reassignment pins its topic, and a reassignment that leaves a node with fewer replicas than the average pins that node.",
		Example: "  odradek cluster pin --topic orders --node 4",
	}, true)
}

func clusterUnpinCommand() *cobra.Command {
	return pinCommand(&cobra.Command{
		Use:     "unpin",
		Short:   "Include topics or nodes in the controller's automatic balancing again",
		Long:    "Lets the controller's balancer move the replicas of topics and nodes again. odradek cluster status shows what is pinned.",
		Example: "  odradek cluster unpin --topic orders\n  odradek cluster unpin --node 3\n  odradek cluster unpin --all",
	}, false)
}

// pinCommand adds the flags and a RunE function to `cluster pin` or, if pinned is false, to
// `cluster unpin`. The automatic balancer leaves pinned topics and nodes alone.
func pinCommand(command *cobra.Command, pinned bool) *cobra.Command {
	var topics []string
	var nodes []int32
	var all bool
	seeds, flags, state := remote.BootstrapFlags(command), command.Flags(), "pinned"
	flags.StringSliceVar(&topics, "topic", nil, "name of a topic; may be repeated")
	flags.Int32SliceVar(&nodes, "node", nil, "ID of a node; may be repeated")
	if pinned {
		command.MarkFlagsOneRequired("topic", "node")
	} else {
		state = "not pinned any more"
		flags.BoolVar(&all, "all", false, "unpin all topics and nodes")
		command.MarkFlagsOneRequired("topic", "node", "all")
	}
	command.Args = cmdutil.NoArgs
	command.RunE = func(command *cobra.Command, _ []string) error {
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		return remote.RetrierOf(command).Run(command, client, nil, func(out io.Writer) error {
			ctx := command.Context()
			c, err := operate.Survey(ctx, client)
			if err == nil {
				err = c.LoadMarks(ctx)
			}
			if err != nil {
				return err
			}
			if all {
				topics, nodes = c.PinnedTopics, c.PinnedNodes()
			}
			if err := c.SetPins(ctx, client, pinned, topics, nodes); err != nil {
				return err
			}
			for _, topic := range topics {
				fmt.Fprintf(out, "topic %s is %s\n", topic, state)
			}
			for _, node := range nodes {
				fmt.Fprintf(out, "node %d is %s\n", node, state)
			}
			if len(topics)+len(nodes) == 0 {
				fmt.Fprintln(out, "nothing is pinned")
			}
			return nil
		})
	}
	return command
}
