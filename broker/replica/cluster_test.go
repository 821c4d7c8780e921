package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/env/room"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
	"odradek/broker/record"
	"odradek/broker/tier"
	"odradek/broker/tier/store"
)

// cluster is a set of nodes with real logs on in-memory disks and an in-memory network. Its fake
// controller is a metadata image behind a mutex.
type cluster struct {
	t           *testing.T
	net         *memenv.Net
	nodes       map[int32]*node
	settings    TopicSettings
	logDirs     []LogDir
	missing     []string // ManagerConfig.Missing
	metadataDir string
	logTo       io.Writer
	keys        config.Replicas
	scrub       *config.Scrub // for nodes that start later; nil is the default
	intact      bool          // ManagerConfig.Intact, for nodes that start later
	reserve     int64         // log.dir.reserve.bytes; with 0, a directory never counts as full
	store       store.Store   // for nodes that start later; nil means none

	mu     sync.Mutex
	image  *metadata.Image
	epochs int64
	// rejectAlter, if set, returns the error code for an AlterPartition request. 0 passes the
	// request to the controller.
	rejectAlter func(req *kmsg.AlterPartitionRequest) int16
	alters      int
	// unreachable makes reports of lost replicas fail.
	unreachable atomic.Bool
	losses      int // number of lost replicas reported so far
}

// node is one broker process. A restart starts a new process on the same disk.
type node struct {
	cluster *cluster
	id      int32
	disk    *memenv.Disk
	manager *Manager
	tiers   *tier.Node
	server  *fetchServer
	epoch   atomic.Int64
	// stopReserves stops maintaining the directories' reserves.
	stopReserves func()
	// metadataPaused withholds metadata from the node.
	metadataPaused  atomic.Bool
	metadataDropped atomic.Bool // see ManagerConfig.MetadataDropped
	// known is the metadata that the node had when it stopped. The next process replays it first.
	known *metadata.Image
	// sessionExpired simulates a node whose heartbeats have not reached the controller for a whole
	// session.
	sessionExpired atomic.Bool

	mu       sync.Mutex
	failures []error // errors passed to OnStorageFailure
}

func (n *node) fail(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.failures = append(n.failures, err)
}

func (n *node) failed() []error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.failures)
}

func (n *node) clearFailures() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.failures = nil
}

func (n *node) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if assign, ok := req.(*kmsg.AssignReplicasToDirsRequest); ok {
		return n.cluster.assign(assign)
	}
	return n.cluster.alter(req.(*kmsg.AlterPartitionRequest))
}

func (n *node) BrokerEpoch() int64 { return n.epoch.Load() }
func (n *node) InSession() bool    { return !n.sessionExpired.Load() }

func defaultSettings() TopicSettings {
	return TopicSettings{Log: commitlog.DefaultConfig(), MinInsyncReplicas: 1}
}

// testCluster runs f in a synctest bubble with n running nodes.
func testCluster(t *testing.T, n int, f func(c *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, net: memenv.NewNet(), nodes: map[int32]*node{}, settings: defaultSettings(), keys: config.Defaults().Replicas, logDirs: []LogDir{{Path: "data"}}, logTo: t.Output(), image: metadata.NewImage()}
		for id := int32(1); id <= int32(n); id++ {
			nd := &node{cluster: c, id: id, disk: memenv.NewDisk()}
			c.nodes[id] = nd
			nd.start()
		}
		defer func() {
			if r := recover(); r != nil {
				panic(r) // a failed assertion leaves its partition locked, so stopping would hang
			}
			for _, nd := range c.nodes {
				nd.stop()
			}
		}()
		f(c)
	})
}

func (n *node) start() {
	n.cluster.t.Helper()
	n.cluster.mu.Lock()
	n.cluster.epochs++
	epoch := n.cluster.epochs
	n.epoch.Store(epoch)
	n.cluster.mu.Unlock()
	disk, dirs := n.openReserves()
	if n.tiers = nil; n.cluster.store != nil {
		n.tiers = tier.NewNode(tier.Config{Store: n.cluster.store, Tiering: config.Defaults().Tiering, Commit: n.cluster.commitTier, Logger: slog.New(slog.DiscardHandler)})
	}
	m, err := NewManager(ManagerConfig{
		Tiers: n.tiers, MetadataDropped: n.metadataDropped.Load,
		NodeID: n.id, Disk: disk, Dirs: dirs, Missing: n.cluster.missing, Replicas: n.cluster.keys, Scrub: n.cluster.scrub, Intact: n.cluster.intact, Net: n.cluster.net, Controller: n,
		MetadataDir:   n.cluster.metadataDir,
		Logger:        slog.New(slog.NewTextHandler(n.cluster.logTo, &slog.HandlerOptions{Level: slog.LevelDebug})).With("node", n.id),
		TopicSettings: func(*metadata.Image, string) TopicSettings { return n.cluster.settings },
		Complete: func(img *metadata.Image) bool {
			b := img.Brokers[n.id]
			return b != nil && b.Epoch == epoch
		},
		OnStorageFailure: func(err error) {
			if !errors.Is(err, memenv.ErrDead) {
				n.fail(err)
			}
		},
	})
	if err != nil {
		n.cluster.t.Fatal(err)
	}
	n.cluster.mu.Lock()
	n.manager = m
	n.cluster.mu.Unlock()
	if n.known != nil {
		n.cluster.mu.Lock()
		m.Apply(n.known, metadata.Diff(&metadata.Image{}, n.known))
		m.Apply(n.cluster.image, metadata.Diff(n.known, n.cluster.image))
		n.cluster.mu.Unlock()
	}
	n.server = serveFetch(n.cluster.t, m, n.cluster.net, n.address())
	n.cluster.broker(metadata.Broker{ID: n.id, Epoch: epoch, Host: fmt.Sprintf("node%d", n.id), Port: 9092})
}

func (n *node) address() string { return fmt.Sprintf("node%d:9092", n.id) }

// openReserves creates the reserves of the data directories, if the cluster uses them.
func (n *node) openReserves() (env.Disk, []LogDir) {
	n.stopReserves = func() {}
	if n.cluster.reserve == 0 {
		return n.disk, n.cluster.logDirs
	}
	dirs, stop := slices.Clone(n.cluster.logDirs), make(chan struct{})
	var reserves []*room.Reserve
	var running sync.WaitGroup
	for i := range dirs {
		if err := n.disk.MkdirAll(dirs[i].Path); err != nil {
			n.cluster.t.Fatal(err)
		}
		dirs[i].Reserve = room.NewReserve(n.disk, dirs[i].Path, n.cluster.reserve)
		reserves = append(reserves, dirs[i].Reserve)
		running.Go(func() { dirs[i].Reserve.Run(stop, func(err error) { n.cluster.t.Errorf("reserve: %v", err) }) })
	}
	n.stopReserves = func() {
		close(stop)
		running.Wait()
	}
	return room.NewDisk(n.disk, reserves...), dirs
}

// stop shuts the process down cleanly.
func (n *node) stop() {
	if n.manager == nil {
		return
	}
	n.server.close()
	n.known = n.manager.image.Load()
	if err := n.manager.Close(); err != nil && len(n.failed()) == 0 && !errors.Is(err, memenv.ErrDead) {
		n.cluster.t.Errorf("node %d: close: %v", n.id, err)
	}
	if n.tiers != nil {
		n.tiers.Close()
	}
	n.stopReserves()
	n.cluster.mu.Lock()
	n.manager = nil
	n.cluster.mu.Unlock()
}

// crash stops the process immediately. If power is set, unsynced data is lost too.
func (n *node) crash(power bool) { n.crashLosing(power, memenv.Loss{}) }

// crashLosing is like crash, with control over what a power loss destroys.
func (n *node) crashLosing(power bool, loss memenv.Loss) {
	n.epoch.Store(-1) // the controller ignores a dead process
	var survivor *memenv.Disk
	if power {
		survivor = n.disk.PowerLoss(loss)
	} else {
		survivor = n.disk.Kill()
	}
	n.stop()
	n.disk = survivor
}

// broker registers a node, replacing its previous registration.
func (c *cluster) broker(b metadata.Broker) {
	c.change(func(img *metadata.Image) {
		img.Brokers = copyMap(img.Brokers)
		img.Brokers[b.ID] = &b
	})
}

func copyMap[K comparable, V any](m map[K]V) map[K]V {
	copied := make(map[K]V, len(m)+1)
	for k, v := range m {
		copied[k] = v
	}
	return copied
}

// change publishes a modified image.
func (c *cluster) change(f func(img *metadata.Image)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changeLocked(f)
}

// configure sets one config of topic t, which makes the nodes reload their settings. They get the
// cluster's settings, regardless of the key.
func (c *cluster) configure(key, value string) {
	c.change(func(img *metadata.Image) {
		metadatatest.SetTopicConfig(img, "t", map[string]string{key: value})
	})
}

func (c *cluster) changeLocked(f func(img *metadata.Image)) {
	img := *c.image
	img.Version++
	f(&img)
	old := c.image
	c.image = &img
	delta := metadata.Diff(old, &img)
	for id := int32(1); id <= int32(len(c.nodes)); id++ {
		if n := c.nodes[id]; n.manager != nil && !n.metadataPaused.Load() {
			n.manager.Apply(&img, delta)
		}
	}
}

// resumeMetadata delivers the metadata that a paused node has missed.
func (c *cluster) resumeMetadata(id int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.nodes[id]
	n.metadataPaused.Store(false)
	n.manager.Apply(c.image, metadata.Diff(n.manager.image.Load(), c.image))
}

var topicID = metadata.UUID{1, 2, 3}

// create creates topic "t" with one partition on the given nodes. The first is the leader.
func (c *cluster) create(id metadata.UUID, replicas ...int32) {
	c.change(func(img *metadata.Image) {
		topic := &metadata.Topic{ID: id, Name: "t", Partitions: []*metadata.Partition{{
			Replicas: replicas, ISR: replicas, Leader: replicas[0], LastKnownLeader: -1,
		}}}
		metadatatest.SetTopic(img, topic)
	})
	c.settle()
}

func (c *cluster) delete(id metadata.UUID) {
	c.change(func(img *metadata.Image) { metadatatest.RemoveTopic(img, id) })
}

// settle waits for pending work, including the backoff after a fetch that arrived before its leader
// was ready.
func (c *cluster) settle() {
	time.Sleep(3 * backoffMin)
	synctest.Wait()
}

// update changes the partition's metadata.
func (c *cluster) update(f func(p *metadata.Partition)) {
	c.change(func(img *metadata.Image) { updatePartition(img, topicID, f) })
}

func updatePartition(img *metadata.Image, id metadata.UUID, f func(p *metadata.Partition)) {
	topic := *img.TopicByID(id)
	p := *topic.Partitions[0]
	p.PartitionEpoch++
	f(&p)
	topic.Partitions = []*metadata.Partition{&p}
	metadatatest.SetTopic(img, &topic)
}

// elect makes a node the leader in a new epoch, with the given ISR.
func (c *cluster) elect(leader int32, isr ...int32) {
	c.update(func(p *metadata.Partition) { p.Leader, p.ISR, p.LeaderEpoch = leader, isr, p.LeaderEpoch+1 })
	c.settle()
}

func (c *cluster) registration() *metadata.Partition {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.image.TopicByID(topicID).Partitions[0]
}

// alter handles AlterPartition as the controller does.
func (c *cluster) alter(req *kmsg.AlterPartitionRequest) (*kmsg.AlterPartitionResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.alters++
	resp := kmsg.NewPtrAlterPartitionResponse()
	for _, rt := range req.Topics {
		topic := kmsg.NewAlterPartitionResponseTopic()
		topic.TopidID = rt.TopicID
		for _, rp := range rt.Partitions {
			result := kmsg.NewAlterPartitionResponseTopicPartition()
			result.Partition = rp.Partition
			result.ErrorCode = c.validateAlter(req, metadata.UUID(rt.TopicID), &rp)
			if result.ErrorCode == 0 {
				isr := []int32{}
				for _, member := range rp.NewEpochISR {
					isr = append(isr, member.BrokerID)
				}
				c.changeLocked(func(img *metadata.Image) {
					updatePartition(img, rt.TopicID, func(p *metadata.Partition) { p.ISR = isr })
				})
				now := c.image.TopicByID(rt.TopicID).Partitions[0]
				result.LeaderID, result.LeaderEpoch, result.ISR, result.PartitionEpoch = now.Leader, now.LeaderEpoch, now.ISR, now.PartitionEpoch
			}
			topic.Partitions = append(topic.Partitions, result)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp, nil
}

// assign handles AssignReplicasToDirs as the controller does.
func (c *cluster) assign(req *kmsg.AssignReplicasToDirsRequest) (*kmsg.AssignReplicasToDirsResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	resp := kmsg.NewPtrAssignReplicasToDirsResponse()
	if b := c.image.Brokers[req.BrokerID]; b == nil || b.Epoch != req.BrokerEpoch {
		resp.ErrorCode = kerr.StaleBrokerEpoch.Code
		return resp, nil
	}
	if c.unreachable.Load() {
		return nil, context.DeadlineExceeded
	}
	for _, directory := range req.Directories {
		for _, rt := range directory.Topics {
			if c.image.TopicByID(rt.TopicID) == nil {
				continue
			}
			c.changeLocked(func(img *metadata.Image) {
				updatePartition(img, rt.TopicID, func(p *metadata.Partition) {
					if directory.ID == LostDirectory {
						c.lost(img, p, req.BrokerID)
						c.losses++
					} else if p.Leader == metadata.NoLeader && len(p.ISR) == 0 && p.LastKnownLeader == req.BrokerID {
						p.ISR, p.Leader, p.LeaderEpoch, p.LastKnownLeader = []int32{req.BrokerID}, req.BrokerID, p.LeaderEpoch+1, metadata.NoLeader
					}
				})
			})
		}
	}
	return resp, nil
}

// lost removes a lost replica from the ISR.
func (c *cluster) lost(img *metadata.Image, p *metadata.Partition, id int32) {
	if !slices.Contains(p.ISR, id) {
		return
	}
	p.ISR, p.LeaderEpoch = without(p.ISR, []int32{id}), p.LeaderEpoch+1
	if p.Leader == id {
		p.Leader = metadata.NoLeader
		chooseLeader(img, p)
	}
	if len(p.ISR) == 0 {
		p.LastKnownLeader = id
	}
}

func (c *cluster) validateAlter(req *kmsg.AlterPartitionRequest, id metadata.UUID, rp *kmsg.AlterPartitionRequestTopicPartition) int16 {
	if c.rejectAlter != nil {
		if code := c.rejectAlter(req); code != 0 {
			return code
		}
	}
	p := c.image.TopicByID(id).Partition(rp.Partition)
	switch {
	case p == nil:
		return kerr.UnknownTopicID.Code
	case p.Leader != req.BrokerID:
		return kerr.NotLeaderForPartition.Code
	case rp.LeaderEpoch != p.LeaderEpoch:
		return kerr.FencedLeaderEpoch.Code
	case rp.PartitionEpoch != p.PartitionEpoch:
		return kerr.InvalidUpdateVersion.Code
	}
	for _, member := range rp.NewEpochISR {
		b := c.image.Brokers[member.BrokerID]
		if b == nil || b.Fenced || member.BrokerEpoch >= 0 && member.BrokerEpoch != b.Epoch {
			return kerr.IneligibleReplica.Code
		}
	}
	return 0
}

// partition returns a node's replica of t-0.
func (c *cluster) partition(id int32) *Partition {
	c.t.Helper()
	p, err := c.nodes[id].manager.Partition(topicID, 0)
	if err != nil {
		c.t.Fatalf("node %d: %v", id, err)
	}
	return p
}

// trim advances the start offset of a leader's log, regardless of the topic's cleanup policy.
func (c *cluster) trim(id int32, start int64) {
	c.t.Helper()
	p := c.partition(id)
	p.update(func() {
		if err := p.advanceStart(start); err != nil {
			c.t.Fatal(err)
		}
	})
}

// batch returns a batch of n small records whose values are derived from value.
func batch(value string, n int) []byte {
	b := record.NewBuilder()
	for i := range n {
		b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: fmt.Appendf(nil, "%s-%d", value, i)})
	}
	built, err := b.Build()
	if err != nil {
		panic(err)
	}
	return slices.Clone(built)
}

// produce appends a batch and returns a holder for the result, which is nil until the append
// completes.
func (c *cluster) produce(id int32, acks int16, value string, n int) *appendOutcome {
	c.t.Helper()
	a := &appendOutcome{}
	a.pending = produce(c.partition(id), batch(value, n), acks, func(r AppendResult) {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.result != nil {
			c.t.Errorf("append of %s completed twice", value)
		}
		a.result = &r
	})
	return a
}

type appendOutcome struct {
	pending *PendingAppend
	mu      sync.Mutex
	result  *AppendResult
}

func (a *appendOutcome) get() *AppendResult {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.result
}

// want checks that the append has completed with the given error.
func (a *appendOutcome) want(t *testing.T, err error) {
	t.Helper()
	synctest.Wait()
	r := a.get()
	if r == nil {
		t.Fatalf("the append is still pending, want %v", err)
	}
	if !errors.Is(r.Err, err) {
		t.Fatalf("append error = %v, want %v", r.Err, err)
	}
}

// wantNone checks that the append is still pending.
func (a *appendOutcome) wantNone(t *testing.T) {
	t.Helper()
	synctest.Wait()
	if r := a.get(); r != nil {
		t.Fatalf("the append completed with %+v, want it pending", *r)
	}
}

// contents returns the bytes of a node's log.
func (c *cluster) contents(id int32) []byte {
	c.t.Helper()
	log := c.partition(id).Log()
	var all []byte
	for from := log.StartOffset(); from < log.EndOffset(); {
		slice, err := log.Read(from, commitlog.ReadLimits{MaxBytes: 1 << 20, EndOffset: log.EndOffset(), AtLeastOne: true})
		if err != nil {
			c.t.Fatal(err)
		}
		buf := make([]byte, slice.Len())
		if err := slice.ReadInto(buf); err != nil {
			c.t.Fatal(err)
		}
		all, from = append(all, buf...), slice.NextOffset()
		slice.Release()
	}
	return all
}

// wantSame checks that the nodes' logs are identical, byte for byte.
func (c *cluster) wantSame(ids ...int32) {
	c.t.Helper()
	first := c.contents(ids[0])
	for _, id := range ids[1:] {
		if !bytes.Equal(first, c.contents(id)) {
			a, b := c.partition(ids[0]).Log(), c.partition(id).Log()
			c.t.Fatalf("logs of %d (end %d, epoch %d) and %d (end %d, epoch %d) differ", ids[0], a.EndOffset(), a.LastEpoch(), id, b.EndOffset(), b.LastEpoch())
		}
	}
}

// values returns the values of the records in a node's log.
func (c *cluster) values(id int32) []string {
	c.t.Helper()
	var all []string
	for rest := c.contents(id); len(rest) > 0; {
		b, tail, err := record.Split(rest)
		if err != nil {
			c.t.Fatal(err)
		}
		for r, err := range b.Records(1 << 20) {
			if err != nil {
				c.t.Fatal(err)
			}
			all = append(all, string(r.Value))
		}
		rest = tail
	}
	return all
}
