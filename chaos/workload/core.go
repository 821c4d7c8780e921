package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/linearizability/history"
)

// Duties lists what the healed nodes of a cluster must serve (see chaos.Plan.Core).
type Duties struct {
	// AcksOne lists the partitions that must accept a write with acks=1. Those in AcksAll must accept one
	// with acks=all, and return it to a consumer.
	AcksOne []history.Partition `json:"acks_one,omitempty"`
	AcksAll []history.Partition `json:"acks_all,omitempty"`
	// Metadata requires a change of the metadata.
	Metadata bool `json:"metadata,omitempty"`
}

// Demand repeats a request for each duty until it has succeeded. If ctx is done first, the error lists
// the duties that were not served.
func Demand(ctx context.Context, p *Process, duties Duties) error {
	var clients [2]*kgo.Client
	for i, acks := range []kgo.Acks{kgo.LeaderAck(), kgo.AllISRAcks()} {
		client, err := p.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RequiredAcks(acks), kgo.DisableIdempotentWrite())
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, client.Close) // This fails the pending sends.
		clients[i] = client
	}
	var (
		running  sync.WaitGroup
		failures = make([]error, len(duties.AcksOne)+len(duties.AcksAll)+1)
		started  int
	)
	start := func(duty string, attempt func(number int) error) {
		failure := &failures[started]
		started++
		running.Go(func() {
			for number := 0; ; number++ {
				err := attempt(number)
				if err == nil {
					*failure = nil
					return
				}
				if *failure == nil || ctx.Err() == nil { // The deadline is less informative than an earlier error.
					*failure = fmt.Errorf("%s: %w", duty, err)
				}
				if !pause.For(ctx, retryBackoffMin) {
					return
				}
			}
		})
	}
	for _, at := range duties.AcksOne {
		start(fmt.Sprint("write to ", at, " with acks=1"), func(number int) error {
			_, err := p.sendTo(ctx, clients[0], topicPartition{at.Topic, at.Index}, "1", number)
			return err
		})
	}
	for _, at := range duties.AcksAll {
		start(fmt.Sprint("write to ", at, " with acks=all, and read"), func(number int) error {
			return p.writeAndRead(ctx, clients[1], topicPartition{at.Topic, at.Index}, number)
		})
	}
	if duties.Metadata {
		start("change the metadata", func(int) error {
			return alterGroup(ctx, clients[0], p.Name, map[string]*string{"share.auto.offset.reset": new("earliest")})
		})
	}
	running.Wait()
	return errors.Join(failures...)
}

// writeAndRead writes a record with acks=all, and fetches it from the leader.
func (p *Process) writeAndRead(ctx context.Context, client *kgo.Client, at topicPartition, number int) error {
	offset, err := p.sendTo(ctx, client, at, "all", number)
	if err != nil {
		return err
	}
	reader := waiter{Process: p, at: at, maxWait: pollTimeout, client: client, leader: -1, position: offset}
	reader.findLeader(ctx)
	fetched, _, err := reader.fetch(ctx)
	if err == nil && !slices.ContainsFunc(fetched.Records, func(r *kgo.Record) bool { return r.Offset == offset }) {
		err = fmt.Errorf("a fetch did not return offset %d", offset)
	}
	return err
}
