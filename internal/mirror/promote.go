package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/internal/mirror/stall"
	"odradek/internal/mirror/store"
)

// Mirrors returns the selected mirror topics of a cluster by name, each with its source.
// If the settings of some topics can't be read, it returns the others with an error.
func Mirrors(ctx context.Context, client *kgo.Client, s Selection) (map[string]string, error) {
	settings, err := selectedSettings(ctx, client, s)
	mirrors := map[string]string{}
	for _, topic := range settings {
		if source := valueOf(topic.Configs, config.MirrorSource); source != "" {
			mirrors[topic.Name] = source
		}
	}
	return mirrors, err
}

// Promotable is like Mirrors, but includes, with an empty source, the topics whose promotion is
// incomplete, and those that a mirror's report shows to have been promoted.
func Promotable(ctx context.Context, client *kgo.Client, s Selection) (map[string]string, error) {
	settings, err := selectedSettings(ctx, client, s)
	topics, reported := map[string]string{}, sync.OnceValue(func() map[string]bool { return reportedTopics(ctx, client) })
	for _, topic := range settings {
		if source := valueOf(topic.Configs, config.MirrorSource); source != "" || valueOf(topic.Configs, config.MirrorPaused) == "true" || reported()[topic.Name] {
			topics[topic.Name] = source
		}
	}
	return topics, err
}

// reportedTopics returns the topics that are or were mirrors, as far as their reports can be read.
func reportedTopics(ctx context.Context, client *kgo.Client) map[string]bool {
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	health, reported := store.New(client, HealthTopic), map[string]bool{}
	_ = health.Refresh(ctx) // A failure must not hold up a failover.
	topics, _ := kadm.NewClient(client).ListTopics(ctx)
	for name, topic := range topics {
		var last Report
		reported[name] = health.Get(name, &last) && last.MirrorID == topic.ID.String()
	}
	return reported
}

func selectedSettings(ctx context.Context, client *kgo.Client, s Selection) (describedSettings, error) {
	topics, err := kadm.NewClient(client).ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	names := slices.DeleteFunc(topics.Names(), func(name string) bool { return !s.Topic(name) })
	settings, err := describeSettings(ctx, client, names)
	for _, name := range names {
		if failure := settings[name].Err; err == nil && failure != nil && !errors.Is(failure, kerr.UnknownTopicOrPartition) {
			err = fmt.Errorf("settings of topic %s: %w", name, failure)
		}
	}
	return settings, err
}

// Pause pauses or resumes copying to mirror topics.
func Pause(ctx context.Context, client *kgo.Client, paused bool, topics ...string) error {
	change := kadm.AlterConfig{Op: kadm.DeleteConfig, Name: config.MirrorPaused}
	if paused {
		change.Op, change.Value = kadm.SetConfig, kadm.StringPtr("true")
	}
	return alter(ctx, client, []kadm.AlterConfig{change}, topics)
}

// promoteWait bounds the wait for partition leaders to complete a promotion.
const promoteWait = retryTimeout(10 * time.Second)

// startPromotion makes a mirror an ordinary topic. mirror.paused has no effect on that, and marks the
// promotion as incomplete.
var startPromotion = []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: config.MirrorSource}, {Op: kadm.SetConfig, Name: config.MirrorPaused, Value: new("true")}}

// Promote turns mirrors into ordinary topics. Copied transactions that are still open are aborted.
// A topic or partition that fails does not hold up the others. All topics then stay [Promotable],
// so that the same call can be repeated.
func Promote(ctx context.Context, client *kgo.Client, topics ...string) error {
	unpromoted := alter(ctx, client, startPromotion, topics)
	err := errors.Join(unpromoted, promoteWait.retry(ctx, func(ctx context.Context) error { return completePromotion(ctx, client, topics) }))
	if err == nil {
		err = alter(ctx, client, promotion, topics)
	}
	if err != nil {
		return fmt.Errorf("the promotion is incomplete, so repeat the command once this is resolved: %w", err)
	}
	return nil
}

// completePromotion has each leader abort the copied transactions in its partitions. The leaders are
// contacted concurrently, because one of them may hang.
func completePromotion(ctx context.Context, client *kgo.Client, names []string) error {
	topics, err := describeTopics(ctx, client, nameFilter(names...), config.MirrorSource)
	if err != nil {
		return err
	}
	var errs []error
	led := map[int32]kadm.TopicsSet{}
	for _, name := range topics.names() {
		if topics[name].mirrorSource() != "" {
			errs = append(errs, fmt.Errorf("topic %s is still a mirror", name))
			continue
		}
		for index, leader := range topics[name].leaders {
			if leader < 0 {
				errs = append(errs, fmt.Errorf("%s-%d has no leader", name, index))
				continue
			}
			partitions := led[leader]
			partitions.Add(name, int32(index))
			led[leader] = partitions
		}
	}
	leaders := slices.Sorted(maps.Keys(led))
	failures := make([]error, len(leaders))
	var running sync.WaitGroup
	for i, leader := range leaders {
		running.Go(func() {
			own := maps.Clone(topics)
			maps.DeleteFunc(own, func(name string, _ topicInfo) bool { return led[leader][name] == nil })
			// Until the leader has applied the promotion, a copier can open more transactions.
			unconfirmed := confirmLeader(ctx, client, leader, own, func(value string) bool { return value == "" })
			failures[i] = errors.Join(unconfirmed, abortCopied(ctx, client.Broker(int(leader)), led[leader]))
		})
	}
	running.Wait()
	if errs = slices.DeleteFunc(append(errs, failures...), func(err error) bool { return err == nil }); len(errs) > 0 {
		return errors.New(summarize(errs)) // Not wrapped: one permanent error must not end the retries for all.
	}
	return nil
}

// abortCopied aborts the open transactions of the source's producers in partitions that a broker leads.
func abortCopied(ctx context.Context, leader kmsg.Requestor, partitions kadm.TopicsSet) error {
	describe, abort := kmsg.NewPtrDescribeProducersRequest(), kmsg.NewPtrWriteTxnMarkersRequest()
	for _, topic := range partitions.Sorted() {
		describe.Topics = append(describe.Topics, kmsg.DescribeProducersRequestTopic{Topic: topic.Topic, Partitions: topic.Partitions})
	}
	described, err := describe.RequestWith(ctx, leader)
	if err != nil {
		return fmt.Errorf("list open transactions: %w", err)
	}
	var failed error
	note := func(action, topic string, index int32, code int16) {
		if err := kerr.ErrorForCode(code); err != nil && failed == nil {
			failed = fmt.Errorf("%s open transactions of %s-%d: %w", action, topic, index, err)
		}
	}
	for _, topic := range described.Topics {
		for _, p := range topic.Partitions {
			note("list", topic.Topic, p.Partition, p.ErrorCode)
			for _, producer := range p.ActiveProducers {
				if producer.CurrentTxnStartOffset >= 0 && producer.ProducerID >= commitlog.ForeignProducers {
					abort.Markers = append(abort.Markers, kmsg.WriteTxnMarkersRequestMarker{
						ProducerID: producer.ProducerID, ProducerEpoch: int16(producer.ProducerEpoch), CoordinatorEpoch: max(producer.CoordinatorEpoch, 0),
						Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topic.Topic, Partitions: []int32{p.Partition}}},
					})
				}
			}
		}
	}
	if len(abort.Markers) == 0 {
		return failed
	}
	aborted, err := abort.RequestWith(ctx, leader)
	if err != nil {
		return fmt.Errorf("abort open transactions: %w", err)
	}
	for _, marker := range aborted.Markers {
		for _, topic := range marker.Topics {
			for _, p := range topic.Partitions {
				note("abort", topic.Topic, p.Partition, p.ErrorCode)
			}
		}
	}
	return failed
}

// alter changes settings of topics.
func alter(ctx context.Context, client *kgo.Client, changes []kadm.AlterConfig, topics []string) error {
	if len(topics) == 0 {
		return nil
	}
	responses, err := kadm.NewClient(client).AlterTopicConfigs(ctx, changes, topics...)
	if err != nil {
		return err
	}
	stall.Progress(ctx)
	for _, response := range responses {
		if response.Err != nil && !errors.Is(response.Err, kerr.UnknownTopicOrPartition) {
			err = errors.Join(err, fmt.Errorf("topic %s: %w", response.Name, withMessage(response.Err, response.ErrMessage)))
		}
	}
	return err
}
