package cluster

import (
	"fmt"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"

	"odradek/broker/controller"
	"odradek/broker/env/osenv"
)

func quorumRecoverCommand() *cobra.Command {
	var dir string
	var execute bool
	command := &cobra.Command{
		Use:   "recover",
		Short: "Rebuild a metadata quorum that has lost its majority from one surviving node",
		Long: "Rebuilds a metadata quorum that has lost its majority from one surviving node, which does not have to be a voter.\n\n" +
			"The node must be stopped. Without --execute, the command shows what the node has and what may be lost, and changes nothing. " +
			"Compare the surviving nodes that way, and use --execute on one node only.",
		Example: "  odradek quorum recover --data /var/lib/odradek\n  odradek quorum recover --data /var/lib/odradek --execute",
		Args:    cobra.NoArgs,
	}
	command.Flags().StringVar(&dir, "data", "", "directory that has the node's metadata log (metadata.log.dir, or else one of log.dirs)")
	command.Flags().BoolVar(&execute, "execute", false, "make this node the only voter")
	if err := command.MarkFlagRequired("data"); err != nil {
		panic(err)
	}
	command.RunE = func(command *cobra.Command, _ []string) error {
		return recoverQuorum(command.OutOrStdout(), filepath.ToSlash(dir), execute)
	}
	return command
}

func recoverQuorum(out io.Writer, dir string, execute bool) error {
	recovery, err := readStoppedNode(dir)
	if err != nil {
		return err
	}
	if !execute {
		showRecovery(out, recovery)
		fmt.Fprintln(out, "Nothing was changed. To recover the quorum from this node, repeat the command with --execute.")
		return nil
	}
	disk := osenv.New().Disk
	lock, err := lockStoppedNode(disk, dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	if recovery, err = controller.PlanRecovery(disk, dir); err != nil {
		return err
	}
	showRecovery(out, recovery)
	if err := recovery.Execute(); err != nil {
		return fmt.Errorf("recovery failed; keep the node stopped and repeat the command: %w", err)
	}
	fmt.Fprintf(out, "Node %d is now the only voter. Start it, then the other nodes. The configured voters rejoin the quorum when they have caught up. "+
		"Add any that remain observers with odradek quorum add-controller.\n", recovery.NodeID)
	return nil
}

func showRecovery(out io.Writer, r *controller.Recovery) {
	showMetadata(out, r)
	var lost []int32
	for _, voter := range r.LostVoters {
		lost = append(lost, voter.NodeID)
		fmt.Fprintf(out, "Voter to remove: %s\n", describeVoter(voter))
	}
	fmt.Fprintln(out, "May be lost:")
	if r.Damage != nil {
		fmt.Fprintf(out, "  all entries of this node's log after the damage: %v\n", r.Damage)
	}
	fmt.Fprintln(out, "  later changes of topics, settings, users and ACLs; prefer the surviving node with the largest term, then index")
	if names := partitionsOnlyOn(r.Image, lost...); names != "" {
		fmt.Fprintf(out, "  records of partitions whose in-sync replicas are all on those voters: %s\n", names)
	}
}
