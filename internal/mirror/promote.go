package mirror

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/internal/mirror/stall"
)

// Mirrors returns the selected mirror topics of a cluster by name, each with its source.
// If the user may not read the settings of some topics, it returns the others with an error.
func Mirrors(ctx context.Context, client *kgo.Client, s Selection) (map[string]string, error) {
	admin := kadm.NewClient(client)
	topics, err := admin.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, name := range topics.Names() {
		if s.Topic(name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil, nil
	}
	settings, err := describeSettings(ctx, client, names)
	mirrors := map[string]string{}
	for _, topic := range settings {
		if source := valueOf(topic.Configs, config.MirrorSource); source != "" {
			mirrors[topic.Name] = source
		}
	}
	return mirrors, err
}

// Pause pauses or resumes copying to mirror topics.
func Pause(ctx context.Context, client *kgo.Client, paused bool, topics ...string) error {
	change := kadm.AlterConfig{Op: kadm.DeleteConfig, Name: config.MirrorPaused}
	if paused {
		change.Op, change.Value = kadm.SetConfig, kadm.StringPtr("true")
	}
	return alter(ctx, client, []kadm.AlterConfig{change}, topics)
}

// promoteWait bounds the wait for partition leaders to apply a promotion.
const promoteWait = retryTimeout(10 * time.Second)

// Promote turns mirrors into ordinary topics. Copied transactions that are still open are aborted.
func Promote(ctx context.Context, client *kgo.Client, topics ...string) error {
	if err := alter(ctx, client, promotion, topics); err != nil || len(topics) == 0 {
		return err
	}
	// Wait for the leaders to apply the promotion, because until then a copier can open more
	// transactions in their partitions. The error is ignored so that a leaderless partition does
	// not block the others.
	_ = promoteWait.retry(ctx, func(ctx context.Context) error { return confirmPromoted(ctx, client, topics) })
	admin, set := kadm.NewClient(client), kadm.TopicsSet{}
	for _, topic := range topics {
		set.Add(topic)
	}
	described, err := admin.DescribeProducers(ctx, set)
	if err != nil {
		return fmt.Errorf("list open transactions: %w", err)
	}
	var markers []kadm.TxnMarkers
	for _, producer := range described.SortedProducers() {
		if producer.CurrentTxnStartOffset < 0 || producer.ProducerID < commitlog.ForeignProducers {
			continue
		}
		marker := kadm.TxnMarkers{ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch, CoordinatorEpoch: max(producer.CoordinatorEpoch, 0), Topics: kadm.TopicsSet{}}
		marker.Topics.Add(producer.Topic, producer.Partition)
		markers = append(markers, marker)
	}
	if len(markers) == 0 {
		return nil
	}
	responses, err := admin.WriteTxnMarkers(ctx, markers...)
	responses.EachPartition(func(p kadm.TxnMarkersPartitionResponse) { err = errors.Join(err, p.Err) })
	if err != nil {
		return fmt.Errorf("abort open transactions: %w", err)
	}
	return nil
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
