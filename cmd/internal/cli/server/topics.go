package server

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker"
	"odradek/broker/base/pause"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/node/kafkaenv"
)

// topicRetryDelay is the delay between attempts to create a topic that needs more brokers.
const topicRetryDelay = time.Second

// createTopics creates the missing topics in the background, because they may need brokers that
// start only after this one is ready.
func createTopics(b *broker.Broker, topics []kmsg.CreateTopicsRequestTopic, logger *slog.Logger) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, topic := range topics {
		running.Go(func() {
			logger := logger.With("topic", topic.Topic, "from", kafkaenv.TopicsVariable)
			if err := createTopic(ctx, b, topic, logger); err != nil && ctx.Err() == nil {
				logger.Error("creating a topic failed", "error", err)
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// createTopic creates a topic unless it exists, and waits for enough brokers. It asks the controller
// directly, because a container often can't reach the address that it advertises.
func createTopic(ctx context.Context, b *broker.Broker, topic kmsg.CreateTopicsRequestTopic, logger *slog.Logger) error {
	for isFirst := true; ; isFirst = false {
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Topics = append(req.Topics, topic)
		resp, err := b.Controller().Request(ctx, req)
		if err != nil {
			return err
		}
		results := resp.(*kmsg.CreateTopicsResponse).Topics
		if len(results) != 1 {
			return errors.New("the controller's response lacks the topic")
		}
		code := kerr.ErrorForCode(results[0].ErrorCode)
		if code == nil || errors.Is(code, kerr.TopicAlreadyExists) {
			return nil
		}
		err = remote.WithMessage(code, cmdutil.Deref(results[0].ErrorMessage))
		if needsBrokers := errors.Is(code, kerr.InvalidReplicationFactor) && topic.ReplicationFactor > 0; !needsBrokers && !kerr.IsRetriable(code) {
			return err
		}
		if isFirst {
			logger.Warn("a topic can't be created yet", "error", err)
		}
		if !pause.For(ctx, topicRetryDelay) {
			return ctx.Err()
		}
	}
}
