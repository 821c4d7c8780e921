package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"odradek/broker/metadata"
	"odradek/internal/tier/format"
	"odradek/internal/tier/store"
)

// purger deletes the objects of deleted topics after their grace period.
type purger struct {
	cfg *Config
	// emptySince holds the time from which all listings of a topic's prefix have been empty.
	emptySince map[metadata.UUID]time.Time
	failing    bool
}

const (
	// quietTimeouts is how long a prefix must stay empty before its tombstone is removed, as a
	// multiple of the store's timeout. A listing may be stale, and an upload that started before the
	// topic was deleted may still arrive. Nothing would delete such an object afterwards.
	quietTimeouts = 10
	// deleters is the number of concurrent deletions.
	deleters = 8
)

func (p *purger) purgeExpired(ctx context.Context) {
	img := p.cfg.Controller.Current()
	emptySince := map[metadata.UUID]time.Time{}
	var failure error
	for topic := range img.DeletedTopics() {
		start := time.Now()
		if start.Sub(time.UnixMilli(topic.DeletedAtMs)) < p.cfg.Tiering.DeletedTopicRetention {
			continue
		}
		found, err := deleteObjects(ctx, p.cfg.Store, format.TopicPrefix(img.ClusterID, topic.ID))
		if err == nil && found > 0 {
			p.cfg.Logger.Info("deleted the objects of a deleted topic", "topic", topic.Name, "id", TopicID(topic.ID), "objects", found)
		} else if err == nil {
			since, wasEmpty := p.emptySince[topic.ID]
			if !wasEmpty {
				since = time.Now()
			}
			if emptySince[topic.ID] = since; start.Sub(since)/quietTimeouts >= p.cfg.Tiering.Timeout {
				err = p.forget(ctx, topic.ID)
			}
		}
		if err != nil {
			failure = fmt.Errorf("topic %s: %w", topic.Name, err)
		}
	}
	if failure != nil && !p.failing && ctx.Err() == nil {
		p.cfg.Logger.Warn("purging a deleted topic failed, and will be retried", "error", failure)
	}
	p.emptySince, p.failing = emptySince, failure != nil
}

func (p *purger) forget(ctx context.Context, id metadata.UUID) error {
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	return p.cfg.Controller.ForgetDeletedTopic(ctx, id)
}

// deleteObjects deletes the objects below prefix, and returns how many it found. Manifests go first,
// so that an interruption leaves none that refers to missing segments.
func deleteObjects(ctx context.Context, s store.Store, prefix string) (found int, err error) {
	sizes, err := store.Sizes(ctx, s, prefix)
	if err != nil {
		return 0, err
	}
	keys := slices.Sorted(maps.Keys(sizes))
	for _, manifests := range []bool{true, false} {
		group, groupCtx := errgroup.WithContext(ctx)
		group.SetLimit(deleters)
		for _, key := range keys {
			if strings.HasSuffix(key, format.ManifestSuffix) == manifests && groupCtx.Err() == nil {
				group.Go(func() error { return s.Delete(groupCtx, key) })
			}
		}
		if err := cmp.Or(group.Wait(), ctx.Err()); err != nil {
			return 0, fmt.Errorf("delete the objects below %s: %w", prefix, err)
		}
	}
	return len(keys), nil
}
