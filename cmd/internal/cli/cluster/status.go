package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	humanize "github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/operate"
)

func statusCommand() *cobra.Command {
	var output cmdutil.Format
	command := &cobra.Command{
		Use:     "status",
		Short:   "Show the nodes of a running cluster with their disks, leaders and replicas, and the partitions that need attention",
		Example: "  odradek cluster status\n  odradek cluster status --output json",
		Args:    cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	cmdutil.OutputFlag(command.Flags(), &output)
	command.RunE = func(command *cobra.Command, _ []string) error {
		r, err := remote.FromFlags(command, *seeds)
		if err != nil {
			return err
		}
		client, err := r.ConnectForDiagnosis(command)
		if err != nil {
			return err
		}
		defer client.Close()
		retrier := remote.RetrierOf(command)
		return retrier.Run(command, client, nil, func(out io.Writer) error {
			c, err := inspectStatus(command.Context(), client, retrier.Timeout)
			if err != nil {
				return err
			}
			if output == "json" {
				return json.NewEncoder(out).Encode(c)
			}
			return showStatus(out, c)
		})
	}
	return command
}

func inspectStatus(ctx context.Context, client *kgo.Client, timeout time.Duration) (*operate.Cluster, error) {
	c, err := operate.Inspect(ctx, client, timeout)
	if err != nil {
		return nil, err
	}
	if errors.Is(c.MovesErr, kerr.ClusterAuthorizationFailed) {
		return nil, c.MovesErr
	}
	if err := c.LoadDisks(ctx, client); err != nil {
		return nil, err
	}
	return c, c.LoadMarks(ctx)
}

// listedMax is the maximum number of partitions or topics that the text output lists.
const listedMax = 20

func showStatus(out io.Writer, c *operate.Cluster) error {
	controller := fmt.Sprintf("controller %d", c.Controller)
	if c.Controller < 0 {
		controller = "no active controller"
	}
	fmt.Fprintf(out, "Cluster %s: %d nodes, %d partitions, %s\n\n", c.ID, len(c.Nodes), len(c.Partitions), controller)
	table := cmdutil.NewTable(out, "NODE", "RACK", "STATE", "QUORUM", "LEADERS", "REPLICAS", "DISK", "FREE")
	for i := range c.Nodes {
		n := &c.Nodes[i]
		disk, free := "", ""
		if n.Total > 0 {
			disk = fmt.Sprintf("%d%% of %s", n.Used*100/n.Total, formatBytes(n.Total))
			free = formatBytes(n.Total - n.Used)
		}
		table.Row(n.ID, n.Rack, nodeState(n), n.Quorum, n.Leaders, n.Replicas, disk, free)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	for _, note := range statusNotes(c) {
		fmt.Fprintf(out, "\n%s\n", note)
	}
	var lines []string
	for i := range c.Partitions {
		if problem := partitionProblem(c, &c.Partitions[i]); problem != "" {
			lines = append(lines, problem)
		}
	}
	fmt.Fprintln(out)
	if len(lines) == 0 {
		fmt.Fprintln(out, "All partitions have a leader and all their replicas in sync.")
		return nil
	}
	fmt.Fprintf(out, "Partitions that need attention: %d\n", len(lines))
	for i, line := range lines {
		if i == listedMax {
			fmt.Fprintf(out, "  and %d more; --output json lists all\n", len(lines)-i)
			break
		}
		fmt.Fprintln(out, "  "+line)
	}
	return nil
}

// statusNotes returns the notes to print below the table of nodes: quorum problems, a failure to
// list reassignments, and pinned nodes and topics.
func statusNotes(c *operate.Cluster) (notes []string) {
	var unreachable []int32
	for _, v := range c.Voters {
		if !v.Reachable {
			unreachable = append(unreachable, v.ID)
		}
	}
	const stale = "No leader can be elected, and this is the last state known to one node. Run odradek doctor."
	switch {
	case c.QuorumLost():
		notes = append(notes, fmt.Sprintf("The metadata quorum has no majority: %d of %d voters are unreachable (%s).\n%s", len(unreachable), len(c.Voters), cmdutil.JoinIDs(unreachable), stale))
	case c.Controller < 0:
		notes = append(notes, "The metadata quorum has no active controller.\n"+stale)
	case len(unreachable) > 0:
		notes = append(notes, "Unreachable voters of the metadata quorum: "+cmdutil.JoinIDs(unreachable))
	}
	if c.MovesErr != nil {
		notes = append(notes, fmt.Sprintf("Reassignments could not be listed: %v", c.MovesErr))
	}
	var pins []string
	if nodes := c.PinnedNodes(); len(nodes) > 0 {
		pins = append(pins, "  nodes: "+cmdutil.JoinIDs(nodes))
	}
	if len(c.PinnedTopics) > 0 {
		pins = append(pins, "  topics: "+abbreviate(c.PinnedTopics))
	}
	if len(pins) > 0 {
		notes = append(notes, "Pinned, and left alone by the balancer until odradek cluster unpin:\n"+strings.Join(pins, "\n"))
	}
	return notes
}

// abbreviate joins up to listedMax names and counts the rest.
func abbreviate(names []string) string {
	if len(names) > listedMax {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:listedMax], ", "), len(names)-listedMax)
	}
	return strings.Join(names, ", ")
}

func nodeState(n *operate.Node) string {
	switch {
	case n.NoBroker && n.Quorum != "":
		return "controller-only"
	case n.NoBroker:
		return "unregistered"
	case n.Unhealthy != "":
		return string(n.Unhealthy)
	case n.Unreachable:
		return "unreachable"
	case !n.Up:
		return "down"
	case n.Maintenance:
		return "maintenance"
	case n.Cordoned && n.Replicas == 0:
		return "drained"
	case n.Cordoned:
		return "cordoned"
	}
	return "up"
}

// partitionProblem describes why a partition needs attention, or returns "" if it is healthy.
func partitionProblem(c *operate.Cluster, p *operate.Partition) string {
	var missing []int32
	unreachable := c.UnreachableOf(p.ISR)
	for _, id := range p.Replicas {
		if !slices.Contains(p.ISR, id) {
			missing = append(missing, id)
		}
	}
	switch {
	case p.Leader < 0:
		return fmt.Sprintf("%s has no leader: its replicas are on %s", p.Name(), cmdutil.JoinIDs(p.Replicas))
	case slices.Contains(unreachable, p.Leader):
		return fmt.Sprintf("%s has an unreachable leader: node %d", p.Name(), p.Leader)
	case len(unreachable) > 0:
		return fmt.Sprintf("%s has unreachable replicas in its ISR: %s", p.Name(), cmdutil.JoinIDs(unreachable))
	case p.Moving():
		return fmt.Sprintf("%s is being moved to %s", p.Name(), cmdutil.JoinIDs(p.Replicas))
	case len(missing) > 0:
		return fmt.Sprintf("%s is under-replicated: %s not in sync", p.Name(), cmdutil.JoinIDs(missing))
	}
	return ""
}

// formatBytes formats a size with a binary unit, such as 5.0 MiB.
func formatBytes(bytes int64) string { return humanize.IBytes(uint64(max(bytes, 0))) }
