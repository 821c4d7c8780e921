package controller

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/controller/decide"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
)

func TestNextMembershipStep(t *testing.T) {
	d := func(n byte) metadata.UUID { return metadata.UUID{n} }
	voter := func(n byte, address string) raft.Server {
		return raft.Server{Suffrage: raft.Voter, ID: serverID(d(n)), Address: raft.ServerAddress(address)}
	}
	observer := func(n byte, address string) raft.Server {
		return raft.Server{Suffrage: raft.Nonvoter, ID: serverID(d(n)), Address: raft.ServerAddress(address)}
	}
	broker := func(id int32, directory byte, address string, fenced bool) *metadata.Broker {
		return &metadata.Broker{ID: id, DirectoryID: d(directory), ControllerAddress: address, Fenced: fenced}
	}
	const silent = 8 // directory of a node that has sent no heartbeat yet
	controllers := map[int32]string{1: "a:1", 2: "b:1"}
	step := func(name string, n byte, address string) *memberStep {
		return &memberStep{name, serverID(d(n)), raft.ServerAddress(address)}
	}
	for name, c := range map[string]struct {
		servers []raft.Server
		brokers []*metadata.Broker
		want    *memberStep
	}{
		"already reconciled":                      {[]raft.Server{voter(1, "a:1"), voter(2, "b:1")}, []*metadata.Broker{broker(1, 1, "a:1", false), broker(2, 2, "b:1", true)}, nil},
		"a voter not registered yet":              {[]raft.Server{voter(1, "a:1"), voter(2, "b:1")}, []*metadata.Broker{broker(1, 1, "a:1", false)}, nil},
		"a new node":                              {[]raft.Server{voter(1, "a:1")}, []*metadata.Broker{broker(1, 1, "a:1", false), broker(3, 3, "c:1", true)}, step(addNonvoter, 3, "c:1")},
		"an unlisted node stays a non-voter":      {[]raft.Server{voter(1, "a:1"), observer(3, "c:1")}, []*metadata.Broker{broker(1, 1, "a:1", false), broker(3, 3, "c:1", false)}, nil},
		"a lost disk":                             {[]raft.Server{voter(1, "a:1"), voter(2, "b:1")}, []*metadata.Broker{broker(1, 1, "a:1", false), broker(2, 9, "b:1", true)}, step(removeMember, 2, "b:1")},
		"the new disk is added as a non-voter":    {[]raft.Server{voter(1, "a:1")}, []*metadata.Broker{broker(1, 1, "a:1", false), broker(2, 9, "b:1", true)}, step(addNonvoter, 9, "b:1")},
		"no promotion while fenced":               {[]raft.Server{voter(1, "a:1"), observer(9, "b:1")}, []*metadata.Broker{broker(1, 1, "a:1", false), broker(2, 9, "b:1", true)}, nil},
		"no promotion before the first heartbeat": {[]raft.Server{voter(1, "a:1"), observer(silent, "b:1")}, []*metadata.Broker{broker(1, 1, "a:1", false), broker(2, silent, "b:1", false)}, nil},
		"promotion after catching up":             {[]raft.Server{voter(1, "a:1"), observer(9, "b:1")}, []*metadata.Broker{broker(1, 1, "a:1", false), broker(2, 9, "b:1", false)}, step(addVoter, 9, "b:1")},
		"a lost disk and address":                 {[]raft.Server{voter(1, "a:1"), voter(2, "b:1")}, []*metadata.Broker{broker(1, 1, "a:1", false), broker(2, 9, "z:1", true)}, step(removeMember, 2, "b:1")},
		"a voter with a new address":              {[]raft.Server{voter(1, "a:1"), voter(2, "b:1")}, []*metadata.Broker{broker(1, 1, "a:1", false), broker(2, 2, "z:1", true)}, step(addVoter, 2, "z:1")},
		"a non-voter with a new address":          {[]raft.Server{voter(1, "a:1"), observer(3, "c:1")}, []*metadata.Broker{broker(1, 1, "a:1", false), broker(3, 3, "z:1", true)}, step(addNonvoter, 3, "z:1")},
		"unregistered":                            {[]raft.Server{voter(1, "a:1"), observer(3, "c:1")}, []*metadata.Broker{broker(1, 1, "a:1", false)}, step(removeMember, 3, "c:1")},
	} {
		image := metadata.NewImage()
		var states []decide.Member
		for _, b := range c.brokers {
			image.Brokers[b.ID] = b
			states = append(states, decide.Member{Directory: b.DirectoryID, CaughtUp: b.DirectoryID != d(silent)})
		}
		if got := nextStep(c.servers, image, controllers, states); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: nextStep = %+v, want %+v", name, got, c.want)
		}
	}
}

func TestSessionsExpireAndDisconnect(t *testing.T) {
	start := time.Unix(1000, 0)
	at := func(s int) time.Time { return start.Add(time.Duration(s) * time.Second) }
	image := metadata.NewImage()
	image.Brokers[1] = &metadata.Broker{ID: 1, Epoch: 5}
	image.Brokers[2] = &metadata.Broker{ID: 2, Epoch: 6}
	image.Brokers[3] = &metadata.Broker{ID: 3, Epoch: 7, Fenced: true}
	s := newSessions(9*time.Second, image, at(0))
	conn := &serverConn{}
	s.touch(1, 5, 0, 0, conn, at(4))
	if ended, next := s.expired(image, at(8)); len(ended) != 0 || !next.Equal(at(9)) {
		t.Errorf("at 8s: expired = %v, next expiry = %v; want none and 9s", ended, next)
	}
	if ended, next := s.expired(image, at(9)); !reflect.DeepEqual(ended, []int32{2}) || !next.Equal(at(13)) {
		t.Errorf("at 9s: expired = %v, next expiry = %v; want [2] and 13s", ended, next)
	}
	if nodes := s.disconnect(conn); !reflect.DeepEqual(nodes, []int32{1}) {
		t.Errorf("disconnect = %v, want [1]", nodes)
	}
	// A new registration gets a new session.
	image.Brokers[2] = &metadata.Broker{ID: 2, Epoch: 60}
	if ended, _ := s.expired(image, at(10)); len(ended) != 0 {
		t.Errorf("expired = %v after a new registration, want none", ended)
	}
}

func TestIdentityRejectsOtherNodeOrCluster(t *testing.T) {
	disk := memenv.NewDisk()
	id, err := openIdentity(disk, ".", 1, "")
	if err != nil {
		t.Fatal(err)
	}
	if err := id.join("cluster", false); err != nil {
		t.Fatal(err)
	}
	again, err := openIdentity(disk.PowerLoss(memenv.Loss{}), ".", 1, "cluster")
	if err != nil || again.directoryID != id.directoryID || again.cluster() != "cluster" {
		t.Fatalf("identity after a power failure = %+v, %v; want the same directory and cluster IDs", again, err)
	}
	disk = again.disk.(*memenv.Disk)
	if _, err := openIdentity(disk, ".", 2, ""); !errors.Is(err, ErrWrongDisk) {
		t.Errorf("another node's disk: got %v, want ErrWrongDisk", err)
	}
	if _, err := openIdentity(disk, ".", 1, "other"); !errors.Is(err, ErrWrongDisk) {
		t.Errorf("another cluster's disk: got %v, want ErrWrongDisk", err)
	}
	if err := again.join("other", false); !errors.Is(err, ErrWrongDisk) {
		t.Errorf("joining another cluster: got %v, want ErrWrongDisk", err)
	}
	if _, err := Open(Config{NodeID: 1, Disk: disk, Net: memenv.NewNet(), Dir: ".", Listen: "h:1"}); !errors.Is(err, ErrWrongDisk) {
		t.Errorf("cluster ID without a metadata log: got %v, want ErrWrongDisk", err)
	}
}

// identityOn returns an identity for the root directory of a disk.
func identityOn(disk env.Disk) *identity {
	return &identity{disk: disk, name: metaPropertiesName, directoryID: directory}
}

// dataDirs returns data directories with the given IDs. Each path includes the ID's first byte.
func dataDirs(ids ...metadata.UUID) []DataDir {
	dirs := make([]DataDir, len(ids))
	for i, id := range ids {
		dirs[i] = DataDir{Path: fmt.Sprintf("d%x", id[0]), ID: id, identity: &identity{directoryID: id}}
	}
	return dirs
}

// A node that restarts without one of its data directories may lack records, even after a clean
// shutdown. Its claim becomes valid again when the directory returns, unless it has registered
// without it.
func TestBrokerStateWithMissingDirectory(t *testing.T) {
	both, more, other := []metadata.UUID{{1}, {2}}, []metadata.UUID{{1}, {2}, {9}}, []metadata.UUID{{1}, {3}}
	stop := func(t *testing.T, s *brokerState) {
		if err := s.stoppedCleanly(); err != nil {
			t.Fatal(err)
		}
	}
	kill := func(*testing.T, *brokerState) {}
	register := func(t *testing.T, s *brokerState) {
		if err := s.registered(8); err != nil {
			t.Fatal(err)
		}
	}
	type process struct {
		has       []metadata.UUID
		epoch     int64 // the epoch that it should claim
		finish    func(*testing.T, *brokerState)
		powerLoss bool // the power fails afterwards
	}
	for name, processes := range map[string][]process{
		"all present":                {{both, -1, register, false}, {both, 8, kill, false}},
		"one added":                  {{both, -1, register, false}, {more, 8, kill, false}},
		"another":                    {{both, -1, register, false}, {other, -1, kill, false}},
		"one missing":                {{both, -1, register, false}, {both[:1], -1, kill, false}},
		"missing, then back":         {{both, -1, register, false}, {both[:1], -1, kill, false}, {both, 8, kill, false}},
		"back after a clean stop":    {{both, -1, register, false}, {both[:1], -1, stop, false}, {both, 8, kill, false}},
		"back after a power failure": {{both, -1, register, false}, {both[:1], -1, kill, true}, {both, -1, kill, false}},
		"back after a clean stop without it and a power failure": {{both, -1, register, false}, {both[:1], -1, stop, true}, {both, -1, kill, false}},
		"back, both stops were clean":                            {{both, -1, register, false}, {both, 8, stop, false}, {both[:1], -1, stop, true}, {both, 8, kill, false}},
		"registered without":                                     {{both, -1, register, false}, {both[:1], -1, register, false}, {both[:1], 8, kill, false}, {both, 8, kill, false}},
	} {
		t.Run(name, func(t *testing.T) {
			disk := memenv.NewDisk()
			for i, l := range processes {
				s, err := openBrokerState(identityOn(disk), uuid.New(), dataDirs(l.has...))
				if err != nil {
					t.Fatal(err)
				}
				if epoch, _ := s.claims(); epoch != l.epoch {
					t.Fatalf("process %d claims epoch %d, want %d", i, epoch, l.epoch)
				}
				if l.finish(t, s); l.powerLoss {
					disk = disk.PowerLoss(memenv.Loss{})
				} else {
					disk = disk.Kill()
				}
			}
		})
	}
}

func TestBrokerStateTracksMissingAndReturnedDirectories(t *testing.T) {
	disk := memenv.NewDisk()
	start := func(register bool, ids ...metadata.UUID) string {
		t.Helper()
		s, err := openBrokerState(identityOn(disk), uuid.New(), dataDirs(ids...))
		if err != nil {
			t.Fatal(err)
		}
		seen := ""
		for _, d := range s.Seen {
			seen += fmt.Sprintf(" %s:%t", d.Path, d.Away)
		}
		if register {
			if err := s.registered(1); err != nil {
				t.Fatal(err)
			}
		}
		return seen
	}
	a, b := metadata.UUID{0xa}, metadata.UUID{0xb}
	for i, step := range []struct {
		register bool
		ids      []metadata.UUID
		want     string
	}{
		{true, []metadata.UUID{a, b}, " da:false db:false"},
		{true, []metadata.UUID{a}, " da:false db:true"},
		{true, []metadata.UUID{a}, " da:false db:true"},
		{false, []metadata.UUID{b, a}, " da:false db:true"}, // back, and possibly outdated
		{true, []metadata.UUID{a, b}, " da:false db:true"},
		{true, []metadata.UUID{a, b}, " da:false db:false"},
	} {
		if got := start(step.register, step.ids...); got != step.want {
			t.Errorf("start %d: seen directories =%s, want%s", i, got, step.want)
		}
	}
	// A directory whose meta.properties was deleted is still the same directory.
	if err := errors.Join(disk.MkdirAll("dc/t-0"), env.WriteFileAtomic(disk, "dc/t-0/partition.metadata", nil)); err != nil {
		t.Fatal(err)
	}
	start(true, a, b, metadata.UUID{0xc})
	again := dataDirs(a, b, metadata.UUID{0xc, 1})
	again[2].identity.fresh = true
	s, err := openBrokerState(identityOn(disk), uuid.New(), again)
	if err != nil || len(s.Seen) != 3 {
		t.Errorf("seen directories = %+v, %v; want 3", s.Seen, err)
	}
	// Release 0.1.0 kept no list, so a directory that was absent from its last registration may
	// be outdated too.
	old := `{"version":1,"broker_epoch":1,"incarnations":[],"boot_id":"boot-1","clean":true,"directories":["0a000000-0000-0000-0000-000000000000"]}`
	disk = diskWithFile(t, brokerStateName, old)
	if got := start(false, a, b); got != " da:false db:true" {
		t.Errorf("seen directories after an upgrade =%s, want db marked as away", got)
	}
}

// A node whose meta.properties was deleted keeps its identity, if the metadata log exists and
// broker.state has the directory ID.
func TestDeletedMetaPropertiesIsRestored(t *testing.T) {
	old := `{"version":1,"broker_epoch":1,"incarnations":[],"boot_id":"","clean":true,"directories":["01020300-0000-0000-0000-0000000000ff"]}`
	for name, c := range map[string]struct {
		quorum, state bool
		first         string // literal content of broker.state
		want          error
		same          bool
	}{
		"quorum and state":             {quorum: true, state: true, same: true},
		"state from the first release": {quorum: true, first: old, same: true},
		"quorum only":                  {quorum: true, want: ErrWrongDisk},
		"unreadable state":             {quorum: true, first: "?", want: ErrWrongDisk},
		"state only":                   {state: true},
		"nothing":                      {},
	} {
		disk := memenv.NewDisk()
		if c.quorum {
			if err := errors.Join(disk.MkdirAll("__cluster_metadata/log"), env.WriteFileAtomic(disk, "__cluster_metadata/log/1", nil)); err != nil {
				t.Fatal(err)
			}
		}
		if c.state {
			if _, err := openBrokerState(identityOn(disk), uuid.New(), nil); err != nil {
				t.Fatal(err)
			}
		}
		if c.first != "" {
			if err := env.WriteFileAtomic(disk, brokerStateName, []byte(c.first)); err != nil {
				t.Fatal(err)
			}
		}
		id, err := openIdentity(disk, ".", 1, "")
		if !errors.Is(err, c.want) || err == nil && (id.directoryID == directory) != c.same {
			t.Errorf("%s: openIdentity = %+v, %v; want error %v, same directory ID: %t", name, id, err, c.want, c.same)
		}
	}
}

func TestOpenRejectsCopiedDirectory(t *testing.T) {
	disk := memenv.NewDisk()
	a := OpenDataDir(disk, 1, "a")
	content, err := env.ReadFile(disk, "a/meta.properties", 1<<10)
	if err == nil {
		err = errors.Join(disk.MkdirAll("b"), env.WriteFileAtomic(disk, "b/meta.properties", content))
	}
	if err != nil {
		t.Fatal(err)
	}
	_, err = Open(Config{NodeID: 1, Disk: disk, Net: memenv.NewNet(), Dir: "a", DataDirs: []DataDir{a, OpenDataDir(disk, 1, "b")}, Listen: "h:1"})
	if !errors.Is(err, ErrWrongDisk) || !strings.Contains(err.Error(), "a and b") {
		t.Errorf("Open = %v, want ErrWrongDisk that names both directories", err)
	}
}

func TestBrokerStateKeepsEpochOnlyIfLogsAreIntact(t *testing.T) {
	open := func(disk *memenv.Disk) *brokerState {
		s, err := openBrokerState(identityOn(disk), uuid.New(), dataDirs(directory))
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	for name, c := range map[string]struct {
		stop  func(*memenv.Disk, *brokerState) *memenv.Disk
		epoch int64
		known int
	}{
		"killed":     {func(d *memenv.Disk, _ *brokerState) *memenv.Disk { return d.Kill() }, 7, 2},
		"power lost": {func(d *memenv.Disk, _ *brokerState) *memenv.Disk { return d.PowerLoss(memenv.Loss{}) }, -1, 1},
		"remounted":  {func(d *memenv.Disk, _ *brokerState) *memenv.Disk { return d.Remount(memenv.Loss{}) }, -1, 1},
		"closed, remounted": {func(d *memenv.Disk, s *brokerState) *memenv.Disk {
			s.stoppedCleanly()
			return d.Remount(memenv.Loss{})
		}, 7, 2},
		"closed, power lost": {func(d *memenv.Disk, s *brokerState) *memenv.Disk {
			s.stoppedCleanly()
			return d.PowerLoss(memenv.Loss{})
		}, 7, 2},
		"killed twice": {func(d *memenv.Disk, _ *brokerState) *memenv.Disk {
			d = d.Kill()
			open(d)
			return d.Kill()
		}, 7, 3},
		"closed, then power lost while starting": {func(d *memenv.Disk, s *brokerState) *memenv.Disk {
			s.stoppedCleanly()
			d = d.Kill()
			open(d)
			return d.PowerLoss(memenv.Loss{})
		}, -1, 1},
	} {
		disk := memenv.NewDisk()
		s := open(disk)
		if err := s.registered(7); err != nil {
			t.Fatal(err)
		}
		next := open(c.stop(disk, s))
		if next.BrokerEpoch != c.epoch || len(next.Incarnations) != c.known || next.Clean {
			t.Errorf("%s: state = %+v, want epoch %d and %d incarnations", name, next, c.epoch, c.known)
		}
	}
}

func TestRaftConnectionForAnotherMemberIsClosed(t *testing.T) {
	c := newCluster(t)
	n := c.start(1, nil)
	c.waitAlive(5 * time.Second)
	for _, id := range []metadata.UUID{n.DirectoryID(), uuid.New()} {
		conn, err := n.listener.Dial(memberAddress(serverID(id), raft.ServerAddress(address(1))), time.Second)
		if err != nil {
			t.Fatal(err)
		}
		conn.SetReadDeadline(time.Now().Add(30 * time.Millisecond))
		_, err = conn.Read(make([]byte, 1))
		var timeout net.Error
		if served := errors.As(err, &timeout) && timeout.Timeout(); served != (id == n.DirectoryID()) {
			t.Errorf("connection kept open = %v for member %s at member %s (read error %v), want it open only if they match", served, id, n.DirectoryID(), err)
		}
		conn.Close()
	}
}

func TestMalformedFramesCloseOnlyTheirConnection(t *testing.T) {
	c := newCluster(t)
	n := c.start(1, nil)
	c.waitAlive(5 * time.Second)
	for name, b := range map[string][]byte{
		"unknown stream":  {'X', 1, 2, 3},
		"huge frame":      {streamRequests, 0xff, 0xff, 0xff, 0xff},
		"short request":   {streamRequests, 0, 0, 0, 1, 9},
		"bad body":        append([]byte{streamRequests}, (&requestFrame{key: int16(kmsg.CreateTopics), version: 7, body: []byte{0xff, 0xff}}).append(nil)...),
		"half a preamble": {streamRaft, 1, 2},
	} {
		conn, err := c.net.Dial(context.Background(), address(1))
		if err != nil {
			t.Fatal(err)
		}
		conn.Write(b)
		if name == "half a preamble" {
			conn.Close()
			continue
		}
		conn.SetReadDeadline(time.Now().Add(5 * time.Second))
		if _, err := conn.Read(make([]byte, 1)); err == nil {
			t.Errorf("%s: got a response, want the connection closed", name)
		} else if timeout, ok := err.(net.Error); ok && timeout.Timeout() {
			t.Errorf("%s: the connection stayed open, want it closed", name)
		}
		conn.Close()
	}
	p, err := dialPeer(context.Background(), c.net, address(1), nil)
	if err != nil {
		t.Fatal(err)
	}
	if f, err := p.call(context.Background(), int16(kmsg.Produce), 3, nil); err != nil || f.status != statusUnsupported {
		t.Errorf("Produce request = %+v, %v; want statusUnsupported", f, err)
	}
	createTopic(t, n, "still-there", 1, 1)
}

// A node that joins after the log was compacted receives a snapshot, and a restarted node loads its
// own.
func TestJoiningNodeReceivesSnapshot(t *testing.T) {
	c := newCluster(t, 1)
	n := c.start(1, nil)
	c.waitAlive(5 * time.Second)
	for _, name := range []string{"a", "b", "c"} {
		createTopic(t, n, name, 2, 1)
	}
	if err := n.raft.ReloadConfig(raft.ReloadableConfig{
		TrailingLogs: 0, SnapshotInterval: time.Hour, SnapshotThreshold: 1, HeartbeatTimeout: n.cfg.QuorumElectionTimeout, ElectionTimeout: n.cfg.QuorumElectionTimeout,
	}); err != nil {
		t.Fatal(err)
	}
	if err := n.raft.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	var deltas []*metadata.Delta
	joiner := c.start(2, nil)
	joiner.Subscribe(func(_ *metadata.Image, d *metadata.Delta) { deltas = append(deltas, d) })
	c.waitAlive(10 * time.Second)
	c.sameImages()
	if len(joiner.Image().Topics) != 3 {
		t.Errorf("topics on the new node = %v, want 3", joiner.Image().Topics)
	}
	c.start(1, c.kill(1))
	c.waitAlive(10 * time.Second)
	c.sameImages()
}

func TestSubscribersSeeEachImageOnce(t *testing.T) {
	c := newCluster(t)
	n := c.start(1, nil)
	c.waitAlive(5 * time.Second)
	type seen struct {
		version uint64
		full    bool
	}
	got := make(chan seen, 100)
	n.Subscribe(func(i *metadata.Image, d *metadata.Delta) {
		if d.Version != i.Version {
			t.Errorf("delta has version %d, want the image's version %d", d.Version, i.Version)
		}
		got <- seen{i.Version, d.Full}
	})
	first := <-got
	if !first.full {
		t.Errorf("first delivery = %+v, want a full delta", first)
	}
	createTopic(t, n, "a", 1, 1)
	createTopic(t, n, "b", 1, 1)
	for i := range uint64(2) {
		if next := <-got; next != (seen{first.version + i + 1, false}) {
			t.Errorf("got %+v, want the next consecutive version after %+v with an incremental delta", next, first)
		}
	}
}

func TestRequestReturnsWhenContextExpires(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	n := c.start(1, nil) // one of three voters, so no cluster can form
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	if _, err := n.Request(ctx, kmsg.NewPtrCreateTopicsRequest()); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Request = %v, want context.DeadlineExceeded", err)
	}
	if _, err := n.Request(context.Background(), kmsg.NewPtrFetchRequest()); err == nil {
		t.Error("Request accepted a Fetch request, want an error")
	}
}

func FuzzFrames(f *testing.F) {
	f.Add((&requestFrame{key: int16(kmsg.BrokerHeartbeat), version: 1, body: kmsg.NewPtrBrokerHeartbeatRequest().AppendTo(nil)}).append(nil)[4:])
	f.Add((&responseFrame{leader: "a:1", body: []byte("x")}).append(nil)[4:])
	f.Add((&hello{clusterID: "c"}).append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := parseRequest(b); err == nil {
			if !bytes.Equal(r.append(nil)[4:], b) {
				t.Fatal("the request frame changed in a round trip")
			}
			decodeRequest(r)
		}
		if r, err := parseResponse(b); err == nil && !bytes.Equal(r.append(nil)[4:], b) {
			t.Fatal("the response frame changed in a round trip")
		}
		parseHello(b)
	})
}
