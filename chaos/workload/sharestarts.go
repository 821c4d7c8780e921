package workload

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/linearizability/history"
)

// recordStartOffsets records a share group's start offset in each partition, retrying until ctx is
// done. All earlier records are settled.
func (p *Process) recordStartOffsets(ctx context.Context, group string) error {
	client, err := p.client()
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		id := p.invoke(history.Event{Op: history.Committed, Group: group})
		positions, err := shareStarts(ctx, client, group)
		if err == nil {
			p.end(id, history.Committed, history.OK, history.Event{Positions: positions})
			return nil
		}
		p.end(id, history.Committed, history.Info, history.Event{Error: err.Error()})
		if !pause.For(ctx, retryBackoffMax) {
			return err
		}
	}
}

func shareStarts(ctx context.Context, client *kgo.Client, group string) ([]history.Position, error) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	requested := kmsg.NewDescribeShareGroupOffsetsRequestGroup()
	requested.GroupID = group
	req.Groups = append(req.Groups, requested)
	resp, err := client.Request(ctx, req)
	if err != nil {
		return nil, err
	}
	positions := []history.Position{}
	for _, response := range resp.(*kmsg.DescribeShareGroupOffsetsResponse).Groups {
		if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
			return nil, err
		}
		for _, topic := range response.Topics {
			for _, partition := range topic.Partitions {
				if err := kerr.ErrorForCode(partition.ErrorCode); err != nil {
					return nil, err
				}
				if partition.StartOffset >= 0 {
					positions = append(positions, history.Position{Topic: topic.Topic, Partition: partition.Partition, Offset: partition.StartOffset})
				}
			}
		}
	}
	return positions, nil
}
