package broker

import (
	"context"
	"fmt"
	"time"

	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/metadata"
	"odradek/broker/protocol/problem"
	"odradek/broker/replica"
	"odradek/broker/share/state"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/store"
)

// openBackups starts the backups of the cluster's metadata, and the purge of deleted topics.
func (b *Broker) openBackups() {
	cfg := backup.Config{
		NodeID: b.node.ID, Tiering: b.node.Tiering, Controller: b.controller, Net: b.nodesNet, Layers: b.layers,
		Offsets: b.groupOffsets, Logger: b.loggers.Logger("controller"),
		Leader: func(topicID metadata.UUID, index int32) (backup.Leader, error) {
			p, err := b.replicas.Partition(topicID, index)
			return backupLeader{p}, err
		},
	}
	if b.tiers != nil {
		cfg.Store, cfg.Suspects = b.tiers.Store(), b.tiers.Suspects
		cfg.Bucket, _ = b.options.Store.(store.Bucket)
	}
	b.backups = backup.NewService(cfg, b.ready)
}

// backupProblems returns the problems of the backups and purges for which this node is responsible.
func (b *Broker) backupProblems() (found []problem.Problem) {
	if err := b.backups.Status().Err; err != nil {
		found = append(found, problem.Problem{Kind: problem.BackupFailed, Detail: oneLine(err)})
	}
	for _, detail := range b.backups.Shortcomings() {
		found = append(found, problem.Problem{Kind: problem.BackupFailed, Detail: detail})
	}
	purges := b.backups.PurgeStatus()
	for _, err := range purges.Failures {
		found = append(found, problem.Problem{Kind: problem.PurgeFailed, Detail: oneLine(err)})
	}
	if purges.Versioned {
		found = append(found, problem.Problem{Kind: problem.BucketVersioned, Detail: b.node.Tiering.URL})
	}
	return found
}

// backupLeader implements backup.Leader.
type backupLeader struct{ *replica.Partition }

func (l backupLeader) Offsets() (lastStable, highWatermark int64, err error) {
	stable, err := l.ListOffset(-1, replica.Committed, replica.TimestampLatest)
	if err != nil {
		return 0, 0, err
	}
	replicated, err := l.ListOffset(-1, replica.HighWatermark, replica.TimestampLatest)
	return stable.Offset, replicated.Offset, err
}

// groupOffsets returns the offsets of the groups in a shard that this node coordinates.
func (b *Broker) groupOffsets(ctx context.Context, shard int32) ([]backup.TopicOffset, error) {
	response, err := b.groups.Ask(ctx, shard, func(m *group.Machine, to coord.Caller) coord.Effects { return m.Export(to) })
	if err != nil {
		return nil, err
	}
	export := response.(group.Export)
	var all []backup.TopicOffset
	for _, g := range export.Offsets {
		for _, topic := range g.Topics {
			for _, p := range topic.Partitions {
				o := backup.Offset{Group: g.Group, Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: []byte(*p.Metadata)}
				all = append(all, backup.TopicOffset{Topic: topic.Topic, Offset: o})
			}
		}
	}
	for _, share := range export.Shares {
		for _, index := range share.Partitions {
			start, err := b.shareStart(ctx, state.Key{Group: share.Group, Topic: share.TopicID, Partition: index})
			if err != nil {
				return nil, fmt.Errorf("share group %s: %w", share.Group, err)
			}
			if start >= 0 {
				o := backup.Offset{Group: share.Group, Share: true, Partition: index, Offset: start, LeaderEpoch: -1}
				all = append(all, backup.TopicOffset{Topic: share.Name, Offset: o})
			}
		}
	}
	return all, nil
}

// shareStartTimeout limits the wait for a share coordinator, which would otherwise use up the time
// of all other groups.
const shareStartTimeout = 5 * time.Second

// shareStart returns the start offset of a share-partition, or -1 if it has none. It does not retry,
// because that would delay the other shards of the request. The backup retries a failed shard.
func (b *Broker) shareStart(ctx context.Context, key state.Key) (int64, error) {
	if b.controller.Image().TopicByID(key.Topic) == nil {
		return -1, nil
	}
	ctx, cancel := context.WithTimeout(ctx, shareStartTimeout)
	defer cancel()
	summary, err := b.shares.persister.trySummary(ctx, key)
	return summary.StartOffset, err
}
