package workload

import (
	"context"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/linearizability/history"
)

// runCanary writes to each partition of the plan's topics until ctx is done.
func runCanary(ctx context.Context, p *Process, plan chaos.Canary, cluster chaos.Cluster) error {
	var writers sync.WaitGroup
	defer writers.Wait()
	for _, level := range []struct {
		name string
		acks kgo.Acks
	}{{"1", kgo.LeaderAck()}, {"all", kgo.AllISRAcks()}} {
		if plan.OnlyAcksAll && level.name == "1" {
			continue
		}
		client, err := p.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RequiredAcks(level.acks), kgo.DisableIdempotentWrite())
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, client.Close) // This fails the pending sends.
		for _, at := range newReader(p, cluster, plan.Topics).order {
			writers.Go(func() {
				for sent := 0; pause.For(ctx, plan.Every.D()); sent++ {
					_, _ = p.sendTo(ctx, client, at, level.name, sent) // The history has the outcome.
				}
			})
		}
	}
	return nil
}

// sendTo writes the record with a number to a partition, and returns its offset. level names the client's acks.
func (p *Process) sendTo(ctx context.Context, client *kgo.Client, at topicPartition, level string, number int) (int64, error) {
	key := fmt.Sprintf("%s-%s-%s-%d", p.Name, level, at.topic, at.partition)
	value := fmt.Sprintf("%s-%d", key, number)
	id := p.invoke(history.Event{Op: history.Send, Topic: at.topic, Partition: at.partition, Key: key, Value: value, Acks: acks(level)})
	record := &kgo.Record{Topic: at.topic, Partition: at.partition, Key: []byte(key), Value: []byte(value)}
	err := client.ProduceSync(ctx, record).FirstErr()
	p.delivered(id, record, err)
	return record.Offset, err
}
