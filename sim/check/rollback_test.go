package check

import (
	"slices"
	"testing"

	"odradek/chaos"
	"odradek/sim/guest"
	"odradek/sim/host"
)

func TestNodesMustAgreeAfterRollback(t *testing.T) {
	const serving = `{"event":"serving"}`
	lost, kept := said(0, 5, 1, 3, 1, 2), said(0, 5, 2, 3, 2, 3)
	superseded := host.Exit{Reason: host.Exited, Code: guest.ExitSuperseded}
	for name, c := range map[string]struct {
		during, after []string // the reports of node 1; node 2 reports kept during the rollback
		want          []string
	}{
		"it restarts and follows":    {during: []string{serving, kept, reign(2)}},
		"it keeps the lost metadata": {want: []string{"metadata-differs", "two-leaders"}},
		"it forks later":             {during: []string{serving, kept}, after: []string{lost}, want: []string{"metadata-differs", "two-leaders"}},
	} {
		var found reported
		cluster := NewCluster(Cluster{Plan: &chaos.Plan{}, Brokers: nodesWith(t, nil, nil), View: NewView(3, &found), Report: &found})
		report := func(node string, lines ...string) {
			for _, line := range lines {
				cluster.View.Take(node, 0, []byte(line))
			}
		}
		report("node-1", lost, reign(2))
		cluster.BeginRollback()
		report("node-2", kept)
		report("node-1", c.during...)
		if len(found) > 0 || !cluster.Superseded(superseded) {
			t.Errorf("%s: want no violation and a legitimate stop during the rollback, got %v", name, found)
		}
		cluster.EndRollback()
		report("node-1", c.after...)
		if !slices.Equal(found.kinds(), c.want) || cluster.Superseded(superseded) {
			t.Errorf("%s: want %v and no legitimate stop after the rollback, got %v", name, c.want, found)
		}
	}
}
