package workload

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/pause"
	"odradek/broker/protocol/backuprpc"
	"odradek/broker/protocol/changes"
	"odradek/chaos"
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
	if r.plan.Appends {
		return r.appendNewer(ctx, each, after(r.plan.Lasts), after(r.plan.Lasts))
	}
	newer, displaced := r.incarnation(2), r.plan.Topic
	if r.plan.Replaces { // before any other restore, a delayed copy of which could take the name first
		err := r.writeAndRemove(ctx, each, after(chaos.Duration(time.Until(r.until)/4)))
		if err == nil {
			displaced.Name, err = r.replaceNewer(ctx, newer, after(r.plan.Lasts))
		}
		if err != nil {
			return err
		}
	}
	for time.Until(r.until) > renewMargin {
		if err := r.writeAndRemove(ctx, each, after(r.plan.Lasts)); err != nil {
			return err
		}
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
	if r.plan.Replaces {
		if err := FinalRead(ctx, newer, chaos.Cluster{Topics: []chaos.Topic{displaced}}, nil, nil); err != nil {
			return err
		}
	}
	return FinalRead(ctx, each, chaos.Cluster{Topics: []chaos.Topic{r.plan.Topic}}, nil, nil)
}

// write sends records for a duration, or until ctx is done.
func (r *renewer) write(ctx context.Context, as *Process, duration time.Duration) error {
	for end := time.Now().Add(duration); time.Now().Before(end) && pause.For(ctx, renewPause); {
		if err := r.send(ctx, as); err != nil {
			return err
		}
	}
	return nil
}

// writeAndRemove writes records, the last of which race with the deletion.
func (r *renewer) writeAndRemove(ctx context.Context, as *Process, duration time.Duration) error {
	if err := r.write(ctx, as, duration); err != nil {
		return err
	}
	defer r.replaced.Store(false)
	return errors.Join(r.remove(ctx), r.replaceProducer())
}

// restore restores the topic under a name. If it exists under another one, it is renamed or else
// deleted first.
func (r *renewer) restore(ctx context.Context, name string) error {
	target := changes.Target{TopicID: base64.RawURLEncoding.EncodeToString(r.id[:]), Name: name}
	for {
		err := r.call(ctx, changes.OpRestore, target)
		if r.plan.Replaces && errors.Is(err, kerr.TopicAlreadyExists) {
			err = r.call(ctx, changes.OpReplace, target)
		}
		if err == nil {
			return nil
		} else if errors.Is(err, kerr.TopicAlreadyExists) || errors.Is(err, kerr.InvalidRequest) {
			err = errors.Join(err, r.remove(ctx))
		}
		if !pause.For(ctx, retryBackoffMin) {
			return fmt.Errorf("restore topic %s: %w", name, err)
		}
	}
}

// call sends a restore request once. If its outcome is unknown, the next one goes to another broker.
func (r *renewer) call(ctx context.Context, op backuprpc.Operation, target changes.Target) error {
	brokers := r.client.SeedBrokers()
	_, err := changes.Call[any](ctx, brokers[r.doubts%len(brokers)], op, target)
	if rejected := errors.As(err, new(*kerr.Error)) && !kerr.IsRetriable(err); err != nil && !rejected {
		r.doubts++
	}
	return err
}
