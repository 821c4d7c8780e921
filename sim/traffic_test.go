package sim

import (
	"bytes"
	"slices"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

func TestTrafficAgreesWithTheHistory(t *testing.T) {
	plan := smallPlan()
	plan.Schedule = chaos.Schedule{{At: seconds(4), Kind: chaos.Crash, Target: chaos.LeaderOf(plan.Cluster.Topics[0].Name, 0), For: seconds(2)}}
	result, err := Run(Options{Plan: plan, Program: program(t), Traffic: true})
	testutil.Must(t, err)
	log := result.Traffic
	if len(log.Incomplete) > 0 || len(log.Faults) != 1 || log.Faults[0].To-log.Faults[0].From != seconds(2).D() {
		t.Fatalf("got the faults %+v and the omissions %q, want one fault of 2s and none", log.Faults, log.Incomplete)
	}
	acknowledged := map[string]bool{}
	for _, p := range log.Produces {
		for i, r := range p.Records {
			if p.BaseOffset < 0 {
				continue
			}
			acknowledged[string(r.Value)] = true
			if stored, offset := log.Final[p.Partition].Records, int(p.BaseOffset)+i; offset >= len(stored) || !bytes.Equal(stored[offset].Value, r.Value) {
				t.Fatalf("%s: offset %d was acknowledged, but the final contents do not have that record", p.Partition, offset)
			}
		}
	}
	if len(acknowledged) != result.Acked || result.Acked == 0 {
		t.Errorf("got %d acknowledged records, want the history's %d", len(acknowledged), result.Acked)
	}
	for _, follower := range []bool{false, true} {
		if !slices.ContainsFunc(log.Fetches, func(f traffic.Fetch) bool { return f.Follower == follower }) {
			t.Errorf("got no fetch with Follower=%t", follower)
		}
	}
	if !slices.ContainsFunc(log.Leaders, func(l traffic.Leader) bool { return l.Epoch > 0 }) {
		t.Errorf("got the leaders %+v, want a change after the crash", log.Leaders)
	}
}
