package decide

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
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
