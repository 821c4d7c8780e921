package api

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/acl"
	"odradek/broker/config"
	"odradek/broker/controller"
	"odradek/broker/coord"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/group"
	"odradek/broker/metadata"
	"odradek/broker/replica"
	"odradek/broker/sasl"
	"odradek/broker/server"
	"odradek/broker/share"
	"odradek/broker/share/state"
	"odradek/sim/vectors"
)

// TestVectors replays the requests recorded from Kafka against the handlers, with the real replicas
// and controller of an in-memory single-node cluster.
func TestVectors(t *testing.T) {
	dial := startNode(t, false)
	report, err := vectors.Run(t.Context(), dial, os.DirFS("testdata/vectors"))
	for _, difference := range report.Differences {
		t.Error(difference)
	}
	if err != nil {
		t.Fatal(err)
	}
	if report.Steps < 1000 {
		t.Errorf("compared only %d responses, want at least 1000", report.Steps)
	}
}

// TestPermissionVectors replays the requests recorded from Kafka for a user with different
// permissions.
func TestPermissionVectors(t *testing.T) {
	dial := startNode(t, true)
	guests := vectors.Guests{Root: vectors.LoggedIn(dial, "root"), Guest: vectors.LoggedIn(dial, vectors.GuestName)}
	if err := vectors.Prepare(t.Context(), guests.Root); err != nil {
		t.Fatal(err)
	}
	report, err := guests.RunRights(t.Context(), os.DirFS("testdata/vectors"))
	for _, difference := range report.Differences {
		t.Error(difference)
	}
	if err != nil {
		t.Fatal(err)
	}
	if report.Steps < 500 {
		t.Errorf("compared only %d responses, want at least 500", report.Steps)
	}
}

// startNode runs a minimal version of the node that package broker assembles. If guarded is set, it
// has ACLs and users whose passwords are their names, and root is a super user.
func startNode(t *testing.T, guarded bool) vectors.Dialer {
	world := env.Env{Net: memenv.NewNet(), Disk: memenv.NewDisk()}
	static, _, err := config.Load([]config.Property{{Key: "node.id", Value: "1"}, {Key: "min.insync.replicas", Value: "1"}, {Key: "share.coordinator.state.topic.min.isr", Value: "1"}})
	if err != nil {
		t.Fatal(err)
	}
	ready := make(chan struct{})
	c, err := controller.Open(controller.Config{
		NodeID: 1, Net: world.Net, Disk: world.Disk, Dir: "data", Listen: "node:9093", Host: "node", Port: 9092, Ready: ready,
		Static: static.Values(), Logger: nil,
	})
	if err != nil {
		t.Fatal(err)
	}
	replicas, err := replica.NewManager(replica.ManagerConfig{
		NodeID: 1, Disk: world.Disk, Dirs: []replica.LogDir{{Path: "data/logs"}}, Net: world.Net, Controller: c,
		TopicSettings: func(img *metadata.Image, topic string) replica.TopicSettings { return settingsOf(static, img, topic) },
	})
	if err != nil {
		t.Fatal(err)
	}
	groups := groupsOf(replicas, static, c.Image)
	shares := sharesOf(replicas, c.Image)
	local := &localShares{shares, replicas, c.Image}
	transactions := transactionsOf(world, c, replicas)
	var acls *acl.Authorizer
	var authentication *server.Authentication
	if guarded {
		acls = acl.NewAuthorizer(acl.Options{SuperUsers: []acl.Principal{{Type: "User", Name: "root"}}}, slog.New(slog.DiscardHandler))
		c.Subscribe(acls.Apply)
		itself := func(user string) (string, bool) { return user, true }
		authentication = &server.Authentication{FrameBytesMax: 1 << 10, Mechanisms: []sasl.Mechanism{{
			Name: sasl.Plain, Begin: func() sasl.Exchange { return sasl.NewPlain(itself) },
		}}}
	}
	h := New(Config{
		NodeID: 1, Static: static, Controller: c, Replicas: ReplicasOf(replicas), Groups: groups, Transactions: transactions, Enlist: transactions.client,
		ShareStates: shares, Shares: local.manager(static, c.Image), ShareStore: local, ACLs: acls,
	})
	transactions.handler = h
	s, err := server.Open(server.Config{Net: world.Net, Address: "node:9092", ListenerName: "PLAINTEXT", Handler: h, Versions: Versions(), Authentication: authentication, Logger: slog.New(slog.DiscardHandler), PanicIsFatal: true, PoisonFrames: true})
	if err != nil {
		t.Fatal(err)
	}
	alive, once := make(chan struct{}), sync.Once{}
	c.Subscribe(replicas.Apply)
	c.Subscribe(groups.Apply)
	c.Subscribe(transactions.Apply)
	c.Subscribe(shares.Apply)
	c.Subscribe(func(img *metadata.Image, _ *metadata.Delta) {
		if img.Alive(1) {
			once.Do(func() { close(alive) })
		}
	})
	c.Start()
	s.Start()
	close(ready)
	t.Cleanup(func() {
		s.Close()
		h.Close()
		transactions.close()
		groups.Close()
		shares.Close()
		c.Close(false)
		replicas.Close()
	})
	select {
	case <-alive:
	case <-time.After(10 * time.Second):
		t.Fatal("the node was not unfenced within 10s")
	}
	return func(ctx context.Context) (net.Conn, error) { return world.Net.Dial(ctx, "node:9092") }
}

// groupsOf returns a group coordinator that is configured like Kafka during recording, without an
// initial rebalance delay.
func groupsOf(replicas *replica.Manager, static *config.Static, image func() *metadata.Image) *coord.Runtime[*group.Machine] {
	var ids atomic.Int64
	cfg := group.ConfigOf(config.Defaults().Groups)
	cfg.Image = image
	cfg.Consumer.Times = func(id string) config.ConsumerTimes {
		return static.Layers(nil, nil).ConsumerTimes(image().Config(metadata.ConfigResource{Type: metadata.ResourceGroup, Name: id}))
	}
	cfg.Share = group.ShareConfig{SizeMax: 200, Times: func(id string) config.ConsumerTimes {
		return static.Layers(nil, nil).ShareGroup(image().Config(metadata.ConfigResource{Type: metadata.ResourceGroup, Name: id})).ConsumerTimes
	}}
	cfg.Streams = group.StreamsConfig{SizeMax: 1 << 30, Times: func(id string) config.StreamsGroup {
		return static.Layers(nil, nil).StreamsGroup(image().Config(metadata.ConfigResource{Type: metadata.ResourceGroup, Name: id}))
	}}
	cfg.NewID = func() string { return fmt.Sprintf("00000000-0000-0000-0000-%012d", ids.Add(1)) }
	cfg.InitialRebalanceDelay = 0
	return coord.New(coord.Config[*group.Machine]{
		NodeID: 1, Topic: GroupTopic, LoadBytes: 1 << 20, CommitTimeout: 5 * time.Second, Logger: slog.New(slog.DiscardHandler),
		New:       func() *group.Machine { return group.New(cfg) },
		Partition: func(id metadata.UUID, index int32) (coord.Partition, error) { return replicas.Partition(id, index) },
	})
}

// localShares calls the local share coordinator directly, where package broker uses the network.
type localShares struct {
	states   *coord.Runtime[*state.Machine]
	replicas *replica.Manager
	image    func() *metadata.Image
}

func (l *localShares) manager(static *config.Static, image func() *metadata.Image) *share.Manager {
	return share.NewManager(share.Config{NodeID: 1, Persister: l, Timeout: 5 * time.Second, Limits: func(id string) config.ShareLimits {
		return static.Layers(nil, nil).ShareGroup(image().Config(metadata.ConfigResource{Type: metadata.ResourceGroup, Name: id})).ShareLimits
	}})
}

func (l *localShares) ask(ctx context.Context, key state.Key, decide func(m *state.Machine, to coord.Caller, now time.Time) coord.Effects) (state.State, error) {
	to := make(chanCaller, 1)
	l.states.Do(ShareKey(key), to, func(m *state.Machine, now time.Time) coord.Effects { return decide(m, to, now) })
	select {
	case answer := <-to:
		switch answer := answer.(type) {
		case *kerr.Error:
			return state.State{}, answer
		case state.Refusal:
			return state.State{}, answer.Code
		case state.State:
			return answer, nil
		}
		return state.State{}, nil
	case <-ctx.Done():
		return state.State{}, ctx.Err()
	}
}

func (l *localShares) Read(ctx context.Context, key state.Key, epoch int32) (state.State, error) {
	read := func(m *state.Machine, to coord.Caller, now time.Time) coord.Effects {
		return m.Read(to, key, epoch, now)
	}
	s, err := l.ask(ctx, key, read)
	if err != kerr.InvalidRequest {
		return s, err
	}
	if err := l.Initialize(ctx, key, 0, -1); err != nil {
		return s, err
	}
	return l.ask(ctx, key, read)
}

func (l *localShares) Write(ctx context.Context, key state.Key, s state.State) error {
	_, err := l.ask(ctx, key, func(m *state.Machine, to coord.Caller, now time.Time) coord.Effects { return m.Write(to, key, s, now) })
	return err
}

func (l *localShares) Initialize(ctx context.Context, key state.Key, epoch int32, start int64) error {
	_, err := l.ask(ctx, key, func(m *state.Machine, to coord.Caller, now time.Time) coord.Effects {
		return m.Initialize(to, key, epoch, start, now)
	})
	return err
}

func (l *localShares) Summary(ctx context.Context, key state.Key) (state.State, error) {
	return l.ask(ctx, key, func(m *state.Machine, to coord.Caller, _ time.Time) coord.Effects { return m.Summary(to, key) })
}

func (l *localShares) Delete(ctx context.Context, key state.Key) error {
	_, err := l.ask(ctx, key, func(m *state.Machine, to coord.Caller, _ time.Time) coord.Effects { return m.Delete(to, key) })
	return err
}

func (l *localShares) EndOffset(_ context.Context, topic string, index int32) (int64, error) {
	p, err := l.replicas.Partition(l.image().Topic(topic).ID, index)
	if err != nil {
		return 0, err
	}
	at, err := p.ListOffset(-1, replica.HighWatermark, replica.TimestampLatest)
	return at.Offset, err
}

// sharesOf returns a share coordinator.
func sharesOf(replicas *replica.Manager, image func() *metadata.Image) *coord.Runtime[*state.Machine] {
	return coord.New(coord.Config[*state.Machine]{
		NodeID: 1, Topic: ShareTopic, LoadBytes: 1 << 20, CommitTimeout: 5 * time.Second, Logger: slog.New(slog.DiscardHandler),
		New:       func() *state.Machine { return state.New(image) },
		Partition: func(id metadata.UUID, index int32) (coord.Partition, error) { return replicas.Partition(id, index) },
	})
}

func settingsOf(static *config.Static, img *metadata.Image, topic string) replica.TopicSettings {
	layers := static.Layers(img.Config(metadata.ConfigResource{Type: metadata.ResourceBroker}), nil)
	return replica.SettingsOf(layers.Topic(img.TopicConfig(topic)))
}
