package cluster

import (
	"fmt"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"

	"odradek/broker/controller"
	"odradek/broker/env/osenv"
)

func quorumMarkRestoredCommand() *cobra.Command {
	var dir string
	var execute bool
	command := &cobra.Command{
		Use:   "mark-restored",
		Short: "Declare that a stopped node's data was restored from a backup or snapshot",
		Long: "Declares that a stopped node's data was restored from a backup or snapshot, so that it can't replace newer records or metadata. " +
			"Run it for every restored broker and controller, before its first start. A directory that was only moved needs no declaration.\n\n" +
			"Without --execute, the command shows what the node has and what may be lost, and changes nothing.",
		Example: "  odradek quorum mark-restored --data /var/lib/odradek --execute",
		Args:    cobra.NoArgs,
	}
	command.Flags().StringVar(&dir, "data", "", "directory that has the node's metadata log (metadata.log.dir, or else one of log.dirs)")
	command.Flags().BoolVar(&execute, "execute", false, "mark the node as restored")
	if err := command.MarkFlagRequired("data"); err != nil {
		panic(err)
	}
	command.RunE = func(command *cobra.Command, _ []string) error {
		return markRestored(command.OutOrStdout(), filepath.ToSlash(dir), execute)
	}
	return command
}

func markRestored(out io.Writer, dir string, execute bool) error {
	node, err := readStoppedNode(dir)
	if err != nil {
		return err
	}
	showRestore(out, node)
	if !execute {
		fmt.Fprintln(out, "Nothing was changed. To mark this node as restored, repeat the command with --execute.")
		return nil
	}
	disk := osenv.New().Disk
	lock, err := lockStoppedNode(disk, dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := controller.DeclareRestored(disk, dir); err != nil {
		return err
	}
	fmt.Fprintf(out, "Node %d is marked as restored, and can be started. A voter waits until all voters run, or the others have a controller.\n", node.NodeID)
	return nil
}

func showRestore(out io.Writer, node *controller.Recovery) {
	showMetadata(out, node)
	if node.Damage != nil {
		fmt.Fprintf(out, "The metadata log is damaged after that: %v\n", node.Damage)
	}
	if len(node.LostVoters) == 0 {
		fmt.Fprintln(out, "It was the only voter. If voters were added since, start it only while they have a controller.")
	}
	fmt.Fprintln(out, "May be lost:")
	fmt.Fprintln(out, "  later changes of topics, settings, users and ACLs, if most voters are restored")
	fmt.Fprintln(out, "  later records of partitions whose in-sync replicas are all on restored nodes")
	if names := partitionsOnlyOn(node.Image, node.NodeID); names != "" {
		fmt.Fprintf(out, "At the time of the backup, no other node was in sync for: %s\n", names)
	}
}
