package tier

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	_ "odradek/broker/base/invariant/strict"
	_ "odradek/broker/base/steady"
	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/commitlog/cleaner"
	"odradek/broker/config"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

const taskInterval = time.Second

var (
	errInjected = errors.New("injected failure")
	unlimited   = cleaner.Retention{Ms: -1, Bytes: -1}
)

// faults are the failures that a fixture injects.
type faults struct {
	put, get bool // requests fail
	// putApplied makes Put fail after it has stored the object, and hang makes it wait forever.
	putApplied, hang bool
	// commitLost makes Commit fail after it has applied the change.
	commitLost bool
	// full makes uploads fail at their index, and manifestRejected makes Commit reject manifests.
	full, manifestRejected bool
	// undeletable is the suffix of the objects that can't be deleted, and staleList makes listings empty.
	undeletable string
	staleList   bool
	// stalled is a key whose deletion gets no response.
	stalled string
}

// fixture is a partition's leader with its log, its committed state and a store. It runs in a
// synctest bubble.
type fixture struct {
	t testutil.TB
	store.Memory
	node *Node
	log  *commitlog.Log
	// batches has every batch that was appended.
	batches   []record.Batch
	sequences map[int64]int32

	mu     sync.Mutex
	leader *Leader
	epoch  int32
	tier   metadata.Tier
	policy Policy
	faults faults

	beforeGet atomic.Pointer[func(key string)] // called before each download
}

var partition = format.Partition{ClusterID: "cluster", TopicID: metadata.UUID{1}, Index: 0}

func newFixture(t testutil.TB, configure func(*config.Tiering, *Policy)) *fixture {
	f := &fixture{t: t, sequences: map[int64]int32{}}
	f.policy = Policy{Tiered: true, Delete: true, Retention: unlimited, LocalRetention: unlimited, SegmentMs: math.MaxInt64}
	settings := config.Defaults().Tiering
	settings.TaskInterval, settings.ChunkBytes = taskInterval, 200
	if configure != nil {
		configure(&settings, &f.policy)
	}
	logConfig := commitlog.DefaultConfig()
	logConfig.SegmentBytes, logConfig.FileDeleteDelayMs, logConfig.VerifyTransactions = 1000, 0, false
	var err error
	disk := memenv.NewDisk()
	f.log, err = commitlog.Open(disk, "/log", logConfig, commitlog.Options{})
	testutil.Must(t, err)
	testutil.Must(t, disk.MkdirAll("/node"))
	f.node = NewNode(Config{Store: f, Tiering: settings, Commit: f.commit, Logger: slog.New(slog.DiscardHandler), Disk: disk, Dir: "/node"})
	f.elect()
	synctest.Wait() // a first round that overlaps with appends could split a segment
	return f
}

func (f *fixture) close() {
	f.node.Close()
	testutil.Must(f.t, f.log.Close())
}

func (f *fixture) locked(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *fixture) inject(these faults) { f.locked(func() { f.faults = these }) }

func (f *fixture) injected() (these faults) {
	f.locked(func() { these = f.faults })
	return these
}

func (f *fixture) state() (t metadata.Tier) {
	f.locked(func() { t = f.tier })
	return t
}

func (f *fixture) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	these := f.injected()
	if these.hang {
		<-ctx.Done()
	}
	if these.put || these.hang || these.full && strings.HasSuffix(key, format.IndexSuffix) {
		return errInjected
	}
	if err := f.Memory.Put(ctx, key, impatientReader{body}, size); err != nil || !these.putApplied {
		return err
	}
	return errInjected
}

// impatientReader fails if a read takes as long as a server waits on a silent connection.
type impatientReader struct{ io.Reader }

func (r impatientReader) Read(p []byte) (int, error) {
	start := time.Now()
	n, err := r.Reader.Read(p)
	if time.Since(start) > 5*time.Second {
		return 0, errors.New("the connection was silent for too long")
	}
	return n, err
}

func (f *fixture) Delete(ctx context.Context, key string) error {
	if key == f.injected().stalled {
		<-ctx.Done()
		return ctx.Err()
	}
	if suffix := f.injected().undeletable; suffix != "" && strings.HasSuffix(key, suffix) {
		return errInjected
	}
	return f.Memory.Delete(ctx, key)
}

func (f *fixture) List(ctx context.Context, prefix string) iter.Seq2[store.Object, error] {
	if f.injected().staleList {
		prefix = "none/"
	}
	return f.Memory.List(ctx, prefix)
}

func (f *fixture) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if before := f.beforeGet.Load(); before != nil {
		(*before)(key)
	}
	if f.injected().get {
		return nil, errInjected
	}
	return f.Memory.Get(ctx, key, offset, length)
}

func (f *fixture) commit(_ context.Context, change metadata.TierChange) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	next, ok := f.tier.Apply(change)
	if !ok || change.LeaderEpoch != f.epoch || f.faults.manifestRejected && change.Manifest != "" {
		return errors.New("rejected")
	}
	f.tier = next
	f.leader.Wake()
	if f.faults.commitLost {
		return errInjected
	}
	return nil
}

// elect starts a new leader epoch.
func (f *fixture) elect() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.leader != nil {
		f.leader.Stop()
	}
	f.epoch++
	epoch := f.epoch
	testutil.Must(f.t, f.log.AssignEpoch(epoch, f.log.EndOffset()))
	f.leader = f.node.Lead(Leadership{Partition: partition, Name: "topic", Epoch: epoch, Status: func() Status {
		f.mu.Lock()
		defer f.mu.Unlock()
		if epoch != f.epoch {
			return Status{}
		}
		end := f.log.EndOffset()
		return Status{Log: f.log, Tier: f.tier, HighWatermark: end, LastStableOffset: f.log.LastStableOffset(end), Policy: f.policy}
	}})
}

// append appends a batch with one record per key. A producer other than -1 writes a transaction.
func (f *fixture) append(producer, timestamp int64, keys ...string) {
	b := record.NewBuilder()
	if producer >= 0 {
		b.Transactional, b.ProducerID, b.ProducerEpoch, b.BaseSequence = true, producer, 0, f.sequences[producer]
		f.sequences[producer] += int32(len(keys))
	}
	for i, key := range keys {
		b.Append(record.Record{Timestamp: timestamp - int64(i), Key: []byte(key), Value: make([]byte, 30)})
	}
	batch, err := b.Build()
	testutil.Must(f.t, err)
	_, err = f.log.Append(f.log.Admit(batch, commitlog.OriginClient), f.epoch, 0)
	testutil.Must(f.t, err)
	f.batches = append(f.batches, batch)
}

// fill appends n batches of one record with a key of its own.
func (f *fixture) fill(n int) {
	for range n {
		f.append(-1, time.Now().UnixMilli(), fmt.Sprintf("%05d", f.log.EndOffset()))
	}
}

func (f *fixture) finish(producer int64, outcome record.ControlType) {
	batch, err := record.MarkerBatch(record.Marker{Type: outcome}, producer, 0, time.Now().UnixMilli())
	testutil.Must(f.t, err)
	_, err = f.log.Append(f.log.Admit(batch, commitlog.OriginCoordinator), f.epoch, 0)
	testutil.Must(f.t, err)
	f.batches = append(f.batches, batch)
}

// pass lets n task intervals pass.
func pass(n int) {
	time.Sleep(time.Duration(n) * taskInterval)
	synctest.Wait()
}

// evict deletes all local records that a replica may delete.
func (f *fixture) evict() {
	synctest.Wait()
	testutil.Must(f.t, f.log.AdvanceStart(f.state().Next()))
	_, err := f.log.DropHead()
	testutil.Must(f.t, err)
}

func (f *fixture) flush() {
	_, err := f.leader.Flush(context.Background())
	testutil.Must(f.t, err)
	synctest.Wait()
}

func (f *fixture) read(req ReadRequest) (Records, error) {
	return await(context.Background(), func() (Records, error) { return f.leader.Read(f.state(), req) })
}

// readAll returns all tiered batches.
func (f *fixture) readAll() (batches []record.Batch) {
	t := f.state()
	for offset := t.Start; offset < t.End; {
		records, err := f.read(ReadRequest{Offset: offset, End: t.End, MaxBytes: 250, AtLeastOne: true})
		testutil.Must(f.t, err)
		for rest := records.Batches; len(rest) > 0; {
			var batch record.Batch
			batch, rest, err = record.Split(rest)
			testutil.Must(f.t, err)
			batches = append(batches, batch)
		}
		offset = records.NextOffset
	}
	return batches
}

// objects returns the numbers of stored objects, and of those that the committed manifest uses.
func (f *fixture) objects() (stored, used int) {
	sizes, err := store.Sizes(context.Background(), &f.Memory, "")
	testutil.Must(f.t, err)
	if t := f.state(); t.Manifest != "" {
		m, err := format.Load(context.Background(), &f.Memory, partition, t.Manifest)
		testutil.Must(f.t, err)
		for _, name := range m.Objects() {
			if _, ok := sizes[partition.Prefix()+name]; !ok {
				f.t.Fatalf("the committed manifest refers to %s, which does not exist", name)
			}
			used++
		}
	}
	return len(sizes), used
}
