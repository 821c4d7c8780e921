package findings

import (
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos/apps/traffic"
)

// lostPayment is a run in which the payment for order a is lost with its leader.
func lostPayment() *traffic.Log {
	r := newRun()
	r.consumeAB()
	r.fetch("node-2", orders0, 0, 2).Follower = true
	r.isolate("node-5")
	r.isolate("node-1")
	r.produce("app-1", payments0, "a", acks1, gone)
	r.commit("app-1", orders0, 1).Error = 27
	r.commit("app-1", orders0, 1)
	r.commit("app-1", orders0, 2)
	r.Leaders = append(r.Leaders, traffic.Leader{At: r.tick(), Partition: payments0, Broker: "node-2", Epoch: 1})
	r.Truncations = append(r.Truncations,
		traffic.Truncation{At: r.tick(), Broker: "node-3", Partition: payments0}, traffic.Truncation{At: r.tick(), Broker: "node-1", Partition: payments0})
	r.output("app-1", "b")
	return r.finish()
}

func printed(story []traffic.Step) string {
	var out strings.Builder
	PrintStory(&out, story)
	return "\n" + out.String()
}

func TestFollowTellsEveryStepOfAKey(t *testing.T) {
	const want = `
      1.100s  input   sends key "a" to orders/0 on node-1 (acks=all, idempotent)
      1.101s  node-1  acknowledges key "a" to input as orders/0@0
      1.300s  app-1   fetches orders/0@0 from node-1
      1.400s  node-2  replicates orders/0@0 from node-1
      1.600s  fault   isolate node-1 (until 2.600s)
      1.700s  app-1   sends key "a" to payments/0 on node-1 (acks=1)
      1.701s  node-1  acknowledges key "a" to app-1 as payments/0@0
      1.800s  app-1   commits offset 1 of orders/0 for group billing; it fails with REBALANCE_IN_PROGRESS
      1.900s  app-1   commits offset 1 of orders/0 for group billing
      2.100s  node-2  becomes the leader of payments/0 in epoch 1, without key "a"
      2.300s  node-1  truncates payments/0 to offset 0, which removes key "a"
     62.400s  end     in the log: orders/0@0; not in the log: key "a" of payments
`
	if got := printed(Follow(lostPayment(), Selector{Key: "a"})); got != want {
		t.Errorf("got%swant%s", got, want)
	}
}

func TestFollowTellsOfEveryRecordThatHadAnOffset(t *testing.T) {
	got := printed(Follow(lostPayment(), Selector{Partition: payments0}))
	if !strings.Contains(got, `removes key "a"`) || !strings.Contains(got, `acknowledges key "b"`) || strings.Contains(got, "orders") {
		t.Errorf("got%swant the records a and b of payments, and no other topic", got)
	}
	for _, selector := range []Selector{{Key: "z"}, {Partition: payments0, Offset: 9}, {Partition: traffic.Partition{Topic: "other"}}} {
		if story := Follow(lostPayment(), selector); story != nil {
			t.Errorf("got %v for %s, want no story", story, selector)
		}
	}
}

func TestBriefStoryKeepsItsBeginningAndEnd(t *testing.T) {
	r := newRun()
	r.input("a")
	for range 20 {
		r.fetch("app-1", orders0, 0, 1)
		r.kill("app-1")
	}
	x := newIndex(r.finish())
	story := x.briefStory(x.selected(Selector{Key: "a"}))
	got := printed(story)
	if len(story) != briefStepsMax || !strings.Contains(story[0].Text, "sends") || !strings.Contains(got, "31 more steps") || story[len(story)-1].Machine != "end" {
		t.Errorf("got%swant %d steps from the send to the end, and a gap of 31", got, briefStepsMax)
	}
}

func TestParseSelector(t *testing.T) {
	for text, want := range map[string]Selector{
		"orders/1@17":   {Partition: orders1, Offset: 17},
		"order-17":      {Key: "order-17"},
		"eu/bob@x.org":  {Key: "eu/bob@x.org"},
		`"orders/1@17"`: {Key: "orders/1@17"},
		`"\x00\x01"`:    {Key: "\x00\x01"},
		"'a'":           {Key: "'a'"},
	} {
		if got, err := ParseSelector(text); got != want || err != nil {
			t.Errorf("%s: got %+v and %v, want %+v", text, got, err, want)
		}
	}
	for _, text := range []string{"", `""`, "orders/4294967296@0"} {
		if got, err := ParseSelector(text); err == nil {
			t.Errorf("%q: got %+v, want an error", text, got)
		}
	}
}

func FuzzParseSelector(f *testing.F) {
	f.Add("orders/1@17")
	f.Add(`"\xff"`)
	f.Fuzz(func(t *testing.T, text string) {
		selector, err := ParseSelector(text)
		if err != nil {
			return
		}
		again, err := ParseSelector(selector.String())
		testutil.Must(t, err)
		if again != selector {
			t.Errorf("got %+v after a round trip, want %+v", again, selector)
		}
	})
}
