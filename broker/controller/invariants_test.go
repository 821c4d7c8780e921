package controller

import (
	"errors"
	"log/slog"
	"math"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant"
	"odradek/broker/base/invariant/strict"
	"odradek/broker/base/testutil"
	"odradek/broker/controller/decide"
	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
	"odradek/broker/protocol/logreport"
)

func TestViolatingDecisionIsRejectedAndControllerContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, log := newCluster(t), &logBuffer{}
		n := c.start(1, nil, func(cfg *Config) { cfg.Logger = slog.New(slog.NewTextHandler(log, nil)) })
		c.waitAlive(time.Minute)
		// No broker epoch can follow this one, so the rules compute a smaller one.
		last := metadata.Broker{ID: 9, Epoch: math.MaxInt64, DirectoryID: metadata.UUID{9}, ControllerAddress: address(9), Fenced: true}
		a, committed := n.active.Load(), make(chan error)
		a.post(func() {
			_, err := a.propose(n.Image(), metadata.Batch{BaseVersion: n.Image().Version, Records: []metadata.Record{&metadata.BrokerRecord{Broker: last}}})
			committed <- err
		})
		testutil.Must(t, <-committed)

		req := kmsg.NewPtrBrokerRegistrationRequest()
		req.BrokerID, req.IncarnationID, req.LogDirs = last.ID, metadata.UUID{1}, [][16]byte{last.DirectoryID}
		req.Listeners = []kmsg.BrokerRegistrationRequestListener{{Name: decide.ControllerListener, Host: "node9", Port: 9093}}
		for _, f := range append(metadata.SupportedFeatures(), metadata.CurrentRelease.Range()) {
			req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
		}
		strict.Expect(t, "controller/registration")
		version, count := n.Image().Version, invariant.Counts()["controller"]
		if resp, err := n.Request(t.Context(), req); !errors.Is(err, errRejectedDecision) {
			t.Errorf("Request = %+v, %v; want errRejectedDecision", resp, err)
		}
		if got := n.Image().Version; got != version {
			t.Errorf("the metadata version changed from %d to %d, want nothing written", version, got)
		}
		if counted, logged := invariant.Counts()["controller"]-count, log.with("is violated"); counted != 1 || len(logged) != 1 {
			t.Errorf("%d violations were counted and %q logged, want one of each", counted, logged)
		}
		createTopic(t, n, "t", 1, 1)
	})
}

// auditedImages returns an audit that has followed one batch, with the images before and after it.
func auditedImages(t *testing.T) (audit *imageAudit, old, next *metadata.Image, delta *metadata.Delta) {
	id := metadata.UUID{1}
	batch := metadata.Batch{BaseVersion: deltaCheckInterval - 1, Records: []metadata.Record{
		&metadata.TopicRecord{ID: id, Name: "a.b"},
		&metadata.PartitionRecord{TopicID: id, Partition: metadata.Partition{Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 1}},
		&metadata.ScramRecord{User: metadata.ScramUser{Name: "ann"}},
	}}
	audit, old = &imageAudit{}, metadata.NewImage()
	old.Version = batch.BaseVersion
	next, delta, err := old.Apply(batch)
	testutil.Must(t, errors.Join(err, audit.applied(old, batch, next), audit.check(next), checkDelta(old, next, delta)))
	return audit, old, next, delta
}

func TestCorruptImageIsAViolation(t *testing.T) {
	for name, corrupt := range map[string]func(*metadata.Image){
		"metadata/image-of-records":    func(image *metadata.Image) { image.Topic("a.b").Partitions[0].ISR[1] = 3 },
		"metadata/topic-indexes":       func(image *metadata.Image) { image.Topic("a.b").ID = metadata.UUID{2} },
		"metadata/snapshot-round-trip": func(image *metadata.Image) { image.NextProducerID = -1 },
	} {
		t.Run(name, func(t *testing.T) {
			audit, _, image, _ := auditedImages(t)
			corrupt(image)
			strict.Expect(t, name)
			if audit.check(image) == nil {
				t.Error("check = nil, want a violation")
			}
		})
	}
}

func TestWrongDeltaIsAViolation(t *testing.T) {
	for name, corrupt := range map[string]func(*metadata.Delta){
		"missing partition":     func(d *metadata.Delta) { d.Topics[0].Partitions = nil },
		"missing user":          func(d *metadata.Delta) { d.ChangedUsers = nil },
		"wrong version":         func(d *metadata.Delta) { d.Version++ },
		"surplus in a full one": func(d *metadata.Delta) { d.Full, d.Brokers = true, []int32{1} },
	} {
		t.Run(name, func(t *testing.T) {
			_, old, next, delta := auditedImages(t)
			corrupt(delta)
			strict.Expect(t, "metadata/delta")
			if checkDelta(old, next, delta) == nil {
				t.Error("checkDelta = nil, want a violation")
			}
		})
	}
}

func TestEntryThatIsAppliedTwiceIsAViolation(t *testing.T) {
	f := &fsm{c: &Controller{}}
	f.c.applied.Store(7)
	testutil.Must(t, f.checkApplied(7))
	strict.Expect(t, "controller/applied-index")
	if f.checkApplied(7) == nil {
		t.Error("checkApplied = nil, want a violation")
	}
}

func TestWrongSessionIsAViolation(t *testing.T) {
	start, image := time.Unix(1000, 0), metadata.NewImage()
	image.Brokers[1] = &metadata.Broker{ID: 1, Epoch: 5}
	s, end := newSessions(time.Second, image, start), start.Add(time.Second)
	testutil.Must(t, errors.Join(s.checkExpiry(image, start, nil, end), s.checkExpiry(image, end, []int32{1}, time.Time{})))

	strict.Expect(t, "controller/session-expiry")
	strict.Expect(t, "controller/session-of-heartbeat")
	heartbeat := []*pending{{req: &kmsg.BrokerHeartbeatRequest{BrokerID: 1, BrokerEpoch: 5}}}
	for name, err := range map[string]error{
		"early expiry":      s.checkExpiry(image, start, []int32{1}, time.Time{}),
		"missed expiry":     s.checkExpiry(image, end, nil, end),
		"late timer":        s.checkExpiry(image, start, nil, end.Add(time.Second)),
		"ignored heartbeat": s.checkHeartbeats(heartbeat, []kmsg.Response{&kmsg.BrokerHeartbeatResponse{}}, start),
	} {
		if err == nil {
			t.Errorf("%s passes, want a violation", name)
		}
	}
}

func TestUnrecordedReportIsAViolation(t *testing.T) {
	now, image := time.Unix(1000, 0), metadata.NewImage()
	topic := &metadata.Topic{ID: metadata.UUID{1}, Name: "t", Partitions: []*metadata.Partition{{Replicas: []int32{1}}}}
	image.Brokers[1] = &metadata.Broker{ID: 1}
	metadatatest.SetTopic(image, topic)
	heartbeat := &kmsg.BrokerHeartbeatRequest{BrokerID: 1}
	logreport.Attach(heartbeat, []logreport.Report{{TopicID: topic.ID}})
	full := &kmsg.AssignReplicasToDirsRequest{BrokerID: 1, Directories: []kmsg.AssignReplicasToDirsRequestDirectory{{
		ID: decide.FullDirectory,
		Topics: []kmsg.AssignReplicasToDirsRequestDirectoryTopic{
			{TopicID: topic.ID, Partitions: make([]kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition, 1)},
		},
	}}}
	a := newActive(t.Context(), &Controller{})
	defer a.timer.Stop()
	a.sessions = newSessions(time.Second, image, now)
	for name, req := range map[string]kmsg.Request{"controller/log-reports": heartbeat, "controller/avoided-leaders": full} {
		strict.Expect(t, name)
		if a.checkReports([]*pending{{req: req}}, image, nil, now) == nil {
			t.Errorf("%+v passes although it was not recorded, want a violation", req)
		}
	}

	strict.Expect(t, "controller/follow-up")
	check := a.expectFollowUps(image)
	a.sessions.touch(1, 0, 0, 0, nil, now)
	if check(decide.NewPlan(image, decide.Settings{}, nil)) == nil {
		t.Error("a node catches up without triggering a reconciliation, want a violation")
	}
}

func TestIllegalMembershipStepIsAViolation(t *testing.T) {
	image := metadata.NewImage()
	image.Brokers[1] = &metadata.Broker{ID: 1, DirectoryID: metadata.UUID{1}}
	image.Brokers[2] = &metadata.Broker{ID: 2, DirectoryID: metadata.UUID{2}}
	image.Brokers[3] = &metadata.Broker{ID: 3, DirectoryID: metadata.UUID{3}}
	voter, lagging := raftnode.ServerID(metadata.UUID{1}), raftnode.ServerID(metadata.UUID{2})
	servers := []raft.Server{{Suffrage: raft.Voter, ID: voter}, {Suffrage: raft.Nonvoter, ID: lagging}}
	strict.Expect(t, "controller/membership")
	for name, step := range map[string]*memberStep{
		"node 3 is not added":          nil,
		"a registered node is removed": {action: removeMember, id: voter},
		"a lagging node is promoted":   {action: addVoter, id: lagging},
	} {
		if checkStep(step, servers, image, map[int32]string{1: "", 2: ""}, nil) == nil {
			t.Errorf("%s passes, want a violation", name)
		}
	}
}

// Other goroutines read a snapshot while the active controller continues.
func TestSessionSnapshotIsIndependentOfLaterChanges(t *testing.T) {
	start, conn := time.Unix(1000, 0), &serverConn{}
	s := newSessions(time.Second, metadata.NewImage(), start)
	s.touch(1, 5, 0, 0, conn, start)
	snapshot, want := s.snapshot(), *s.nodes[1]
	s.responded(1, 5, start.Add(time.Minute))
	s.disconnect(conn)
	if got := *snapshot[1]; !reflect.DeepEqual(got, want) {
		t.Errorf("the session in the snapshot changed to %+v, want %+v", got, want)
	}
}
