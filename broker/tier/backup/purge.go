package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// purger deletes the objects of deleted topics after their grace period. A topic's tombstone stays
// in the metadata until its objects are gone, so a failure recurs, and is reported, after a restart.
type purger struct {
	cfg    *Config
	topics map[metadata.UUID]purge
}

// purge is the result of the last attempt to purge a topic.
type purge struct {
	// emptySince is the time from which all listings of the topic's prefix have been empty, or zero.
	emptySince time.Time
	err        error
	retryAt    time.Time
}

const (
	// quietTimeouts is how long a prefix must stay empty before its tombstone is removed, as a
	// multiple of the store's timeout. A listing may be stale, and an upload that started before the
	// topic was deleted may still arrive. Nothing would delete such an object afterwards.
	quietTimeouts = 10
	// Each failed deletion delays a topic's next attempt by failureDelay, up to a limit, so
	// that a large topic does not flood a store that rejects all deletions.
	failureDelay = 100 * time.Millisecond
)

// purgeExpired makes one attempt for each topic that is due, and returns an error for each topic
// whose last attempt failed.
func (p *purger) purgeExpired(ctx context.Context) (failures []error) {
	img := p.cfg.Controller.Image()
	topics := map[metadata.UUID]purge{}
	for topic := range img.DeletedTopics() {
		if time.Since(time.UnixMilli(topic.DeletedAtMs)) < p.cfg.Tiering.DeletedTopicRetention || kept.Find(img, topic.ID).IsKept() {
			continue
		}
		before := p.topics[topic.ID]
		after := before
		if !time.Now().Before(before.retryAt) {
			after = p.purgeTopic(ctx, img.ClusterID, topic.ID, topic.Name, before.emptySince)
		}
		if topics[topic.ID] = after; after.err == nil || ctx.Err() != nil {
			continue
		}
		failures = append(failures, fmt.Errorf("deleted topic %s: %w", topic.Name, after.err))
		if before.err == nil {
			p.cfg.Logger.Warn("purging a deleted topic failed, and will be retried", "topic", topic.Name, "id", TopicID(topic.ID), "error", after.err)
		}
	}
	p.topics = topics
	return failures
}

func (p *purger) purgeTopic(ctx context.Context, clusterID string, id metadata.UUID, name string, emptySince time.Time) purge {
	start := time.Now()
	sizes, err := store.Sizes(ctx, p.cfg.Store, format.TopicPrefix(clusterID, id))
	if err != nil {
		return purge{err: err}
	}
	if len(sizes) > 0 {
		if failed, err := format.DeleteObjects(ctx, p.cfg.Store, slices.Sorted(maps.Keys(sizes))); err != nil {
			return purge{err: err, retryAt: time.Now().Add(aging.PurgeRetryMax.Cap(time.Duration(failed) * failureDelay))}
		}
		p.cfg.Logger.Info("deleted the objects of a deleted topic", "topic", name, "id", TopicID(id), "objects", len(sizes))
		return purge{}
	}
	if emptySince.IsZero() {
		emptySince = time.Now()
	}
	if start.Sub(emptySince)/quietTimeouts >= p.cfg.Tiering.Timeout {
		err = p.forget(ctx, id)
	}
	return purge{emptySince: emptySince, err: err}
}

func (p *purger) forget(ctx context.Context, id metadata.UUID) error {
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	if err := p.cfg.Controller.ForgetDeletedTopic(ctx, id); err != nil {
		return fmt.Errorf("remove it from the metadata: %w", err)
	}
	return nil
}
