package counts

import (
	"bytes"
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker"
	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/protocol/admintest"
	"odradek/broker/record"
)

var rewrite = flag.Bool("rewrite", false, "write counts.txt anew")

const (
	warmup  = 20  // batches that are not counted
	counted = 100 // batches that are, one after the other
	records = 100 // of a batch
	each    = 100 // bytes of a record's value
)

// columns are what is counted, of all brokers together. Allocations are the whole process's, that client's as well, and the only ones that
// may be off by one: the runtime has some of its own.
var columns = []string{"net-reads", "net-writes", "net-bytes-in", "net-bytes-out", "disk-reads", "disk-writes", "disk-bytes-written", "syncs", "allocations"}

// TestCounts holds what a batch costs against what is kept.
func TestCounts(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // it empties pools when it likes
	kept, err := os.ReadFile("counts.txt")
	if err != nil && !*rewrite {
		t.Fatal(err)
	}
	var text strings.Builder
	fmt.Fprintf(&text, "# What the brokers do for one batch of %d records of %d bytes: see the package comment. -rewrite writes it anew.\n%-16s", records, each, "row")
	for _, name := range columns {
		fmt.Fprintf(&text, " %18s", name)
	}
	text.WriteString("\n")
	for _, row := range []struct {
		name    string
		nodes   int
		configs map[string]string
		codec   record.Codec
		fetch   bool
		// together is how many requests the client sends at a time; 0 for one.
		together int
	}{
		{"produce-rf1", 1, nil, record.None, false, 0},
		{"produce-together", 1, nil, record.None, false, 5},
		{"produce-gzip", 1, nil, record.Gzip, false, 0},
		{"produce-snappy", 1, nil, record.Snappy, false, 0},
		{"produce-lz4", 1, nil, record.LZ4, false, 0},
		{"produce-zstd", 1, nil, record.Zstd, false, 0},
		{"produce-durable", 1, map[string]string{"flush.messages": "1"}, record.None, false, 0},
		{"produce-rf3", 3, nil, record.None, false, 0},
		{"fetch-rf1", 1, nil, record.None, true, 0},
	} {
		// A pooled zstd encoder or decoder has channels that only the bubble that created them may
		// use. Two collections empty the pools.
		runtime.GC()
		runtime.GC()
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, row.nodes, row.configs)
			defer w.close()
			fmt.Fprintf(&text, "%-16s", row.name)
			figures := w.measure(w.batch(row.codec), row.fetch, row.together)
			last := len(figures) - 1
			for _, figure := range figures[:last] {
				fmt.Fprintf(&text, " %18.2f", float64(figure)/counted)
			}
			fmt.Fprintf(&text, " %18d\n", near(allocationsOf(kept, row.name), int(math.Round(float64(figures[last])/counted))))
		})
	}
	if *rewrite {
		if err := os.WriteFile("counts.txt", []byte(text.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if !*rewrite && !bytes.Equal(kept, []byte(text.String())) {
		t.Errorf("a batch costs\n%s\nand counts.txt says\n%s\nIf that is meant: go test ./bench/counts -rewrite", text.String(), kept)
	}
}

// allocationsOf is what is kept for a row, -1 for nothing.
func allocationsOf(kept []byte, row string) int {
	for line := range strings.Lines(string(kept)) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == row {
			if n, err := strconv.Atoi(fields[len(fields)-1]); err == nil {
				return n
			}
		}
	}
	return -1
}

// near is what is kept when what was counted is off by one at most.
func near(kept, counted int) int {
	if !*rewrite && counted >= kept-1 && counted <= kept+1 {
		return kept
	}
	return counted
}

// world is a cluster of brokers in memory, with one client connection to node 1.
type world struct {
	t       *testing.T
	count   *count
	network *memenv.Net
	options []broker.Options // by node ID minus one, like brokers
	brokers []*broker.Broker
	conn    net.Conn
	asked   int32
}

// newWorld starts a cluster with a topic "t" of one partition, which node 1 leads.
func newWorld(t *testing.T, nodes int, configs map[string]string) *world {
	t.Helper()
	w := startWorld(t, new(count), nodes)
	w.createTopic(nodes, configs)
	return w
}

// startWorld starts an empty cluster. Each setting is a broker property, as key=value.
func startWorld(t *testing.T, count *count, nodes int, settings ...string) *world {
	t.Helper()
	w := configureWorld(t, count, nodes, settings...)
	w.start()
	return w
}

// configureWorld is startWorld without the start, so that a test can change the brokers' options.
func configureWorld(t *testing.T, count *count, nodes int, settings ...string) *world {
	t.Helper()
	w := &world{t: t, count: count, network: memenv.NewNet()}
	var voters []string
	for id := 1; id <= nodes; id++ {
		voters = append(voters, fmt.Sprintf("%d@node%d:9093", id, id))
	}
	for id := 1; id <= nodes; id++ {
		properties := []config.Property{
			{Key: "node.id", Value: fmt.Sprint(id)}, {Key: "log.dirs", Value: "data"},
			{Key: "listeners", Value: fmt.Sprintf("PLAINTEXT://node%d:9092,CONTROLLER://node%d:9093", id, id)},
			{Key: "controller.quorum.voters", Value: strings.Join(voters, ",")},
		}
		for _, setting := range append([]string{config.NoFlush}, settings...) { // so that only durable rows sync
			key, value, _ := strings.Cut(setting, "=")
			properties = append(properties, config.Property{Key: key, Value: value})
		}
		static, _, err := config.Load(properties)
		w.must(err)
		w.options = append(w.options, broker.Options{
			Env:    env.Env{Net: countedNet{w.network, count}, Disk: count.newDisk()},
			Static: static, Logger: slog.New(slog.DiscardHandler), PanicIsFatal: true,
		})
	}
	return w
}

// start starts all brokers on their disks and connects the client. After close, it is a restart.
func (w *world) start() {
	w.brokers = nil
	for _, options := range w.options {
		b, err := broker.Start(options)
		w.must(err)
		w.brokers = append(w.brokers, b)
	}
	for _, b := range w.brokers {
		<-b.Ready()
	}
	var err error
	w.conn, err = w.network.Dial(context.Background(), "node1:9092")
	w.must(err)
}

func (w *world) close() {
	w.conn.Close()
	for _, b := range w.brokers {
		w.must(b.Close())
	}
}

func (w *world) must(err error) {
	w.t.Helper()
	testutil.Must(w.t, err)
}

// createTopic makes a partition that the first node leads, and waits until it does with all replicas in sync.
func (w *world) createTopic(nodes int, configs map[string]string) {
	var replicas []int32
	for id := 1; id <= nodes; id++ {
		replicas = append(replicas, int32(id))
	}
	var settings []string
	for key, value := range configs {
		settings = append(settings, key+"="+value)
	}
	w.must(admintest.CreateTopic(w.t.Context(), w, admintest.AssignedTopic("t", [][]int32{replicas}, settings...)))
	for {
		time.Sleep(100 * time.Millisecond)
		about, metadata := kmsg.NewPtrMetadataRequest(), new(kmsg.MetadataResponse)
		about.Version, about.Topics = 8, []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("t")}}
		w.ask(about, metadata)
		if p := metadata.Topics[0].Partitions; len(p) == 1 && p[0].Leader == 1 && len(p[0].ISR) == nodes {
			return
		}
	}
}

// Request implements kmsg.Requestor for admintest.CreateTopic, whose requests all have a version 4.
func (w *world) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	req.SetVersion(4)
	resp := req.ResponseKind()
	w.ask(req, resp)
	return resp, nil
}

// ask sends a request and reads its answer.
func (w *world) ask(req kmsg.Request, answer kmsg.Response) {
	w.t.Helper()
	w.asked++
	_, err := w.conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, w.asked))
	w.must(err)
	w.answer(answer, req.GetVersion())
}

// answer reads the next answer.
func (w *world) answer(answer kmsg.Response, version int16) {
	w.t.Helper()
	var size [4]byte
	_, err := io.ReadFull(w.conn, size[:])
	w.must(err)
	body := make([]byte, binary.BigEndian.Uint32(size[:]))
	_, err = io.ReadFull(w.conn, body)
	w.must(err)
	answer.SetVersion(version)
	body = body[4:]
	if answer.IsFlexible() {
		body = body[1:]
	}
	w.must(answer.ReadFrom(body))
}

// measure produces a batch again and again, one after the other, and with fetch gets them again, a batch a request: what is counted of the latter.
func (w *world) measure(batch []byte, fetch bool, together int) []int64 {
	before := w.times(func(i int) {
		if together == 0 {
			w.produce(batch)
		} else if i%together == 0 {
			w.produceTogether(batch, together)
		}
	})
	if fetch {
		before = w.times(func(i int) { w.fetch(i, len(batch)) })
	}
	figures := w.figures()
	for i := range figures {
		figures[i] -= before[i]
	}
	return figures
}

// figures are all columns' by now.
func (w *world) figures() []int64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return append(w.count.figures(), int64(m.Mallocs))
}

// times does something for every batch, and says what had been counted when those came that count. Before and after, nothing is under way.
func (w *world) times(do func(i int)) (before []int64) {
	for i := range warmup + counted {
		if i == warmup {
			synctest.Wait()
			before = w.figures()
		}
		do(i)
	}
	synctest.Wait()
	return before
}

func (w *world) batch(codec record.Codec) []byte {
	b := record.NewBuilder()
	b.Codec = codec
	for range records {
		b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: make([]byte, each)})
	}
	batch, err := b.Build()
	w.must(err)
	return batch
}

func (w *world) produce(batch []byte) {
	answer := new(kmsg.ProduceResponse)
	w.ask(produceOf(batch), answer)
	w.produced(answer)
}

// produceTogether sends n requests by one write, and then reads their answers.
func (w *world) produceTogether(batch []byte, n int) {
	var all []byte
	for range n {
		w.asked++
		req := produceOf(batch)
		req.Version = 9 // older ones are handled one by one
		all = append(all, kmsg.NewRequestFormatter().AppendRequest(nil, req, w.asked)...)
	}
	_, err := w.conn.Write(all)
	w.must(err)
	for range n {
		answer := new(kmsg.ProduceResponse)
		w.answer(answer, 9)
		w.produced(answer)
	}
}

func produceOf(batch []byte) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = 7, -1, 10_000
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
	return req
}

func (w *world) produced(answer *kmsg.ProduceResponse) {
	w.t.Helper()
	if code := answer.Topics[0].Partitions[0].ErrorCode; code != 0 {
		w.t.Fatalf("a batch was refused: error %d", code)
	}
}

func (w *world) fetch(i, batchBytes int) {
	if got := w.fetchFrom(int64(i*records), int32(batchBytes)); got != batchBytes {
		w.t.Fatalf("batch %d has %d bytes, want %d", i, got, batchBytes)
	}
}

// fetchFrom fetches at most maxBytes from an offset, and returns the size of the batches.
func (w *world) fetchFrom(offset int64, maxBytes int32) int {
	w.t.Helper()
	req, resp := kmsg.NewPtrFetchRequest(), new(kmsg.FetchResponse)
	req.Version, req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.SessionEpoch = 10, 500, 1, 50<<20, -1
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.FetchOffset, partition.PartitionMaxBytes = offset, maxBytes
	req.Topics = []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	w.ask(req, resp)
	p := resp.Topics[0].Partitions[0]
	if p.ErrorCode != 0 || len(p.RecordBatches) == 0 {
		w.t.Fatalf("the fetch at offset %d returned error %d and %d bytes, want records", offset, p.ErrorCode, len(p.RecordBatches))
	}
	return len(p.RecordBatches)
}
