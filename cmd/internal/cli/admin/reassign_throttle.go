package admin

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/balance"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/operate"
)

// setThrottles throttles replication for the new moves and those in progress, on all brokers
// involved.
func setThrottles(ctx context.Context, client *kgo.Client, rate int64, current map[remote.Partition][]int32, underWay map[remote.Partition]kmsg.ListPartitionReassignmentsResponseTopicPartition, moves []reassignment) error {
	all := map[remote.Partition]balance.Move{}
	for id, move := range underWay {
		from := slices.DeleteFunc(slices.Clone(move.Replicas), func(r int32) bool { return slices.Contains(move.AddingReplicas, r) })
		all[id] = balance.Move{Topic: id.Topic, Index: id.Index, From: from, To: move.AddingReplicas}
	}
	for _, entry := range moves {
		move, inProgress := all[entry.id()]
		if !inProgress {
			move = balance.Move{Topic: entry.Topic, Index: *entry.Partition, From: current[entry.id()]}
		}
		move.To = entry.Replicas
		all[entry.id()] = move
	}
	var brokers []int32
	for _, move := range all {
		brokers = append(append(brokers, move.From...), move.To...)
	}
	slices.Sort(brokers)
	return (&operate.Throttler{Client: client}).ThrottleMoves(ctx, rate, slices.Collect(maps.Values(all)), slices.Compact(brokers)...)
}

// clearThrottles removes the throttles that odradek commands have set and that no reassignment
// needs any more. It then prints the throttles that remain on brokers and on the given topics. If
// there is nothing to remove, the user needs no permission to alter configurations.
func clearThrottles(ctx context.Context, client *kgo.Client, topics []string, out io.Writer) error {
	throttler := &operate.Throttler{Client: client}
	throttler.Adopt(topics)
	released, left, err := throttler.Release(ctx)
	printReleasedThrottles(out, released, slices.DeleteFunc(left, func(t operate.Throttle) bool {
		return t.EntityType == "topics" && !slices.Contains(topics, t.EntityName)
	}))
	return err
}

func printReleasedThrottles(out io.Writer, released []string, left []operate.Throttle) {
	for _, entity := range released {
		fmt.Fprintf(out, "Removed the throttle of %s.\n", entity)
	}
	for _, t := range left {
		reason := "no odradek command has set it"
		if t.ByCommand {
			reason = "a move in progress needs it"
		}
		fmt.Fprintf(out, "Kept %s=%s of %s: %s.\n", t.Key, t.Value, t.Entity(), reason)
	}
}
