package controller

import (
	"bytes"
	"context"
	"errors"
	"net"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/controller/decide"
	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/metadata"
)

func TestNextMembershipStep(t *testing.T) {
	d := func(n byte) metadata.UUID { return metadata.UUID{n} }
	voter := func(n byte, address string) raft.Server {
		return raft.Server{Suffrage: raft.Voter, ID: raftnode.ServerID(d(n)), Address: raft.ServerAddress(address)}
	}
	observer := func(n byte, address string) raft.Server {
		return raft.Server{Suffrage: raft.Nonvoter, ID: raftnode.ServerID(d(n)), Address: raft.ServerAddress(address)}
	}
	broker := func(id int32, directory byte, address string, fenced bool) *metadata.Broker {
		return &metadata.Broker{ID: id, DirectoryID: d(directory), ControllerAddress: address, Fenced: fenced}
	}
	const silent = 8 // directory of a node that has sent no heartbeat yet
	controllers := map[int32]string{1: "a:1", 2: "b:1"}
	step := func(name string, n byte, address string) *memberStep {
		return &memberStep{name, raftnode.ServerID(d(n)), raft.ServerAddress(address)}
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

func TestMalformedFramesCloseOnlyTheirConnection(t *testing.T) {
	c := newCluster(t)
	n := c.start(1, nil)
	c.waitAlive(5 * time.Second)
	for name, b := range map[string][]byte{
		"unknown stream":  {'X', 1, 2, 3},
		"huge frame":      {raftnode.StreamRequests, 0xff, 0xff, 0xff, 0xff},
		"short request":   {raftnode.StreamRequests, 0, 0, 0, 1, 9},
		"bad body":        append([]byte{raftnode.StreamRequests}, (&requestFrame{key: int16(kmsg.CreateTopics), version: 7, body: []byte{0xff, 0xff}}).append(nil)...),
		"half a preamble": {'R', 1, 2},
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
	if joiner.Image().TopicCount() != 3 {
		t.Errorf("topics on the new node = %v, want 3", slices.Collect(joiner.Image().TopicNames("")))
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
