package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Committed returns a group's committed offsets. For a share group it returns the start offsets,
// before which all records are consumed.
func Committed(ctx context.Context, client *kgo.Client, g Group) (kadm.Offsets, error) {
	if g.Type == Share {
		responses, _, err := fetchShare(ctx, client, g.Group, true)
		return validOffsets(responses), cmp.Or(err, responses.Error())
	}
	responses, err := kadm.NewClient(client).FetchOffsets(ctx, g.Group)
	return validOffsets(responses), err
}

// Positions is like Committed for many groups. Each group and partition has its own error.
func Positions(ctx context.Context, client *kgo.Client, of []Group) kadm.FetchOffsetsResponses {
	all := kadm.FetchOffsetsResponses{}
	var committers []string
	for _, g := range of {
		if g.Type != Share {
			committers = append(committers, g.Group)
			continue
		}
		fetched, _, err := fetchShare(ctx, client, g.Group, true)
		all[g.Group] = kadm.FetchOffsetsResponse{Group: g.Group, Fetched: fetched, Err: err}
	}
	maps.Copy(all, FetchOffsets(ctx, client, committers))
	return all
}

// validOffsets returns the committed offsets in a response, skipping partitions that have an error
// or no committed offset.
func validOffsets(responses kadm.OffsetResponses) kadm.Offsets {
	offsets := kadm.Offsets{}
	responses.Each(func(o kadm.OffsetResponse) {
		if o.Err == nil && o.At >= 0 {
			offsets.Add(o.Offset)
		}
	})
	return offsets
}

// Commit commits offsets for a group as an admin client, without joining the group.
func Commit(ctx context.Context, client *kgo.Client, g Group, offsets kadm.Offsets) error {
	if g.Type == Share {
		return commitShare(ctx, client, g.Group, offsets)
	}
	responses, err := kadm.NewClient(client).CommitOffsets(ctx, g.Group, offsets)
	return cmp.Or(err, responses.Error())
}

// ClearOffsets is like DeleteOffsets, but a share group keeps its positions in the topics' other
// partitions, and gets no result for each partition.
func ClearOffsets(ctx context.Context, client *kgo.Client, g Group, wanted kadm.TopicsSet) (kadm.DeleteOffsetsResponses, error) {
	if g.Type != Share {
		return DeleteOffsets(ctx, client, g, wanted)
	}
	var uninitialized kadm.Offsets
	wanted.Each(func(topic string, index int32) { uninitialized.AddOffset(topic, index, -1, -1) })
	return nil, commitShare(ctx, client, g.Group, uninitialized)
}

// DeleteOffsets deletes a group's offsets for partitions. For a share group, it deletes the offsets
// of entire topics.
func DeleteOffsets(ctx context.Context, client *kgo.Client, g Group, wanted kadm.TopicsSet) (kadm.DeleteOffsetsResponses, error) {
	admin := kadm.NewClient(client)
	if g.Type != Share {
		deleted, err := admin.DeleteOffsets(ctx, g.Group, wanted)
		refreshCoordinator(ctx, client, g.Group, err)
		return deleted, err
	}
	responses, err := admin.DeleteShareGroupOffsets(ctx, g.Group, wanted.Topics()...)
	refreshCoordinator(ctx, client, g.Group, err)
	deleted := kadm.DeleteOffsetsResponses{}
	for topic, partitions := range wanted {
		deleted[topic] = map[int32]error{}
		for index := range partitions {
			deleted[topic][index] = responses[topic]
		}
	}
	return deleted, err
}

// refreshCoordinator makes the client look up a group's coordinator again if err shows that it has moved.
// franz-go 1.22.2 does not do so after OffsetDelete and the requests that change a share group's offsets,
// so that their retries would all go to the former coordinator.
func refreshCoordinator(ctx context.Context, client *kgo.Client, group string, err error) {
	if errors.Is(err, kerr.NotCoordinator) {
		_, _ = kadm.NewClient(client).DescribeGroups(ctx, group) // only its effect on the cache matters
	}
}

// Place describes a partition whose offset is being reset.
type Place struct {
	Topic      string
	Partition  int32
	Start, End int64
	// At is the offset of the first record at or after the requested time. It is End if there is no
	// such record, or if no time was requested.
	At int64
	// Committed is the group's current offset, or -1 if it has none.
	Committed int64
}

// Next computes a group's new offsets for an offset reset. It calls choose for each partition in
// wanted, and clamps the result to the log's start and end offsets. A topic in wanted that lists no
// partitions selects all of its partitions. If timestamp is not zero, it is used to look up
// Place.At.
func Next(ctx context.Context, client *kgo.Client, committed kadm.Offsets, wanted kadm.TopicsSet, timestamp time.Time, choose func(Place) (int64, error)) (kadm.Offsets, error) {
	admin := kadm.NewClient(client)
	starts, err := admin.ListStartOffsets(ctx, wanted.Topics()...)
	if err != nil {
		return nil, err
	}
	ends, err := admin.ListEndOffsets(ctx, wanted.Topics()...)
	if err != nil {
		return nil, err
	}
	at := ends
	if !timestamp.IsZero() {
		if at, err = admin.ListOffsetsAfterMilli(ctx, timestamp.UnixMilli(), wanted.Topics()...); err != nil {
			return nil, err
		}
	}
	for _, topic := range wanted.Sorted() {
		for _, index := range topic.Partitions {
			if _, exists := ends.Lookup(topic.Topic, index); !exists {
				return nil, fmt.Errorf("topic %s has no partition %d", topic.Topic, index)
			}
		}
	}
	next := kadm.Offsets{}
	ends.Each(func(end kadm.ListedOffset) {
		if parts := wanted[end.Topic]; len(parts) > 0 {
			if _, named := parts[end.Partition]; !named {
				return
			}
		}
		start, _ := starts.Lookup(end.Topic, end.Partition)
		found, _ := at.Lookup(end.Topic, end.Partition)
		failed := errors.Join(end.Err, start.Err, found.Err)
		p := Place{end.Topic, end.Partition, start.Offset, end.Offset, found.Offset, -1}
		if before, known := committed.Lookup(end.Topic, end.Partition); known {
			p.Committed = before.At
		}
		to := int64(0)
		if failed == nil {
			to, failed = choose(p)
		}
		if failed != nil {
			err = errors.Join(err, fmt.Errorf("%s-%d: %w", end.Topic, end.Partition, failed))
			return
		}
		next.AddOffset(end.Topic, end.Partition, min(max(to, start.Offset), end.Offset), -1)
	})
	return next, err
}
