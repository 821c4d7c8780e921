package durability

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/clients"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/guest"
	"odradek/sim/incidents"
)

func class(name string, replicas, insync int, acks string) Class {
	return Class{name, Settings{
		ReplicationFactor: replicas, MinInsyncReplicas: insync, FlushMessages: Never, FlushMs: Never,
		Producer: Producer{Acks: acks, Idempotent: acks == "all", MaxInFlight: 5, BatchBytes: 16384},
	}}
}

func TestEveryShapeHasValidPlans(t *testing.T) {
	for _, shape := range []Cluster{
		{Brokers: 1, Voters: 1}, {Brokers: 2, Voters: 1}, {Brokers: 2, Voters: 2}, {Brokers: 3, Voters: 1}, {Brokers: 6, Voters: 3}, {Brokers: 8, Voters: 5},
		{Brokers: 1, Voters: 1, Dedicated: true}, {Brokers: 2, Voters: 3, Dedicated: true}, {Brokers: 6, Voters: 3, Dedicated: true},
	} {
		shape.Classes = []Class{class("single", 1, 2, "0"), class("full", shape.Brokers, 1, "all")}
		for _, c := range []*Cluster{&shape, shape.with([]Class{class("advised", 3, 2, "all")})} {
			for _, in := range All {
				if _, err := in.Plan(c, 1); err != nil && (c.Brokers >= 3 || !errors.Is(err, incidents.ErrNotApplicable)) {
					t.Errorf("%s on %+v: %v", in.Name, c, err)
				}
			}
		}
	}
}

func TestIncidentsReachTheLastOfManyReplicas(t *testing.T) {
	for _, name := range []string{"double-crash", "last-replica-crash", "last-replica-disk"} {
		in, err := Find(name)
		testutil.Must(t, err)
		plan, err := in.Plan(&Cluster{Brokers: 5, Voters: 3, Dedicated: true, Classes: []Class{class("t", 5, 2, "all")}}, 1)
		if err != nil || len(plan.Schedule) != 5 {
			t.Errorf("%s: got the faults %v and the error %v, want a fault for each of five replicas", name, plan.Schedule, err)
		}
	}
}

// A script is a run in which each topic has two records: one from before the faults, and one from
// their start.
type script struct {
	plan chaos.Plan
	r    *result.Result
	seen *sim.Recording
}

func (s script) loseRecord() {
	s.seen.Table.Reads[0].Values, s.seen.Table.Ends[0].End = []history.ValueID{0}, 1
}

// scripted returns a simulator of a cluster with one class. The edits change its first and second run.
func scripted(edits ...func(script)) Simulator {
	return func(_ string, plan chaos.Plan, seen *sim.Recording) (*result.Result, error) {
		topic, at := plan.Cluster.Topics[0], int64(plan.Schedule[0].At)
		p := history.Partition{Topic: topic.Name}
		seen.Table = &history.Table{
			Sends: []history.SendOp{
				{Asked: p, Value: 0, Outcome: history.OK, Invoked: at - 2, Done: at - 1},
				{Asked: p, Value: 1, Outcome: history.OK, Invoked: at, Done: at + int64(2*time.Second)},
			},
			Reads: []history.ReadStep{{Process: clients.FinalReaderName, Partition: p, Values: []history.ValueID{0, 1, 1}}},
			Ends:  []history.OffsetsOp{{Process: clients.FinalReaderName, Partition: p, End: 3}},
		}
		for p.Index = 1; int(p.Index) < topic.Partitions; p.Index++ {
			seen.Table.Ends = append(seen.Table.Ends, history.OffsetsOp{Process: clients.FinalReaderName, Partition: p})
		}
		nodes := []int32{3, 2, 1}
		seen.Accounts = []sim.Account{{Line: guest.Line{Event: guest.EventPartition, Topic: topic.Name, Leader: 3, Replicas: nodes, ISR: nodes}}}
		s := script{plan, &result.Result{Plan: plan, Verdict: verdict.Pass}, seen}
		edits[0](s)
		edits = edits[1:]
		return s.r, nil
	}
}

func TestOnlyEvidenceDecidesAnIncident(t *testing.T) {
	intact, loses := func(script) {}, script.loseRecord
	unread := func(s script) { s.seen.Table.Ends[0].End++ }
	for name, c := range map[string]struct {
		simulate Simulator
		status   incidents.Status
		details  string
	}{
		"no loss": {scripted(intact), incidents.Survived, "0 lost, 1 duplicated, writes stopped for 2.0s\n"},
		"proved advice": {scripted(loses, func(s script) {
			if s.plan.Producers[0].Acks != "all" {
				s.loseRecord()
			}
		}), incidents.Failed, "1 lost, 0 duplicated, writes stopped for 2.0s; prevented by acks=all (second run: 0 lost)"},
		"useless advice":  {scripted(loses, loses), incidents.Failed, "not prevented by acks=all (second run: 1 lost)"},
		"unproved advice": {scripted(loses, unread), incidents.Failed, "unproved: the second run, with acks=all, was not judged"},
		"lasting stop":    {scripted(func(s script) { s.seen.Table.Sends[1].Outcome = history.Info }), incidents.Survived, "stopped for over "},
		"incomplete read": {scripted(unread), incidents.NotReached, "could not be read to its end"},
		"no history":      {scripted(func(s script) { s.seen.Table = nil }), incidents.NotReached, "could not be read to its end"},
		"no early write":  {scripted(func(s script) { s.seen.Table.Sends[0].Outcome = history.Fail }), incidents.NotReached, "no record was written"},
		"another leader":  {scripted(func(s script) { s.seen.Accounts[0].Line.Leader = 1 }), incidents.NotReached, "led no partition"},
		"missed fault":    {scripted(func(s script) { s.r.Faults = []chaos.Outcome{{}} }), incidents.NotReached, "had no effect"},
		"failed check":    {scripted(func(s script) { s.r.Verdict = verdict.Fail }), incidents.NotReached, "verdict fail"},
		"no result": {
			func(string, chaos.Plan, *sim.Recording) (*result.Result, error) { return nil, sim.ErrHarness }, incidents.NotReached, sim.ErrHarness.Error(),
		},
	} {
		r := All[0].Run(&Cluster{Brokers: 3, Voters: 3, Classes: []Class{class("t", 3, 2, "1")}}, 1, c.simulate)
		if r.Status != c.status || !strings.Contains(r.Details, c.details) {
			t.Errorf("%s: got %q and %q, want %q and %q", name, r.Status, r.Details, c.status, c.details)
		}
	}
}

func TestAcceptDoesNotExcuseAMissingResult(t *testing.T) {
	// The script has no history for a second class.
	c := &Cluster{Brokers: 3, Voters: 3, Classes: []Class{class("t", 3, 2, "1"), class("unread", 3, 2, "1")}}
	r := All[0].Run(c, 1, scripted(script.loseRecord, func(script) {}))
	if r.Accept(); r.Status != incidents.NotReached {
		t.Errorf("got the status %q, want %q", r.Status, incidents.NotReached)
	}
}

func TestZooKeeperDoesNotSurviveWhatNeedsEligibleLeaderReplicas(t *testing.T) {
	c := &Cluster{Brokers: 3, Voters: 3, LacksELR: true, Classes: []Class{class("t", 3, 2, "all")}}
	in, err := Find("last-replica-disk")
	testutil.Must(t, err)
	r := in.Run(c, 1, scripted(func(script) {}))
	before := r.Status
	if r.Accept(); before != incidents.NotReached || r.Status != incidents.Accepted {
		t.Errorf("got the status %q, and %q once it was accepted; want %q and %q", before, r.Status, incidents.NotReached, incidents.Accepted)
	}
}

// Each weak setting loses records in the incidents that are meant for it, and the advice prevents that.
func TestIncidentsExposeWeakSettings(t *testing.T) {
	if testing.Short() {
		t.Skip("runs sixteen simulations")
	}
	program, err := sim.Load(t.Context(), "../../bin/odradek.wasm", io.Discard)
	testutil.Must(t, err)
	unclean, synced, unclean3 := class("unclean", 2, 1, "all"), class("synced", 3, 2, "all"), class("unclean-3", 3, 2, "all")
	unclean.UncleanElection, synced.FlushMessages = true, 1
	unclean3.UncleanElection, unclean3.FlushMessages = true, 1
	c := &Cluster{Brokers: 3, Voters: 3, Classes: []Class{class("acks-1", 3, 2, "1"), class("single", 1, 1, "all"), class("min-1", 3, 1, "all"), unclean, synced, unclean3}}
	want := map[string]string{
		"crash":              "[acks-1]",
		"lost-disk":          "[acks-1 single]",
		"partition":          "[acks-1]",
		"power-loss":         "[acks-1 single min-1 unclean]",
		"maintenance-crash":  "[acks-1 unclean]",
		"double-crash":       "[unclean unclean-3]",
		"last-replica-crash": "[acks-1 unclean]",
		"last-replica-disk":  "[acks-1 single min-1 unclean]",
	}
	for _, in := range All {
		t.Run(in.Name, func(t *testing.T) {
			t.Parallel()
			r := in.Run(c, 1, func(_ string, plan chaos.Plan, seen *sim.Recording) (*result.Result, error) {
				return sim.Run(sim.Options{Plan: plan, Program: program, Recording: seen})
			})
			var losers []string
			for _, row := range r.Rows {
				if row.Lost > 0 {
					losers = append(losers, row.Class.Name)
				}
			}
			unproved := slices.ContainsFunc(r.Rows, func(row Row) bool { return row.Remark() != "" && !strings.HasPrefix(row.Remark(), "prevented by") })
			if fmt.Sprint(losers) != want[in.Name] || unproved {
				t.Errorf("got\n%swant losses in %s, each with proved advice", r.Details, want[in.Name])
			}
		})
	}
}
