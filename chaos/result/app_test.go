package result

import (
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

func TestProgramWithoutTrafficIsUnknownOrFailsButNotBoth(t *testing.T) {
	orders := traffic.Partition{Topic: "orders"}
	records := []traffic.Record{{Key: []byte("a"), Value: []byte("v")}}
	plan := chaos.DrawUnfocused(1, chaos.RunDefault)
	plan.Schedule = nil
	plan.App = &chaos.App{
		Instances: 1, Unmodified: true,
		Pipelines: []chaos.Pipeline{{From: "orders", To: "payments", Guarantees: []chaos.Guarantee{chaos.AtLeastOnce}}},
	}
	for _, assigned := range []bool{false, true} {
		r := Result{App: &AppActivity{}, Traffic: &traffic.Log{
			Produces: []traffic.Produce{{Client: traffic.InputClient, Sent: time.Second, Answered: time.Second, Partition: orders, Acks: -1, Records: records}},
			Final:    map[traffic.Partition]traffic.Contents{orders: {EndOffset: 1, Records: records}},
			Stopped:  time.Minute,
		}}
		if assigned { // and starts at the latest offset
			r.Traffic.Assignments = []traffic.Assignment{{At: 2 * time.Second, Client: "app-1", Group: "billing", Partitions: []traffic.Partition{orders}}}
		}
		if r.CheckRecords(&plan); (len(r.Violations) > 0) != assigned || (len(r.Report.Unknown) > 0) == assigned {
			t.Errorf("assigned %t: got the violations %v and the reasons %q, want only violations if assigned, and else only reasons", assigned, r.Violations, r.Report.Unknown)
		}
	}
}
