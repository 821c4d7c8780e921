package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/chaos"
)

// The groups and the transactional ID of an idler.
const (
	idleClassicGroup    = "idle-classic"
	idleConsumerGroup   = "idle-consumer"
	idleMemberlessGroup = "idle-memberless"
	idleTransactionalID = "idle-producer"
)

const idlerPollInterval = 500 * time.Millisecond

// idler implements chaos.Idler. It ignores errors, because the simulator verifies all responses.
type idler struct {
	*Process
	plan      chaos.Idler
	retention time.Duration
	requests  *kgo.Client
	commits   atomic.Int64 // so that each commit has another offset
}

func runIdler(ctx context.Context, p *Process, plan chaos.Idler, retention time.Duration, seed uint64) error {
	// The requests of this profile name their topics.
	client, err := p.withProfile(chaos.Java3Profile).client(kgo.RequestRetries(3))
	if err != nil {
		return err
	}
	defer client.Close()
	i := &idler{Process: p, plan: plan, retention: retention, requests: client}
	type activity func(context.Context, *rand.Rand) error
	activities := []activity{i.commitWithoutMember, i.commitInTransaction}
	for range plan.Members {
		for _, group := range []string{idleClassicGroup, idleConsumerGroup} {
			activities = append(activities, func(ctx context.Context, r *rand.Rand) error { return i.visit(ctx, r, group) })
		}
	}
	results := make(chan error)
	for n, act := range activities {
		go func() {
			r := chaos.Stream(seed, fmt.Sprint("idler/", n))
			err := act(ctx, r)
			for err == nil && pause.For(ctx, i.randomPeriod(r)) {
				err = act(ctx, r)
			}
			results <- err
		}()
	}
	for pause.For(ctx, idlerPollInterval) {
		i.poll(ctx)
	}
	for range activities {
		err = errors.Join(err, <-results)
	}
	return err
}

// randomPeriod returns a time that usually exceeds the retention.
func (i *idler) randomPeriod(r *rand.Rand) time.Duration {
	return time.Duration(r.Int64N(4 * int64(i.retention)))
}

// poll requests all state that can expire.
func (i *idler) poll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var partitions kadm.TopicsSet
	var topics []kmsg.OffsetFetchRequestGroupTopic
	for _, topic := range i.plan.Topics {
		partitions.Add(topic, 0)
		topics = append(topics, kmsg.OffsetFetchRequestGroupTopic{Topic: topic, Partitions: []int32{0}})
	}
	offsets := kmsg.NewPtrOffsetFetchRequest()
	for _, group := range []string{idleClassicGroup, idleConsumerGroup, idleMemberlessGroup} {
		offsets.Groups = append(offsets.Groups, kmsg.OffsetFetchRequestGroup{Group: group, MemberEpoch: -1, Topics: topics})
	}
	i.requests.RequestSharded(ctx, offsets)
	admin := newAdmin(i.requests)
	_, _ = admin.DescribeTransactions(ctx, idleTransactionalID)
	_, _ = admin.DescribeProducers(ctx, partitions)
}

func (i *idler) commitWithoutMember(ctx context.Context, _ *rand.Rand) error {
	i.commit(ctx, idleMemberlessGroup, "", -1)
	return nil
}

// commit commits a new offset for the first partition of each topic, and reports success.
func (i *idler) commit(ctx context.Context, group, member string, generation int32) bool {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.MemberID, req.Generation = group, member, generation
	for _, topic := range i.plan.Topics {
		part := kmsg.NewOffsetCommitRequestTopicPartition()
		part.Offset = i.commits.Add(1)
		req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{part}})
	}
	resp, err := req.RequestWith(ctx, i.requests)
	return err == nil && resp.Topics[0].Partitions[0].ErrorCode == 0
}

// visit joins a group, commits at most once, stays for a while, and then leaves or vanishes.
func (i *idler) visit(ctx context.Context, r *rand.Rand, group string) error {
	ctx, cancel := context.WithTimeout(ctx, i.randomPeriod(r))
	defer cancel()
	requests, abort := context.WithCancel(context.Background())
	defer abort()
	options := []kgo.Opt{
		kgo.WithContext(requests), kgo.ConsumerGroup(group), kgo.ConsumeTopics(i.plan.Topics[0]), kgo.DisableAutoCommit(), kgo.Balancers(kgo.RangeBalancer()),
		kgo.SessionTimeout(chaos.IdlerSession), kgo.RebalanceTimeout(chaos.IdlerSession), kgo.HeartbeatInterval(chaos.IdlerSession / 4),
	}
	if group == idleConsumerGroup {
		options = append(options, kgo.ServerSideBalancer())
	}
	client, err := i.client(options...)
	if err != nil {
		return err
	}
	client.PauseFetchTopics(i.plan.Topics[0])
	for done := r.IntN(4) == 0; pause.For(ctx, idlerPollInterval); {
		if member, generation := client.GroupMetadata(); !done && generation > 0 {
			done = i.commit(ctx, group, member, generation)
		}
	}
	if r.IntN(3) > 0 {
		leaving, cancel := context.WithTimeout(requests, leaveTimeout)
		defer cancel()
		_ = client.LeaveGroupContext(leaving)
	}
	abort()
	client.Close()
	return nil
}

// commitInTransaction initializes the transactional ID. Half of the time, it then commits an offset
// in a transaction that may outlast the retention of both.
func (i *idler) commitInTransaction(ctx context.Context, r *rand.Rand) error {
	init := kmsg.NewPtrInitProducerIDRequest()
	init.TransactionalID, init.TransactionTimeoutMillis = new(idleTransactionalID), int32((2 * i.retention).Milliseconds())
	producer, err := init.RequestWith(ctx, i.requests)
	if err != nil || producer.ErrorCode != 0 || r.IntN(2) == 0 {
		return nil
	}
	id, epoch := producer.ProducerID, producer.ProducerEpoch
	add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: idleTransactionalID, ProducerID: id, ProducerEpoch: epoch, Group: idleMemberlessGroup}
	if resp, err := add.RequestWith(ctx, i.requests); err != nil || resp.ErrorCode != 0 {
		return nil
	}
	commit := &kmsg.TxnOffsetCommitRequest{TransactionalID: idleTransactionalID, ProducerID: id, ProducerEpoch: epoch, Group: idleMemberlessGroup, Generation: -1}
	commit.Topics = []kmsg.TxnOffsetCommitRequestTopic{{
		Topic: i.plan.Topics[0], Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: i.commits.Add(1), LeaderEpoch: -1}},
	}}
	if _, err := commit.RequestWith(ctx, i.requests); err == nil && pause.For(ctx, i.randomPeriod(r)/2) {
		end := &kmsg.EndTxnRequest{TransactionalID: idleTransactionalID, ProducerID: id, ProducerEpoch: epoch, Commit: r.IntN(4) > 0}
		_, _ = end.RequestWith(ctx, i.requests)
	}
	return nil
}
