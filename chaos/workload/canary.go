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
					key := fmt.Sprintf("%s-%s-%s-%d", p.Name, level.name, at.topic, at.partition)
					value := fmt.Sprintf("%s-%d", key, sent)
					id := p.invoke(history.Event{Op: history.Send, Topic: at.topic, Partition: at.partition, Key: key, Value: value, Acks: acks(level.name)})
					record := &kgo.Record{Topic: at.topic, Partition: at.partition, Key: []byte(key), Value: []byte(value)}
					p.delivered(id, record, client.ProduceSync(ctx, record).FirstErr())
				}
			})
		}
	}
	return nil
}
