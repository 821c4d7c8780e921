package broker

import (
	"context"
	"errors"

	"odradek/broker/metadata"
	"odradek/broker/tier"
)

// openTiers prepares the node's use of the object store, if it is a broker and has one. It does not
// contact the store.
func (b *Broker) openTiers() error {
	if !b.node.Broker || b.node.Tiering.URL == "" {
		return nil
	}
	if b.options.Store == nil {
		return errors.New("remote.log.storage.url is set, but this program has no object store for it (broker.Options.Store)")
	}
	settings := b.node.Tiering
	settings.CacheBytes = tierCacheBytes(b.options.Static, b.options.Env.Disk)
	b.tiers = tier.NewNode(tier.Config{
		Store: b.options.Store, Tiering: settings, Logger: b.loggers.Logger("replica"),
		Disk: b.disk, Dir: b.node.MetadataDir, IsDeleted: b.isTopicDeleted,
		Commit: func(ctx context.Context, change metadata.TierChange) error {
			return b.controller.CommitTier(ctx, change)
		},
	})
	return nil
}

// isTopicDeleted reports whether the metadata lacks a topic, once the node has caught up with it.
func (b *Broker) isTopicDeleted(id metadata.UUID) bool {
	select {
	case <-b.ready:
		return b.controller.Image().TopicByID(id) == nil
	default:
		return false
	}
}
