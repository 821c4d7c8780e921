package decide

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
	"odradek/broker/protocol/logreport"
)

// claim sends a node's heartbeat, which requests the lease or gives it up.
func (w *reviewedWorld) claim(t *testing.T, node int32, leased bool) {
	broker, req := w.image.Brokers[node], kmsg.NewPtrBrokerHeartbeatRequest()
	req.BrokerID, req.BrokerEpoch, req.CurrentMetadataOffset = node, broker.Epoch, broker.Epoch
	if leased {
		req.UnknownTags.Set(AcksAloneTag, nil)
	}
	if broker.Cordoned {
		req.CordonedLogDirs = [][16]byte{broker.DirectoryID}
	}
	w.decide(t, func(p *Plan) { p.Heartbeat(req) })
}

func TestLeaseChangesNothingElseInARegistration(t *testing.T) {
	w := newReviewedWorld(t, 3)
	w.createOn(t, "t", 1, 2, 3)
	w.decide(t, func(p *Plan) { p.cordon(w.image.Brokers[1], true) })
	for _, leased := range []bool{true, false} {
		before := w.image.Brokers[1]
		w.claim(t, 1, leased)
		if got := w.image.Brokers[1]; got.Is(metadata.AcksAlone) != leased || !got.Cordoned || !changesOnlyLease(before, got) {
			t.Errorf("got %+v after %+v, want only the lease to become %t", got, before, leased)
		}
	}
}

func TestLeaderWithALeaseIsReplacedByAFollowerThatHasItsTail(t *testing.T) {
	handover := func(copiedBy ...int32) *health.Handover {
		return &health.Handover{Tails: []health.Tail{{Topic: "t", CopiedBy: copiedBy}}}
	}
	for name, c := range map[string]struct {
		handover   *health.Handover
		hangs      bool
		wantLeader int32
	}{
		"still acknowledges alone": {wantLeader: 1},
		"hangs, and still does":    {hangs: true, wantLeader: 1},
		"no tail":                  {handover: &health.Handover{}, wantLeader: 2},
		"tail on its way":          {handover: handover(), wantLeader: 1},
		"tail has arrived":         {handover: handover(3), wantLeader: 3},
		"hangs, but has arrived":   {handover: handover(3), hangs: true, wantLeader: 3},
		"tail can't arrive":        {handover: handover(), hangs: true, wantLeader: 1},
	} {
		w := newReviewedWorld(t, 3)
		w.createOn(t, "t", 1, 2, 3)
		w.claim(t, 1, true)
		w.review(t, 5, healthReports{1: {StalledDir: "/data", SyncOnly: !c.hangs, Handover: c.handover}})
		if got := w.image.Topic("t").Partition(0); got.Leader != c.wantLeader {
			t.Errorf("%s: got %s, want leader %d", name, describe(got), c.wantLeader)
		}
	}
}

func TestUnreachableLeaderKeepsOnlyThePartitionsWithAnUncopiedTail(t *testing.T) {
	for _, isr := range [][]int32{{1, 2, 3}, {1}} {
		w := newReviewedWorld(t, 3)
		for _, topic := range []string{"tail", "none"} {
			w.createOn(t, topic, 1, 2, 3)
			w.decide(t, func(p *Plan) { p.AlterPartition(w.alter(1, topic, isr...)) })
		}
		w.claim(t, 1, true)
		reports := healthReports{2: misses(1), 3: misses(1)}
		w.review(t, 5, reports)
		reports[1] = health.Report{Handover: &health.Handover{Tails: []health.Tail{{Topic: "tail"}}}}
		w.review(t, 5, reports)
		kept, moved := w.image.Topic("tail").Partition(0), w.image.Topic("none").Partition(0)
		if uncopied := w.Verdicts.Of(1).Uncopied; kept.Leader != 1 || moved.Leader != 2 || uncopied != 1 {
			t.Errorf("ISR %v: got %s and %s with %d uncopied tails, want leaders 1 and 2 with one", isr, describe(kept), describe(moved), uncopied)
		}
	}
}

func TestDemotedLeaderOutlastsTheLossOfAFollower(t *testing.T) {
	w := newReviewedWorld(t, 3)
	w.createOn(t, "t", 1, 2, 3)
	w.decide(t, func(p *Plan) {
		p.Avoid([]int32{1})
		p.Fence(3)
	})
	if got := w.image.Topic("t").Partition(0); got.Leader != 1 {
		t.Errorf("got %s, want leader 1 until it has handed over", describe(got))
	}
}

func TestPlannedChangeWaitsUntilTheSuccessorHasTheTail(t *testing.T) {
	tail := func(copiedBy ...int32) Tails { return Tails{{"t", 0}: copiedBy} }
	changes := map[string]func(p *Plan){
		"leader balance": func(p *Plan) { p.Rebalance() },
		"maintenance": func(p *Plan) {
			p.setNodes(config.MaintenanceNodes, []int32{1, 3})
			p.Vacate()
		},
		"election": func(p *Plan) { p.ElectLeaders(kmsg.NewPtrElectLeadersRequest()) },
		"reassignment": func(p *Plan) {
			p.reassign("t", 0, []int32{2}, true)
			p.assignOne(2, p.Image().Topic("t").ID, 0, VerifiedDirectory)
		},
	}
	for name, c := range map[string]struct {
		tails           Tails
		previous, waits bool
	}{
		"still acknowledges alone": {waits: true},
		"another follower has it":  {tails: tail(3), waits: true},
		"the successor has it":     {tails: tail(2)},
		"no tail":                  {tails: Tails{}},
		"release 0.8.0":            {previous: true},
	} {
		for kind, change := range changes {
			w := newReviewedWorld(t, 3)
			w.createOn(t, "t", 1, 2, 3)
			w.decide(t, func(p *Plan) { p.reassign("t", 0, []int32{2, 1, 3}, false) })
			w.claim(t, 1, true)
			if leader := w.image.Brokers[1]; !c.previous {
				leader.Features = append(leader.Features, metadata.FeatureRange{Name: metadata.HandsOver})
			}
			w.settings.Tails = func(int32) Tails { return c.tails }
			var awaited []int32
			w.decide(t, func(p *Plan) { change(p); awaited = p.AwaitedHandovers() })
			if got := w.image.Topic("t").Partition(0); (got.Leader == 1) != c.waits || (len(awaited) > 0) != c.waits {
				t.Errorf("%s, %s: got %s, waiting for %v; want a wait for node 1: %t", kind, name, describe(got), awaited, c.waits)
			}
		}
	}
}

func TestStoppingLeaderIsReplacedByAFollowerThatHasItsTail(t *testing.T) {
	for want, copiedBy := range map[int32][]int32{3: {3}, 2: nil} {
		w := newReviewedWorld(t, 3)
		w.createOn(t, "t", 1, 2, 3)
		req := kmsg.NewPtrBrokerHeartbeatRequest()
		req.BrokerID, req.BrokerEpoch, req.WantShutdown = 1, w.image.Brokers[1].Epoch, true
		health.Report{Handover: &health.Handover{Tails: []health.Tail{{Topic: "t", CopiedBy: copiedBy}}}}.Attach(&req.UnknownTags)
		w.decide(t, func(p *Plan) { p.Heartbeat(req) })
		if got := w.image.Topic("t").Partition(0); got.Leader != want {
			t.Errorf("copied by %v: got %s, want leader %d", copiedBy, describe(got), want)
		}
	}
}

func TestStoppedFollowerWaitsForALastLeaderWithALease(t *testing.T) {
	start := func(o *outage, node int32, end int64) {
		o.logs[node] = &ReplicaLog{Report: logreport.Report{PartitionEpoch: -1, Restarted: true, EndOffset: end, Epochs: []logreport.Epoch{{}}}, Age: time.Hour}
		o.decide(o.t, func(p *Plan) { p.RegisterBroker(o.registration(node, clean)) })
		req := o.heartbeat(node)
		req.WantFence = true
		o.decide(o.t, func(p *Plan) { p.Heartbeat(req) })
	}
	unfence := func(o *outage, node int32) { o.decide(o.t, func(p *Plan) { p.Heartbeat(o.heartbeat(node)) }) }
	for name, test := range map[string]struct {
		noLease bool
		then    func(o *outage)
		want    int32
	}{
		"the leader is absent":   {then: func(*outage) {}, want: metadata.NoLeader},
		"the leader is starting": {then: func(o *outage) { start(o, 1, 8) }, want: metadata.NoLeader},
		"the leader has returned": {want: 1, then: func(o *outage) {
			start(o, 1, 8)
			o.report()
			unfence(o, 1)
		}},
		"the leader has a new disk": {then: func(o *outage) { o.restart(newDisk, 1) }, want: 2},
		"the leader had no lease":   {noLease: true, then: func(*outage) {}, want: 2},
		"the follower kept running": {then: func(o *outage) { o.logs[2].Current = true }, want: 2},
		"the topic was restored":    {then: func(o *outage) { o.logs[2].Restarted = false }, want: 2},
		"the wait has a limit":      {then: func(o *outage) { o.settings.UncleanRecoveryTimeout = time.Minute }, want: 2},
		"the operator gives up": {want: 2, then: func(o *outage) {
			o.report()
			o.decide(o.t, func(p *Plan) { p.ElectLeaders(&kmsg.ElectLeadersRequest{ElectionType: electionUnclean}) })
		}},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOutage(t, "2")
			if req := o.heartbeat(1); !test.noLease {
				req.UnknownTags.Set(AcksAloneTag, nil)
				o.decide(t, func(p *Plan) { p.Heartbeat(req) })
			}
			o.fence(2, 1)
			start(o, 2, 5)
			unfence(o, 2)
			test.then(o)
			o.report()
			if p := o.topic().Partition(0); p.Leader != test.want {
				t.Errorf("the partition is %s, want leader %d", describe(p), test.want)
			}
		})
	}
}

func TestLeaderThatIsFencedWithItsFollowersStaysTheLastLeader(t *testing.T) {
	o := newOutage(t, "2")
	o.decide(t, func(p *Plan) {
		p.Fence(1)
		p.Fence(2)
	})
	if p := o.topic().Partition(0); p.LastKnownLeader != 1 {
		t.Errorf("the partition is %s, want the last leader 1", describe(p))
	}
}
