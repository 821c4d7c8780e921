package workload

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/linearizability/history"
)

// runKeeper reads partitions and commits its positions to a group without members. It leaves and
// resumes repeatedly until ctx is done.
func runKeeper(ctx context.Context, p *Process, plan chaos.Keeper, cluster chaos.Cluster, seed uint64) error {
	random := rand.New(rand.NewPCG(seed, 7))
	return runIncarnations(ctx, p, random, plan.Stay, plan.Away, func(ctx context.Context, each *Process, _ *dialer) error {
		k := &keeper{Process: each, plan: plan, reader: newReader(each, cluster, plan.Topics)}
		client, err := each.client(kgo.WithHooks(&k.strays))
		if err != nil {
			return err
		}
		defer client.Close()
		k.admin = newAdmin(client)
		if err := k.read(ctx); err != nil {
			return err
		}
		if random.Float64() < plan.Deletes {
			k.deleteOffsets(random.IntN(2) == 0) // this may be its last incarnation
		}
		return nil
	})
}

// keeper is one incarnation of a keeper.
type keeper struct {
	*Process
	plan      chaos.Keeper
	admin     *kadm.Client
	reader    *reader
	committed map[topicPartition]int64
	strays    strayCounter
}

// keeperPause is the wait after each commit. A keeper tests that offsets persist, so it needs few
// commits.
const keeperPause = 250 * time.Millisecond

// read resumes from the committed offsets.
func (k *keeper) read(ctx context.Context) error {
	positions, err := k.fetchCommitted(ctx, k.plan.Group)
	if err != nil {
		return nil // ctx is done
	}
	k.committed = map[topicPartition]int64{}
	for _, at := range positions {
		k.reader.positions[topicPartition{at.Topic, at.Partition}], k.committed[topicPartition{at.Topic, at.Partition}] = at.Offset, at.Offset
	}
	for ctx.Err() == nil {
		if err := k.reader.run(ctx, false, func() bool { k.commit(); return !pause.For(ctx, keeperPause) }); err != nil {
			return err
		}
	}
	k.commit()
	return nil
}

// commit commits the positions that have changed.
func (k *keeper) commit() {
	event := history.Event{Op: history.Commit, Group: k.plan.Group, Positions: []history.Position{}}
	var offsets kadm.Offsets
	for _, at := range k.reader.order {
		if position := k.reader.positions[at]; position >= 0 && position != k.committed[at] {
			event.Positions = append(event.Positions, history.Position{Topic: at.topic, Partition: at.partition, Offset: position})
			offsets.AddOffset(at.topic, at.partition, position, -1)
		}
	}
	if len(event.Positions) == 0 {
		return
	}
	err := k.recordCommit(event, func(ctx context.Context) error { return k.admin.CommitAllOffsets(ctx, k.plan.Group, offsets) })
	if err == nil {
		for _, at := range event.Positions {
			k.committed[topicPartition{at.Topic, at.Partition}] = at.Offset
		}
	}
}

// deleteOffsets deletes the entire group, or each of its offsets.
func (k *keeper) deleteOffsets(entireGroup bool) {
	event := history.Event{Op: history.Commit, Group: k.plan.Group, Positions: []history.Position{}}
	var topics kadm.TopicsSet
	for _, at := range k.reader.order {
		event.Positions = append(event.Positions, history.Position{Topic: at.topic, Partition: at.partition, Offset: history.PositionNone})
		topics.Add(at.topic, at.partition)
	}
	_ = k.recordCommit(event, func(ctx context.Context) error { // the next incarnation observes the result
		if entireGroup {
			return deleteGroup(ctx, k.admin, k.plan.Group)
		}
		responses, err := k.admin.DeleteOffsets(ctx, k.plan.Group, topics)
		if err == nil {
			err = responses.Error()
		}
		if errors.Is(err, kerr.GroupIDNotFound) {
			return nil
		}
		return err
	})
}

// recordCommit calls commit and records its outcome. If only a retry succeeded, the earlier attempt
// is an operation of its own: no generation fences it, so it can still take effect, as on Kafka.
func (k *keeper) recordCommit(event history.Event, commit func(context.Context) error) error {
	id := k.invoke(event)
	ctx, cancel := context.WithTimeout(context.Background(), commitTimeout)
	defer cancel()
	err := commit(ctx)
	if err == nil {
		k.end(id, history.Commit, history.OK, history.Event{})
	} else {
		k.end(id, history.Commit, history.Info, history.Event{Error: err.Error()})
	}
	if k.strays.commits.Swap(0) > 0 && err == nil {
		k.end(k.invoke(event), history.Commit, history.Info, history.Event{Error: "an earlier attempt got no response"})
	}
	return err
}
