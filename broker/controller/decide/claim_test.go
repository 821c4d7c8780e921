package decide

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/internal/history"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
)

func TestClaimExcludesOtherAppendsAndOtherTargets(t *testing.T) {
	w := newWorld()
	w.settings.Now = time.UnixMilli(1)
	w.up(t, 1)
	remove := func(name string) {
		w.decide(t, func(p *Plan) { p.DeleteTopics(&kmsg.DeleteTopicsRequest{TopicNames: []string{name}}) })
	}
	w.createOn(t, "t", 1)
	target := w.image.Topic("t").ID
	remove("t")
	w.createOn(t, "t", 1)
	source := w.image.Topic("t").ID
	w.decide(t, func(p *Plan) { p.Handle(&history.Request{TopicID: target, RestoreAs: "t", Replace: true}) })
	expect := func(what string, claim changes.Claim, want bool) {
		t.Helper()
		claim.TargetID = metadata.FormatID(target)
		w.decide(t, func(p *Plan) {
			if resp := p.handleHistory(&history.Request{TopicID: source, Claim: &claim}); (resp.ErrorCode == 0) != want {
				t.Errorf("%s: got %+v, want accepted=%v", what, resp, want)
			}
		})
	}
	expect("the first claim", changes.Claim{Owner: "a", Offsets: []int64{3, 5}}, true)
	remove(w.image.TopicByID(source).Name)
	expect("a release by another command", changes.Claim{Owner: "b", Released: true}, true)
	expect("a second claim", changes.Claim{Owner: "b", Offsets: []int64{3, 5}}, false)
	w.settings.Now = w.settings.Now.Add(changes.ClaimDuration)
	expect("a claim behind the expired one", changes.Claim{Owner: "b", Offsets: []int64{3, 4}}, false)
	expect("a claim that is ahead in only one partition", changes.Claim{Owner: "b", Offsets: []int64{9}}, false)
	expect("a claim that continues it", changes.Claim{Owner: "b", Offsets: []int64{3, 5}}, true)
	expect("the former owner", changes.Claim{Owner: "a", Offsets: []int64{3, 9}}, false)
	expect("a release", changes.Claim{Owner: "b", Released: true}, true)
	expect("a claim after the release", changes.Claim{Owner: "c", Offsets: []int64{3, 5}}, true)
	remove("t")
	w.createOn(t, "t", 1)
	expect("a renewal for a deleted target", changes.Claim{Owner: "c", Offsets: []int64{3, 9}}, false)
}
