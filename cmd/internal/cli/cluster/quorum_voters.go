package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/permission"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/operate"
)

type (
	quorumState  = kmsg.DescribeQuorumResponseTopicPartition
	quorumMember = kmsg.DescribeQuorumResponseTopicPartitionReplicaState
)

// votersTimeout is the default of --wait for voter changes. It is long because a node may have to
// start and catch up.
const votersTimeout = time.Minute

// errPending marks a condition that is worth retrying, because it needs time or an action by the
// operator.
var errPending = errors.New("pending")

// pendingError returns an error that wraps errPending and has only the formatted message.
func pendingError(format string, arguments ...any) error {
	return remote.Reword(errPending, fmt.Sprintf(format, arguments...))
}

// voterEditor changes the voters of the metadata quorum.
type voterEditor struct {
	command   *cobra.Command
	client    *kgo.Client
	requested requestedChanges
	// planned collects the changes of a dry run, and is otherwise nil.
	planned *[]string
}

// requestedChanges records the voter changes that this command has requested, by the member's
// directory ID. The value is true for an addition and false for a removal.
type requestedChanges map[[16]byte]bool

// appliedIn reports whether a voter list reflects the requested changes. A leader that was just
// replaced may still return an earlier list.
func (changes requestedChanges) appliedIn(members []quorumMember) bool {
	for directory, votes := range changes {
		if votes != slices.ContainsFunc(members, func(m quorumMember) bool { return m.ReplicaDirectoryID == directory }) {
			return false
		}
	}
	return true
}

// votersCommand adds the connection flags and a RunE function to a command that changes the
// quorum's voters. RunE calls change, waits until the quorum reports the new voters, and prints the
// outcome as the last line. It is safe to interrupt and repeat any such command.
func votersCommand(command *cobra.Command, change func(voterEditor) (outcome string, err error)) *cobra.Command {
	var dryRun cmdutil.DryRun
	dryRun.AddFlag(command.Flags())
	command.Args = cobra.NoArgs
	seeds := remote.BootstrapFlags(command)
	wait := command.Flags().Lookup("wait")
	wait.DefValue = votersTimeout.String()
	if err := errors.Join(wait.Value.Set(wait.DefValue), command.MarkFlagRequired("controller-id")); err != nil {
		panic(err)
	}
	command.RunE = func(command *cobra.Command, _ []string) error {
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		v := voterEditor{command: command, client: client, requested: requestedChanges{}}
		if dryRun.Enabled {
			v.planned = new([]string)
		}
		outcome, err := change(v)
		if err != nil {
			return permission.Explain(err, permission.Alter)
		}
		if dryRun.Enabled {
			return dryRun.Print(command.OutOrStdout(), *v.planned...)
		}
		return v.retry(func(quorum *quorumState) error {
			if !v.requested.appliedIn(quorum.CurrentVoters) {
				return pendingError("the change succeeded, but the quorum does not report it yet (%s)", votersSummary(quorum.CurrentVoters))
			}
			_, err := fmt.Fprintf(command.OutOrStdout(), "%s\n%s\n", votersSummary(quorum.CurrentVoters), outcome)
			return err
		})
	}
	return command
}

// votersSummary lists the voters and the size of their majority.
func votersSummary(members []quorumMember) string {
	ids := make([]string, len(members))
	for i, m := range members {
		ids[i] = fmt.Sprint(m.ReplicaID)
	}
	n := len(members)
	text := fmt.Sprintf("voters: %s; the quorum needs %d of %d", strings.Join(ids, ", "), n/2+1, n)
	if n%2 == 0 {
		text += fmt.Sprintf(", and tolerates no more failures than with %d", n-1)
	}
	return text
}

func findMember(members []quorumMember, id int32) *quorumMember {
	if i := slices.IndexFunc(members, func(m quorumMember) bool { return m.ReplicaID == id }); i >= 0 {
		return &members[i]
	}
	return nil
}

// retry calls step with a fresh description of the quorum until step succeeds, fails permanently,
// or --wait expires. Meanwhile, it prints what it is waiting for.
func (v voterEditor) retry(step func(*quorumState) error) error {
	retriable := func(err error) bool {
		return remote.IsTransient(err) || errors.Is(err, kerr.RequestTimedOut) || errors.Is(err, errPending)
	}
	return remote.RetrierOf(v.command).While(v.command.Context(), retriable, func() error {
		quorum, err := operate.DescribeQuorum(v.command.Context(), v.client)
		if err != nil {
			return err
		}
		return step(quorum)
	})
}

// add makes a controller a voter as soon as it has joined the cluster and caught up.
func (v voterEditor) add(id int32) error {
	return v.retry(func(quorum *quorumState) error {
		if findMember(quorum.CurrentVoters, id) != nil {
			return nil
		}
		joined := findMember(quorum.Observers, id)
		if joined == nil {
			return pendingError("node %d has not joined the cluster: start it, with controller.quorum.bootstrap.servers naming the voters", id)
		}
		if v.planned != nil {
			*v.planned = append(*v.planned, fmt.Sprintf("make node %d a voter", id))
			return nil
		}
		req := kmsg.NewPtrAddRaftVoterRequest()
		req.VoterID, req.VoterDirectoryID = id, joined.ReplicaDirectoryID
		v.requested[req.VoterDirectoryID] = true
		resp, err := req.RequestWith(v.command.Context(), v.client)
		if err != nil {
			return err
		}
		err = remote.WithMessage(kerr.ErrorForCode(resp.ErrorCode), cmdutil.Deref(resp.ErrorMessage))
		if errors.Is(err, kerr.DuplicateVoter) {
			return nil // An earlier attempt succeeded, but its response was lost.
		}
		return err
	})
}

// remove removes a node from the voters. directory is only needed if several voters have the same
// node ID.
func (v voterEditor) remove(id int32, directory string) error {
	sent := false
	return v.retry(func(quorum *quorumState) error {
		req := kmsg.NewPtrRemoveRaftVoterRequest()
		req.VoterID = id
		var err error
		if req.VoterDirectoryID, err = directoryOfVoter(quorum.CurrentVoters, id, directory); err != nil {
			if sent {
				return nil // An earlier attempt succeeded, but its response was lost.
			}
			return err
		}
		if v.planned != nil {
			*v.planned = append(*v.planned, fmt.Sprintf("remove node %d from the %s", id, votersSummary(quorum.CurrentVoters)))
			return nil
		}
		sent, v.requested[req.VoterDirectoryID] = true, false
		resp, err := req.RequestWith(v.command.Context(), v.client)
		if err != nil {
			return err
		}
		if err := remote.WithMessage(kerr.ErrorForCode(resp.ErrorCode), cmdutil.Deref(resp.ErrorMessage)); err != nil {
			return fmt.Errorf("node %d is still a voter: %w", id, err)
		}
		return nil
	})
}

// restore waits until a node that lost its disk is a voter again. Normally, the quorum replaces the
// voter's old directory ID with the new one automatically. If the voter was removed in the
// meantime, restore adds it again.
func (v voterEditor) restore(id int32) error {
	since := int64(-1) // the leader's clock at the first poll
	err := v.retry(func(quorum *quorumState) error {
		if leader := findMember(quorum.CurrentVoters, quorum.LeaderID); since < 0 && leader != nil {
			since = leader.LastFetchTimestamp
		}
		voter := findMember(quorum.CurrentVoters, id)
		switch {
		case voter != nil && (id == quorum.LeaderID || since >= 0 && voter.LastFetchTimestamp > since), findMember(quorum.Observers, id) != nil:
			return nil
		}
		return pendingError("node %d is not running: start it, on an empty disk if its disk was lost", id)
	})
	if err != nil {
		return err
	}
	return v.add(id)
}

func quorumAddCommand() *cobra.Command {
	var id int32
	command := &cobra.Command{
		Use:   "add-controller",
		Short: "Add a controller to the quorum's voters",
		Long: "Adds a controller to the voters of the metadata quorum, as soon as it has joined the cluster and caught up.\n" +
			"Start it first, with the controller role and controller.quorum.bootstrap.servers.",
		Example: "  odradek quorum add-controller --controller-id 4",
	}
	command.Flags().Int32Var(&id, "controller-id", -1, "the node's ID (node.id)")
	return votersCommand(command, func(v voterEditor) (string, error) { return fmt.Sprintf("node %d is a voter", id), v.add(id) })
}

func quorumRemoveCommand() *cobra.Command {
	var id int32
	var directory string
	command := &cobra.Command{
		Use:   "remove-controller",
		Short: "Remove a controller from the quorum's voters",
		Long: "Removes a controller from the voters of the metadata quorum, whether it is running or permanently gone. The node stays in the cluster.\n" +
			"If it leads the quorum, another voter takes over first.",
		Example: "  odradek quorum remove-controller --controller-id 3",
	}
	flags := command.Flags()
	flags.Int32Var(&id, "controller-id", -1, "the node's ID (node.id)")
	flags.StringVar(&directory, "controller-directory-id", "", "ID of the voter's directory, as quorum describe shows it; needed if several voters have the same node ID")
	return votersCommand(command, func(v voterEditor) (string, error) {
		return fmt.Sprintf("node %d is no longer a voter", id), v.remove(id, directory)
	})
}

func quorumReplaceCommand() *cobra.Command {
	var id, with int32
	command := &cobra.Command{
		Use:   "replace-controller",
		Short: "Replace a voter that lost its disk or is permanently gone",
		Long: "Waits until a voter that lost its disk has rejoined the quorum. Start it on an empty disk, before or after this command.\n" +
			"With --with, another controller replaces it as a voter.",
		Example: "  odradek quorum replace-controller --controller-id 3\n  odradek quorum replace-controller --controller-id 3 --with 4",
	}
	flags := command.Flags()
	flags.Int32Var(&id, "controller-id", -1, "the ID (node.id) of the voter to replace")
	flags.Int32Var(&with, "with", -1, "the ID of the controller that takes its place; by default the same node on another disk")
	return votersCommand(command, func(v voterEditor) (string, error) {
		if with < 0 || with == id {
			return fmt.Sprintf("node %d is a voter", id), v.restore(id)
		}
		quorum, err := operate.DescribeQuorum(v.command.Context(), v.client)
		if err == nil && findMember(quorum.CurrentVoters, with) == nil {
			// Check the old voter first, so that a mistyped ID does not add the new one.
			if _, err = directoryOfVoter(quorum.CurrentVoters, id, ""); err == nil {
				err = v.add(with)
			}
		}
		if err == nil && findMember(quorum.CurrentVoters, id) != nil {
			err = v.remove(id, "")
		}
		return fmt.Sprintf("node %d is a voter in place of node %d", with, id), err
	})
}

// directoryOfVoter returns the directory ID of the voter selected by node ID or directory.
func directoryOfVoter(members []quorumMember, id int32, directory string) (found [16]byte, err error) {
	matches := 0
	for _, v := range members {
		text := cmdutil.FormatUUID(v.ReplicaDirectoryID)
		// An unregistered voter has no node ID, so it can only be selected by directory.
		if directory == text || directory == "" && v.ReplicaID == id {
			found = v.ReplicaDirectoryID
			matches++
		}
	}
	switch {
	case matches == 0 && directory != "":
		return found, fmt.Errorf("--controller-directory-id %s: no voter has this directory (see odradek quorum describe)", directory)
	case matches == 0:
		return found, fmt.Errorf("--controller-id %d: this node is not a voter (see odradek quorum describe)", id)
	case matches > 1:
		return found, fmt.Errorf("--controller-id %d: %d voters have this ID; add --controller-directory-id", id, matches)
	}
	return found, nil
}
