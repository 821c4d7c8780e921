package broker

import (
	"context"
	"path"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/env/memenv"
)

// fillPartitions creates topic t with one uncompressed batch in each partition, from a producer with an ID.
func fillPartitions(s *site, partitions int32, valueBytes int) {
	s.withClient(func(ctx context.Context, client *kgo.Client) {
		_, err := kadm.NewClient(client).CreateTopic(ctx, partitions, 1, nil, "t")
		testutil.Must(s.t, err)
		var records []*kgo.Record
		for p := range partitions {
			records = append(records, &kgo.Record{Topic: "t", Partition: p, Value: make([]byte, valueBytes)})
		}
		testutil.Must(s.t, client.ProduceSync(ctx, records...).FirstErr())
	}, kgo.ProducerBatchCompression(kgo.NoCompression()))
}

// fetchPartitions fetches the first partitions of t from their start, and returns how many have records.
func fetchPartitions(m *machine, partitions, responseMax, partitionMax int32) (returned int) {
	topic := kmsg.NewFetchRequestTopic()
	topic.Topic, topic.TopicID = "t", m.image().Topic("t").ID
	for index := range partitions {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.PartitionMaxBytes = index, partitionMax
		topic.Partitions = append(topic.Partitions, p)
	}
	req := kmsg.NewPtrFetchRequest()
	req.MaxBytes, req.Topics = responseMax, []kmsg.FetchRequestTopic{topic}
	m.site.withClient(func(ctx context.Context, client *kgo.Client) {
		resp, err := req.RequestWith(ctx, client.SeedBrokers()[0])
		testutil.Must(m.site.t, err)
		for _, p := range resp.Topics[0].Partitions {
			if len(p.RecordBatches) > 0 {
				returned++
			}
		}
	})
	return returned
}

func TestFullResponseReadsNoFurtherPartitions(t *testing.T) {
	const partitions, batch = 20, 10_000
	for name, c := range map[string]struct {
		responseMax, partitionMax int32
		returned, read            int
	}{
		"the response's limit":   {responseMax: 3.5 * batch, partitionMax: 2 * batch, returned: 3, read: 4},
		"each partition's limit": {responseMax: 2.5 * batch, partitionMax: batch / 2, returned: 1, read: 4},
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, nil, func(s *site) {
				s.settings["min.insync.replicas"], s.settings["log.scrub.enable"] = "1", "false"
				m := s.add(1, "broker,controller")
				s.up(m)
				fillPartitions(s, partitions, batch)
				s.down(m)
				s.up(m)
				var mu sync.Mutex
				read := map[string]bool{}
				m.disk.SetHook(func(op memenv.Op) error {
					if op.Kind == memenv.OpRead && strings.HasPrefix(op.Name, "data/t-") {
						mu.Lock()
						defer mu.Unlock()
						read[path.Dir(op.Name)] = true
					}
					return nil
				})
				returned := fetchPartitions(m, partitions, c.responseMax, c.partitionMax)
				m.disk.SetHook(nil)
				if returned != c.returned || len(read) > c.read {
					t.Errorf("the fetch read %d partitions and returned %d, want at most %d and %d", len(read), returned, c.read, c.returned)
				}
			})
		})
	}
}
