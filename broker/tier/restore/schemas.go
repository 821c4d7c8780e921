package restore

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/passing"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/tier/backup"
)

// planSchemas plans to write the registry's records that the target lacks. Two registries can't be
// merged, because they give the same IDs to different schemas.
func (p *planner) planSchemas(ctx context.Context) error {
	saved := p.source.Backup.Schemas
	if len(saved) == 0 {
		return nil
	}
	if _, exists := p.cluster.topics[metadata.SchemasTopic]; !exists {
		p.content.Schemas, p.schemasTopic = saved, p.planSchemasTopic()
		return nil
	}
	var present []backup.Record
	err := retryRequest(ctx, func() error {
		state, err := describeTarget(ctx, p.client)
		if err == nil {
			present, err = backup.ReadSchemas(ctx, p.client.Broker(int(state.schemasLeader)), state.topics[metadata.SchemasTopic])
		}
		return err
	})
	if err != nil {
		return err
	}
	values := map[string][]byte{}
	for _, r := range present {
		values[string(r.Key)] = r.Value
	}
	for _, r := range saved {
		if !bytes.Equal(values[string(r.Key)], r.Value) {
			p.content.Schemas = append(p.content.Schemas, r)
		}
	}
	if common := len(saved) - len(p.content.Schemas); common < len(saved) && common < len(present) {
		p.problemf("The target's schema registry has content of its own, whose IDs may collide with the backup's. --skip schemas leaves it as it is.")
	}
	return nil
}

func (p *planner) planSchemasTopic() *Topic {
	t := &Topic{Name: metadata.SchemasTopic, ReplicationFactor: 3, Partitions: make([]Partition, 1), Settings: map[string]string{"cleanup.policy": "compact"}}
	for _, saved := range p.source.matching(t.Name) {
		if !saved.Deleted() {
			t.ReplicationFactor = saved.ReplicationFactor
			maps.Copy(t.Settings, saved.Settings)
		}
	}
	removeKeys(t.Settings, slices.Concat(internalKeys, nodeKeys, mirrorKeys, []string{config.RemoteStorage}))
	p.adaptReplication(t)
	p.add(t.remarks)
	return t
}

// schemaBatchBytes is the size to which the registry's records are batched. It is within the default
// of max.message.bytes. A larger record gets a batch of its own.
const schemaBatchBytes = 512 << 10

func (p *Plan) restoreSchemas(ctx context.Context, client *kgo.Client, result *Result) error {
	if len(p.content.Schemas) == 0 {
		return nil
	}
	if t := p.schemasTopic; t != nil {
		// A registry of the target may create the topic at the same time.
		if err := create(ctx, client, t.request(), false); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
	}
	// An idempotent producer would make a broker reserve producer IDs below the restored ones.
	producer, err := kgo.NewClient(append(slices.Clone(client.Opts()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.ProducerBatchMaxBytes(64<<20), kgo.MetadataMinAge(firstPause), kgo.UnknownTopicRetries(-1))...)
	if err != nil {
		return err
	}
	defer producer.Close()
	for left := p.content.Schemas; len(left) > 0; {
		var batch []*kgo.Record
		for size := 0; len(left) > 0; left = left[1:] {
			r := left[0]
			if size += len(r.Key) + len(r.Value) + recordOverhead; size > schemaBatchBytes && len(batch) > 0 {
				break
			}
			batch = append(batch, &kgo.Record{Topic: metadata.SchemasTopic, Key: r.Key, Value: r.Value, Timestamp: time.UnixMilli(r.Timestamp)})
		}
		ctx, cancel := context.WithTimeout(ctx, clusterPatience)
		produced := producer.ProduceSync(ctx, batch...)
		cancel()
		for _, r := range produced {
			if passing.IsRejection(r.Err) {
				result.failf("The schema record %s was not restored: %v", r.Record.Key, r.Err)
			} else if r.Err != nil {
				return r.Err
			}
		}
	}
	return nil
}

// recordOverhead bounds the bytes that a record needs besides its key and value.
const recordOverhead = 32
