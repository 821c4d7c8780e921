package workload

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/passing"
	"odradek/linearizability/history"
)

// ElectUnclean sends the request of `odradek elect-leaders --election-type unclean` for each partition,
// and repeats it until the partition has a leader.
func ElectUnclean(ctx context.Context, p *Process, partitions []history.Partition) error {
	client, err := p.client()
	if err != nil {
		return err
	}
	defer client.Close()
	var set kadm.TopicsSet
	for _, at := range partitions {
		set.Add(at.Topic, at.Index)
	}
	return passing.Repeat(ctx, retryBackoffMax, func() error {
		results, err := newAdmin(client).ElectLeaders(ctx, kadm.ElectLiveReplica, set)
		for _, at := range partitions {
			if failure := results[at.Topic][at.Index].Err; failure != nil && !errors.Is(failure, kerr.ElectionNotNeeded) {
				return fmt.Errorf("unclean election of %s: %w", at, failure)
			}
		}
		return err
	})
}
