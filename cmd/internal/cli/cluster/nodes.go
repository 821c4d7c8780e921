package cluster

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	humanize "github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/balance"
	"odradek/broker/protocol/permission"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/operate"
)

// nodeOptions holds the flags shared by the commands that move replicas.
type nodeOptions struct {
	yes, dryRun bool
	throttle    string
}

// errDryRun stops an operation after its plan has been shown.
var errDryRun = errors.New("dry run")

// moveCommand adds the shared flags and a RunE function to a command that moves replicas. do
// performs the operation and returns the last line to print.
func moveCommand(command *cobra.Command, do func(ctx context.Context, o *operate.Operation, nodes []int32) (string, error)) *cobra.Command {
	var o nodeOptions
	seeds := remote.BootstrapFlags(command)
	flags := command.Flags()
	flags.BoolVar(&o.yes, "yes", false, "do not ask for confirmation; required to move replicas if standard input is not a terminal")
	flags.BoolVar(&o.dryRun, "dry-run", false, "only show the plan; nothing is changed")
	flags.StringVar(&o.throttle, "throttle", "", "limit the rate at which each node sends and fetches moved replicas, per second, such as 50MiB (default no limit)")
	command.RunE = func(command *cobra.Command, arguments []string) error {
		nodes, err := nodeIDs(arguments)
		if err != nil {
			return err
		}
		progress := newMoveProgress(command.ErrOrStderr())
		operation := &operate.Operation{Report: progress.update}
		if o.throttle != "" {
			rate, err := humanize.ParseBytes(o.throttle)
			if err != nil || rate == 0 || rate > math.MaxInt64 {
				return fmt.Errorf("--throttle must be a positive size such as 50MiB, got %q", o.throttle)
			}
			operation.Throttle = int64(rate)
		}
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		operation.Client = client
		operation.Approve = func(plan *operate.Plan) error {
			if err := o.checkPermissions(command, client, plan); err != nil {
				return fmt.Errorf("nothing was changed: %w", err)
			}
			return o.approve(command)(plan)
		}
		last, err := do(command.Context(), operation, nodes)
		progress.clear()
		switch {
		case errors.Is(err, errDryRun):
			fmt.Fprintln(command.ErrOrStderr(), "odradek: dry run: nothing was changed")
			return nil
		case errors.Is(err, context.Canceled):
			return fmt.Errorf("interrupted: the moves in progress were cancelled; repeat the command to continue: %w", err)
		case err != nil:
			return err
		}
		fmt.Fprintln(command.OutOrStdout(), last)
		return nil
	}
	return command
}

func nodeIDs(arguments []string) (ids []int32, err error) {
	for _, text := range arguments {
		id, err := strconv.ParseInt(text, 10, 32)
		if err != nil || id < 0 {
			return nil, fmt.Errorf("invalid node ID %q (see odradek cluster status)", text)
		}
		ids = append(ids, int32(id))
	}
	return ids, nil
}

func drainCommand() *cobra.Command {
	var undo bool
	command := moveCommand(&cobra.Command{
		Use:   "drain NODE",
		Short: "Move all leaderships and replicas away from a node, and keep new ones away",
		Long: "Moves all leaderships, then all replicas, from a node to others, and keeps new replicas away until --undo.\n" +
			"The command can be interrupted and repeated: it continues with the remaining replicas.",
		Example: "  odradek cluster drain 4 --throttle 50MiB\n  odradek cluster drain 4 --undo",
		Args:    cobra.ExactArgs(1),
	}, func(ctx context.Context, o *operate.Operation, nodes []int32) (string, error) {
		if undo {
			return fmt.Sprintf("node %d takes new replicas again", nodes[0]), o.Undrain(ctx, nodes[0])
		}
		moved, err := o.Drain(ctx, nodes[0])
		return fmt.Sprintf("node %d is drained: %s", nodes[0], describeResult(moved)), err
	})
	command.Flags().BoolVar(&undo, "undo", false, "allow new replicas on the node again; odradek cluster balance moves some to it")
	return command
}

func decommissionCommand() *cobra.Command {
	return moveCommand(&cobra.Command{
		Use:   "decommission NODE",
		Short: "Drain a node, remove it from the quorum's voters, and unregister it",
		Long: "Drains a node, removes it from the voters of the metadata quorum, and unregisters it. The node then no longer serves clients, and its process can be\n" +
			"stopped. If it is restarted, it joins the cluster as a new node. The command can be interrupted and repeated.",
		Example: "  odradek cluster decommission 4 --yes",
		Args:    cobra.ExactArgs(1),
	}, func(ctx context.Context, o *operate.Operation, nodes []int32) (string, error) {
		moved, err := o.Decommission(ctx, nodes[0])
		return fmt.Sprintf("node %d has left the cluster: %s; its process can be stopped", nodes[0], describeResult(moved)), err
	})
}

func replaceCommand() *cobra.Command {
	return moveCommand(&cobra.Command{
		Use:   "replace OLD NEW",
		Short: "Move all replicas of a node to another one, and remove it from the cluster",
		Long: "Moves the replicas of one node to another, then decommissions the first. A replica goes to some other node if the new node already has\n" +
			"a replica of that partition or is on another rack. The command can be interrupted and repeated.",
		Example: "  odradek cluster replace 2 5 --throttle 50MiB",
		Args:    cobra.ExactArgs(2),
	}, func(ctx context.Context, o *operate.Operation, nodes []int32) (string, error) {
		moved, err := o.Replace(ctx, nodes[0], nodes[1])
		return fmt.Sprintf("node %d has taken the place of node %d: %s; the process of node %d can be stopped", nodes[1], nodes[0], describeResult(moved), nodes[0]), err
	})
}

func balanceCommand() *cobra.Command {
	return moveCommand(&cobra.Command{
		Use:   "balance",
		Short: "Even out disk use, replicas and leaders over the nodes, and put replicas on distinct racks",
		Long: "Moves as little as possible until disk use, numbers of replicas and numbers of leaders are within a tenth of the average, and the replicas of each partition\n" +
			"are on as many racks as possible. Nodes that are down, drained or cordoned receive no replicas. Unlike the controller's balancer, it also moves pinned topics\n" +
			"and moves replicas to pinned nodes; its plan lists both. The command can be interrupted and repeated.",
		Example: "  odradek cluster balance --dry-run\n  odradek cluster balance --throttle 50MiB",
		Args:    cmdutil.NoArgs,
	}, func(ctx context.Context, o *operate.Operation, _ []int32) (string, error) {
		moved, err := o.Balance(ctx)
		return "the cluster is balanced: " + describeResult(moved), err
	})
}

func describeResult(moved operate.Result) string {
	if moved.Partitions == 0 {
		return "nothing had to be moved"
	}
	return fmt.Sprintf("%d partitions changed, %s copied", moved.Partitions, formatBytes(moved.Bytes))
}

// checkPermissions fails if the plan may be incomplete, or if the user could execute only a part of it.
func (o *nodeOptions) checkPermissions(command *cobra.Command, client *kgo.Client, plan *operate.Plan) error {
	ctx, needs := command.Context(), plan.NeedsToPlan()
	if !o.dryRun {
		needs = append(needs, plan.NeedsToExecute(o.throttle != "")...)
	}
	return remote.RetrierOf(command).Do(ctx, client, nil, func() error { return permission.Require(ctx, client, needs...) })
}

// approve returns a function that shows a plan and asks for confirmation.
func (o *nodeOptions) approve(command *cobra.Command) func(*operate.Plan) error {
	return func(plan *operate.Plan) error {
		if !o.dryRun && !plan.NeedsConfirmation() {
			return nil
		}
		out := command.OutOrStdout()
		if err := showPlan(out, plan); err != nil {
			return err
		}
		switch {
		case o.dryRun && len(plan.Stuck) > 0:
			return fmt.Errorf("dry run: nothing was changed, and %d replicas can't leave node %d", len(plan.Stuck), plan.Node)
		case o.dryRun:
			return errDryRun
		case o.yes:
			return nil
		case !cmdutil.ReadsTerminal(command.InOrStdin()) && len(plan.Moves) == 0:
			// For compatibility, scripts may remove a drained node without --yes.
			return nil
		case !cmdutil.ReadsTerminal(command.InOrStdin()):
			return errors.New("nothing was changed: standard input is not a terminal, so --yes is required")
		}
		fmt.Fprint(out, "Proceed? (y/n) ")
		reply, _ := bufio.NewReader(command.InOrStdin()).ReadString('\n')
		if strings.TrimSpace(strings.ToLower(reply)) != "y" {
			return errors.New("nothing was changed")
		}
		return nil
	}
}

// showPlan prints everything that a plan changes. Scripts read the last line.
func showPlan(out io.Writer, plan *operate.Plan) error {
	if len(plan.Moves) > 0 {
		if err := showMoves(out, plan.Cluster, plan.Moves); err != nil {
			return err
		}
	}
	topics, nodes := plan.Overrides()
	if len(topics) > 0 {
		fmt.Fprintf(out, "pinned topics are moved: %s\n", abbreviate(topics))
	}
	if len(nodes) > 0 {
		fmt.Fprintf(out, "pinned nodes get replicas: %s\n", cmdutil.JoinIDs(nodes))
	}
	for _, step := range plan.Steps() {
		fmt.Fprintln(out, step)
	}
	moves := balance.Plan{Moves: plan.Moves}
	_, err := fmt.Fprintf(out, "%d partitions change, %s are copied\n", len(moves.Moves), formatBytes(moves.Bytes()))
	return err
}

// showMoves prints how the moves change each node's replicas, preferred leaders and bytes.
func showMoves(out io.Writer, c *operate.Cluster, moves []balance.Move) error {
	type change struct {
		replicas, leaders int
		bytes             int64
	}
	changes := map[int32]*change{}
	for _, n := range c.Nodes {
		changes[n.ID] = &change{}
	}
	on := func(id int32) *change {
		if changes[id] == nil {
			changes[id] = &change{} // an unregistered node
		}
		return changes[id]
	}
	for _, m := range moves {
		one := int64(0)
		if added := m.Added(); len(added) > 0 {
			one = m.Bytes / int64(len(added))
		}
		for _, id := range m.From {
			if !slices.Contains(m.To, id) {
				on(id).replicas--
				on(id).bytes -= one
			}
		}
		for _, id := range m.Added() {
			on(id).replicas++
			on(id).bytes += one
		}
		on(m.From[0]).leaders--
		on(m.To[0]).leaders++
	}
	table := cmdutil.NewTable(out, "NODE", "REPLICAS", "PREFERRED LEADERS", "BYTES")
	for _, n := range c.Nodes {
		if of := changes[n.ID]; *of != (change{}) {
			sign := "+"
			if of.bytes < 0 {
				sign = "-"
			}
			table.Row(n.ID, fmt.Sprintf("%d → %d", n.Replicas, n.Replicas+of.replicas), fmt.Sprintf("%+d", of.leaders), sign+formatBytes(max(of.bytes, -of.bytes)))
		}
	}
	return table.Flush()
}

// progressLogInterval is how often progress is printed if standard error is not a terminal.
const progressLogInterval = 10 * time.Second

// moveProgress prints progress to standard error. It updates one line on a terminal, and otherwise
// prints a line every progressLogInterval.
type moveProgress struct {
	out        io.Writer
	terminal   bool
	lastUpdate time.Time
}

func newMoveProgress(out io.Writer) *moveProgress {
	file, ok := out.(*os.File)
	return &moveProgress{out: out, terminal: ok && cmdutil.IsTerminal(file), lastUpdate: time.Now()}
}

func (r *moveProgress) update(p operate.Progress) {
	if !r.terminal && time.Since(r.lastUpdate) < progressLogInterval {
		return
	}
	r.lastUpdate = time.Now()
	text := fmt.Sprintf("%d of %d partitions, %s of %s copied", p.Partitions, p.OfPartitions, formatBytes(p.Bytes), formatBytes(p.OfBytes))
	if p.Left > 0 {
		text += fmt.Sprintf(", about %v left", p.Left.Round(time.Second))
	}
	if p.Waiting != "" {
		text = "waiting: " + p.Waiting
	}
	if r.terminal {
		fmt.Fprintf(r.out, "\r\033[K%s", text)
		return
	}
	fmt.Fprintln(r.out, "odradek: "+text)
}

// clear removes the line from a terminal.
func (r *moveProgress) clear() {
	if r.terminal {
		fmt.Fprint(r.out, "\r\033[K")
	}
}
