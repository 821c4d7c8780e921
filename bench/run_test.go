package bench

import (
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
)

// resultJSON holds the JSON fields of a result that scripts rely on.
type resultJSON struct {
	Produce, Consume struct {
		Records int64 `json:"records"`
		Bytes   int64 `json:"bytes"`
		Threads int   `json:"client_threads"`
		Wire    struct {
			Sent     int64 `json:"sent_bytes"`
			Received int64 `json:"received_bytes"`
		} `json:"wire"`
	}
	ProduceMs  latencyJSON `json:"produce_ms"`
	EndToEndMs latencyJSON `json:"end_to_end_ms"`
	Series     []struct {
		At       float64     `json:"at"`
		Produced int64       `json:"produced"`
		Consumed int64       `json:"consumed"`
		Produce  latencyJSON `json:"produce_ms"`
	} `json:"series"`
}

type latencyJSON struct{ P50, P90, Max float64 }

func mustRun(t *testing.T, c *brokertest.Cluster, workload string, o Options) (all resultJSON) {
	t.Helper()
	result, err := runWorkload(t, c, workload, o)
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(result)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &all); err != nil {
		t.Fatal(err)
	}
	return all
}

// A commit that is delayed holds up the hundred records that were due in the following second.
// They count as late, also in the series, even though the producer had not sent them yet.
func TestLatenciesCountFromTheIntendedTime(t *testing.T) {
	withBroker(t, func(t *testing.T, c *brokertest.Cluster) {
		c.Inject(brokertest.Fault{Key: kmsg.EndTxn, Delay: 1010 * time.Millisecond, Times: 1})
		var reports []Progress
		r := mustRun(t, c, `{"record_bytes": 100, "rate": 100, "records": 450, "transaction_records": 10, "read": "beside"}`, Options{Progress: func(p Progress) { reports = append(reports, p) }})
		for name, latency := range map[string]latencyJSON{"produce": r.ProduceMs, "end to end": r.EndToEndMs} {
			if latency.Max < 1000 || latency.P90 < 500 || latency.P50 > 500 {
				t.Errorf("%s latency: got %+v, want max >= 1000, p90 >= 500 and p50 <= 500 ms", name, latency)
			}
		}
		var produced, consumed int64
		var slowest float64
		for _, second := range r.Series {
			produced, consumed, slowest = produced+second.Produced, consumed+second.Consumed, max(slowest, second.Produce.Max)
		}
		if len(r.Series) != 5 || produced != 450 || consumed != 450 || slowest < 1000 {
			t.Errorf("got %d written, %d read and a maximum of %v ms in the series %+v; want 450, 450 and at least 1000 ms in 5 seconds", produced, consumed, slowest, r.Series)
		}
		if r.Produce.Records != 450 || r.Consume.Records != 450 || r.Produce.Bytes != 45_000 || r.Produce.Threads != 2 {
			t.Errorf("got produce %+v and consume %+v, want 450 records each, 45000 bytes and 2 threads", r.Produce, r.Consume)
		}
		if len(reports) < 5 || reports[0].Doing != "produce" || reports[0].Of != 450 || reports[len(reports)-1].Done <= reports[0].Done || reports[len(reports)-1].Second.Produced == 0 {
			t.Errorf("got progress %+v, want at least 5 advancing reports of the produce stage", reports)
		}
	})
}

// batches holds the record batches of a run's produce requests by topic, and their acks settings.
type batches struct {
	mu     sync.Mutex
	topics []string
	of     map[string][]kmsg.RecordBatch
	sizes  []int
	acks   map[int16]bool
}

// captureBatches records every produce request. It relies on topic names, which requests have
// before version 13.
func captureBatches(t *testing.T, c *brokertest.Cluster) *batches {
	b := &batches{of: map[string][]kmsg.RecordBatch{}, acks: map[int16]bool{}}
	c.Inject(brokertest.Fault{Key: kmsg.Produce, Match: func(req kmsg.Request) bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		asked := req.(*kmsg.ProduceRequest)
		b.acks[asked.Acks] = true
		for _, topic := range asked.Topics {
			name := topic.Topic + string(topic.TopicID[:])
			if !slices.Contains(b.topics, name) {
				b.topics = append(b.topics, name)
			}
			for _, partition := range topic.Partitions {
				var batch kmsg.RecordBatch
				if err := batch.ReadFrom(partition.Records); err != nil {
					t.Error(err)
				}
				b.of[name], b.sizes = append(b.of[name], batch), append(b.sizes, len(partition.Records))
			}
		}
		return false
	}})
	return b
}

// The workload's producer settings take effect in the requests that the broker receives.
func TestProducersApplyWorkloadSettings(t *testing.T) {
	for name, each := range map[string]struct {
		workload string
		acks     int16
		codec    int16 // from the batches' attributes
		records  int32 // the minimum for the fullest batch
		bytesMax int
	}{
		"plain":            {`{"record_bytes": 1000, "rate": 100, "records": 100}`, -1, 0, 1, 1100},
		"leader":           {`{"record_bytes": 1000, "rate": 100, "records": 100, "acks": "1"}`, 1, 0, 1, 1100},
		"lingering":        {`{"record_bytes": 1000, "rate": 100, "records": 100, "linger_ms": 200}`, -1, 0, 15, 40_000},
		"small":            {`{"record_bytes": 1000, "rate": 100, "records": 100, "linger_ms": 200, "batch_bytes": 5000}`, -1, 0, 4, 5000},
		"compressed":       {`{"record_bytes": 1000, "rate": 100, "records": 100, "linger_ms": 200, "compression": "lz4", "compressible": 1}`, -1, 3, 15, 5000},
		"prebuilt batches": {`{"record_bytes": 1000, "client": "batches", "records": 100, "batch_bytes": 5000, "acks": "1"}`, 1, 0, 4, 5000},
	} {
		t.Run(name, func(t *testing.T) {
			withBroker(t, func(t *testing.T, c *brokertest.Cluster) {
				sent := captureBatches(t, c)
				mustRun(t, c, each.workload, Options{})
				if len(sent.acks) != 1 || !sent.acks[each.acks] || len(sent.topics) != 1 {
					t.Fatalf("got acks %v and %d topics, want acks %v and 1 topic", sent.acks, len(sent.topics), each.acks)
				}
				fullest := int32(0)
				for _, batch := range sent.of[sent.topics[0]] {
					fullest = max(fullest, batch.NumRecords)
					if codec := batch.Attributes & 7; codec != each.codec {
						t.Fatalf("got codec %d, want %d", codec, each.codec)
					}
				}
				if largest := slices.Max(sent.sizes); fullest < each.records || largest > each.bytesMax {
					t.Errorf("got up to %d records and %d bytes per batch, want at least %d records and at most %d bytes", fullest, largest, each.records, each.bytesMax)
				}
			})
		})
	}
}

// A warm-up produces at the same rate to separate topics, and is not part of the result.
func TestWarmUp(t *testing.T) {
	withBroker(t, func(t *testing.T, c *brokertest.Cluster) {
		sent := captureBatches(t, c)
		r := mustRun(t, c, `{"record_bytes": 100, "rate": 100, "records": 300, "warmup_seconds": 2}`, Options{})
		if len(sent.topics) != 2 || r.Produce.Records != 300 {
			t.Fatalf("got %d topics and %d measured records, want 2 and 300", len(sent.topics), r.Produce.Records)
		}
		for i, want := range []int32{200, 300} {
			records := int32(0)
			for _, batch := range sent.of[sent.topics[i]] {
				records += batch.NumRecords
			}
			if records != want {
				t.Errorf("topic %d has %d records, want %d", i, records, want)
			}
		}
	})
}

// Both clients report their network traffic, which is the values plus protocol overhead.
func TestWireBytes(t *testing.T) {
	for _, client := range []string{"records", "batches"} {
		t.Run(client, func(t *testing.T) {
			withBroker(t, func(t *testing.T, c *brokertest.Cluster) {
				r := mustRun(t, c, `{"record_bytes": 1000, "records": 1000, "batch_bytes": 20000, "client": "`+client+`"}`, Options{})
				sent, received, values := r.Produce.Wire.Sent, r.Consume.Wire.Received, r.Produce.Bytes
				if values < 1_000_000 || sent < values || sent > values*11/10 || received < values || received > values*11/10 {
					t.Errorf("%d bytes of values: got %d sent and %d received, want up to a tenth more than the values", values, sent, received)
				}
			})
		})
	}
}

// A broker that returns altered values is detected, even if their CRC is valid.
func TestAlteredValuesAreDetected(t *testing.T) {
	for client, wantError := range map[string]string{"records": "the value of record 0 differs from what was written", "batches": "a batch differs from what was written"} {
		t.Run(client, func(t *testing.T) {
			withBroker(t, func(t *testing.T, c *brokertest.Cluster) {
				var written []byte
				c.Inject(brokertest.Fault{Key: kmsg.Produce, Match: func(req kmsg.Request) bool {
					written = slices.Clone(req.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records)
					return false
				}})
				c.Inject(brokertest.Fault{Key: kmsg.Fetch, Match: func(req kmsg.Request) bool { return len(req.(*kmsg.FetchRequest).Topics) > 0 }, Respond: func(req kmsg.Request) kmsg.Response { return alteredFetchResponse(req.(*kmsg.FetchRequest), written) }})
				_, err := runWorkload(t, c, `{"record_bytes": 1000, "records": 1, "batch_bytes": 2000, "client": "`+client+`"}`, Options{})
				if err == nil || !strings.Contains(err.Error(), wantError) {
					t.Errorf("got error %v, want %q", err, wantError)
				}
			})
		})
	}
}

// alteredFetchResponse returns a fetch response with batch, in which one bit of the last value is
// flipped.
func alteredFetchResponse(req *kmsg.FetchRequest, batch []byte) kmsg.Response {
	batch = slices.Clone(batch)
	batch[len(batch)-10] ^= 1
	binary.BigEndian.PutUint32(batch[batchCRCAt:], crc32.Checksum(batch[batchCRCAt+4:], castagnoli))
	answer := req.ResponseKind().(*kmsg.FetchResponse)
	topic, partition := kmsg.NewFetchResponseTopic(), kmsg.NewFetchResponseTopicPartition()
	topic.Topic, topic.TopicID = req.Topics[0].Topic, req.Topics[0].TopicID
	partition.Partition, partition.HighWatermark, partition.LastStableOffset, partition.RecordBatches = req.Topics[0].Partitions[0].Partition, 1, 1, batch
	topic.Partitions = append(topic.Partitions, partition)
	answer.Topics = append(answer.Topics, topic)
	return answer
}
