package workload

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/chaos"
	"odradek/internal/base/pause"
	"odradek/internal/protocol/changes"
)

// undo repeatedly writes to the topic, deletes it and restores it, sometimes by way of another name.
// It stays one topic in the history, so the final read must find every acknowledged record at its
// offset.
func (r *renewer) undo(ctx context.Context) error {
	if err := r.create(ctx); err != nil {
		return err
	}
	each, name := r.incarnation(1), r.plan.Topic.Name
	after := func(mean chaos.Duration) time.Duration {
		return min(time.Duration((0.5+r.random.Float64())*float64(mean)), time.Until(r.until)-renewMargin)
	}
	for time.Until(r.until) > renewMargin {
		for end := time.Now().Add(after(r.plan.Lasts)); time.Now().Before(end) && pause.For(ctx, renewPause); {
			if err := r.send(ctx, each); err != nil {
				return err
			}
		}
		// The last records race with the deletion.
		if err := errors.Join(r.remove(ctx), r.replaceProducer()); err != nil {
			return err
		}
		r.replaced.Store(false)
		if pause.For(ctx, after(r.plan.RestoresAfter)); r.random.IntN(3) == 0 {
			if err := r.restore(ctx, name+"-restored"); err != nil {
				return err
			}
			pause.For(ctx, after(r.plan.RestoresAfter)/4)
		}
		if err := r.restore(ctx, name); err != nil {
			return err
		}
	}
	reading, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() { // a delayed request may delete the topic once more
		for pause.For(reading, time.Second) && r.restore(reading, name) == nil {
		}
	}()
	return FinalRead(ctx, each, chaos.Cluster{Topics: []chaos.Topic{r.plan.Topic}}, nil, nil)
}

// restore restores the topic under a name. If it exists under another one, it is deleted first.
func (r *renewer) restore(ctx context.Context, name string) error {
	target := changes.Target{TopicID: base64.RawURLEncoding.EncodeToString(r.id[:]), Name: name}
	for {
		_, err := changes.CallAny[any](ctx, r.client, changes.OpRestore, target)
		if err == nil {
			return nil
		} else if errors.Is(err, kerr.TopicAlreadyExists) {
			err = errors.Join(err, r.remove(ctx))
		}
		if !pause.For(ctx, retryBackoffMin) {
			return fmt.Errorf("restore topic %s: %w", name, err)
		}
	}
}
