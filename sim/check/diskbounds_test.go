package check

import (
	"testing"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/disksim"
)

func viewWithDiskBounds() (*View, *reported) {
	var found reported
	v := NewView(1, &found)
	v.Plan = &chaos.Plan{
		Phases: chaos.Phases{Calm: 10, Faults: 10}, DiskBounds: chaos.DiskBounds{ReadBytes: 100, WriteLatency: 2},
		Schedule: chaos.Schedule{{Kind: chaos.SlowTopic, Params: chaos.Params{Topic: "slow"}}},
	}
	return v, &found
}

func TestResponsesMustExplainReads(t *testing.T) {
	type send struct{ at, missed, sent int }
	for name, test := range map[string]struct {
		sends []send
		want  int
	}{
		"long fetch":          {[]send{{11, 90, 30}, {12, 180, 30}, {13, 270, 30}}, 0},
		"scan":                {[]send{{11, 90, 1}, {12, 180, 1}, {13, 270, 1}}, 1},
		"scan after a fetch":  {[]send{{11, 0, 1000}, {12, 180, 1}}, 1},
		"scan in other phase": {[]send{{9, 500, 1}, {11, 500, 1}, {21, 1000, 1}}, 0},
	} {
		v, found := viewWithDiskBounds()
		for _, s := range test.sends {
			v.CheckReads(clock.Time(s.at), "node-1", disksim.Misses{Bytes: int64(s.missed)}, s.sent)
		}
		if len(*found) != test.want {
			t.Errorf("%s: got violations %v, want %d", name, *found, test.want)
		}
	}
}

func TestOnlyWritesToASlowTopicMayWait(t *testing.T) {
	for name, test := range map[string]struct {
		send history.SendOp
		want int
	}{
		"fast":              {history.SendOp{Invoked: 11, Done: 13, Ended: true}, 0},
		"late":              {history.SendOp{Invoked: 11, Done: 14, Ended: true}, 1},
		"unfinished":        {history.SendOp{Invoked: 11}, 1},
		"before the faults": {history.SendOp{Invoked: 1, Done: 9, Ended: true}, 0},
		"slow topic":        {history.SendOp{Invoked: 11, Asked: history.Partition{Topic: "slow"}}, 0},
	} {
		v, found := viewWithDiskBounds()
		if v.CheckWriteLatency(30, &history.Table{Sends: []history.SendOp{test.send}}); len(*found) != test.want {
			t.Errorf("%s: got violations %v, want %d", name, *found, test.want)
		}
	}
}
