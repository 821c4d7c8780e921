package cluster

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/permission"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/operate"
)

// QuorumCommand returns `odradek quorum`.
func QuorumCommand() *cobra.Command {
	command := &cobra.Command{Use: "quorum", Short: "Show the metadata quorum, change its voters, or recover it"}
	command.AddCommand(quorumDescribeCommand(), quorumAddCommand(), quorumRemoveCommand(), quorumReplaceCommand(), quorumUnregisterCommand(), quorumRecoverCommand(), quorumMarkRestoredCommand(), quorumMarkCopyCommand())
	return command
}

func quorumDescribeCommand() *cobra.Command {
	var output cmdutil.Format
	command := &cobra.Command{
		Use: "describe", Short: "Show the quorum's leader, voters and observers, and their lag", Example: "  odradek quorum describe", Args: cobra.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	cmdutil.OutputFlag(command.Flags(), &output)
	command.RunE = func(command *cobra.Command, _ []string) error {
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		quorum, err := operate.DescribeQuorum(command.Context(), client)
		if err != nil {
			return err
		}
		if output == "json" {
			return json.NewEncoder(command.OutOrStdout()).Encode(quorumRows(quorum))
		}
		return showQuorum(command.OutOrStdout(), quorum)
	}
	return command
}

// quorumRow is a node in the output of `odradek quorum describe`.
type quorumRow struct {
	Node      int32  `json:"node"`
	Directory string `json:"directory"`
	Role      string `json:"role"`
	Lag       *int64 `json:"lag"` // nil if unknown
}

func quorumRows(quorum *quorumState) (rows []quorumRow) {
	add := func(members []quorumMember, role string) {
		for _, m := range members {
			row := quorumRow{Node: m.ReplicaID, Directory: cmdutil.FormatUUID(m.ReplicaDirectoryID), Role: role}
			if m.ReplicaID == quorum.LeaderID {
				row.Role = "leader"
			}
			if m.LogEndOffset >= 0 {
				row.Lag = new(max(quorum.HighWatermark-m.LogEndOffset, 0))
			}
			rows = append(rows, row)
		}
	}
	add(quorum.CurrentVoters, "voter")
	add(quorum.Observers, "observer")
	return rows
}

func showQuorum(out io.Writer, quorum *quorumState) error {
	table := cmdutil.NewTable(out, "NODE", "DIRECTORY", "ROLE", "LAG")
	for _, row := range quorumRows(quorum) {
		lag := "unknown"
		if row.Lag != nil {
			lag = fmt.Sprint(*row.Lag)
		}
		table.Row(row.Node, row.Directory, row.Role, lag)
	}
	return table.Flush()
}

func quorumUnregisterCommand() *cobra.Command {
	var dryRun cmdutil.DryRun
	var id int32
	command := &cobra.Command{
		Use: "unregister", Short: "Unregister a broker that is permanently gone; move its replicas away first", Example: "  odradek quorum unregister --id 3", Args: cobra.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	command.Flags().Int32Var(&id, "id", -1, "the node's ID (node.id)")
	dryRun.AddFlag(command.Flags())
	if err := command.MarkFlagRequired("id"); err != nil {
		panic(err)
	}
	command.RunE = func(command *cobra.Command, _ []string) error {
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		if dryRun.Enabled {
			topics, err := kadm.NewClient(client).ListTopicsWithInternal(command.Context())
			if err != nil {
				return err
			}
			replicas := 0
			topics.EachPartition(func(p kadm.PartitionDetail) {
				if slices.Contains(p.Replicas, id) {
					replicas++
				}
			})
			return dryRun.Print(command.OutOrStdout(), fmt.Sprintf("ask the controller to unregister node %d, which has %d replicas", id, replicas))
		}
		req := kmsg.NewPtrUnregisterBrokerRequest()
		req.BrokerID = id
		resp, err := req.RequestWith(command.Context(), client)
		if err != nil {
			return err
		}
		if err := remote.WithMessage(kerr.ErrorForCode(resp.ErrorCode), cmdutil.Deref(resp.ErrorMessage)); err != nil {
			return fmt.Errorf("node %d: %w", id, permission.Explain(err, permission.Alter))
		}
		fmt.Fprintf(command.OutOrStdout(), "node %d is unregistered\n", id)
		return nil
	}
	return command
}
