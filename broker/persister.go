package broker

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/api"
	"odradek/broker/coord"
	"odradek/broker/metadata"
	"odradek/broker/protocol/link"
	"odradek/broker/replica"
	"odradek/broker/share/state"
	"odradek/broker/wire"
)

// persister implements share.Persister over the network. It sends each request to the share
// coordinator of the share-partition, which may be this node, and retries while the state partition
// has no leader or is being loaded.
type persister struct {
	links *link.Pool
	image func() *metadata.Image
	// create triggers the creation of the share state topic.
	create func()
}

// persisterBackoff is the delay before a request to an unavailable coordinator is retried.
const persisterBackoff = 20 * time.Millisecond

var errNoCoordinator = errors.New("the partition has no leader")

// Read implements share.Persister. It initializes a share-partition that the coordinator doesn't
// know.
func (p *persister) Read(ctx context.Context, key state.Key, leaderEpoch int32) (state.State, error) {
	req := kmsg.NewPtrReadShareGroupStateRequest()
	req.GroupID = key.Group
	t := kmsg.NewReadShareGroupStateRequestTopic()
	t.TopicID = key.Topic
	t.Partitions = []kmsg.ReadShareGroupStateRequestTopicPartition{{Partition: key.Partition, LeaderEpoch: leaderEpoch}}
	req.Topics = append(req.Topics, t)
	s := state.State{StartOffset: -1}
	err := p.sendWithRetry(ctx, key, req, func(resp kmsg.Response) int16 {
		topics := resp.(*kmsg.ReadShareGroupStateResponse).Topics
		if len(topics) != 1 || len(topics[0].Partitions) != 1 {
			return kerr.UnknownServerError.Code
		}
		part := topics[0].Partitions[0]
		s.StateEpoch, s.StartOffset, s.LeaderEpoch = part.StateEpoch, part.StartOffset, leaderEpoch
		for _, b := range part.StateBatches {
			s.Batches = append(s.Batches, state.Batch{First: b.FirstOffset, Last: b.LastOffset, State: b.DeliveryState, DeliveryCount: b.DeliveryCount})
		}
		return part.ErrorCode
	})
	if err != kerr.InvalidRequest {
		return s, err
	}
	if err := p.Initialize(ctx, key, 0, -1); err != nil {
		return s, err
	}
	return state.State{StartOffset: -1, LeaderEpoch: leaderEpoch}, nil
}

// Initialize creates or resets the state of a share-partition.
func (p *persister) Initialize(ctx context.Context, key state.Key, stateEpoch int32, start int64) error {
	req := kmsg.NewPtrInitializeShareGroupStateRequest()
	req.GroupID = key.Group
	t := kmsg.NewInitializeShareGroupStateRequestTopic()
	t.TopicID = key.Topic
	t.Partitions = []kmsg.InitializeShareGroupStateRequestTopicPartition{{Partition: key.Partition, StateEpoch: stateEpoch, StartOffset: start}}
	req.Topics = append(req.Topics, t)
	return p.sendWithRetry(ctx, key, req, func(resp kmsg.Response) int16 {
		for _, t := range resp.(*kmsg.InitializeShareGroupStateResponse).Topics {
			for _, part := range t.Partitions {
				return part.ErrorCode
			}
		}
		return kerr.UnknownServerError.Code
	})
}

// Write implements share.Persister.
func (p *persister) Write(ctx context.Context, key state.Key, s state.State) error {
	req := kmsg.NewPtrWriteShareGroupStateRequest()
	req.Version, req.GroupID = 1, key.Group
	t := kmsg.NewWriteShareGroupStateRequestTopic()
	t.TopicID = key.Topic
	one := kmsg.NewWriteShareGroupStateRequestTopicPartition()
	one.Partition, one.StateEpoch, one.LeaderEpoch, one.StartOffset, one.DeliveryCompleteCount = key.Partition, s.StateEpoch, s.LeaderEpoch, s.StartOffset, s.DeliveryComplete
	for _, b := range s.Batches {
		batch := kmsg.NewWriteShareGroupStateRequestTopicPartitionStateBatch()
		batch.FirstOffset, batch.LastOffset, batch.DeliveryState, batch.DeliveryCount = b.First, b.Last, b.State, b.DeliveryCount
		one.StateBatches = append(one.StateBatches, batch)
	}
	t.Partitions = append(t.Partitions, one)
	req.Topics = append(req.Topics, t)
	return p.sendWithRetry(ctx, key, req, func(resp kmsg.Response) int16 {
		for _, t := range resp.(*kmsg.WriteShareGroupStateResponse).Topics {
			for _, part := range t.Partitions {
				return part.ErrorCode
			}
		}
		return kerr.UnknownServerError.Code
	})
}

// Delete deletes the state of a share-partition.
func (p *persister) Delete(ctx context.Context, key state.Key) error {
	req := kmsg.NewPtrDeleteShareGroupStateRequest()
	req.GroupID = key.Group
	t := kmsg.NewDeleteShareGroupStateRequestTopic()
	t.TopicID = key.Topic
	t.Partitions = []kmsg.DeleteShareGroupStateRequestTopicPartition{{Partition: key.Partition}}
	req.Topics = append(req.Topics, t)
	return p.sendWithRetry(ctx, key, req, func(resp kmsg.Response) int16 {
		for _, t := range resp.(*kmsg.DeleteShareGroupStateResponse).Topics {
			for _, part := range t.Partitions {
				return part.ErrorCode
			}
		}
		return kerr.UnknownServerError.Code
	})
}

// Summary returns the state of a share-partition without its batches. The start offset is -1 if the
// share-partition is not initialized.
func (p *persister) Summary(ctx context.Context, key state.Key) (state.State, error) {
	return readSummary(key, func(req kmsg.Request, parse func(kmsg.Response) int16) error {
		return p.sendWithRetry(ctx, key, req, parse)
	})
}

// trySummary is like Summary, but fails immediately if the coordinator is unavailable.
func (p *persister) trySummary(ctx context.Context, key state.Key) (state.State, error) {
	return readSummary(key, func(req kmsg.Request, parse func(kmsg.Response) int16) error {
		return p.send(ctx, p.coordinator(key), req, parse)
	})
}

func readSummary(key state.Key, send func(req kmsg.Request, parse func(kmsg.Response) int16) error) (s state.State, err error) {
	req := kmsg.NewPtrReadShareGroupStateSummaryRequest()
	req.Version, req.GroupID = 1, key.Group
	t := kmsg.NewReadShareGroupStateSummaryRequestTopic()
	t.TopicID = key.Topic
	t.Partitions = []kmsg.ReadShareGroupStateSummaryRequestTopicPartition{{Partition: key.Partition, LeaderEpoch: -1}}
	req.Topics = append(req.Topics, t)
	err = send(req, func(resp kmsg.Response) int16 {
		for _, t := range resp.(*kmsg.ReadShareGroupStateSummaryResponse).Topics {
			for _, part := range t.Partitions {
				s = state.State{StateEpoch: part.StateEpoch, LeaderEpoch: part.LeaderEpoch, StartOffset: part.StartOffset, DeliveryComplete: part.DeliveryCompleteCount}
				return part.ErrorCode
			}
		}
		return kerr.UnknownServerError.Code
	})
	return s, err
}

// EndOffset requests a partition's high watermark from its leader.
func (p *persister) EndOffset(ctx context.Context, topic string, partition int32) (end int64, err error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version, req.ReplicaID = listOffsetsVersion, -1
	t := kmsg.NewListOffsetsRequestTopic()
	t.Topic = topic
	one := kmsg.NewListOffsetsRequestTopicPartition()
	one.Partition, one.Timestamp = partition, replica.TimestampLatest
	t.Partitions = append(t.Partitions, one)
	req.Topics = append(req.Topics, t)
	img := p.image()
	registered := img.Topic(topic).Partition(partition)
	if registered == nil {
		return 0, kerr.UnknownTopicOrPartition
	}
	err = p.send(ctx, addressOf(img, registered.Leader), req, func(resp kmsg.Response) int16 {
		for _, t := range resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, part := range t.Partitions {
				end = part.Offset
				return part.ErrorCode
			}
		}
		return kerr.UnknownServerError.Code
	})
	return end, err
}

// listOffsetsVersion is the lowest version of ListOffsets that has a leader epoch.
const listOffsetsVersion = 4

// sendWithRetry sends a request until the coordinator handles it or ctx is done. parse reads the
// response and returns its error code.
func (p *persister) sendWithRetry(ctx context.Context, key state.Key, req kmsg.Request, parse func(kmsg.Response) int16) error {
	for {
		err := p.send(ctx, p.coordinator(key), req, parse)
		switch err {
		case nil:
			return nil
		case kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable, kerr.NotCoordinator:
		default:
			if _, final := err.(*kerr.Error); final {
				return err
			}
		}
		select {
		case <-time.After(persisterBackoff):
		case <-ctx.Done():
			return err
		}
	}
}

func (p *persister) send(ctx context.Context, address string, req kmsg.Request, parse func(kmsg.Response) int16) error {
	if address == "" {
		return errNoCoordinator
	}
	var code int16
	err := p.links.Use(ctx, address, func(conn *wire.Conn) error {
		resp, err := conn.Do(ctx, req)
		if err == nil {
			code = parse(resp)
		}
		return err
	})
	return cmp.Or(err, kerr.ErrorForCode(code))
}

// coordinator returns the address of a share-partition's coordinator, or "" if there is none.
func (p *persister) coordinator(key state.Key) string {
	img := p.image()
	topic := img.Topic(api.ShareTopic)
	if topic == nil {
		p.create()
		return ""
	}
	return addressOf(img, topic.Partitions[coord.PartitionFor(api.ShareKey(key), int32(len(topic.Partitions)))].Leader)
}

// addressOf returns a broker's address, or "" if it is not alive.
func addressOf(img *metadata.Image, leader int32) string {
	if !img.Alive(leader) {
		return ""
	}
	return link.Address(img.Brokers[leader])
}

// Close closes the idle connections. Requests in flight stop when their contexts are done.
func (p *persister) Close() { p.links.Close() }
