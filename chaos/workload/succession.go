package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/passing"
	"odradek/chaos"
	"odradek/linearizability/history"
)

const (
	// successorMax is the time allowed for one round: changing all leaders, and sending requests to
	// the new ones.
	successorMax = 2500 * time.Millisecond
	succeedValue = 100 // bytes
)

// Succeed makes each replica of every partition the leader in turn, after all other clients have
// stopped. It tests the cluster before the first leader change and after each one. Every partition
// must accept a record, and the coordinators must return their groups' offsets and let each
// transactional producer reinitialize. Succeed returns nil early if ctx leaves no time for another
// round, and fails if ctx is done during a round.
func Succeed(ctx context.Context, p *Process, cluster chaos.Cluster, groups, shares []string) error {
	client, err := p.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordDeliveryTimeout(deliveryTimeout))
	if err != nil {
		return err
	}
	defer client.Close()
	s := &succession{Process: p, client: client, admin: newAdmin(client), cluster: cluster, groups: groups, shares: shares}
	most := 0
	for _, topic := range cluster.Topics {
		most = max(most, topic.ReplicationFactor)
	}
	for turn := range most {
		if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < successorMax {
			return nil
		}
		if turn > 0 {
			s.rotate(ctx)
		}
		if err := s.exercise(ctx); err != nil {
			return fmt.Errorf("after all leaders had been replaced %d times: %w", turn, err)
		}
	}
	return nil
}

type succession struct {
	*Process
	client         *kgo.Client
	admin          *kadm.Client
	cluster        chaos.Cluster
	groups, shares []string
	sent           int
}

// rotate moves each partition's leadership to its next replica. It ignores errors, which leave the
// current leader in place.
func (s *succession) rotate(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, successorMax/2)
	defer cancel()
	topics, err := s.admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return
	}
	var orders kadm.AlterPartitionAssignmentsReq
	for _, topic := range topics.Sorted() {
		for _, partition := range topic.Partitions.Sorted() {
			if replicas := partition.Replicas; len(replicas) > 1 {
				orders.Assign(topic.Topic, partition.Partition, append(slices.Clone(replicas[1:]), replicas[0]))
			}
		}
	}
	if _, err := s.admin.AlterPartitionAssignments(ctx, orders); err == nil {
		_, _ = s.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, topics.TopicsSet())
	}
}

// exercise sends requests to every leader and coordinator.
func (s *succession) exercise(ctx context.Context) error {
	for _, query := range queries(s.limit()) {
		query(ctx, s.admin)
	}
	if err := s.reinitProducers(ctx); err != nil {
		return err
	}
	for _, topic := range s.cluster.Topics {
		for index := range topic.Partitions {
			s.send(topic.Name, int32(index))
		}
	}
	if err := s.client.Flush(ctx); err != nil {
		return fmt.Errorf("%d records are not acknowledged: %w", s.client.BufferedProduceRecords(), err)
	}
	return AskDone(ctx, s.Process, s.groups, s.shares)
}

func (s *succession) limit() requestLimit {
	limit, _ := strconv.Atoi(s.cluster.Config["socket.request.max.bytes"])
	return requestLimit(limit)
}

func (s *succession) send(topic string, index int32) {
	value := s.Name + "-" + strconv.Itoa(s.sent)
	s.sent++
	key := s.Name + "-" + strconv.Itoa(int(index)) // compacted topics need one
	id := s.invoke(history.Event{Op: history.Send, Topic: topic, Partition: -1, Key: key, Value: value, Acks: history.AcksAll, Idempotent: true})
	record := &kgo.Record{Topic: topic, Partition: index, Key: []byte(key), Value: padded(value, succeedValue)}
	s.client.Produce(context.Background(), record, func(r *kgo.Record, err error) { s.delivered(id, r, err) })
}

// reinitProducers reinitializes each transactional producer, as after a restart, which aborts its
// open transaction.
func (s *succession) reinitProducers(ctx context.Context) error {
	listed, err := s.admin.ListTransactions(ctx, nil, nil)
	if err != nil {
		return fmt.Errorf("list transactions: %w", err)
	}
	for _, id := range slices.Concat(s.limit().batches(listed.TransactionalIDs())...) {
		if err := passing.Repeat(ctx, retryBackoffMin, func() error { return initProducer(ctx, s.client, id, -1, -1) }); err != nil {
			return fmt.Errorf("cannot reinitialize transactional ID %s: %w", id, errors.Join(err, ctx.Err()))
		}
	}
	return nil
}
