package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"odradek/chaos"
	"odradek/internal/admin/operate"
)

// ChangeVoters adds and removes voters of the metadata quorum, each at its planned time after
// start. Changes of different nodes run concurrently. A request is repeated until the cluster
// accepts it, or until the next change of the same node is due. The second limit is needed because
// some requests cannot succeed, such as removing the only voter.
func ChangeVoters(ctx context.Context, p *Process, changes []chaos.VoterChange, start time.Time) error {
	client, err := p.client()
	if err != nil {
		return err
	}
	defer client.Close()
	queues := map[int][]adminRequest{}
	for i, c := range changes {
		next := slices.IndexFunc(changes[i+1:], func(later chaos.VoterChange) bool { return later.Node == c.Node })
		queues[c.Node] = append(queues[c.Node], adminRequest{c.At, fmt.Sprintf("change the voter status of node %d (remove: %v)", c.Node, c.Remove),
			func(ctx context.Context, _ *kadm.Client) error {
				err := changeVoter(ctx, client, c)
				if next >= 0 && time.Since(start) >= changes[i+1+next].At.D() {
					return nil
				}
				return err
			}})
	}
	var working errgroup.Group
	for number := 1; len(queues) > 0; number++ {
		if queue := queues[number]; queue != nil {
			delete(queues, number)
			working.Go(func() error { return sendInOrder(ctx, nil, queue, start) })
		}
	}
	return working.Wait()
}

// changeVoter makes one attempt. It also succeeds if the node already has the requested status.
func changeVoter(ctx context.Context, client *kgo.Client, change chaos.VoterChange) error {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	node, err := quorumMember(ctx, client, int32(change.Node))
	if err != nil {
		return err
	}
	if change.Remove {
		req := kmsg.NewPtrRemoveRaftVoterRequest()
		req.VoterID, req.VoterDirectoryID = node.ReplicaID, node.ReplicaDirectoryID
		resp, err := req.RequestWith(ctx, client)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if errors.Is(err, kerr.VoterNotFound) {
			return nil
		}
		return err
	}
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.VoterID, req.VoterDirectoryID, req.TimeoutMillis = node.ReplicaID, node.ReplicaDirectoryID, int32(adminTimeout.Milliseconds())
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if errors.Is(err, kerr.DuplicateVoter) {
		return nil
	}
	return err
}

// quorumMember finds a node among the voters and observers of the quorum.
func quorumMember(ctx context.Context, client *kgo.Client, id int32) (m kmsg.DescribeQuorumResponseTopicPartitionReplicaState, err error) {
	quorum, err := operate.DescribeQuorum(ctx, client)
	if err != nil {
		return m, err
	}
	for _, m := range append(quorum.CurrentVoters, quorum.Observers...) {
		if m.ReplicaID == id {
			return m, nil
		}
	}
	return m, fmt.Errorf("node %d is not a member of the metadata quorum", id)
}
