package cluster

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"odradek/broker/controller"
	"odradek/broker/env"
	"odradek/broker/env/osenv"
	"odradek/broker/metadata"
)

// readStoppedNode reads the metadata in a stopped node's directory, and changes nothing.
func readStoppedNode(dir string) (*controller.Recovery, error) {
	if isLocked(dir) {
		return nil, errInUse(dir)
	}
	return controller.PlanRecovery(osenv.ReadOnlyDisk(), dir)
}

// lockStoppedNode keeps a node from starting while its metadata directory is changed.
func lockStoppedNode(disk env.Disk, dir string) (io.Closer, error) {
	if owner, ok := otherOwner(filepath.Join(dir, identityFile)); ok {
		return nil, fmt.Errorf("%s belongs to user %s, whose node could not open files created by this user: run the command as that user, for example with sudo -u", dir, owner)
	}
	if err := controller.DeclareRestoredIfLockIsMissing(disk, dir); err != nil {
		return nil, err
	}
	lock, err := disk.Lock(filepath.Join(dir, lockFile))
	if errors.Is(err, env.ErrLocked) {
		return nil, errInUse(dir)
	}
	return lock, err
}

func errInUse(dir string) error { return fmt.Errorf("%s is in use: stop the node first", dir) }

// showMetadata prints how recent a stopped node's metadata is.
func showMetadata(out io.Writer, r *controller.Recovery) {
	partitions := 0
	for topic := range r.Image.AllTopics() {
		partitions += len(topic.Partitions)
	}
	fmt.Fprintf(out, "Node %d of cluster %s has:\n", r.NodeID, r.Image.ClusterID)
	fmt.Fprintf(out, "  the metadata log up to term %d, index %d", r.Term, r.Index)
	if !r.Appended.IsZero() {
		fmt.Fprintf(out, ", written %s", r.Appended.UTC().Format(time.RFC3339))
	}
	fmt.Fprintf(out, "\n  nodes: %d, topics: %d, partitions: %d, ACLs: %d\n", len(r.Image.Brokers), r.Image.TopicCount(), partitions, r.Image.ACLCount())
}

func describeVoter(voter controller.QuorumMember) string {
	if voter.NodeID < 0 {
		return "a voter that never registered at " + voter.Address
	}
	return fmt.Sprintf("node %d at %s", voter.NodeID, voter.Address)
}

// namesShownMax limits the names that listNames shows.
const namesShownMax = 20

// partitionsOnlyOn names the partitions that have no in-sync replica except on the given nodes.
func partitionsOnlyOn(image *metadata.Image, nodes ...int32) string {
	var names []string
	for topic := range image.AllTopics() {
		for index, p := range topic.Partitions {
			complete := slices.Concat(p.ISR, p.ELR, []int32{p.LastKnownLeader})
			if !slices.ContainsFunc(complete, func(node int32) bool { return node >= 0 && !slices.Contains(nodes, node) }) {
				names = append(names, fmt.Sprintf("%s-%d", topic.Name, index))
			}
		}
	}
	return listNames(names)
}

// listNames sorts names, and joins the first of them.
func listNames(names []string) string {
	slices.Sort(names)
	text := strings.Join(names[:min(len(names), namesShownMax)], ", ")
	if len(names) > namesShownMax {
		text += fmt.Sprintf(" and %d more", len(names)-namesShownMax)
	}
	return text
}
