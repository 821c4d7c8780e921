package replica

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/link"
	"odradek/broker/protocol/private"
	"odradek/broker/record"
	"odradek/broker/wire"
)

// peerTimeout bounds the silence in a repair's fetch. Repairs run one at a time, so a node that hangs must
// not hold them up for long.
const peerTimeout = 10 * time.Second

// peer is a copySource that reads the partition's replica on another node. It is used for one
// repair attempt (see repairRound).
type peer struct {
	partition *identity
	id        int32
	// replacedLog names the log that is read, if that is not the node's current one.
	replacedLog string
	// leaderEpoch, if positive, makes reads fail unless the node leads in that epoch.
	leaderEpoch int32
	// onReplacedLog is called for each replaced log that a response to read lists.
	onReplacedLog func(id int32, name string)
	start         int64      // the log's start offset at the last read
	empty         bool       // the node's current log has no committed record from the last offset that was read
	link          *link.Link // nil until the first read
	failure       error      // connection error; no reconnect is tried during this repair attempt
}

func (s *peer) String() string {
	if s.replacedLog != "" {
		return fmt.Sprintf("%s on node %d", s.replacedLog, s.id)
	}
	return fmt.Sprintf("node %d", s.id)
}

// read implements copySource.
func (s *peer) read(ctx context.Context, offset int64) (batches []byte, resume int64, err error) {
	part, err := s.fetchPartition(ctx, offset)
	if err != nil {
		return nil, 0, err
	}
	for _, name := range wire.ReplacedLogsOf(part) {
		s.onReplacedLog(s.id, name)
	}
	s.start = part.LogStartOffset
	s.empty = s.replacedLog == "" && max(part.HighWatermark, part.DivergingEpoch.EndOffset) <= offset
	switch err := kerr.ErrorForCode(part.ErrorCode); {
	case err == nil:
		// Clone the batches: the connection reuses its buffer, and a resurrectionCheck alternates
		// between two offsets.
		return slices.Clone(part.RecordBatches), math.MaxInt64, nil
	case errors.Is(err, kerr.CorruptMessage) && part.DivergingEpoch.EndOffset > offset:
		return nil, part.DivergingEpoch.EndOffset, nil
	case errors.Is(err, kerr.OffsetOutOfRange):
		return nil, part.LogStartOffset, nil
	case errors.Is(err, kerr.InconsistentTopicID) && s.replacedLog != "":
		return nil, 0, errUnconfirmed
	default:
		return nil, 0, err
	}
}

// readToEnd has the node verify and send its log from offset, or from its start if that is later.
// After an error, it returns the offset that failed.
func (s *peer) readToEnd(ctx context.Context, offset int64) (int64, error) {
	for {
		part, err := s.fetchPartition(ctx, offset)
		if err != nil {
			return offset, err
		}
		if part.ErrorCode == kerr.OffsetOutOfRange.Code && part.LogStartOffset > offset {
			offset = part.LogStartOffset
			continue
		}
		from := offset
		for batch, rest, err := record.Split(part.RecordBatches); err == nil; batch, rest, err = record.Split(rest) {
			offset = batch.NextOffset()
		}
		if offset <= from || offset >= part.HighWatermark {
			return offset, kerr.ErrorForCode(part.ErrorCode)
		}
	}
}

func (s *peer) fetchPartition(ctx context.Context, offset int64) (*kmsg.FetchResponseTopicPartition, error) {
	var resp *kmsg.FetchResponse
	if s.failure == nil {
		resp, s.failure = s.fetch(ctx, offset)
	}
	if s.failure != nil {
		return nil, s.failure
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, errors.Join(errors.New("fetch response lacks the partition"), kerr.ErrorForCode(resp.ErrorCode))
	}
	return &resp.Topics[0].Partitions[0], nil
}

func (s *peer) fetch(ctx context.Context, offset int64) (*kmsg.FetchResponse, error) {
	if err := s.connect(ctx); err != nil {
		return nil, err
	}
	maxBytes := int32(s.partition.manager.copyBytes())
	part := kmsg.NewFetchRequestTopicPartition()
	part.Partition, part.FetchOffset, part.PartitionMaxBytes = s.partition.index, offset, maxBytes
	if s.leaderEpoch > 0 {
		part.CurrentLeaderEpoch = s.leaderEpoch
	}
	topic := kmsg.NewFetchRequestTopic()
	topic.TopicID, topic.Partitions = s.partition.topicID, []kmsg.FetchRequestTopicPartition{part}
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MaxBytes, req.SessionEpoch, req.Topics = fetchVersion, maxBytes, -1, []kmsg.FetchRequestTopic{topic}
	wire.MarkRepair(req, s.replacedLog)
	s.link.Conn().LimitSilence(peerTimeout)
	resp, err := s.link.Conn().Do(ctx, req)
	if err != nil {
		return nil, err
	}
	return resp.(*kmsg.FetchResponse), nil
}

func (s *peer) connect(ctx context.Context) error {
	if s.link != nil {
		return nil
	}
	m := s.partition.manager
	broker := m.image.Load().Brokers[s.id]
	if broker == nil {
		return errUnknownBroker
	}
	s.link = &link.Link{Net: m.cfg.Net, ClientID: private.Repair.ClientID(m.cfg.NodeID), DialTimeout: connectTimeout}
	_, err := s.link.Connect(ctx, link.Address(broker))
	return err
}

func (s *peer) close() {
	if s.link != nil {
		s.link.Close() // nothing is in flight
	}
}
