package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/operate"
)

// dirsOf groups the moves' target log directories by broker.
func dirsOf(moves []reassignment) map[int32]kadm.AlterReplicaLogDirsReq {
	dirs := map[int32]kadm.AlterReplicaLogDirsReq{}
	for _, move := range moves {
		for i, dir := range move.LogDirs {
			if dir == "any" {
				continue
			}
			partition, broker := kadm.TopicsSet{}, dirs[move.Replicas[i]]
			partition.Add(move.Topic, *move.Partition)
			broker.Add(dir, partition)
			dirs[move.Replicas[i]] = broker
		}
	}
	return dirs
}

// throttleDirs throttles replica moves between the log directories of a broker.
func throttleDirs(ctx context.Context, client *kgo.Client, rate int64, moves []reassignment) error {
	brokers := slices.Sorted(maps.Keys(dirsOf(moves)))
	if len(brokers) == 0 {
		return errors.New("--replica-alter-log-dirs-throttle needs moves with log_dirs")
	}
	return (&operate.Throttler{Client: client}).ThrottleDirs(ctx, rate, brokers)
}

// placeInDirs sends each broker the target directories of its replicas. It runs before the
// reassignment, so that a new replica is created in the right directory.
func placeInDirs(ctx context.Context, client *kgo.Client, moves []reassignment) error {
	for broker, dirs := range dirsOf(moves) {
		responses, err := kadm.NewClient(client).AlterBrokerReplicaLogDirs(ctx, broker, dirs)
		if err != nil {
			return fmt.Errorf("broker %d: %w", broker, err)
		}
		for _, resp := range responses.Sorted() {
			isNew := errors.Is(resp.Err, kerr.ReplicaNotAvailable) || errors.Is(resp.Err, kerr.UnknownTopicOrPartition)
			if resp.Err != nil && !isNew {
				return fmt.Errorf("%s-%d to %s on broker %d: %w", resp.Topic, resp.Partition, resp.Dir, broker, resp.Err)
			}
		}
	}
	return nil
}

// misplacedReplicas returns, for each partition, the brokers whose replica is not yet in its target
// directory.
func misplacedReplicas(ctx context.Context, client *kgo.Client, moves []reassignment) (map[remote.Partition][]int32, error) {
	misplaced := map[remote.Partition][]int32{}
	for broker, dirs := range dirsOf(moves) {
		for dir, partitions := range dirs {
			have, err := kadm.NewClient(client).DescribeBrokerLogDirs(ctx, broker, partitions)
			if err != nil {
				return nil, fmt.Errorf("broker %d: %w", broker, err)
			}
			partitions.Each(func(topic string, index int32) {
				if found, there := have.Lookup(dir, topic, index); !there || found.IsFuture {
					misplaced[remote.Partition{Topic: topic, Index: index}] = append(misplaced[remote.Partition{Topic: topic, Index: index}], broker)
				}
			})
		}
	}
	return misplaced, nil
}
