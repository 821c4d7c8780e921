package simulator

import (
	"fmt"
	"strings"
	"testing"

	"odradek/chaos"
)

func TestPlanFileLeavesOutMachineKeys(t *testing.T) {
	planWith := func(key, value string) string {
		return fmt.Sprintf(`{"odradek_plan": 1, "phases": {"calm": "1s"}, "cluster": {"nodes": 1, "config": {%q: %q}, "own": [{"node": 1, "config": {"log.dirs": "/a"}}]}}`, key, value)
	}
	for _, c := range []struct{ key, value, want string }{
		{"advertised.listeners", "A://a:1", "[cluster.config.advertised.listeners cluster.own[0].config.log.dirs] map[] map[]"},
		{"zookeeper.connect", "a:1", "[cluster.config.zookeeper.connect cluster.own[0].config.log.dirs] map[] map[]"},
		{"num.io.threads", "8", "map[num.io.threads:8] map[]"},
		{"acme.mode", "a", "unknown configuration key acme.mode"},
		{"replica.lag.time.max.ms", "soon", "Invalid value soon"},
	} {
		var got strings.Builder
		o := simOptions{planFile: "plan.json", planText: []byte(planWith(c.key, c.value))}
		if plan, err := o.plan(); err != nil {
			got.WriteString(err.Error())
		} else {
			fmt.Fprint(&got, o.dropped, plan.Cluster.Config, plan.Cluster.Own[0].Config)
		}
		if !strings.Contains(got.String(), c.want) {
			t.Errorf("%s: got %q, want %q", c.key, &got, c.want)
		}
	}
}

// Otherwise the file of --write-plan would not replay its seed.
func TestGeneratedPlansKeepTheirSettings(t *testing.T) {
	for seed := range uint64(20) {
		plan := chaos.DrawFor(seed, chaos.RunDefault)
		if removed, err := removeMachineKeys(&plan.Cluster), checkSettings(&plan.Cluster); removed != nil || err != nil {
			t.Errorf("seed %d: got the removed keys %v and the error %v, want neither", seed, removed, err)
		}
	}
}
