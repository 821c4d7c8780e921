package api

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/metadata"
	"odradek/broker/share/state"
)

// ShareStore sends requests to share coordinators and partition leaders on any node. Errors are of
// type *kerr.Error unless the node could not be reached.
type ShareStore interface {
	// Initialize creates a share-partition's state, or resets it with a higher state epoch.
	Initialize(ctx context.Context, key state.Key, stateEpoch int32, start int64) error
	// Summary returns a share-partition's progress. The start offset is -1 if it is uninitialized.
	Summary(ctx context.Context, key state.Key) (state.State, error)
	// Delete deletes a share-partition's state.
	Delete(ctx context.Context, key state.Key) error
	// EndOffset returns a partition's high watermark, as reported by its leader.
	EndOffset(ctx context.Context, topic string, partition int32) (int64, error)
}

// shareOffsetsTimeout limits the duration of an admin request about a share group's offsets.
const shareOffsetsTimeout = 30 * time.Second

// shareStateParallelism limits how many share-partitions one admin request handles concurrently.
const shareStateParallelism = 16

// callGroupCoordinator runs decide on a group's state machine and waits for the response.
func (h *Handler) callGroupCoordinator(ctx context.Context, id string, decide func(m *group.Machine, to coord.Caller, now time.Time) coord.Effects) (any, error) {
	to := make(chanCaller, 1)
	h.Groups.Do(id, to, func(m *group.Machine, now time.Time) coord.Effects { return decide(m, to, now) })
	select {
	case result := <-to:
		if err, failed := result.(*kerr.Error); failed {
			return nil, err
		}
		return result, nil
	case <-ctx.Done():
		return nil, kerr.RequestTimedOut
	}
}

// chanCaller is a coord.Caller that sends its single response or error to a channel.
type chanCaller chan any

func (a chanCaller) Answer(response any)    { a <- response }
func (a chanCaller) Refuse(err *kerr.Error) { a <- err }

// shareTopics returns a group's share-partitions as its coordinator knows them, or an error message
// and code.
func (h *Handler) shareTopics(ctx context.Context, id string) (group.ShareTopics, *string, *kerr.Error) {
	result, err := h.callGroupCoordinator(ctx, id, func(m *group.Machine, to coord.Caller, _ time.Time) coord.Effects { return m.ShareState(to, id) })
	if err != nil {
		code := toKafkaError(err)
		return group.ShareTopics{}, &code.Description, code
	}
	topics := result.(group.ShareTopics)
	if topics.Err != nil {
		return topics, &topics.Message, topics.Err
	}
	return topics, nil, nil
}

// eachShare calls do concurrently for each share-partition, and returns the errors in the order of
// keys.
func eachShare(keys []state.Key, do func(i int, key state.Key) error) []*kerr.Error {
	errs := make([]*kerr.Error, len(keys))
	slots := make(chan struct{}, shareStateParallelism)
	var all sync.WaitGroup
	for i, key := range keys {
		slots <- struct{}{}
		all.Go(func() {
			if err := do(i, key); err != nil {
				errs[i] = toShareStoreError(err)
			}
			<-slots
		})
	}
	all.Wait()
	return errs
}

// toShareStoreError is like toKafkaError, but maps other errors to COORDINATOR_NOT_AVAILABLE.
func toShareStoreError(err error) *kerr.Error {
	if code, ok := err.(*kerr.Error); ok {
		return code
	}
	return kerr.CoordinatorNotAvailable
}

// inBackground handles a request on a new goroutine, with a timeout. After Close, no connection is
// left to respond to, and it does nothing.
func (h *Handler) inBackground(handle func(ctx context.Context)) {
	h.spawn(func() {
		ctx, cancel := context.WithTimeout(h.ctx, shareOffsetsTimeout)
		defer cancel()
		handle(ctx)
	})
}

// deleteShareStates deletes the share coordinator's state for the given topics of a group.
func (h *Handler) deleteShareStates(ctx context.Context, id string, topics map[metadata.UUID]group.ShareTopic) *kerr.Error {
	var keys []state.Key
	for topic, known := range topics {
		for _, index := range known.Partitions {
			keys = append(keys, state.Key{Group: id, Topic: topic, Partition: index})
		}
	}
	for _, err := range eachShare(keys, func(_ int, key state.Key) error { return h.ShareStore.Delete(ctx, key) }) {
		if err != nil {
			return err
		}
	}
	return nil
}
