package controller

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/controller/decide"
	"odradek/broker/metadata"
)

func TestReplacedProcessStopsWhenItWakesUp(t *testing.T) {
	c := newCluster(t, 1)
	quick := func(cfg *Config) { cfg.SessionTimeout, cfg.HeartbeatInterval = time.Second, 50*time.Millisecond }
	failure := make(chan error, 1)
	c.start(1, nil, quick)
	hung := c.start(2, nil, quick, func(cfg *Config) { cfg.OnFailure = func(err error) { failure <- err } })
	defer hung.Close(false)
	c.waitAlive(time.Minute)
	hung.stopSession()
	successor := c.start(2, nil, quick, func(cfg *Config) { cfg.Listen = "successor:9093" })
	c.waitAlive(time.Minute)

	if !hung.sendHeartbeats(t.Context()) || !errors.Is(<-failure, ErrReplaced) {
		t.Fatal("the process that woke up did not fail with ErrReplaced")
	}
	if got := c.nodes[1].Image().Brokers[2].DirectoryID; got != successor.DirectoryID() {
		t.Errorf("node 2 has directory %s, want the successor's, %s", got, successor.DirectoryID())
	}
	if _, err := checkNotReplaced(hung.disk, "data"); !errors.Is(err, ErrReplaced) {
		t.Errorf("a restart would get %v, want %v", err, ErrReplaced)
	}
}

func TestDelayedHeartbeatDoesNotProveHolderAlive(t *testing.T) {
	var r idConflict
	now, dead := time.Now(), holder{incarnation: metadata.UUID{1}}
	for second, heardAt := range []int64{0, 5, 5, 5, 5} {
		dead.heardAt = heardAt
		if alive := r.observe(dead, now.Add(time.Duration(second)*time.Second)); alive != 0 {
			t.Fatalf("after %d s, the holder counts as alive for %v", second, alive)
		}
	}
	dead.heardAt = 6
	if alive := r.observe(dead, now.Add(10*time.Second)); alive != 9*time.Second {
		t.Errorf("after another heartbeat, the holder counts as alive for %v, want 9s", alive)
	}
}

func FuzzRecoveryMessages(f *testing.F) {
	peer := peerState{hello: hello{nodeID: 3, hasCluster: true, clusterID: "c"}, term: 1 << 24, brokerEpoch: 5, address: "a:1", leader: "b:2"}
	peer.voters, peer.restored = []metadata.UUID{{1}, {4}}, true
	if got, err := parsePeerState(peer.append(nil)); err != nil || !reflect.DeepEqual(got, peer) {
		f.Fatalf("got %+v and %v, want %+v", got, err, peer)
	}
	own := historyReport{"c", 7, metadata.Position{Version: 9, Branch: "b"}, decide.Floor{LeaderEpoch: 1, ProducerID: 2}, "1=b,", true, 0}
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	own.attach(&req.UnknownTags)
	if got, ok := historyReportOf(req); !ok || got != own {
		f.Fatalf("got %+v, want %+v", got, own)
	}
	f.Add(peer.append(nil))
	f.Add(tagged(&req.UnknownTags, historyTag))
	f.Fuzz(func(t *testing.T, content []byte) {
		if peer, err := parsePeerState(content); err == nil {
			if again, err := parsePeerState(peer.append(nil)); err != nil || !reflect.DeepEqual(again, peer) {
				t.Errorf("got %+v and %v after encoding %+v", again, err, peer)
			}
		}
		req := kmsg.NewPtrBrokerHeartbeatRequest()
		req.UnknownTags.Set(historyTag, content)
		req.UnknownTags.Set(holderTag, content)
		holderOf(&req.UnknownTags)
		if s, ok := historyReportOf(req); ok {
			if s.history.Lacks(metadata.NewImage(), s.position.Version) {
				t.Errorf("the history %q lacks a version of an image without branches", s.history)
			}
			s.attach(&req.UnknownTags)
			if again, _ := historyReportOf(req); again != s {
				t.Errorf("got %+v after encoding %+v", again, s)
			}
		}
	})
}
