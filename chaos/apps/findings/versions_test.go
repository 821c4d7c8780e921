package findings

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

func TestUnservedVersionExcusesOnlyWhatItCanCause(t *testing.T) {
	pipeline := chaos.Pipeline{From: "orders", To: "payments", Guarantees: []chaos.Guarantee{chaos.AtLeastOnce}}
	plan := chaos.WithAppOf(chaos.DrawForApp(1, chaos.RunDefault), chaos.App{Instances: 1, Pipelines: []chaos.Pipeline{pipeline}})
	for key, excused := range map[kmsg.Key]bool{kmsg.OffsetCommit: true, kmsg.DescribeConfigs: false} {
		r := newRun()
		r.consumeAB()
		r.Unserved = []traffic.Unserved{{Instance: "app-1", Key: key}}
		o := CheckPlan(r.finish(), &plan, false)
		if len(o.Findings) != 1 || o.Findings[0].Warning != excused || len(o.Unknown) != 1 || !strings.HasPrefix(o.Unknown[0], "app-1 sent "+key.Name()+" v0") {
			t.Errorf("%s: got %+v, want one finding with Warning=%t, and the request as the reason", key.Name(), o, excused)
		}
	}
}
