package findings

import (
	"strings"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// subscribe assigns orders/0 to app-1, produces six inputs, and delivers some of them.
func (r *run) subscribe(fetched int64) {
	r.assign("app-1", orders0)
	r.input("a", "b", "c", "d", "e", "f")
	r.fetch("app-1", orders0, 0, fetched)
}

func TestBacklog(t *testing.T) {
	runPipelineCases(t, nil, true, []checkCase{
		{"everything is committed", "", "judged 6 of 6 records of orders by the commits of group billing", func(r *run) {
			r.subscribe(6)
			r.commit("app-1", orders0, 6)
		}},
		{"hangs at its first record", ConsumerStuck, `group billing stopped consuming orders, and never fetched orders/0@1 (key "b") (the first of 5`, func(r *run) {
			r.subscribe(1)
		}},
		{"hangs while its library fetches ahead", ConsumerStuck, "never committed orders/0@1", func(r *run) {
			r.subscribe(6)
			r.commit("app-1", orders0, 1)
		}},
		{"never rejoins after a restart", ConsumerStuck, "has had no owner since", func(r *run) {
			r.subscribe(1)
			r.commit("app-1", orders0, 1)
			r.kill("app-1")
			r.assign("app-1")
		}},
		{"never commits", "", "judged 0 of 6", func(r *run) { r.subscribe(6) }},
		{"has no group", "", "", func(r *run) {
			r.input("a", "b")
			r.fetch("app-1", orders0, 0, 1)
		}},
		{"never commits, and restarts at the latest offset", "", "", func(r *run) {
			r.subscribe(1)
			r.kill("app-1")
			r.assign("app-1")
			r.assign("app-1", orders0)
		}},
		{"uses a new group at every start", "", "", func(r *run) {
			r.subscribe(1)
			r.commit("app-1", orders0, 1)
			r.kill("app-1")
			r.assign("app-1", orders0)
			r.Assignments[1].Group = "billing-2"
		}},
		{"its last commit fails", "", "judged 6 of 6", func(r *run) {
			r.subscribe(6)
			r.commit("app-1", orders0, 1)
			r.commit("app-1", orders0, 6).Answered = 0
		}},
		{"commits when it is stopped", "", "judged 6 of 6", func(r *run) {
			r.subscribe(6)
			r.commit("app-1", orders0, 1)
			r.now += time.Minute
			r.Stopped = r.now
			r.commit("app-1", orders0, 6)
		}},
		{"commits in batches", "unknown", "had not committed 2 of the 6 records", func(r *run) {
			r.subscribe(6)
			r.commit("app-1", orders0, 4)
		}},
		{"is still working", "unknown", "had not committed 5 of the 6 records", func(r *run) {
			r.subscribe(2)
			r.now += time.Minute
			r.commit("app-1", orders0, 1)
			r.Stopped = r.now + 15*time.Second
		}},
	})
}

func TestBacklogAlongsideAPipeline(t *testing.T) {
	pipeline := chaos.Pipeline{From: "orders", To: "payments", Guarantees: []chaos.Guarantee{chaos.AtLeastOnce}}
	runPipelineCases(t, []chaos.Pipeline{pipeline}, true, []checkCase{
		{"a complete pipeline needs no commits", "", "", func(r *run) {
			r.subscribe(6)
			r.output("app-1", "a", "b", "c", "d", "e", "f")
			r.commit("app-1", orders0, 1)
		}},
		{"a stall is reported once", PipelineMissing, "", func(r *run) { r.subscribe(1) }},
		{"another group is stuck", ConsumerStuck, "group billing", func(r *run) {
			r.subscribe(1)
			r.fetch("app-2", orders0, 0, 6)
			r.output("app-2", "a", "b", "c", "d", "e", "f")
		}},
	})
}

func TestRunWithoutAJudgedInputDoesNotPass(t *testing.T) {
	plan := chaos.Plan{App: &chaos.App{Instances: 1, Unmodified: true, Inputs: []chaos.Input{chaos.DefaultInput("orders")}}}
	r := newRun()
	r.subscribe(6)
	if o := CheckPlan(r.finish(), &plan, false); len(o.Findings) > 0 || !strings.Contains(strings.Join(o.Unknown, ""), "--expect orders:") {
		t.Errorf("got %+v, want no finding, and a reason that names --expect", o)
	}
	if o := CheckPlan(r.finish(), &plan, true); len(o.Unknown) > 0 {
		t.Errorf("with assertions: got the reasons %q, want none", o.Unknown)
	}
	r.commit("app-1", orders0, 6)
	if o := CheckPlan(r.finish(), &plan, false); len(o.Unknown) > 0 {
		t.Errorf("with a commit: got the reasons %q, want none", o.Unknown)
	}
}

func TestOnlyFaultsOfAWorkingProgramAreHits(t *testing.T) {
	for machine, want := range map[string]bool{"app-1": true, "node-1": true, "node-2": false, "app-2": false} {
		r := newRun()
		r.consumeAB()
		r.Processes[1] = traffic.Process{Instance: "app-2", To: r.now}
		r.isolate(machine)
		if got := CountHits(r.finish()) == 1; got != want {
			t.Errorf("a fault of %s: got %t, want %t", machine, got, want)
		}
		r.Faults[0].From, r.Faults[0].To = r.now+2*workTime, r.now+3*workTime
		if got := CountHits(&r.Log); got != 0 {
			t.Errorf("a fault of %s while the program is idle: got %d hits, want 0", machine, got)
		}
	}
}
