package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/balance"
	"odradek/broker/base/passing"
	"odradek/broker/base/pause"
)

const (
	// pollInterval is the interval between polls of the reassignments in progress.
	pollInterval = 500 * time.Millisecond
	// reportInterval is how often replica sizes are queried to report progress.
	reportInterval = 2 * time.Second
	// downMax is how long the target node of a move may be down before the move is cancelled and
	// planned again.
	downMax = time.Minute
	// cleanUpMax limits the duration of the cleanup after an interruption.
	cleanUpMax = 15 * time.Second
	// partitionsPerRequest limits the partitions in one request that changes leaders.
	partitionsPerRequest = 500
)

// inFlightLimits limits the moves that run concurrently.
var inFlightLimits = balance.Limits{Partitions: 100, Bytes: 10 << 30}

// Progress describes the progress of an operation.
type Progress struct {
	// Partitions out of OfPartitions have been moved, and Bytes out of OfBytes have been copied.
	Partitions, OfPartitions int
	Bytes, OfBytes           int64
	// Left is the estimated remaining time, or 0 if it is unknown.
	Left time.Duration
	// Waiting describes what blocks the operation. It is empty if nothing does.
	Waiting string
}

// mover executes the moves of a plan.
type mover struct {
	*Operation
	throttler *Throttler
	// throttled is set once this mover has set the throttle rates.
	throttled             bool
	waiting, inProgress   []balance.Move
	all, done             Result
	startedAt, reportedAt time.Time
	down                  map[int32]time.Time // when each node was first seen down
	rejected              rejections
}

// rejections holds the partitions whose move or throttle the cluster has rejected. An operation
// moves the others, and then fails.
type rejections map[partitionKey]error

// remaining returns the moves that were not rejected.
func (r rejections) remaining(moves []balance.Move) []balance.Move {
	return slices.DeleteFunc(slices.Clone(moves), func(move balance.Move) bool { return r[partitionKey{move.Topic, move.Index}] != nil })
}

func (r rejections) err() error {
	return errors.Join(slices.SortedFunc(maps.Values(r), func(a, b error) int { return cmp.Compare(a.Error(), b.Error()) })...)
}

func (m *mover) reject(move balance.Move, err error) {
	m.rejected[partitionKey{move.Topic, move.Index}] = fmt.Errorf("%s-%d: %w", move.Topic, move.Index, err)
}

// runMoves starts moves and waits for them to complete. It also waits for started, the
// reassignments that were already in progress. If it is interrupted, it cancels all moves in
// progress.
func (o *Operation) runMoves(ctx context.Context, throttler *Throttler, rejected rejections, moves, started []balance.Move) (Result, error) {
	m := &mover{Operation: o, throttler: throttler, rejected: rejected, waiting: moves, inProgress: started, startedAt: time.Now(), down: map[int32]time.Time{}}
	for _, move := range slices.Concat(moves, started) {
		m.all.Partitions, m.all.Bytes = m.all.Partitions+1, m.all.Bytes+move.Bytes
	}
	if err := m.throttle(ctx, started); err != nil {
		return m.done, err
	}
	for len(m.waiting)+len(m.inProgress) > 0 {
		if err := m.step(ctx); err != nil {
			return m.done, errors.Join(err, m.cancel(ctx, m.inProgress))
		}
	}
	return m.done, o.elect(ctx, moves)
}

// throttle sets the replication throttles for a batch of moves. It must be called for every batch:
// another command may have finished in the meantime and removed all throttles that were not in use.
func (m *mover) throttle(ctx context.Context, moves []balance.Move) error {
	if m.Throttle == 0 || !slices.ContainsFunc(moves, func(move balance.Move) bool { return len(move.Added()) > 0 }) {
		return nil
	}
	err := m.retry(ctx, func(ctx context.Context) error {
		return m.throttler.throttleMoves(ctx, m.Throttle, moves, nil, m.throttled)
	})
	m.throttled = true
	if failed, ok := errors.AsType[topicError](err); ok && passing.IsRejection(err) {
		for _, move := range moves {
			if move.Topic == failed.topic {
				m.reject(move, fmt.Errorf("set the throttle of %w", err))
			}
		}
		return m.throttle(ctx, m.rejected.remaining(moves))
	}
	return err
}

// step starts as many moves as the limits allow, and collects the completed ones.
func (m *mover) step(ctx context.Context) error {
	if n := inFlightLimits.Room(m.waiting, m.inProgress); n > 0 {
		if err := m.throttle(ctx, m.waiting[:n]); err != nil {
			return err
		}
		if err := m.start(ctx, m.waiting[:n]); err != nil {
			return err
		}
		m.waiting = m.waiting[n:]
	}
	if !pause.For(ctx, pollInterval) {
		return context.Cause(ctx)
	}
	var nodes Cluster
	var moving moveSet
	err := m.retry(ctx, func(ctx context.Context) (err error) {
		nodes = Cluster{}
		if err = nodes.loadNodes(ctx, m.Client); err == nil {
			moving, err = reassignments(ctx, m.Client)
		}
		return err
	})
	if err != nil {
		return err
	}
	m.inProgress = slices.DeleteFunc(m.inProgress, func(move balance.Move) bool {
		_, found := moving[partitionKey{move.Topic, move.Index}]
		if !found {
			m.done.Partitions, m.done.Bytes = m.done.Partitions+1, m.done.Bytes+move.Bytes
		}
		return !found
	})
	if err := m.cancelStalled(ctx, &nodes); err != nil {
		return err
	}
	m.report(ctx)
	return nil
}

// start submits reassignments for moves. It drops the moves of deleted topics, and rejected ones.
func (m *mover) start(ctx context.Context, moves []balance.Move) error {
	left := m.rejected.remaining(moves)
	return m.retry(ctx, func(ctx context.Context) error {
		rejected, err := m.assign(ctx, left)
		if err != nil {
			return err
		}
		var retryErr error
		left = slices.DeleteFunc(left, func(move balance.Move) bool {
			err := rejected[partitionKey{move.Topic, move.Index}]
			switch {
			case err == nil:
				m.inProgress = append(m.inProgress, move)
			case errors.Is(err, kerr.UnknownTopicOrPartition):
				m.all.Partitions, m.all.Bytes = m.all.Partitions-1, m.all.Bytes-move.Bytes
			case passing.IsRejection(err):
				m.reject(move, err)
			default:
				retryErr = fmt.Errorf("%s-%d: %w", move.Topic, move.Index, err)
				return false
			}
			return true
		})
		return retryErr
	})
}

// assign sends an AlterPartitionReassignments request for moves, and returns the per-partition
// errors.
func (o *Operation) assign(ctx context.Context, moves []balance.Move) (rejected map[partitionKey]error, err error) {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = int32(attemptMax.Milliseconds())
	topics := map[string]int{} // index in req.Topics
	for _, move := range moves {
		at, listed := topics[move.Topic]
		if !listed {
			topic := kmsg.NewAlterPartitionAssignmentsRequestTopic()
			topic.Topic = move.Topic
			topic.UnknownTags.Set(balance.PlannedTag, nil)
			at, topics[move.Topic] = len(req.Topics), len(req.Topics)
			req.Topics = append(req.Topics, topic)
		}
		partition := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
		partition.Partition, partition.Replicas = move.Index, move.To
		req.Topics[at].Partitions = append(req.Topics[at].Partitions, partition)
	}
	resp, err := req.RequestWith(ctx, o.Client)
	if err != nil {
		return nil, err
	}
	rejected = map[partitionKey]error{}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			if err := withMessage(p.ErrorCode, p.ErrorMessage); err != nil {
				rejected[partitionKey{topic.Topic, p.Partition}] = err
			}
		}
	}
	return rejected, withMessage(resp.ErrorCode, resp.ErrorMessage)
}

// cancelStalled cancels moves to nodes that have been down for longer than downMax.
func (m *mover) cancelStalled(ctx context.Context, nodes *Cluster) error {
	lost := func(id int32) bool {
		if n := nodes.Node(id); n != nil && n.Up {
			delete(m.down, id)
			return false
		}
		if m.down[id].IsZero() {
			m.down[id] = time.Now()
		}
		return time.Since(m.down[id]) > downMax
	}
	var stalled []balance.Move
	m.inProgress = slices.DeleteFunc(m.inProgress, func(move balance.Move) bool {
		if !slices.ContainsFunc(move.Added(), lost) {
			return false
		}
		stalled = append(stalled, move)
		return true
	})
	return m.cancel(ctx, stalled)
}

// cancel reverts the partitions of moves to their previous replicas, even if ctx is cancelled.
func (o *Operation) cancel(ctx context.Context, moves []balance.Move) error {
	if len(moves) == 0 {
		return nil
	}
	ctx, stop := context.WithTimeout(context.WithoutCancel(ctx), cleanUpMax)
	defer stop()
	back := slices.Clone(moves)
	for i := range back {
		back[i].To = nil
	}
	err := o.retry(ctx, func(ctx context.Context) error {
		rejected, err := o.assign(ctx, back)
		for _, each := range rejected {
			if err == nil && isRetriable(each) {
				err = each
			}
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("could not cancel %d reassignments, which are still running: %w", len(moves), err)
	}
	return nil
}

// report passes the current progress to the Report callback.
func (m *mover) report(ctx context.Context) {
	if m.Report == nil || time.Since(m.reportedAt) < reportInterval {
		return
	}
	m.reportedAt = time.Now()
	copied := m.done.Bytes
	for node, moves := range m.byTarget() {
		disks, err := describeDisks(ctx, m.Client, node)
		if err != nil {
			continue
		}
		for _, move := range moves {
			copied += min(disks.Replica(move.Topic, move.Index), move.Bytes/int64(len(move.Added())))
		}
	}
	p := Progress{Partitions: m.done.Partitions, OfPartitions: m.all.Partitions, Bytes: copied, OfBytes: m.all.Bytes}
	if elapsed := time.Since(m.startedAt); copied > 0 {
		p.Left = time.Duration(float64(elapsed) / float64(copied) * float64(m.all.Bytes-copied))
	}
	p.Waiting = m.obstacle(ctx)
	m.Report(p)
}

// obstacle returns the reason why all moves in progress are blocked, or "" if at least one can make
// progress.
func (m *mover) obstacle(ctx context.Context) (reason string) {
	var cluster Cluster
	if cluster.loadNodes(ctx, m.Client) != nil || cluster.loadPartitions(ctx, m.Client) != nil {
		return ""
	}
	leaderless := cluster.leaderless()
	for _, move := range m.inProgress {
		added := move.Added()
		if down := slices.IndexFunc(added, func(id int32) bool { return !m.down[id].IsZero() }); down >= 0 {
			reason = fmt.Sprintf("node %d is down; its moves are cancelled after %v", added[down], downMax)
		} else if leaderless[partitionKey{move.Topic, move.Index}] {
			reason = fmt.Sprintf("%s-%d has no leader to copy from; run odradek doctor to find the cause", move.Topic, move.Index)
		} else {
			return ""
		}
	}
	return reason
}

func (c *Cluster) leaderless() map[partitionKey]bool {
	leaderless := map[partitionKey]bool{}
	for _, p := range c.Partitions {
		if p.Leader < 0 {
			leaderless[partitionKey{p.Topic, p.Index}] = true
		}
	}
	return leaderless
}

// leaderlessLast orders moves so that those which wait for a leader don't use up inFlightLimits
// before the others have started.
func (c *Cluster) leaderlessLast(moves []balance.Move) []balance.Move {
	var first, last []balance.Move
	leaderless := c.leaderless()
	for _, move := range moves {
		if leaderless[partitionKey{move.Topic, move.Index}] {
			last = append(last, move)
		} else {
			first = append(first, move)
		}
	}
	return append(first, last...)
}

func (m *mover) byTarget() map[int32][]balance.Move {
	to := map[int32][]balance.Move{}
	for _, move := range m.inProgress {
		for _, id := range move.Added() {
			to[id] = append(to[id], move)
		}
	}
	return to
}

// handOver transfers the leadership of a node's partitions to other in-sync replicas, where there
// are any. It prefers the nodes that lead the fewest partitions.
func (o *Operation) handOver(ctx context.Context, c *Cluster, node int32) error {
	leaders := map[int32]int{}
	for _, n := range c.Nodes {
		leaders[n.ID] = n.Leaders
	}
	var moves []balance.Move
	for _, p := range c.Partitions {
		others := without(p.ISR, []int32{node})
		if p.Moving() || len(others) == 0 || p.Leader != node && p.Replicas[0] != node {
			continue
		}
		next := slices.MinFunc(others, func(a, b int32) int { return cmp.Or(cmp.Compare(leaders[a], leaders[b]), cmp.Compare(a, b)) })
		leaders[next]++
		to := append([]int32{next}, without(p.Replicas, []int32{next, node})...)
		moves = append(moves, balance.Move{Topic: p.Topic, Index: p.Index, From: p.Replicas, To: append(to, node)})
	}
	for part := range slices.Chunk(moves, partitionsPerRequest) {
		// Per-partition errors are ignored, because the later move of the replica also moves the
		// leadership.
		if err := o.retry(ctx, func(ctx context.Context) error { _, err := o.assign(ctx, part); return err }); err != nil {
			return err
		}
	}
	return o.elect(ctx, moves)
}

// elect runs preferred leader elections for the moved partitions.
func (o *Operation) elect(ctx context.Context, moves []balance.Move) error {
	for part := range slices.Chunk(moves, partitionsPerRequest) {
		var partitions kadm.TopicsSet
		for _, move := range part {
			partitions.Add(move.Topic, move.Index)
		}
		err := o.retry(ctx, func(ctx context.Context) error {
			_, err := kadm.NewClient(o.Client).ElectLeaders(ctx, kadm.ElectPreferredReplica, partitions)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
