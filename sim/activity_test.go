package sim

import (
	"strings"
	"testing"

	"odradek/chaos"
)

// Clients keep running while their topic is recreated, and the history tells the incarnations apart.
func TestActivityOutlivesItsTopic(t *testing.T) {
	plan, topics := smallPlan(), []string{"m0"}
	plan.Activity = &chaos.Activity{
		Topics: []chaos.Topic{{Name: "m0", Partitions: 1, ReplicationFactor: 3}},
		Steps: []chaos.ActivityStep{
			{At: seconds(3), For: seconds(4), Do: chaos.ActProduce, Topics: topics, Pause: seconds(0.1)},
			{At: seconds(3), For: seconds(4), Do: chaos.ActConsume, Topics: topics, Pause: seconds(0.1)},
			{At: seconds(4), For: seconds(0.2), Do: chaos.ActRecreate, Topics: topics},
			{At: seconds(6), For: seconds(1), Do: chaos.ActProduce, Topics: topics, Pause: seconds(0.1)},
			{At: seconds(7), For: seconds(0.2), Do: chaos.ActUndo, Topics: topics},
		},
	}
	o := observe(t, plan)
	o.pass()
	for _, want := range []string{`"op":"delete-topic"`, `"topic":"m0.1","partition":-1`, `"topic":"m0.2","partition":-1`} {
		if !strings.Contains(o.written.String(), want) {
			t.Errorf("the history has no %s", want)
		}
	}
}
