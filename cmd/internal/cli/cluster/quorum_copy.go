package cluster

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"

	"github.com/spf13/cobra"

	"odradek/broker/controller"
	"odradek/broker/env/osenv"
)

var newClusterID = regexp.MustCompile(`^\w[\w-]{0,127}$`)

func quorumMarkCopyCommand() *cobra.Command {
	var dirs []string
	var clusterID string
	var execute bool
	command := &cobra.Command{
		Use:   "mark-copy",
		Short: "Give a copied node a new cluster ID, for staging or a restore drill",
		Long: "Gives the copied directories of one node a new cluster ID, so that the copy can't join or disturb its original. " +
			"Run it for every copied node with the same ID, before its first start. Tiered topics keep only their local records, " +
			"the node rejects the original's object store, and mirror topics are paused.\n\n" +
			"Without --execute, the command shows what the node has, and changes nothing. The change can't be undone, so never run it on the original.",
		Example: "  odradek quorum mark-copy --data /mnt/copy --cluster-id staging --execute",
		Args:    cobra.NoArgs,
	}
	command.Flags().StringSliceVar(&dirs, "data", nil, "all directories of the copied node (log.dirs and metadata.log.dir), separated by commas")
	command.Flags().StringVar(&clusterID, "cluster-id", "", "ID of the new cluster, the same for all of its nodes")
	command.Flags().BoolVar(&execute, "execute", false, "convert the directories")
	if err := errors.Join(command.MarkFlagRequired("data"), command.MarkFlagRequired("cluster-id")); err != nil {
		panic(err)
	}
	command.RunE = func(command *cobra.Command, _ []string) error {
		if !newClusterID.MatchString(clusterID) {
			return fmt.Errorf("--cluster-id must have 1 to 128 letters, digits, underscores or dashes, and not start with a dash, got %q", clusterID)
		}
		return markCopy(command.OutOrStdout(), dirs, clusterID, execute)
	}
	return command
}

func markCopy(out io.Writer, dirs []string, clusterID string, execute bool) error {
	disk := osenv.ReadOnlyDisk()
	var withLog, others []string
	for _, dir := range dirs {
		switch dir = filepath.ToSlash(dir); {
		case isLocked(dir):
			return errInUse(dir)
		case controller.HasQuorumLog(disk, dir):
			withLog = append(withLog, dir)
		default:
			others = append(others, dir)
		}
	}
	if len(withLog) != 1 {
		return fmt.Errorf("--data must list the directories of one node, of which one has the metadata log (%s), but %d have one", quorumLog, len(withLog))
	}
	plan, err := controller.PlanCopy(disk, withLog[0], others, clusterID)
	if err != nil {
		return err
	}
	showCopy(out, plan)
	if !execute {
		fmt.Fprintf(out, "Nothing was changed. To move this node to cluster %s, repeat the command with --execute.\n", clusterID)
		return nil
	}
	disk = osenv.New().Disk
	lock, err := lockStoppedNode(disk, withLog[0])
	if err != nil {
		return err
	}
	defer lock.Close()
	if plan, err = controller.PlanCopy(disk, withLog[0], others, clusterID); err != nil {
		return err
	}
	if err := plan.Execute(); err != nil {
		return fmt.Errorf("the conversion failed; keep the node stopped and repeat the command: %w", err)
	}
	fmt.Fprintf(out, "Node %d now belongs to cluster %s. Start it with a configuration that names only the copies.\n", plan.Node.NodeID, clusterID)
	return nil
}

func showCopy(out io.Writer, plan *controller.Copy) {
	showMetadata(out, plan.Node)
	if len(plan.Omitted) > 0 {
		fmt.Fprintf(out, "Warning: --data lacks the copies of %s. The node rejects them until you repeat the command with all directories.\n", listNames(plan.Omitted))
	}
	if len(plan.TieredTopics) > 0 {
		fmt.Fprintf(out, "Tiered topics that keep only their local records: %s\n", listNames(plan.TieredTopics))
	}
	if len(plan.MirrorTopics) > 0 {
		fmt.Fprintf(out, "Mirror topics that are paused (also remove mirror.files): %s\n", listNames(plan.MirrorTopics))
	}
	if len(plan.Node.LostVoters) > 0 {
		fmt.Fprintln(out, "The copy waits for all voters. If only some were copied, also run odradek quorum recover on one copied node.")
	}
}
