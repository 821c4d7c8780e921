package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"odradek/broker/protocol/admintest"
)

const (
	segmentTime = 10 * time.Millisecond
	// The node that leads in the last round is the one that was repaired.
	rounds = 4

	trimmedTopic, repairedTopic, tieredTopic = "old-trimmed", "old-repaired", "old-tiered"
)

// fixture holds the topics of a cluster with two nodes, and their copies on a third node.
type fixture struct {
	dir            string
	nodes          []*node // none on Kafka
	client         *kgo.Client
	admin          *kadm.Client
	topics, copies []*topic
}

func (f *fixture) close() {
	for _, n := range f.nodes {
		n.stop(syscall.SIGKILL)
	}
}

func (f *fixture) build(ctx context.Context) (err error) {
	f.topics = []*topic{
		{name: trimmedTopic, transactional: true}, {name: "old-compacted", compacted: true},
		{name: "old-transactions", compacted: true, transactional: true}, {name: "old-codecs", compacted: true, allCodecs: true},
	}
	bootstrap := *kafka
	if bootstrap == "" {
		f.nodes = []*node{newNode(f.dir, 1, 1), newNode(f.dir, 2, 1), newNode(f.dir, 3, 3)}
		f.topics = append(f.topics, &topic{name: repairedTopic, compacted: true}, &topic{name: tieredTopic, compacted: true, transactional: true})
		bootstrap = f.nodes[0].address
	}
	if err := inParallel(f.nodes, func(n *node) error { return n.start(ctx) }); err != nil {
		return err
	}
	if f.client, err = kgo.NewClient(kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.MetadataMinAge(100*time.Millisecond)); err != nil {
		return err
	}
	f.admin = kadm.NewClient(f.client)
	defer f.admin.Close()
	for _, t := range f.topics {
		t.bootstrap = bootstrap
		if err := f.create(ctx, t); err != nil {
			return fmt.Errorf("create %s: %w", t.name, err)
		}
	}
	for round := range rounds {
		if err := f.runRound(ctx, round); err != nil {
			return fmt.Errorf("round %d: %w", round, err)
		}
	}
	trimmed := f.topics[0]
	trimmed.records = trimmed.records[1:] // The first batch has three records.
	if _, err := f.admin.DeleteRecords(ctx, kadm.Offsets{trimmedTopic: {0: {Topic: trimmedTopic, At: 1}}}); err != nil {
		return err
	}
	if err := inParallel(f.topics, func(t *topic) error { return t.settle(ctx) }); err != nil || f.nodes == nil {
		return err
	}
	return f.tierAndCopy(ctx)
}

func inParallel[T any](items []T, do func(T) error) error {
	var group errgroup.Group
	for _, item := range items {
		group.Go(func() error { return do(item) })
	}
	return group.Wait()
}

func (f *fixture) create(ctx context.Context, t *topic) error {
	settings := []string{fmt.Sprint("segment.ms=", segmentTime.Milliseconds()), "internal.segment.bytes=2048", "min.insync.replicas=1"}
	if t.compacted {
		settings = append(settings, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "delete.retention.ms=0")
	}
	return eventually(ctx, func() error { // until both nodes are registered
		return admintest.CreateTopic(ctx, f.client, admintest.Topic(t.name, 1, 2, settings...))
	})
}

// runRound changes all leaders, writes, and then restarts a node.
func (f *fixture) runRound(ctx context.Context, round int) error {
	leader := int32(1 + round%2)
	err := inParallel(f.topics, func(t *topic) error {
		if err := eventually(ctx, func() error { return f.elect(ctx, t.name, leader, 3-leader) }); err != nil {
			return err
		}
		return t.writeRound(ctx, round)
	})
	switch {
	case err != nil || f.nodes == nil || round == rounds-1:
		return err
	case round == 0:
		return f.nodes[1].restartDamaged(ctx, repairedTopic)
	}
	f.nodes[1].stop(syscall.SIGKILL)
	return f.nodes[1].start(ctx)
}

// elect requests replicas and their leader. It returns nil once all of them are in sync under it.
func (f *fixture) elect(ctx context.Context, topic string, replicas ...int32) error {
	_, moveErr := f.admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{topic: {0: replicas}})
	_, electErr := f.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {0: {}}})
	topics, err := f.admin.ListTopics(ctx, topic)
	if p := topics[topic].Partitions[0]; err == nil && (p.Leader != replicas[0] || len(p.ISR) != len(replicas)) {
		err = fmt.Errorf("%s has leader %d and ISR %v, want %v", topic, p.Leader, p.ISR, replicas)
	}
	return cmp.Or(moveErr, electErr, err)
}

// tierAndCopy moves a topic to the object store, restores it on the third node, and mirrors the others.
func (f *fixture) tierAndCopy(ctx context.Context) error {
	source, target := f.nodes[0].address, f.nodes[2].address
	for _, command := range [][]string{
		{"config", "alter", "-b", source, "--topic", tieredTopic, "--add-config", "remote.storage.enable=true,local.retention.bytes=1"},
		{"backup", "now", "-b", source},
		{"restore", "-b", target, "--from", storeURL(f.dir, 1), "--topic", tieredTopic, "--execute"},
		{"mirror", "--from", source, "--to", target, "--exclude", tieredTopic, "--once"},
	} {
		if err := odradek(ctx, command...); err != nil {
			return err
		}
	}
	for _, t := range f.topics {
		copied := *t
		copied.bootstrap = target
		f.copies = append(f.copies, &copied)
	}
	return eventually(ctx, func() error {
		if _, err := os.Stat(f.nodes[1].firstSegment(tieredTopic)); !errors.Is(err, fs.ErrNotExist) {
			return errors.New("the first segment of the tiered topic is still on disk")
		}
		return nil
	})
}
