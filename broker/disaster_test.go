package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/protocol/admintest"
	"odradek/broker/tier/store"
)

// site is an in-memory cluster in virtual time. Tests stop, copy and restore its machines as an
// operator would.
type site struct {
	t        *testing.T
	network  *memenv.Net
	settings map[string]string // shared by all machines
	machines []*machine
	store    store.Store // nil without tiered storage
}

// machine has a disk, a host name and possibly a running node.
type machine struct {
	site     *site
	id       int
	host     string
	network  env.Net
	disk     *memenv.Disk
	settings map[string]string
	broker   *Broker

	mu      sync.Mutex
	log     strings.Builder
	failure error
}

// onSite runs a test on a site whose voters are the given nodes.
func onSite(t *testing.T, voters []int, test func(s *site)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, network: memenv.NewNet(), settings: map[string]string{"min.insync.replicas": "2"}}
		s.nameVoters("node", voters...)
		defer func() {
			for _, m := range s.machines {
				m.close()
				if t.Failed() {
					t.Logf("log of %s:\n%s", m.host, m.logged())
				}
			}
			time.Sleep(time.Minute) // for timers and connections that outlive their nodes
		}()
		test(s)
	})
}

// nameVoters sets controller.quorum.voters to hosts with a prefix.
func (s *site) nameVoters(prefix string, ids ...int) {
	var voters []string
	for _, id := range ids {
		voters = append(voters, fmt.Sprintf("%d@%s%[1]d:9093", id, prefix))
	}
	s.settings["controller.quorum.voters"] = strings.Join(voters, ",")
}

// add returns a new machine with an empty disk for a node with some roles.
func (s *site) add(id int, roles string) *machine {
	m := &machine{site: s, id: id, host: fmt.Sprint("node", id), network: s.network, disk: memenv.NewDisk(), settings: map[string]string{"process.roles": roles}}
	s.machines = append(s.machines, m)
	return m
}

// three starts three nodes that are both brokers and controllers.
func (s *site) three() (a, b, c *machine) {
	a, b, c = s.add(1, "broker,controller"), s.add(2, "broker,controller"), s.add(3, "broker,controller")
	s.up(a, b, c)
	return a, b, c
}

// up starts machines and waits until all are ready.
func (s *site) up(machines ...*machine) {
	s.t.Helper()
	for _, m := range machines {
		m.start()
	}
	for _, m := range machines {
		s.await(m.host+" is ready", m.ready)
	}
}

// down stops machines one after the other, in a controlled way.
func (s *site) down(machines ...*machine) {
	for _, m := range machines {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		if err := m.broker.Shutdown(ctx); err != nil {
			s.t.Errorf("stopping %s: %v", m.host, err)
		}
		cancel()
		m.broker = nil
	}
}

// kill ends the processes of machines at the same moment.
func (s *site) kill(machines ...*machine) {
	synctest.Wait()
	for _, m := range machines {
		m.disk = m.disk.AfterKill()
	}
	s.close(machines...)
}

// close stops machines cleanly, but without a controlled shutdown.
func (s *site) close(machines ...*machine) {
	for _, m := range machines {
		m.close()
	}
}

func (s *site) await(what string, done func() bool) {
	s.t.Helper()
	testutil.EventuallyWithin(s.t, 2*time.Minute, "this condition: "+what, done)
}

func (m *machine) Write(line []byte) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.log.Write(line)
}

func (m *machine) logged() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.log.String()
}

func (m *machine) failed() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.failure
}

func (m *machine) start() {
	m.site.t.Helper()
	if err := m.tryStart(); err != nil {
		m.site.t.Fatalf("starting %s: %v", m.host, err)
	}
}

func (m *machine) tryStart() (err error) {
	settings := map[string]string{"node.id": strconv.Itoa(m.id), "log.dirs": "data", "log.dir.reserve.bytes": "0", "listeners": "CONTROLLER://" + m.host + ":9093"}
	if m.settings["process.roles"] != "controller" {
		settings["listeners"] = "PLAINTEXT://" + m.host + ":9092," + settings["listeners"]
	}
	maps.Copy(settings, m.site.settings)
	maps.Copy(settings, m.settings)
	var properties []config.Property
	for key, value := range settings {
		properties = append(properties, config.Property{Key: key, Value: value})
	}
	static, _, err := config.Load(properties)
	if err != nil {
		return err
	}
	m.mu.Lock()
	m.failure = nil
	m.mu.Unlock()
	m.broker, err = Start(Options{
		Env: env.Env{Net: m.network, Disk: m.disk}, Store: m.site.store, Static: static, Logger: slog.New(slog.NewTextHandler(m, nil)), PanicIsFatal: true,
		OnFailure: func(err error) {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.failure = errors.Join(m.failure, err)
		},
	})
	return err
}

// close stops the node without a controlled shutdown.
func (m *machine) close() {
	if m.broker != nil {
		m.broker.Close()
		m.broker = nil
	}
}

func (m *machine) ready() bool {
	select {
	case <-m.broker.Ready():
		return true
	default:
		return false
	}
}

// awaitFailure waits until the node fails with the given error, and then closes it.
func (m *machine) awaitFailure(want error) {
	m.site.t.Helper()
	m.site.await(m.host+" fails", func() bool { return m.failed() != nil })
	if err := m.failed(); !errors.Is(err, want) {
		m.site.t.Fatalf("%s failed with %q, want %q", m.host, err, want)
	}
	m.close()
}

func (m *machine) image() *metadata.Image { return m.broker.Controller().Image() }

// partition returns the state of the first partition of a topic, as the node knows it.
func (m *machine) partition(topic string) *metadata.Partition {
	return m.image().Topic(topic).Partition(0)
}

// voters returns the IDs of the quorum's voters, as the node knows them.
func (m *machine) voters() (ids []int32) {
	for _, member := range m.broker.Controller().Quorum().Members {
		if member.Voter {
			ids = append(ids, member.NodeID)
		}
	}
	slices.Sort(ids)
	return ids
}

// backUp returns a copy of the machine's data, with the same boot ID.
func (m *machine) backUp() *memenv.Disk {
	synctest.Wait()
	backup := memenv.NewDisk()
	copyTree(m.site.t, m.disk, backup, "data")
	return backup
}

func copyTree(t *testing.T, from, to env.Disk, name string) {
	t.Helper()
	info, err := from.Stat(name)
	testutil.Must(t, err)
	if !info.IsDir {
		content, err := env.ReadFile(from, name, 1<<30)
		testutil.Must(t, err)
		f, err := to.Open(name, os.O_CREATE|os.O_TRUNC)
		testutil.Must(t, err)
		_, err = f.WriteAt(content, 0)
		testutil.Must(t, errors.Join(err, f.Sync(), f.Close(), to.SyncDir(path.Dir(name))))
		return
	}
	names, err := from.List(name)
	testutil.Must(t, errors.Join(err, to.MkdirAll(name), to.SyncDir(path.Dir(name))))
	for _, entry := range names {
		copyTree(t, from, to, path.Join(name, entry))
	}
}

// withClient calls use with a client of the running brokers.
func (s *site) withClient(use func(ctx context.Context, client *kgo.Client), opts ...kgo.Opt) {
	s.t.Helper()
	var seeds []string
	for _, m := range s.machines {
		if m.broker != nil && m.broker.node.Broker && m.ready() {
			seeds = append(seeds, m.host+":9092")
		}
	}
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(seeds...), kgo.UnknownTopicRetries(-1), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.Dialer(func(ctx context.Context, _, address string) (net.Conn, error) { return s.network.Dial(ctx, address) }))...)
	testutil.Must(s.t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	use(ctx, client)
}

// create creates a topic with one partition and small segments.
func (s *site) create(name string, replicas ...int32) {
	s.t.Helper()
	s.withClient(func(ctx context.Context, client *kgo.Client) {
		if err := admintest.CreateTopic(ctx, client, admintest.AssignedTopic(name, [][]int32{replicas}, "segment.ms=1000")); err != nil {
			s.t.Fatalf("creating topic %s failed: %v", name, err)
		}
	})
}

// write produces the values from first up to end, into a segment of their own.
func (s *site) write(topic string, first, end int) {
	s.t.Helper()
	time.Sleep(2 * time.Second)
	s.withClient(func(ctx context.Context, client *kgo.Client) {
		for n := first; n < end; n++ {
			testutil.Must(s.t, client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(strconv.Itoa(n))}).FirstErr())
		}
	})
}

// wantValues checks that a topic has exactly the values from first up to end.
func (s *site) wantValues(topic string, first, end int) {
	s.t.Helper()
	var got, want []string
	for n := first; n < end; n++ {
		want = append(want, strconv.Itoa(n))
	}
	s.withClient(func(ctx context.Context, client *kgo.Client) {
		for len(got) < len(want) && ctx.Err() == nil {
			client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
		}
	}, kgo.ConsumeTopics(topic))
	if !slices.Equal(got, want) {
		s.t.Fatalf("topic %s has %v, want %v", topic, got, want)
	}
}

// awaitInSync waits until all replicas of a topic's partition are in sync.
func (s *site) awaitInSync(observer *machine, topic string) {
	s.t.Helper()
	s.await("all replicas of "+topic+" are in sync", func() bool {
		p := observer.partition(topic)
		return p != nil && len(p.ISR) == len(p.Replicas)
	})
}

// electUnclean requests an unclean election, once the running nodes have reported their logs. A node
// does that shortly after it is ready, and the controller rejects an earlier request.
func (s *site) electUnclean(topic string) {
	s.t.Helper()
	time.Sleep(time.Second)
	s.withClient(func(ctx context.Context, client *kgo.Client) {
		testutil.Must(s.t, admintest.ElectUnclean(ctx, client, topic, 0))
	})
}
