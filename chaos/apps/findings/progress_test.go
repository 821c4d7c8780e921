package findings

import (
	"testing"
	"time"

	"odradek/chaos"
)

func TestExtendDeadline(t *testing.T) {
	const deadline = 2 * time.Minute
	for _, c := range []struct {
		name string
		late func(r *run) // its first event is at the deadline
		want time.Duration
	}{
		{"no recent output", func(*run) {}, 0},
		{"a backlog is shrinking", func(r *run) { r.output("app-1", "b") }, progressTime},
		{"the backlog is done", func(r *run) { r.output("app-1", "b", "c") }, 100*time.Millisecond + QuietTime},
		{"a duplicate", func(r *run) { r.output("app-1", "a") }, 0},
		{"a failed attempt", func(r *run) { r.produce("app-1", payments0, "b", notLeader) }, 0},
		{"another topic", func(r *run) { r.produce("app-1", invoices0, "b") }, 0},
		{"the program feeds its source", func(r *run) { r.produce("app-2", orders0, "d"); r.output("app-1", "d") }, 0},
	} {
		r := newRun()
		r.input("a", "a", "b", "c") // the second is a retry
		r.output("app-1", "a")
		r.now = deadline - 100*time.Millisecond
		c.late(r)
		if got := ExtendDeadline(&r.Log, []chaos.Pipeline{{From: "orders", To: "payments"}}, deadline) - deadline; got != c.want {
			t.Errorf("%s: got an extension of %v, want %v", c.name, got, c.want)
		}
	}
}
