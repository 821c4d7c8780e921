package findings

import (
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

func TestSettled(t *testing.T) {
	for _, c := range []struct {
		name      string
		guarantee chaos.Guarantee
		output    option
		after     func(r *run)
		wait      time.Duration
		want      bool
	}{
		{"everything is done", chaos.AtLeastOnce, acks1, func(*run) {}, QuietTime, true},
		{"too soon", chaos.AtLeastOnce, acks1, func(*run) {}, time.Second, false},
		{"an output is missing", chaos.AtLeastOnce, timedOut, func(*run) {}, QuietTime, false},
		{"an input may have been appended", chaos.AtLeastOnce, acks1, func(r *run) { r.produce("input", orders0, "b", unanswered) }, QuietTime, false},
		{"an input is not committed", chaos.AtLeastOnce, acks1, func(r *run) { r.input("b"); r.output("app-1", "b") }, QuietTime, false},
		{"a partition has no owner", chaos.AtLeastOnce, acks1, func(r *run) { r.assign("app-1", orders0) }, QuietTime, false},
		{"an instance waits to join", chaos.AtLeastOnce, acks1, func(r *run) { r.assign("app-2") }, QuietTime, false},
		{"exactly once with transactions", chaos.ExactlyOnce, inTxn, func(*run) {}, QuietTime, true},
		{"exactly once without fencing", chaos.ExactlyOnce, idempotent, func(*run) {}, QuietTime, false},
	} {
		r := newRun()
		r.assign("app-1", orders0, orders1)
		r.input("a")
		r.fetch("app-1", orders0, 0, 1)
		r.produce("app-1", payments0, "a", c.output)
		r.commit("app-1", orders0, 1)
		c.after(r)
		r.Final = nil
		pipelines := []chaos.Pipeline{{From: "orders", To: "payments", Guarantees: []chaos.Guarantee{c.guarantee}}}
		if got := Settled(&r.Log, pipelines, r.now+c.wait); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestIdleNeedsAllCommitsAndNoActivity(t *testing.T) {
	for _, c := range []struct {
		name  string
		after func(r *run)
		wait  time.Duration
		want  bool
	}{
		{"everything is committed", func(*run) {}, IdleTime, true},
		{"too soon", func(*run) {}, IdleTime - time.Second, false},
		{"an input is not committed", func(r *run) { r.input("b") }, IdleTime, false},
		{"a partition has no owner", func(r *run) { r.assign("app-1", orders0) }, IdleTime, false},
		{"a sink still grows", func(r *run) { r.Sinks = []traffic.Sink{{Rows: []traffic.Row{{By: r.now + time.Second}}}} }, IdleTime, false},
	} {
		r := newRun()
		r.assign("app-1", orders0, orders1)
		r.input("a")
		r.fetch("app-1", orders0, 0, 1)
		r.commit("app-1", orders0, 1)
		c.after(r)
		if got := Idle(&r.Log, r.now, r.now+c.wait); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}
