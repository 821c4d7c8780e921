package backup

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/fetchrpc"
	"odradek/broker/record"
	"odradek/broker/wire"
)

type schemaRecords struct {
	records []Record
	failure
}

// addSchemas adds the schema registry's records to b, or those of the previous backup if they can't
// be read.
func (s *Service) addSchemas(ctx context.Context, b, previous *Backup) {
	topic := s.cfg.Controller.Image().Topic(metadata.SchemasTopic)
	if topic == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	key := partitionKey{Topic: TopicID(topic.ID)}
	result := forLeaders(ctx, s, []partitionKey{key}, func(ctx context.Context, node int32, _ []partitionKey) ([]schemaRecords, error) {
		var read schemaRecords
		err := s.withConn(ctx, node, func(ctx context.Context, conn *wire.Conn) (err error) {
			read.records, err = ReadSchemas(ctx, connRequestor{conn}, key.Topic)
			return err
		})
		return []schemaRecords{read}, err
	}, func(err error) schemaRecords { return schemaRecords{failure: failure{err.Error()}} })[key]
	if b.Schemas = result.records; result.failed() {
		b.addGap(metadata.SchemasTopic, 0, result.Error, previous)
		if previous != nil {
			b.Schemas = previous.Schemas
		}
	}
}

type connRequestor struct{ conn *wire.Conn }

func (c connRequestor) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return c.conn.Do(ctx, req)
}

const (
	schemaFetchBytes = 4 << 20
	// schemaBatchBytesMax limits the size of a decompressed batch.
	schemaBatchBytesMax = 256 << 20
)

var errNoPartition = errors.New("the broker's response lacks the partition")

// ReadSchemas reads the schema registry's topic from its leader. It returns the latest value of each
// key that has one, in the order of their offsets, which is what compaction would leave.
func ReadSchemas(ctx context.Context, leader kmsg.Requestor, topic TopicID) ([]Record, error) {
	offset, err := listSchemasOffset(ctx, leader, -2)
	if err != nil {
		return nil, err
	}
	// Unlike a fetch, this request fails while a new leader's high watermark may be too low.
	end, err := listSchemasOffset(ctx, leader, -1)
	if err != nil {
		return nil, err
	}
	var log compactedLog
	for offset < end {
		batches, err := fetchSchemas(ctx, leader, topic, offset)
		if err != nil {
			return nil, err
		}
		if offset, err = log.add(batches, offset); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(log.records, func(r Record) bool { return r.Value == nil }), nil
}

func listSchemasOffset(ctx context.Context, leader kmsg.Requestor, timestamp int64) (int64, error) {
	partition := kmsg.NewListOffsetsRequestTopicPartition()
	partition.Timestamp = timestamp
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version = 7
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: metadata.SchemasTopic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{partition}}}
	resp, err := req.RequestWith(ctx, leader)
	if err != nil {
		return 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, errNoPartition
	}
	return resp.Topics[0].Partitions[0].Offset, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

func fetchSchemas(ctx context.Context, leader kmsg.Requestor, topic TopicID, offset int64) ([]byte, error) {
	req := fetchrpc.Request(pollWait, fetchrpc.From{Topic: metadata.SchemasTopic, TopicID: topic, Offset: offset, MaxBytes: schemaFetchBytes})
	req.Version = 13
	partition, err := fetchrpc.Send(ctx, leader, req)
	if err != nil {
		return nil, err
	}
	return partition.RecordBatches, kerr.ErrorForCode(partition.ErrorCode)
}

// compactedLog collects records. It clears the value of a record when a later one has its key.
type compactedLog struct {
	records []Record
	latest  map[string]int // index in records, by key
}

// add adds the records from offset on, and returns the offset after the last complete batch.
func (l *compactedLog) add(batches []byte, offset int64) (int64, error) {
	if l.latest == nil {
		l.latest = map[string]int{}
	}
	for {
		batch, rest, err := record.Split(batches)
		if len(batches) == 0 || errors.Is(err, record.ErrTruncated) {
			return offset, nil
		}
		if err == nil {
			err = batch.Verify()
		}
		if err != nil {
			return 0, err
		}
		for r, err := range batch.Records(schemaBatchBytesMax) {
			if err != nil {
				return 0, err
			}
			if r.Offset < offset || r.Key == nil || batch.IsControl() {
				continue
			}
			if i, ok := l.latest[string(r.Key)]; ok {
				l.records[i] = Record{}
			}
			l.latest[string(r.Key)] = len(l.records)
			l.records = append(l.records, Record{bytes.Clone(r.Key), bytes.Clone(r.Value), r.Timestamp})
		}
		batches, offset = rest, max(offset, batch.NextOffset())
	}
}
