package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/balance"
	"odradek/internal/pause"
)

const (
	// pollPause is the pause between two looks at the moves in progress.
	pollPause = 500 * time.Millisecond
	// reportEvery is how often sizes are asked for, to tell how far the copies are.
	reportEvery = 2 * time.Second
	// downMax is how long a node that gets a replica may be down. After that, the move is cancelled and planned anew.
	downMax = time.Minute
	// cleanUpMax bounds what is done after an interruption.
	cleanUpMax = 15 * time.Second
	// partitionsAtOnce bounds the partitions of one request that changes leaders.
	partitionsAtOnce = 500
)

// atOnce is what is moved at the same time.
var atOnce = balance.Limits{Partitions: 100, Bytes: 10 << 30}

// Progress tells how far an operation is.
type Progress struct {
	// Partitions of OfPartitions have been moved, and Bytes of OfBytes copied.
	Partitions, OfPartitions int
	Bytes, OfBytes           int64
	// Left is the estimated time to the end, 0 when unknown.
	Left time.Duration
	// Waiting says what keeps the operation from going on; empty when nothing does.
	Waiting string
}

// mover carries out a plan.
type mover struct {
	*Operation
	throttler         *Throttler
	throttled         bool // the rates were set for this run
	waiting, underWay []balance.Move
	all, done         Result
	began, reported   time.Time
	down              map[int32]time.Time // since when nodes have been down
}

// carryOut makes moves, and waits for them and for those that have begun already. If it is interrupted, it cancels those in progress.
func (o *Operation) carryOut(ctx context.Context, throttler *Throttler, moves, begun []balance.Move) (Result, error) {
	m := &mover{Operation: o, throttler: throttler, waiting: moves, underWay: begun, began: time.Now(), down: map[int32]time.Time{}}
	for _, move := range slices.Concat(moves, begun) {
		m.all.Partitions, m.all.Bytes = m.all.Partitions+1, m.all.Bytes+move.Bytes
	}
	if err := m.throttle(ctx, begun); err != nil {
		return m.done, err
	}
	for len(m.waiting)+len(m.underWay) > 0 {
		if err := m.step(ctx); err != nil {
			return m.done, errors.Join(err, m.cancel(ctx, m.underWay))
		}
	}
	return m.done, o.elect(ctx, moves)
}

// throttle limits the rate of moves. It runs for each batch, because another command that finishes
// in the meantime removes all throttles that no move in progress needs.
func (m *mover) throttle(ctx context.Context, moves []balance.Move) error {
	if m.Throttle == 0 || !slices.ContainsFunc(moves, func(move balance.Move) bool { return len(move.Added()) > 0 }) {
		return nil
	}
	err := m.insist(ctx, func(ctx context.Context) error {
		return m.throttler.throttleMoves(ctx, m.Throttle, moves, nil, m.throttled)
	})
	m.throttled = true
	return err
}

// step starts what may start, and looks at what has ended.
func (m *mover) step(ctx context.Context) error {
	if n := atOnce.Room(m.waiting, m.underWay); n > 0 {
		if err := m.throttle(ctx, m.waiting[:n]); err != nil {
			return err
		}
		if err := m.start(ctx, m.waiting[:n]); err != nil {
			return err
		}
		m.waiting = m.waiting[n:]
	}
	if !pause.For(ctx, pollPause) {
		return context.Cause(ctx)
	}
	var nodes Cluster
	var moving moveSet
	err := m.insist(ctx, func(ctx context.Context) (err error) {
		nodes = Cluster{}
		if err = nodes.askNodes(ctx, m.Client); err == nil {
			moving, err = reassignments(ctx, m.Client)
		}
		return err
	})
	if err != nil {
		return err
	}
	m.underWay = slices.DeleteFunc(m.underWay, func(move balance.Move) bool {
		_, is := moving[key{move.Topic, move.Index}]
		if !is {
			m.done.Partitions, m.done.Bytes = m.done.Partitions+1, m.done.Bytes+move.Bytes
		}
		return !is
	})
	if err := m.giveUp(ctx, &nodes); err != nil {
		return err
	}
	m.report(ctx)
	return nil
}

// start asks the cluster for moves. Those of topics that were deleted are left out.
func (m *mover) start(ctx context.Context, moves []balance.Move) error {
	left := slices.Clone(moves)
	return m.insist(ctx, func(ctx context.Context) error {
		refused, err := m.assign(ctx, left)
		if err != nil {
			return err
		}
		var again error
		left = slices.DeleteFunc(left, func(move balance.Move) bool {
			err := refused[key{move.Topic, move.Index}]
			switch {
			case err == nil:
				m.underWay = append(m.underWay, move)
			case errors.Is(err, kerr.UnknownTopicOrPartition):
				m.all.Partitions, m.all.Bytes = m.all.Partitions-1, m.all.Bytes-move.Bytes
			default:
				again = fmt.Errorf("%s-%d: %w", move.Topic, move.Index, err)
				return false
			}
			return true
		})
		return again
	})
}

// assign gives partitions the replicas of their moves. It returns the errors of single partitions.
func (o *Operation) assign(ctx context.Context, moves []balance.Move) (refused map[key]error, err error) {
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
	refused = map[key]error{}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			if err := withMessage(p.ErrorCode, p.ErrorMessage); err != nil {
				refused[key{topic.Topic, p.Partition}] = err
			}
		}
	}
	return refused, withMessage(resp.ErrorCode, resp.ErrorMessage)
}

// giveUp cancels moves to nodes that have been down for too long.
func (m *mover) giveUp(ctx context.Context, nodes *Cluster) error {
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
	var given []balance.Move
	m.underWay = slices.DeleteFunc(m.underWay, func(move balance.Move) bool {
		if !slices.ContainsFunc(move.Added(), lost) {
			return false
		}
		given = append(given, move)
		return true
	})
	return m.cancel(ctx, given)
}

// cancel has partitions go back to the replicas they had, even if ctx has ended.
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
	err := o.insist(ctx, func(ctx context.Context) error {
		refused, err := o.assign(ctx, back)
		for _, each := range refused {
			if err == nil && passes(each) {
				err = each
			}
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("%d moves could not be cancelled, and go on: %w", len(moves), err)
	}
	return nil
}

// report tells how far the moves are.
func (m *mover) report(ctx context.Context) {
	if m.Report == nil || time.Since(m.reported) < reportEvery {
		return
	}
	m.reported = time.Now()
	copied := m.done.Bytes
	for node, moves := range m.byTarget() {
		disks, err := askDisks(ctx, m.Client, node)
		if err != nil {
			continue
		}
		for _, move := range moves {
			copied += min(disks.Replica(move.Topic, move.Index), move.Bytes/int64(len(move.Added())))
		}
	}
	p := Progress{Partitions: m.done.Partitions, OfPartitions: m.all.Partitions, Bytes: copied, OfBytes: m.all.Bytes}
	if took := time.Since(m.began); copied > 0 {
		p.Left = time.Duration(float64(took) / float64(copied) * float64(m.all.Bytes-copied))
	}
	p.Waiting = m.obstacle(ctx)
	m.Report(p)
}

// obstacle describes why none of the moves in progress can advance, or is empty if one can.
func (m *mover) obstacle(ctx context.Context) (reason string) {
	var cluster Cluster
	if cluster.askNodes(ctx, m.Client) != nil || cluster.askPartitions(ctx, m.Client) != nil {
		return ""
	}
	leaderless := map[key]bool{}
	for _, p := range cluster.Partitions {
		if p.Leader < 0 {
			leaderless[key{p.Topic, p.Index}] = true
		}
	}
	for _, move := range m.underWay {
		added := move.Added()
		if down := slices.IndexFunc(added, func(id int32) bool { return !m.down[id].IsZero() }); down >= 0 {
			reason = fmt.Sprintf("node %d is down; its moves are cancelled after %v", added[down], downMax)
		} else if leaderless[key{move.Topic, move.Index}] {
			reason = fmt.Sprintf("%s-%d has no leader to copy from; odradek doctor names the cause", move.Topic, move.Index)
		} else {
			return ""
		}
	}
	return reason
}

func (m *mover) byTarget() map[int32][]balance.Move {
	to := map[int32][]balance.Move{}
	for _, move := range m.underWay {
		for _, id := range move.Added() {
			to[id] = append(to[id], move)
		}
	}
	return to
}

// handOver has other replicas lead the partitions that a node leads, as far as they are in sync. Those with the fewest leaders come first.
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
	for part := range slices.Chunk(moves, partitionsAtOnce) {
		// What is refused is left to the move of the replica, which takes the leadership along.
		if err := o.insist(ctx, func(ctx context.Context) error { _, err := o.assign(ctx, part); return err }); err != nil {
			return err
		}
	}
	return o.elect(ctx, moves)
}

// elect has the preferred leaders of moved partitions lead, where they can.
func (o *Operation) elect(ctx context.Context, moves []balance.Move) error {
	for part := range slices.Chunk(moves, partitionsAtOnce) {
		var partitions kadm.TopicsSet
		for _, move := range part {
			partitions.Add(move.Topic, move.Index)
		}
		err := o.insist(ctx, func(ctx context.Context) error {
			_, err := kadm.NewClient(o.Client).ElectLeaders(ctx, kadm.ElectPreferredReplica, partitions)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
