package decide

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/internal/history"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
)

func TestRestoredPartitionTrustsOnlyCompleteReplicas(t *testing.T) {
	for event, want := range map[string][]int32{"clean restart": {1, 2}, "power loss": {2}, "failed log": {2}, "metadata rollback": nil} {
		w := newWorld()
		w.settings.Now = time.UnixMilli(1)
		w.up(t, 1, 2, 3)
		w.createOn(t, "t", 1, 2, 3)
		w.decide(t, func(p *Plan) { p.Fence(3) })
		before, id := w.image, w.image.Topic("t").ID
		w.decide(t, func(p *Plan) { p.DeleteTopics(&kmsg.DeleteTopicsRequest{TopicNames: []string{"t"}}) })
		w.decide(t, map[string]func(*Plan){
			"clean restart":     func(p *Plan) { p.RegisterBroker(w.registration(1, clean)) },
			"power loss":        func(p *Plan) { p.RegisterBroker(w.registration(1, unclean)) },
			"failed log":        func(p *Plan) { p.assignOne(1, id, 0, LostDirectory) },
			"metadata rollback": (*Plan).DistrustISRs,
		}[event])
		w.decide(t, func(p *Plan) { p.Handle(&history.Request{TopicID: id, RestoreAs: "u"}) })
		if got := w.image.Topic("u").Partition(0); got == nil || got.Leader != metadata.NoLeader || !slices.Equal(got.ELR, want) {
			t.Errorf("after a %s, the partition is %+v; want no leader and the ELR %v", event, got, want)
		}
		if d := metadata.Diff(before, w.image).Topics; len(d) != 2 || !d[0].Deleted || d[0].Name != "t" || !d[1].Created || len(d[1].Partitions) != 1 {
			t.Errorf("a node that skips the deletion sees %+v, want t deleted and u created", d)
		}
	}
}

func TestNothingIsKeptBeforeTheUpgradeIsFinalized(t *testing.T) {
	w := newWorld()
	w.image.Features[metadata.MetadataVersion] = metadata.Level44
	w.up(t, 1)
	w.createOn(t, "t", 1)
	w.decide(t, func(p *Plan) { p.DeleteTopics(&kmsg.DeleteTopicsRequest{TopicNames: []string{"t"}}) })
	for topic := range kept.All(w.image) {
		t.Errorf("topic %s is kept, although nodes of the previous release delete its logs", topic.Name())
	}
}

func TestHoldEndsWithItsTimeOrItsReason(t *testing.T) {
	for _, end := range []string{"expiry", "erasure", "release"} {
		w := newWorld()
		w.settings.Now = time.UnixMilli(1)
		w.up(t, 1)
		w.createOn(t, "t", 1)
		send := func(req history.Request) (code int16) {
			w.decide(t, func(p *Plan) { code = p.handleHistory(&req).ErrorCode })
			w.decide(t, (*Plan).ExpireKeptTopics)
			return code
		}
		if send(history.Request{Hold: changes.HoldStart, HeldName: "t"}) == 0 {
			t.Error("a topic that was never deleted can be held")
		}
		id := w.image.Topic("t").ID
		w.decide(t, func(p *Plan) { p.DeleteTopics(&kmsg.DeleteTopicsRequest{TopicNames: []string{"t"}}) })
		send(history.Request{Hold: changes.HoldStart, HeldName: "t"})
		w.settings.Now = w.settings.Now.Add(changes.HoldDuration - time.Second)
		if w.decide(t, (*Plan).ExpireKeptTopics); !kept.IsHeld(w.image, "t") {
			t.Fatal("the hold has ended early")
		}
		switch end {
		case "expiry":
			w.settings.Now = w.settings.Now.Add(time.Second)
			w.decide(t, (*Plan).ExpireKeptTopics)
		case "erasure":
			send(history.Request{TopicID: id, Erase: true})
		case "release":
			send(history.Request{Hold: changes.HoldRelease, HeldName: "t"})
		}
		if send(history.Request{Hold: changes.HoldRenew, HeldName: "t"}) == 0 || kept.IsHeld(w.image, "t") {
			t.Errorf("after its %s, the hold remains or can be renewed", end)
		}
	}
}
