package groups

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
	"odradek/broker/protocol/finished"
	"odradek/broker/protocol/problem"
)

// The position of a share group is a start offset and the finished records after it. These are kept
// in the Metadata of a kadm.Offset, which share groups do not otherwise use, so that the positions
// of all groups have one type, and committing a position that was fetched restores it.

// Finished returns the finished records of a share group's position. It returns nil if they are
// unknown, as on Apache Kafka.
func Finished(position kadm.Offset) (ranges finished.Ranges) {
	if json.Unmarshal([]byte(position.Metadata), &ranges) != nil {
		return nil
	}
	return ranges
}

// WithFinished returns a share group's position with other finished records.
func WithFinished(position kadm.Offset, ranges finished.Ranges) kadm.Offset {
	if position.Metadata = ""; ranges != nil {
		text, _ := json.Marshal(ranges) // Numbers always encode.
		position.Metadata = string(text)
	}
	return position
}

// fetchShare returns the positions of a share group, and the lags that the cluster reports.
func fetchShare(ctx context.Context, client *kgo.Client, id string, withFinished bool) (kadm.OffsetResponses, map[topicPartition]int64, error) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: id}}
	if withFinished {
		finished.Ranges{}.Attach(&req.Groups[0].UnknownTags)
	}
	resp, err := req.RequestWith(ctx, client)
	if passing.IsUnsupported(err) {
		err = fmt.Errorf("the cluster has no share groups: %w", kerr.UnsupportedVersion)
	}
	if err != nil || len(resp.Groups) != 1 {
		return nil, nil, cmp.Or(err, errNoResult)
	}
	positions, lags := kadm.OffsetResponses{}, map[topicPartition]int64{}
	for _, t := range resp.Groups[0].Topics {
		for _, p := range t.Partitions {
			position := kadm.Offset{Topic: t.Topic, Partition: p.Partition, At: p.StartOffset, LeaderEpoch: p.LeaderEpoch}
			positions.Add(kadm.OffsetResponse{Offset: WithFinished(position, finished.Attached(&p.UnknownTags)), Err: kerr.ErrorForCode(p.ErrorCode)})
			if resp.Version >= 1 && p.ErrorCode == 0 && p.Lag >= 0 {
				lags[topicPartition{t.Topic, p.Partition}] = p.Lag
			}
		}
	}
	return positions, lags, kerr.ErrorForCode(resp.Groups[0].ErrorCode)
}

var errNoResult = errors.New("the broker's response omits the group")

func commitShare(ctx context.Context, client *kgo.Client, id string, positions kadm.Offsets) error {
	if len(positions) == 0 {
		return nil
	}
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = id
	for _, each := range positions.TopicsSet().Sorted() {
		topic := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: each.Topic}
		for _, index := range each.Partitions {
			position := positions[each.Topic][index]
			p := kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: index, StartOffset: position.At}
			if ranges := Finished(position); len(ranges) > 0 {
				ranges.Attach(&p.UnknownTags)
			}
			topic.Partitions = append(topic.Partitions, p)
		}
		req.Topics = append(req.Topics, topic)
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	err = kerr.ErrorForCode(resp.ErrorCode)
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	refreshCoordinator(ctx, client, id, err)
	return err
}

// KeepFinished changes the new positions of a share group that skips records, so that it does not
// get again the later ones that it has finished. It has no effect on other groups.
func (g Group) KeepFinished(committed, next kadm.Offsets) {
	for _, to := range next.Sorted() {
		from, _ := committed.Lookup(to.Topic, to.Partition)
		if g.Type != Share || len(Finished(from)) == 0 {
			continue
		}
		ranges := Finished(from).Within(to.At, math.MaxInt64)
		if len(ranges) > 0 && ranges[0].First == to.At {
			to.At, ranges = ranges[0].Last+1, ranges[1:]
		}
		next[to.Topic][to.Partition] = WithFinished(to, ranges)
	}
}

// RedeliveryWarnings names the partitions in which a share group gets finished records again,
// although its start offset does not move back.
func (g Group) RedeliveryWarnings(committed, next kadm.Offsets) (warnings []string) {
	for _, to := range next.Sorted() {
		from, exists := committed.Lookup(to.Topic, to.Partition)
		if g.Type != Share || !exists || to.At < from.At {
			continue
		}
		if Finished(from) == nil {
			return append(warnings, "the cluster does not report which records after the new offsets the group has finished, so any such records are delivered again")
		}
		if n := Finished(from).Within(to.At, math.MaxInt64).Count() - Finished(to).Count(); n > 0 {
			warnings = append(warnings, fmt.Sprintf("%s-%d: %d records that the group has finished are delivered again", to.Topic, to.Partition, n))
		}
	}
	return warnings
}

// Blockages explains why the leaders can't write the dead letters of a share group. Only a user who
// may describe the cluster gets any. A node that does not respond gets a line too, because it may
// lead a blocked partition.
func Blockages(ctx context.Context, client *kgo.Client, g Group, rows []Row) (reasons []string) {
	var waiting kadm.TopicsSet
	for _, row := range rows {
		if g.Type == Share && row.Lag > 0 {
			waiting.Add(row.Topic, row.Partition)
		}
	}
	if len(waiting) == 0 {
		return nil
	}
	req := kmsg.NewPtrDescribeLogDirsRequest()
	for _, each := range waiting.Sorted() {
		req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: each.Topic, Partitions: each.Partitions})
	}
	ctx, cancel := context.WithTimeout(ctx, adviceTimeout)
	defer cancel()
	for _, shard := range client.RequestSharded(ctx, req) {
		if shard.Err != nil {
			node := "a node"
			if shard.Meta.NodeID >= 0 {
				node = fmt.Sprint("node ", shard.Meta.NodeID)
			}
			reasons = append(reasons, fmt.Sprintf("%s has not reported whether its partitions are blocked: %v", node, shard.Err))
			continue
		}
		for _, dir := range shard.Resp.(*kmsg.DescribeLogDirsResponse).Dirs {
			problems, _ := problem.Attached(&dir)
			for _, p := range problems {
				if cause, ok := strings.CutPrefix(p.Detail, fmt.Sprintf("group %q: ", g.Group)); ok && p.Kind == problem.DeadLettersFailed {
					reasons = append(reasons, fmt.Sprintf("%s-%d is blocked at offset %d, whose dead letter can't be written: %s", p.Topic, p.Partition, p.StartOffset, cause))
				}
			}
		}
	}
	slices.Sort(reasons)
	return slices.Compact(reasons)
}

// adviceTimeout limits queries that only add an explanation or a warning.
const adviceTimeout = 3 * time.Second
