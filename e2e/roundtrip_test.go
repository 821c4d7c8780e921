//go:build e2e

package e2e

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/protocol/admintest"
)

const roundTripPartitions = 3

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

// TestRoundTrip produces the whole input to three replicas with acks=all, using each client and
// each codec. Every line must be consumed exactly once and in order within its partition.
func TestRoundTrip(t *testing.T) { onClusters(t, roundTrip) }

func roundTrip(t *testing.T, c *cluster) {
	in := testInput(t)
	for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		t.Run("kcat/"+codec, func(t *testing.T) {
			topic := createTopic(t, c, "kcat-"+codec, roundTripPartitions)
			started := time.Now()
			if err := kcatProduce(c, in, topic, codec); err != nil {
				t.Fatal(err)
			}
			sent := time.Since(started)
			collected := newCollector(in)
			for partition := range int32(roundTripPartitions) {
				kcatConsume(t, c, topic, partition, collected)
			}
			report(t, collected, in, sent, time.Since(started)-sent)
		})
		t.Run("franz-go/"+codec, func(t *testing.T) {
			topic := createTopic(t, c, "franz-"+codec, roundTripPartitions)
			started := time.Now()
			franzProduce(t, c, in, topic, codecs[codec])
			sent := time.Since(started)
			collected := newCollector(in)
			if err := franzConsume(t, c, topic, collected); err != nil {
				t.Fatal(err)
			}
			report(t, collected, in, sent, time.Since(started)-sent)
		})
	}
}

func report(t *testing.T, collected *collector, in *input, sent, read time.Duration) {
	t.Helper()
	if collected.left != 0 {
		t.Fatalf("%d of %d lines were not consumed", collected.left, len(in.index))
	}
	t.Logf("%d lines, %d bytes: sent in %v, read and checked in %v", len(in.index), in.bytes, sent, read)
}

func client(t *testing.T, c *cluster, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append(options, c.options()...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

func createTopic(t *testing.T, c *cluster, name string, partitions int32) string {
	t.Helper()
	if err := admintest.CreateTopic(t.Context(), client(t, c), admintest.Topic(name, partitions, 3)); err != nil {
		t.Fatal(err)
	}
	awaitTopic(t, c, name)
	return name
}

// awaitTopic waits until every node has a new topic in its metadata. A producer fails its records
// after a few responses that the topic is unknown.
func awaitTopic(t *testing.T, c *cluster, name string) {
	t.Helper()
	cl, req := client(t, c), kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	for id := 1; id <= clusterNodes; id++ {
		testutil.RetryWithin(t, eventTimeout, fmt.Sprintf("node %d to know topic %s", id, name), func() error {
			resp, err := req.RequestWith(t.Context(), cl.Broker(id))
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
		})
	}
}

// kcatProduce produces the input and waits for kcat to exit, which it does once every record is
// acknowledged.
func kcatProduce(c *cluster, in *input, topic, codec string) error {
	out, err := c.kcat("-P", "-q", "-t", topic, "-z", codec,
		"-X", "acks=all", "-X", "enable.idempotence=true", "-X", "queue.buffering.max.messages=1000000", "-l", in.path).CombinedOutput()
	if err != nil {
		return fmt.Errorf("kcat: %w: %s", err, out)
	}
	return nil
}

func kcatConsume(t *testing.T, c *cluster, topic string, partition int32, collected *collector) {
	t.Helper()
	command := c.kcat("-C", "-q", "-e", "-t", topic,
		"-p", strconv.Itoa(int(partition)), "-o", "beginning", "-X", "check.crcs=true",
		// librdkafka pauses for a second whenever its queue is full.
		"-X", "queued.min.messages=10000000", "-X", "queued.max.messages.kbytes=1000000")
	out, err := command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	lines.Buffer(make([]byte, 1<<20), 16<<20)
	for lines.Scan() {
		if err := collected.add(partition, lines.Text()); err != nil {
			t.Fatal(err)
		}
	}
	if err := command.Wait(); err != nil {
		t.Fatal(err)
	}
}

func franzProduce(t *testing.T, c *cluster, in *input, topic string, codec kgo.CompressionCodec) {
	t.Helper()
	cl := client(t, c, kgo.ProducerBatchCompression(codec), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	file, err := os.Open(in.path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var failed atomic.Value
	lines := bufio.NewScanner(file)
	lines.Buffer(make([]byte, 1<<20), 16<<20)
	for lines.Scan() {
		cl.Produce(t.Context(), kgo.StringRecord(lines.Text()), func(_ *kgo.Record, err error) {
			if err != nil {
				failed.Store(err)
			}
		})
	}
	if err := cl.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := failed.Load(); err != nil {
		t.Fatal(err)
	}
}

// franzConsume consumes until it has seen every line or an error occurs. It may be called from any
// goroutine.
func franzConsume(t *testing.T, c *cluster, topic string, collected *collector) error {
	cl, err := kgo.NewClient(append(c.options(), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
	if err != nil {
		return err
	}
	defer cl.Close()
	for collected.left > 0 {
		ctx, cancel := context.WithTimeout(t.Context(), eventTimeout)
		fetches := cl.PollFetches(ctx)
		cancel()
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("%d lines left: %w", collected.left, err)
		}
		for records := fetches.RecordIter(); !records.Done(); {
			record := records.Next()
			if err := collected.add(record.Partition, string(record.Value)); err != nil {
				return err
			}
		}
	}
	return nil
}
