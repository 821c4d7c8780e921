package check

import (
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// Node 1 acknowledges a record at 30 s, and node 2 replaces it at 31 s. Node 3 is the controller.
func TestLossOfAcksOneNeedsAFaultOfTheLeader(t *testing.T) {
	const second = chaos.Duration(time.Second)
	fault := func(kind chaos.Kind, node int, at, length chaos.Duration) chaos.Outcome {
		return chaos.Outcome{Step: chaos.Step{At: at * second}, Fault: chaos.Fault{Kind: kind, For: length * second}, Nodes: []int{node}}
	}
	slowLink := func(delay time.Duration) []chaos.Outcome {
		o := fault(chaos.SlowLink, 1, 20, 15)
		o.Fault.Params.Delay = &chaos.Delay{Distribution: "constant", Mean: chaos.Duration(delay)}
		return []chaos.Outcome{o}
	}
	for name, c := range map[string]struct {
		faults []chaos.Outcome
		want   oracle.Excuse // "" for a violation
	}{
		"no fault":                    {nil, ""},
		"a crash":                     {[]chaos.Outcome{fault(chaos.Crash, 1, 30, 1)}, oracle.LeaderCrashed},
		"an earlier crash":            {[]chaos.Outcome{fault(chaos.Crash, 1, 25, 1)}, ""},
		"a crash after the loss":      {[]chaos.Outcome{fault(chaos.Crash, 1, 50, 1)}, ""},
		"the successor's crash":       {[]chaos.Outcome{fault(chaos.Crash, 2, 32, 1)}, oracle.LeaderCrashed},
		"a follower's crash":          {[]chaos.Outcome{fault(chaos.Crash, 4, 30, 1)}, ""},
		"a full disk":                 {[]chaos.Outcome{fault(chaos.FullDisk, 1, 29, 5)}, oracle.LeaderDisk},
		"a long pause":                {[]chaos.Outcome{fault(chaos.Pause, 1, 30, 9)}, oracle.SessionExpired},
		"a short pause":               {[]chaos.Outcome{fault(chaos.Pause, 1, 30, 2)}, ""},
		"the controller's pause":      {[]chaos.Outcome{fault(chaos.Pause, 3, 20, 11)}, ""},
		"the successor's last pause":  {[]chaos.Outcome{fault(chaos.Pause, 2, 18, 12)}, ""},
		"a cut to the controller":     {[]chaos.Outcome{fault(chaos.Isolate, 3, 20, 11)}, oracle.SessionExpired},
		"a cut to a follower":         {[]chaos.Outcome{fault(chaos.Isolate, 4, 20, 10)}, ""},
		"a short delay":               {slowLink(80 * time.Millisecond), ""},
		"a long delay":                {slowLink(time.Second), oracle.SessionExpired},
		"a stop":                      {[]chaos.Outcome{fault(chaos.Stop, 1, 30, 1)}, ""},
		"a stop after the follower's": {[]chaos.Outcome{fault(chaos.Stop, 1, 30, 1), fault(chaos.Stop, 2, 28, 2)}, ""},
		"a stop without a follower":   {[]chaos.Outcome{fault(chaos.Stop, 1, 30, 1), fault(chaos.Pause, 2, 28, 2)}, oracle.StoppedUncopied},
	} {
		var found reported
		v, p, acked := NewView(4, &found), history.Partition{Topic: "t0"}, clock.Time(30*second)
		v.Plan = &chaos.Plan{Cluster: chaos.Cluster{Nodes: 4, Topics: onePlan().Cluster.Topics}}
		v.checkReport(nodeReport{"node-3", 0, guest.Line{Event: guest.EventReign, Leader: 3}}, nil)
		v.checkPartition(nodeReport{"node-2", clock.Time(31 * second), guest.Line{Topic: "t0", Leader: 2, LeaderEpoch: 1, ISR: []int32{1, 2}}})
		u := NewUncopied(v)
		u.Acknowledged(acked, "node-1", p, 7)
		record := verdict.LostRecord{Partition: p, Offset: 8, Acks: history.AcksOne, Acked: int64(acked), Resumed: int64(40 * second)}
		u.Check([]verdict.LostRecord{record}, c.faults)
		if got := u.excuse(record, u.acks[p][0], c.faults); got != c.want || (len(found) == 1) != (c.want == "") {
			t.Errorf("%s: got the excuse %q and the violations %v, want the excuse %q, or one violation without it", name, got, found, c.want)
		}
	}
}

// In a compacted topic, the next record may count as kept although the same leader has lost it.
func TestSessionOfAnIsolatedControllerExpiresAfterItsLastRecord(t *testing.T) {
	const second = chaos.Duration(time.Second)
	var found reported
	v, p, acked := NewView(3, &found), history.Partition{Topic: "t0"}, clock.Time(30*second)
	v.Plan = onePlan()
	v.checkReport(nodeReport{"node-1", 0, guest.Line{Event: guest.EventReign, Leader: 1, LeaderEpoch: 1}}, nil)
	v.checkReport(nodeReport{"node-2", clock.Time(32 * second), guest.Line{Event: guest.EventReign, Leader: 2, LeaderEpoch: 2}}, nil)
	u := NewUncopied(v)
	isolation := chaos.Outcome{Step: chaos.Step{At: 29 * second}, Fault: chaos.Fault{Kind: chaos.Isolate, For: 20 * second}, Nodes: []int{1}}
	record := verdict.LostRecord{Partition: p, Acks: history.AcksOne, Acked: int64(acked), Resumed: int64(acked) + 1}
	if got := u.excuse(record, leaderAck{at: acked, node: "node-1"}, []chaos.Outcome{isolation}); got != oracle.SessionExpired {
		t.Errorf("got the excuse %q, want %q", got, oracle.SessionExpired)
	}
}
