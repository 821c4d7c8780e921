package cluster

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"odradek/broker/controller"
	"odradek/broker/env"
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
	inUse := fmt.Errorf("%s is in use: stop the node first", dir)
	if isLocked(dir) {
		return inUse
	}
	recovery, err := controller.PlanRecovery(osenv.ReadOnlyDisk(), dir)
	if err != nil {
		return err
	}
	if !execute {
		showRecovery(out, recovery)
		fmt.Fprintln(out, "Nothing was changed. To recover the quorum from this node, repeat the command with --execute.")
		return nil
	}
	if owner, ok := otherOwner(filepath.Join(dir, identityFile)); ok {
		return fmt.Errorf("%s belongs to user %s, whose node could not open files created by this user: run the command as that user, for example with sudo -u", dir, owner)
	}
	disk := osenv.New().Disk
	lock, err := disk.Lock(filepath.Join(dir, lockFile))
	if errors.Is(err, env.ErrLocked) {
		return inUse
	}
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

// namesShownMax limits the partitions that showRecovery names.
const namesShownMax = 20

func showRecovery(out io.Writer, r *controller.Recovery) {
	partitions, endangered := 0, []string(nil)
	lost := func(node int32) bool {
		return slices.ContainsFunc(r.LostVoters, func(m controller.QuorumMember) bool { return m.NodeID == node })
	}
	for topic := range r.Image.AllTopics() {
		partitions += len(topic.Partitions)
		for index, p := range topic.Partitions {
			complete := slices.Concat(p.ISR, p.ELR, []int32{p.LastKnownLeader})
			if !slices.ContainsFunc(complete, func(node int32) bool { return node >= 0 && !lost(node) }) {
				endangered = append(endangered, fmt.Sprintf("%s-%d", topic.Name, index))
			}
		}
	}
	slices.Sort(endangered)

	fmt.Fprintf(out, "Node %d of cluster %s has:\n", r.NodeID, r.Image.ClusterID)
	fmt.Fprintf(out, "  the metadata log up to term %d, index %d", r.Term, r.Index)
	if !r.Appended.IsZero() {
		fmt.Fprintf(out, ", written %s", r.Appended.UTC().Format(time.RFC3339))
	}
	fmt.Fprintf(out, "\n  nodes: %d, topics: %d, partitions: %d, ACLs: %d\n", len(r.Image.Brokers), r.Image.TopicCount(), partitions, r.Image.ACLCount())
	for _, voter := range r.LostVoters {
		name := "a voter that never registered"
		if voter.NodeID >= 0 {
			name = fmt.Sprintf("node %d", voter.NodeID)
		}
		fmt.Fprintf(out, "Removed from the voters: %s at %s\n", name, voter.Address)
	}
	fmt.Fprintln(out, "May be lost:")
	if r.Damage != nil {
		fmt.Fprintf(out, "  all entries of this node's log after the damage: %v\n", r.Damage)
	}
	fmt.Fprintln(out, "  later changes of topics, settings, users and ACLs; prefer the surviving node with the largest term, then index")
	if len(endangered) > 0 {
		names := strings.Join(endangered[:min(len(endangered), namesShownMax)], ", ")
		if len(endangered) > namesShownMax {
			names += fmt.Sprintf(" and %d more", len(endangered)-namesShownMax)
		}
		fmt.Fprintf(out, "  records of partitions whose in-sync replicas are all on those voters: %s\n", names)
	}
}
