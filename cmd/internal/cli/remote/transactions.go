package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/protocol/paging"
	"odradek/cmd/internal/cli/cmdutil"
)

// ListTransactions queries every broker for the transactions that it coordinates. It returns those
// that have run for more than longerMs (-1 for all) and belong to one of the given producer IDs
// (empty for all).
func ListTransactions(ctx context.Context, client *kgo.Client, longerMs int64, producers []int64) ([]kadm.ListedTransaction, error) {
	newRequest := func(tags kmsg.Tags) kmsg.Request {
		req := kmsg.NewPtrListTransactionsRequest()
		req.DurationFilterMillis, req.ProducerIDFilters, req.UnknownTags = longerMs, producers, tags
		return req
	}
	listed := []kadm.ListedTransaction{}
	err := paging.List(ctx, client, newRequest, func(node int32, page *kmsg.ListTransactionsResponse) (kmsg.Tags, int16) {
		for _, t := range page.TransactionStates {
			listed = append(listed, kadm.ListedTransaction{Coordinator: node, TxnID: t.TransactionalID, ProducerID: t.ProducerID, State: t.TransactionState})
		}
		return page.UnknownTags, page.ErrorCode
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(listed, func(a, b kadm.ListedTransaction) int { return strings.Compare(a.TxnID, b.TxnID) })
	return listed, nil
}

// DescribeTransaction returns the coordinator's state for a transactional ID.
func DescribeTransaction(ctx context.Context, client *kgo.Client, id string) (kadm.DescribedTransaction, error) {
	found, err := kadm.NewClient(client).DescribeTransactions(ctx, id)
	if err == nil {
		err = found[id].Err
	}
	if err != nil {
		return kadm.DescribedTransaction{}, fmt.Errorf("transactional id %s: %w", id, err)
	}
	return found[id], nil
}

// ActiveProducer is the state that a partition keeps for one producer.
type ActiveProducer struct {
	Topic                                        string
	Partition                                    int32
	ProducerID                                   int64
	ProducerEpoch                                int32
	CoordinatorEpoch, LastSequence               int32
	LastTimestamp, CurrentTransactionStartOffset int64 // the offset is -1 if no transaction is open
}

// DescribeProducers returns the partitions' active producers, as seen by the given broker or, if
// broker is -1, by their leaders.
func DescribeProducers(ctx context.Context, client *kgo.Client, broker int32, partitions ...Partition) ([]ActiveProducer, error) {
	req, byTopic := kmsg.NewPtrDescribeProducersRequest(), kadm.TopicsSet{}
	for _, id := range partitions {
		byTopic.Add(id.Topic, id.Index)
	}
	for _, each := range byTopic.Sorted() {
		topic := kmsg.NewDescribeProducersRequestTopic()
		topic.Topic, topic.Partitions = each.Topic, each.Partitions
		req.Topics = append(req.Topics, topic)
	}
	var requestor kmsg.Requestor = client
	if broker >= 0 {
		requestor = client.Broker(int(broker))
	}
	resp, err := req.RequestWith(ctx, requestor)
	if err != nil {
		return nil, err
	}
	producers := []ActiveProducer{}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			if err := WithMessage(kerr.ErrorForCode(p.ErrorCode), cmdutil.Deref(p.ErrorMessage)); err != nil {
				return nil, fmt.Errorf("%s-%d: %w", topic.Topic, p.Partition, err)
			}
			for _, a := range p.ActiveProducers {
				producers = append(producers, ActiveProducer{
					topic.Topic, p.Partition, a.ProducerID, a.ProducerEpoch, a.CoordinatorEpoch, a.LastSequence, a.LastTimestamp, a.CurrentTxnStartOffset,
				})
			}
		}
	}
	return producers, nil
}

// FindHanging returns the producers that have a hanging transaction in one of the partitions. A
// transaction is hanging if it is open in the partition, its producer last wrote there before the
// given time, and no coordinator lists the partition in a transaction of that producer. Mirror topics
// have none, because their coordinators are in the source cluster.
func FindHanging(ctx context.Context, client *kgo.Client, broker int32, before time.Time, partitions []Partition) ([]ActiveProducer, error) {
	open := []ActiveProducer{}
	err := paging.InParts(partitions, func(part []Partition) error {
		producers, err := DescribeProducers(ctx, client, broker, part...)
		for _, p := range producers {
			if p.CurrentTransactionStartOffset >= 0 && p.LastTimestamp < before.UnixMilli() {
				open = append(open, p)
			}
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	var producers []int64
	for _, p := range open {
		producers = append(producers, p.ProducerID)
	}
	var listed []kadm.ListedTransaction
	err = paging.InParts(producers, func(part []int64) error { // A broker limits the values of a filter.
		found, err := ListTransactions(ctx, client, -1, part)
		listed = append(listed, found...)
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, t := range listed {
		known, err := DescribeTransaction(ctx, client, t.TxnID)
		if err != nil && !errors.Is(err, kerr.TransactionalIDNotFound) {
			return nil, err
		}
		open = slices.DeleteFunc(open, func(p ActiveProducer) bool {
			return p.ProducerID == t.ProducerID && known.Topics.Lookup(p.Topic, p.Partition)
		})
	}
	hanging := []ActiveProducer{}
	for _, p := range open {
		mirrored, err := IsMirrored(ctx, client, p.Topic, p.ProducerID)
		if err != nil {
			return nil, err
		}
		if !mirrored {
			hanging = append(hanging, p)
		}
	}
	return hanging, nil
}

// IsMirrored reports whether a producer's transaction is in a mirror topic. The permission to
// describe the topic's configuration is required only if the producer is from another cluster.
func IsMirrored(ctx context.Context, client *kgo.Client, topic string, producerID int64) (bool, error) {
	described, err := kadm.NewClient(client).DescribeTopicConfigs(ctx, topic)
	var resource kadm.ResourceConfig
	if err == nil {
		resource, err = described.On(topic, func(r *kadm.ResourceConfig) error { return r.Err })
	}
	if errors.Is(err, kerr.TopicAuthorizationFailed) && producerID < commitlog.ForeignProducers {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("checking whether %s is a mirror topic: %w", topic, err)
	}
	return slices.ContainsFunc(resource.Configs, func(c kadm.Config) bool { return c.Key == config.MirrorSource && c.MaybeValue() != "" }), nil
}
