package workload_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker"
	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/chaos"
	"odradek/chaos/workload"
	"odradek/linearizability"
	"odradek/linearizability/history"
)

const address = "node1:9092"

// fixture is an in-memory broker and the history of its clients.
type fixture struct {
	t       *testing.T
	network *memenv.Net
	text    bytes.Buffer
	writer  *history.Writer
	began   time.Time
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	w := &fixture{t: t, network: memenv.NewNet(), began: time.Now()}
	var err error
	if w.writer, err = history.NewWriter(&w.text, history.Header{Promises: history.Promises{Progress: true}}); err != nil {
		t.Fatal(err)
	}
	return w
}

// serve starts the broker.
func (w *fixture) serve(settings ...config.Property) {
	w.t.Helper()
	static, _, err := config.Load(append([]config.Property{
		{Key: "node.id", Value: "1"}, {Key: "log.dirs", Value: "data"},
		{Key: "listeners", Value: "PLAINTEXT://" + address + ",CONTROLLER://node1:9093"},
		{Key: "controller.quorum.voters", Value: "1@node1:9093"},
	}, settings...))
	if err != nil {
		w.t.Fatal(err)
	}
	b, err := broker.Start(broker.Options{
		Env: env.Env{Net: w.network, Disk: memenv.NewDisk()}, Static: static, Logger: slog.New(slog.DiscardHandler), PanicIsFatal: true,
	})
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { b.Close() })
}

func (w *fixture) process(name string) *workload.Process {
	return &workload.Process{
		Name: name, Seeds: []string{address},
		Dial:    func(ctx context.Context, _, address string) (net.Conn, error) { return w.network.Dial(ctx, address) },
		History: history.NewRecorder(w.writer, name, func() int64 { return int64(time.Since(w.began)) }),
	}
}

func (w *fixture) table() *history.Table {
	w.t.Helper()
	table, err := history.Collect(bytes.NewReader(w.text.Bytes()))
	if err != nil {
		w.t.Fatal(err)
	}
	return table
}

var cluster = chaos.Cluster{Nodes: 1, Topics: []chaos.Topic{
	{Name: "keyed", Partitions: 2, ReplicationFactor: 1, Config: map[string]string{"internal.segment.bytes": "4096"}},
	{Name: "plain", Partitions: 3, ReplicationFactor: 1},
}}

// plans cover each acks value, records with and without keys, every codec but zstd, and both topics
// at once. zstd decoders are pooled and closed by finalizers, and their channels cannot be used
// outside the synctest bubble that created them.
//
// A producer without keys picks a random partition every 2 KiB. The two that send large values
// switch often enough that none of three partitions stays empty.
var plans = []chaos.Producer{
	{Topics: []string{"keyed"}, Acks: "all", Idempotent: true, BatchBytes: 1 << 12, RecordsPerSecond: 80, ValueBytes: 64, Keys: 7, MaxInFlight: 5, Compression: "lz4"},
	{Topics: []string{"plain", "keyed"}, Acks: "1", BatchBytes: 1 << 14, RecordsPerSecond: 60, ValueBytes: 1000, MaxInFlight: 2, Compression: "lz4"},
	{Topics: []string{"plain"}, Acks: "all", BatchBytes: 512, RecordsPerSecond: 40, ValueBytes: 20, MaxInFlight: 1, Linger: chaos.Duration(50 * time.Millisecond)},
	{Topics: []string{"plain"}, Acks: "0", BatchBytes: 1 << 12, RecordsPerSecond: 20, ValueBytes: 2000, MaxInFlight: 1, Compression: "gzip"},
	{Topics: []string{"keyed"}, Acks: "all", Idempotent: true, BatchBytes: 1 << 12, RecordsPerSecond: 20, ValueBytes: 300, Keys: 1, MaxInFlight: 5, Compression: "snappy"},
	{Topics: []string{"plain", "keyed"}, Acks: "all", Idempotent: true, BatchBytes: 1 << 9, RecordsPerSecond: 100, ValueBytes: 100, MaxInFlight: 5, Compression: "gzip", Profile: chaos.Java4Profile},
}

// With a healthy broker, the history passes the checks: every send is acknowledged, and every
// reader reads every acknowledged record.
func TestHistoryOfAHealthyBrokerPasses(t *testing.T) { synctest.Test(t, historyOfAHealthyBrokerPasses) }

func historyOfAHealthyBrokerPasses(t *testing.T) {
	w := newFixture(t)
	w.serve()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if err := workload.Setup(ctx, w.process("setup"), cluster); err != nil {
		t.Fatal(err)
	}
	if err := workload.Setup(ctx, w.process("setup-again"), cluster); err != nil {
		t.Errorf("setup failed for existing topics: %v", err)
	}
	// The producers have a tick at 1.5 s. A deadline at the same instant would race with it.
	w.runClients(ctx, 1501*time.Millisecond)
	if err := workload.FinalRead(ctx, w.process("final-reader"), cluster, nil, nil); err != nil {
		t.Fatal(err)
	}
	table := w.table()
	if report := linearizability.Check(table, table.Header.Promises); report.Verdict != linearizability.Pass {
		t.Errorf("got %s, want a pass:\n%s", report.Line(), report)
	}
	w.count(table)
}

// Retention may have removed every record. The checker still needs to see a final read.
func TestFinalReadOfEmptyPartitionsIsRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		w.serve()
		if err := workload.Setup(t.Context(), w.process("setup"), cluster); err != nil {
			t.Fatal(err)
		}
		if err := workload.FinalRead(t.Context(), w.process("final-reader"), cluster, nil, nil); err != nil {
			t.Fatal(err)
		}
		if reads := w.table().Reads; len(reads) != 5 || !reads[0].Final {
			t.Errorf("got the steps %+v, want a final assignment for each of 5 partitions", reads)
		}
	})
}

// runClients runs the producers of plans and a consumer for the given time.
func (w *fixture) runClients(ctx context.Context, length time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, length)
	defer cancel()
	var all sync.WaitGroup
	for i, plan := range plans {
		all.Go(func() {
			if err := workload.Produce(ctx, w.process("producer-"+string(rune('1'+i))), plan, 1); err != nil {
				w.t.Error(err)
			}
		})
	}
	all.Go(func() {
		plan := chaos.Consumer{Topics: []string{"keyed", "plain"}, MaxBytes: 1 << 12, MaxWait: chaos.Duration(100 * time.Millisecond)}
		if err := workload.Consume(ctx, w.process("consumer-1"), plan, cluster); err != nil {
			w.t.Error(err)
		}
	})
	all.Wait()
}

// count compares the history with the plans.
func (w *fixture) count(table *history.Table) {
	sent, keys, partitions := map[string]int{}, map[string]bool{}, map[history.Partition]bool{}
	for _, s := range table.Sends {
		sent[s.Process]++
		keys[s.Process+s.Key] = true
		if s.Outcome != history.OK {
			w.t.Errorf("%s of %s ended with %s (%s), want ok", table.Value(s.Value), s.Process, s.Outcome, s.Error)
		}
		partitions[history.Partition{Topic: s.Asked.Topic, Index: s.Partition}] = true
	}
	for i, plan := range plans {
		process := "producer-" + string(rune('1'+i))
		if n, want := sent[process], int(1.5*plan.RecordsPerSecond); n < want-1 || n > want {
			w.t.Errorf("%s sent %d records, want %d at its rate", process, n, want)
		}
	}
	if !keys["producer-1k6"] || keys["producer-1k7"] || !keys["producer-5k0"] || keys["producer-5k1"] || !keys["producer-2"] {
		w.t.Errorf("got keys %v, want those that the plans specify", keys)
	}
	if len(partitions) != 5 {
		w.t.Errorf("records went to %v, want 5 partitions", partitions)
	}
	read := map[string]int{}
	for _, step := range table.Reads {
		read[step.Process] += len(step.Values)
	}
	if read["final-reader"] != len(table.Sends) || read["consumer-1"] < len(table.Sends)*9/10 {
		w.t.Errorf("of %d records the final reader read %d, the consumer %d", len(table.Sends), read["final-reader"], read["consumer-1"])
	}
}

// Without a cluster, clients return an error when their context is done.
func TestClientsFailWithoutACluster(t *testing.T) { synctest.Test(t, clientsWithoutACluster) }

func clientsWithoutACluster(t *testing.T) {
	w := newFixture(t)
	w.network.Hang(address, true)
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if err := workload.Setup(ctx, w.process("setup"), cluster); err == nil || ctx.Err() == nil {
		t.Errorf("setup without a broker returned %v, want a timeout", err)
	}
	if err := workload.FinalRead(ctx, w.process("final-reader"), cluster, nil, nil); err == nil {
		t.Error("a final read without a broker succeeded")
	}
	if took := time.Since(w.began); took > 5*time.Second {
		t.Errorf("the clients took %v, want at most 5s", took)
	}
}

// An invalid topic is not a lack of progress: setup fails immediately.
func TestSetupFailsImmediatelyForAnInvalidTopic(t *testing.T) {
	synctest.Test(t, setupFailsForAnInvalidTopic)
}

func setupFailsForAnInvalidTopic(t *testing.T) {
	w := newFixture(t)
	w.serve()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	bad := chaos.Cluster{Nodes: 1, Topics: []chaos.Topic{{Name: "t", Partitions: 1, ReplicationFactor: 1, Config: map[string]string{"cleanup.policy": "burn"}}}}
	err := workload.Setup(ctx, w.process("setup"), bad)
	if err == nil || ctx.Err() != nil || !strings.Contains(err.Error(), "create topic t") {
		t.Errorf("got error %v, want an immediate failure to create topic t", err)
	}
}

func TestQueriesFitIntoTheRequestLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const key, limit = "socket.request.max.bytes", "2048"
		w := newFixture(t)
		w.serve(config.Property{Key: key, Value: limit})
		p := w.process("succession")
		dial := p.Dial
		client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.Dialer(dial))
		testutil.Must(t, err)
		defer client.Close()
		for i := range 40 {
			req := kmsg.NewPtrInitProducerIDRequest()
			req.TransactionalID, req.TransactionTimeoutMillis = new(fmt.Sprintf("%0100d", i)), 1000
			resp, err := req.RequestWith(t.Context(), client)
			testutil.Must(t, err)
			testutil.Must(t, kerr.ErrorForCode(resp.ErrorCode))
		}
		var largest atomic.Int64
		p.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			return measuredConn{conn, &largest}, err
		}
		cluster := chaos.Cluster{Nodes: 1, Config: map[string]string{key: limit}, Topics: []chaos.Topic{{Name: "t", ReplicationFactor: 1}}}
		testutil.Must(t, workload.Succeed(t.Context(), p, cluster, nil, nil))
		if got := largest.Load(); got < 1024 || got > 2048 {
			t.Errorf("the largest request has %d bytes, want 1024 to %s", got, limit)
		}
	})
}

// measuredConn records the size of the largest write.
type measuredConn struct {
	net.Conn
	largest *atomic.Int64
}

func (c measuredConn) Write(p []byte) (int, error) {
	if size := int64(len(p)); size > c.largest.Load() {
		c.largest.Store(size)
	}
	return c.Conn.Write(p)
}
