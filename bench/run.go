package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"odradek/broker/base/pause"
)

// Options specify the cluster on which a workload runs, and how progress is reported.
type Options struct {
	BootstrapServers []string
	PIDs             []int // the broker processes, if they run on this machine
	// DataDirs contain the brokers' data on this machine, for Workload.ColdBacklog.
	DataDirs []string
	// Trouble, if not nil, lists faults to inject through Control during the run. Its duration
	// replaces the workload's. Broker usage is then not measured, because the processes restart.
	Trouble *Trouble
	Control Control
	// Progress, if not nil, is called periodically from a single goroutine.
	Progress func(Progress)
	// Prefix starts the names of the run's topics, groups and transactional IDs. It defaults to "bench-".
	Prefix string
	// ClientOptions are applied to every client, for example for authentication.
	ClientOptions []kgo.Opt
	// Dial opens the clients' connections. If it is nil, they use the system's network.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// DialAuthenticated opens authenticated connections for requests that bypass the client
	// library. If it is nil, Dial is used.
	DialAuthenticated func(ctx context.Context, network, address string) (net.Conn, error)
}

// Progress is a snapshot of a run in progress.
type Progress struct {
	Doing   string        // "warm-up", "produce" or "consume"
	Took    time.Duration // time spent in the current stage
	Done    int64         // records so far
	Of      int64         // total records; 0 if the run is limited by time
	Left    time.Duration // estimated time left; 0 if unknown
	Second  Second        // the latest complete second
	Records float64       // records per second in that second
}

// metadataAgeMin lets a client refresh its metadata quickly. franz-go's default of five seconds
// would delay every retry after stale metadata.
const metadataAgeMin = 100 * time.Millisecond

// ballast counts as live heap, but is never touched and so takes no memory. It makes garbage collections
// rarer, each of which visits all buffered records. Unlike a higher GOGC, it allows only a fixed amount of
// additional garbage.
var ballast = sync.OnceValue(func() []byte { return make([]byte, 256*mib) })

// run is the state of a running workload.
type run struct {
	Workload
	Options
	payload   *payload
	topics    []string
	replicas  int // of each partition
	wire      *wire
	produced  *recorder // acknowledged
	consumed  *recorder // latencies are from the intended send time to delivery
	commits   *recorder // transaction commits
	started   time.Time
	producing chan struct{} // closed when the producers have started
	catchUp   catchUp
	evicted   chan struct{} // closed when a cold backlog has left the page cache
	phases    *phases       // nil without faults
	batchCRC  uint32        // the CRC of the batch that the "batches" client repeats
	brokers   int           // the number of leaders that the "batches" client found
}

// Run creates the workload's topics, produces and consumes as it specifies, and erases its topics
// and groups.
func (w Workload) Run(ctx context.Context, o Options) (result *Result, err error) {
	w, err = w.Checked()
	if err != nil {
		return nil, err
	}
	if o.Trouble != nil {
		if err := o.Trouble.checkWorkload(w); err != nil {
			return nil, err
		}
		w.Records, w.Seconds, o.PIDs = 0, 0, nil
	}
	if w.ColdBacklog && len(o.DataDirs) == 0 {
		return nil, errors.New("cold_backlog: requires the brokers' data directories on this machine (--data-dir)")
	}
	if w.Records > 0 || o.Trouble != nil {
		w.WarmupSeconds, w.LeadInSeconds = w.WarmupSeconds+w.LeadInSeconds, 0
	} else if w.Client == clientRecords && w.Read != readAfter && w.BacklogSeconds == 0 {
		w.WarmupSeconds, w.LeadInSeconds = 0, w.WarmupSeconds+w.LeadInSeconds
	}
	if w.WarmupSeconds > 0 {
		warmup := w
		warmup.Seconds, warmup.Records, warmup.WarmupSeconds = w.WarmupSeconds, 0, 0
		warmup.LeadInSeconds, warmup.BacklogSeconds, warmup.ColdBacklog = 0, 0, false
		quiet := o
		quiet.Progress, quiet.Trouble = nil, nil
		if o.Progress != nil {
			quiet.Progress = func(p Progress) {
				p.Doing = "warm-up"
				o.Progress(p)
			}
		}
		if _, err := warmup.Run(ctx, quiet); err != nil {
			return nil, fmt.Errorf("warm-up: %w", err)
		}
	}
	ballast()
	r := &run{Workload: w, Options: o, producing: make(chan struct{}), evicted: make(chan struct{}), payload: newPayload(w), wire: &wire{via: o.Dial, viaAuthenticated: o.DialAuthenticated}, produced: newRecorder(), consumed: newRecorder(), commits: newRecorder()}
	if w.Rate == 0 && w.Client == clientRecords {
		r.payload.prepareRing()
	}
	contextOption, closing := lifetime(ctx)
	admin, err := r.client(contextOption)
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	if o.Trouble != nil {
		r.phases = newPhases(time.Now())
	}
	defer func() {
		closing()
		// Delete the topics even if creating them failed, because only the response may have been
		// lost.
		var groups []string
		for i := range r.Groups * len(r.topicSets()) {
			groups = append(groups, r.groupName(i))
		}
		owned := func(topic string) bool { return slices.Contains(r.topics, topic) }
		if err := erase(context.WithoutCancel(ctx), admin, r.topics, groups, owned); err != nil && result != nil {
			result.Leftover = err.Error()
		}
	}()
	if err := r.createTopics(ctx, admin); err != nil {
		return nil, err
	}
	result, err = r.measure(ctx)
	if err == nil && r.TopicConfigs["retention.bytes"]+r.TopicConfigs["retention.ms"] != "" {
		result.Expired, err = r.expiredRecords(ctx, admin)
	}
	return result, err
}

// expiredRecords returns the number of records that retention has deleted.
func (r *run) expiredRecords(ctx context.Context, client *kgo.Client) (n int64, err error) {
	starts, err := kadm.NewClient(client).ListStartOffsets(ctx, r.topics...)
	starts.Each(func(start kadm.ListedOffset) { n += start.Offset })
	return n, prefixError("list start offsets", cmp.Or(err, starts.Error()))
}

// client returns a new client for the cluster.
func (r *run) client(options ...kgo.Opt) (*kgo.Client, error) {
	// A killed node may close a connection before its first response. By default, franz-go treats
	// that as a rejection and does not retry.
	if r.Trouble != nil {
		options = append(options, kgo.AlwaysRetryEOF())
	}
	own := []kgo.Opt{kgo.SeedBrokers(r.BootstrapServers...), kgo.ClientID("odradek-bench"), kgo.MetadataMinAge(metadataAgeMin), kgo.Dialer(r.wire.dial)}
	return kgo.NewClient(slices.Concat(r.ClientOptions, own, options)...)
}

func (r *run) createTopics(ctx context.Context, client *kgo.Client) error {
	configs := make(map[string]*string, len(r.TopicConfigs))
	for key, value := range r.TopicConfigs {
		configs[key] = &value
	}
	if key := "message.timestamp.type"; !r.payload.timed() && configs[key] == nil {
		configs[key] = new("CreateTime")
	}
	id := rand.Uint64()
	for i := range r.Topics {
		r.topics = append(r.topics, fmt.Sprintf("%s%016x-%d", cmp.Or(r.Prefix, "bench-"), id, i))
	}
	createCtx, cancel := context.WithTimeoutCause(ctx, setUpMax, fmt.Errorf("the cluster did not create them within %v", setUpMax))
	defer cancel()
	responses, err := kadm.NewClient(client).CreateTopics(createCtx, r.Partitions, r.ReplicationFactor, configs, r.topics...)
	if err != nil {
		return fmt.Errorf("topics: %w", cmp.Or(context.Cause(createCtx), err))
	}
	for _, each := range responses.Sorted() {
		if each.Err != nil {
			return fmt.Errorf("topic %s: %w %s", each.Topic, each.Err, each.ErrMessage)
		}
	}
	return r.awaitLeaders(ctx, client)
}

// awaitLeaders waits until every partition has a leader and a full ISR, so that topic creation is
// not part of the measurement.
func (r *run) awaitLeaders(ctx context.Context, client *kgo.Client) error {
	limit := stallTimeout + time.Duration(r.Topics*int(r.Partitions))*partitionSetUpMax
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errors.New("not all partitions have a leader and all replicas in sync"))
	defer cancel()
	for {
		metadata, err := kadm.NewClient(client).Metadata(ctx, r.topics...)
		if err == nil && ready(metadata.Topics, r.topics, int(r.Partitions)) {
			// Also query the leaders themselves, because they may receive the metadata later than
			// other brokers.
			if ends, err := kadm.NewClient(client).ListEndOffsets(ctx, r.topics...); err == nil && ends.Error() == nil {
				r.replicas = metadata.Topics[r.topics[0]].Partitions.NumReplicas()
				return nil
			}
		}
		if !pause.For(ctx, metadataAgeMin) {
			return fmt.Errorf("topics: %w", context.Cause(ctx))
		}
	}
}

func ready(details kadm.TopicDetails, topics []string, partitions int) bool {
	for _, topic := range topics {
		if len(details[topic].Partitions) < partitions {
			return false
		}
		for _, partition := range details[topic].Partitions {
			if partition.Err != nil || partition.Leader < 0 || len(partition.ISR) < len(partition.Replicas) {
				return false
			}
		}
	}
	return true
}

// measure runs the produce and consume stages, and collects the result.
func (r *run) measure(ctx context.Context) (*Result, error) {
	result := &Result{Workload: r.Workload, Began: time.Now().UTC(), Machine: ThisMachine(), Replicas: r.replicas}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	parts, ctx := errgroup.WithContext(ctx)
	written := make(chan struct{})
	if r.Read == readConcurrently {
		ready := make(chan struct{})
		parts.Go(func() error { return prefixError("consume", r.consumeConcurrently(ctx, ready, written)) })
		select {
		case <-ready:
		case <-ctx.Done():
			return nil, parts.Wait()
		}
	}
	var produce gauge
	var leadIn errgroup.Group
	stop := func() {}
	defer func() { stop() }()
	err := r.produce(ctx, func() (err error) {
		r.started = time.Now()
		r.wire.disconnected.Store(false)
		if r.phases != nil {
			r.phases.began = r.started
		}
		close(r.producing)
		stop = r.watch(result)
		if produce, err = newGauge(r.PIDs, r.wire); err != nil {
			return err
		}
		if r.Trouble != nil {
			parts.Go(func() error { return r.runFaults(ctx) })
		}
		if r.LeadInSeconds > 0 {
			leadIn.Go(func() (err error) {
				produce, err = r.awaitLeadIn(ctx)
				return err
			})
		}
		return nil
	})
	if err == nil {
		err = leadIn.Wait()
	}
	if err != nil {
		err = cmp.Or(context.Cause(ctx), prefixError("produce", err)) // an earlier failure is the root cause
		cancel(err)
		_ = parts.Wait() // wait until the faults are undone
		return nil, err
	}
	if result.Produce, err = produce.read(r.produced, r.Rate, r.threads(true, r.Read == readConcurrently)); err != nil {
		return nil, err
	}
	result.RateMissed = r.Rate > 0 && result.Produce.Bound != "rate"
	close(written)
	consume, consumeRate := produce, r.Rate
	if r.Read == readAfter {
		if err := r.evictBacklog(); err != nil {
			return nil, err
		}
		consumeRate = 0
		start := func() (err error) {
			consume, err = newGauge(r.PIDs, r.wire)
			return err
		}
		parts.Go(func() error { return prefixError("consume", r.consume(ctx, start, written)) })
	}
	if err := parts.Wait(); err != nil {
		return nil, err
	}
	if r.Read != readNone {
		if result.Consume, err = consume.read(r.consumed, consumeRate, r.threads(r.Read == readConcurrently, true)); err != nil {
			return nil, err
		}
	}
	broker, err := usagesOf(r.PIDs)
	result.Broker = sum(broker).since(sum(produce.broker))
	stop()
	result.Disconnected = r.wire.disconnected.Load()
	result.latencies(r.produced, r.consumed)
	if r.phases != nil {
		result.Phases, result.Faults = r.phases.result(r.started)
		result.Repeated = r.phases.duplicates
	}
	result.CommitMs = r.commits.total.Percentiles()
	result.Backlog, result.CatchUpSeconds = r.catchUp.result(r.consumed.end())
	return result, err
}

// awaitLeadIn waits for the end of the lead-in, and restarts the measurement.
func (r *run) awaitLeadIn(ctx context.Context) (gauge, error) {
	if pause.For(ctx, duration(r.LeadInSeconds)) && r.ColdBacklog {
		select {
		case <-r.evicted:
		case <-ctx.Done():
		}
	}
	for _, each := range []*recorder{r.produced, r.consumed, r.commits} {
		each.restart()
	}
	return newGauge(r.PIDs, r.wire)
}

// threads returns the number of producer and consumer goroutines that run concurrently. The
// "batches" client runs one for each producer or consumer and each broker.
func (r *run) threads(writing, reading bool) (n int) {
	if writing {
		n += len(r.topicSets()) * r.Producers * max(r.brokers, 1)
	}
	if reading {
		n += r.readers() * min(len(r.topicSets())*r.Consumers*max(r.brokers, 1), r.Topics*int(r.Partitions))
	}
	return n
}

func prefixError(what string, err error) error {
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// produce writes all records of the workload. It calls start when the producers are connected.
func (r *run) produce(ctx context.Context, start func() error) error {
	produce := r.produceRecords
	if r.Client == clientBatches {
		produce = r.produceBatches
	}
	return r.withWatchdog(ctx, r.produced, "acknowledged", func(ctx context.Context) error { return produce(ctx, start) })
}

// consume reads the produced records. It calls start when the consumers are connected. The caller closes
// written when the producers have finished, so that consume knows how many records to expect.
func (r *run) consume(ctx context.Context, start func() error, written <-chan struct{}) error {
	if r.Client == clientBatches {
		return r.withWatchdog(ctx, r.consumed, "read", func(ctx context.Context) error { return r.consumeBatches(ctx, start) })
	}
	return r.consumeRecords(ctx, start, written)
}
