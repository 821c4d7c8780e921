package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"odradek/broker/base/passing"
	"odradek/broker/base/pause"
	"odradek/chaos"
)

// An adminRequest is an operator's request and its scheduled time.
type adminRequest struct {
	at          chaos.Duration
	description string
	send        func(context.Context, *kadm.Client) error // makes one attempt; returns nil if the cluster accepted it
}

// Operate sends an operator's requests, each at its time after start, and repeats each until the
// cluster accepts it. An unresponsive node does not delay requests to others.
func Operate(ctx context.Context, p *Process, moves []chaos.Reassignment, replicaMoves []chaos.ReplicaMove, start time.Time) error {
	client, err := p.client()
	if err != nil {
		return err
	}
	defer client.Close()
	admin := newAdmin(client)
	var queues errgroup.Group
	for _, queue := range requestQueues(moves, replicaMoves) {
		queues.Go(func() error { return sendInOrder(ctx, admin, queue, start) })
	}
	return queues.Wait()
}

// sendInOrder sends requests one after the other, repeating each until it succeeds.
func sendInOrder(ctx context.Context, admin *kadm.Client, queue []adminRequest, start time.Time) error {
	for _, w := range queue {
		pause.For(ctx, time.Until(start.Add(w.at.D())))
		if err := passing.Repeat(ctx, retryBackoffMax, func() error { return w.send(ctx, admin) }); err != nil {
			return fmt.Errorf("%s: %w", w.description, err)
		}
	}
	return nil
}

// requestQueues sorts the requests by time into one queue for the controller and one per node.
func requestQueues(moves []chaos.Reassignment, replicaMoves []chaos.ReplicaMove) [][]adminRequest {
	queues := make([][]adminRequest, 1)
	for _, m := range moves {
		queues[0] = append(queues[0], adminRequest{m.At, fmt.Sprintf("reassign %s-%d to %v", m.Topic, m.Partition, m.Replicas),
			func(ctx context.Context, admin *kadm.Client) error { return reassign(ctx, admin, m) }})
	}
	for _, m := range replicaMoves {
		for m.Node >= len(queues) {
			queues = append(queues, nil)
		}
		queues[m.Node] = append(queues[m.Node], adminRequest{m.At, fmt.Sprintf("move node %d's replica of %s-%d to directory %d", m.Node, m.Topic, m.Partition, m.Dir),
			func(ctx context.Context, admin *kadm.Client) error { return moveReplica(ctx, admin, m) }})
	}
	for _, queue := range queues {
		slices.SortStableFunc(queue, func(a, b adminRequest) int { return cmp.Compare(a.at, b.at) })
	}
	return queues
}

// reassign sends one request to reassign a partition or to cancel its reassignment. Two kinds of
// error count as success: a cancellation finds no reassignment that it can cancel, or a
// reassignment names an internal topic that does not exist yet.
func reassign(ctx context.Context, admin *kadm.Client, move chaos.Reassignment) error {
	var req kadm.AlterPartitionAssignmentsReq
	if len(move.Replicas) == 0 {
		req.CancelAssign(move.Topic, int32(move.Partition))
	} else {
		replicas := make([]int32, len(move.Replicas))
		for i, node := range move.Replicas {
			replicas[i] = int32(node)
		}
		req.Assign(move.Topic, int32(move.Partition), replicas)
	}
	responses, err := admin.AlterPartitionAssignments(ctx, req)
	if err == nil {
		err = responses.Error()
	}
	unused := errors.Is(err, kerr.UnknownTopicOrPartition) && strings.HasPrefix(move.Topic, "__")
	if unused || len(move.Replicas) == 0 && (errors.Is(err, kerr.NoReassignmentInProgress) || errors.Is(err, kerr.InvalidReplicaAssignment)) {
		return nil
	}
	return err
}

// moveReplica sends one request to move a replica to another log directory. Directories are
// numbered in the sorted order of the names that the node reports. An error that the node returns
// for the replica or the directory counts as success.
func moveReplica(ctx context.Context, admin *kadm.Client, move chaos.ReplicaMove) error {
	dirs, err := admin.DescribeBrokerLogDirs(ctx, int32(move.Node), nil)
	if err != nil {
		return err
	}
	names := make([]string, 0, len(dirs))
	for _, dir := range dirs.Sorted() {
		names = append(names, dir.Dir)
	}
	if move.Dir > len(names) {
		return fmt.Errorf("the node has %d directories", len(names))
	}
	var topics kadm.TopicsSet
	topics.Add(move.Topic, int32(move.Partition))
	var req kadm.AlterReplicaLogDirsReq
	req.Add(names[move.Dir-1], topics)
	_, err = admin.AlterBrokerReplicaLogDirs(ctx, int32(move.Node), req)
	return err
}
