package findings

import (
	"strings"
	"testing"
	"time"

	"odradek/chaos/apps/traffic"
)

func TestBriefStoryOfDroppedRecordShowsTheSuspects(t *testing.T) {
	r := newRun()
	r.Processes = append(r.Processes, traffic.Process{Service: "stock", Instance: "stock-1"}, traffic.Process{Service: "mail", Instance: "mail-1"})
	r.isolate("mail-1")
	r.now += 5 * time.Second
	r.input("order-1", "order-12")
	r.isolate("stock-1")
	r.fetch("app-1", orders0, 0, 2)
	for _, text := range []string{"shipped order-12", "\x1b[31morder-12, order-1: connection refused", "order-1 again"} {
		r.Lines = append(r.Lines, traffic.Line{At: r.tick(), Instance: "app-1", Text: text})
	}
	r.commit("app-1", orders0, 2)
	r.kill("app-1")
	r.now += time.Minute
	last := &r.Processes[len(r.Processes)-1]
	last.To, last.End = r.tick(), traffic.LostPower

	log, selector := r.finish(), Selector{Key: "order-1"}
	x := newIndex(log)
	got := printed(x.briefStory(x.selected(selector)))
	for text, want := range map[string]bool{
		"isolate stock-1": true, "connection refused": true, "lost power": true,
		"isolate mail-1": false, "shipped order-12": false, "order-1 again": false, "\x1b": false,
	} {
		if strings.Contains(got, text) != want {
			t.Errorf("got%swhich should contain %q: %t", got, text, want)
		}
	}
	if got := printed(Follow(log, selector)); !strings.Contains(got, "order-1 again") {
		t.Errorf("got%swant every line with the key in the complete story", got)
	}
}

func TestBriefStoryOfUncommittedRecordShowsTheSuspects(t *testing.T) {
	r := newRun()
	r.Processes = append(r.Processes, traffic.Process{Service: "stock", Instance: "stock-1"})
	r.input("order-1")
	r.isolate("stock-1")
	r.fetch("app-1", orders0, 0, 1)
	r.Lines = []traffic.Line{{At: r.tick(), Instance: "app-1", Text: "order-1: connection refused"}}
	x := newIndex(r.finish())
	if got := printed(x.briefStory(x.selected(Selector{Key: "order-1"}))); !strings.Contains(got, "isolate stock-1") || !strings.Contains(got, "connection refused") {
		t.Errorf("got%swant the fault of stock-1 and the logged error", got)
	}
}

func TestStoryShowsAPowerLossOnceIfTwoProcessesDroppedTheRecord(t *testing.T) {
	r := newRun()
	r.input("a")
	for range 2 {
		r.fetch("app-1", orders0, 0, 1)
		r.commit("app-1", orders0, 1)
		r.kill("app-1")
	}
	r.Processes[2].End = traffic.LostPower
	if got := printed(Follow(r.finish(), Selector{Key: "a"})); strings.Count(got, "lost power") != 1 {
		t.Errorf("got%swant the power loss once", got)
	}
}
