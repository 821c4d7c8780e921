package cluster

import (
	"strings"
	"testing"

	"odradek/broker/metadata"
)

func TestShowUpgrade(t *testing.T) {
	const old, fresh = metadata.Level42, metadata.Level43
	for _, c := range []struct {
		name   string
		status upgradeStatus
		want   []string
	}{
		{"under way", upgradeStatus{old, fresh, []upgradeNode{{1, old, fresh, 1}, {2, old, old, 1}, {3, 0, 0, 1}}, 1, 1},
			[]string{"1     running  4.2 to 4.3\n", "2     running  4.2\n", "3     down     unknown\n", "is 4.2.", "which brings ACLs, mirrors, and voters that change by request, first start the new release on: node 2, 3."}},
		{"ready", upgradeStatus{old, fresh, []upgradeNode{{1, old, fresh, 1}}, 1, 1}, []string{"can go back to the previous release", "odradek cluster upgrade finalize"}},
		{"only share.version differs", upgradeStatus{fresh, fresh, []upgradeNode{{1, old, fresh, 2}, {2, old, fresh, 1}}, 1, 2},
			[]string{"To finalize share.version 2, which brings dead-letter queues, first start the new release on: node 2."}},
		{"share groups are disabled", upgradeStatus{fresh, fresh, []upgradeNode{{1, old, fresh, 2}}, 0, 2}, []string{"nothing to finalize"}},
		{"finalized", upgradeStatus{fresh, fresh, []upgradeNode{{1, old, fresh, 1}}, 1, 1}, []string{"is 4.3.", "nothing to finalize"}},
		{"a release that this program doesn't know", upgradeStatus{98, 99, []upgradeNode{{1, old, 99, 1}}, 1, 1}, []string{"4.2 to level 99", "features that this program doesn't know"}},
	} {
		var out strings.Builder
		if err := c.status.show(&out); err != nil {
			t.Fatal(err)
		}
		for _, want := range c.want {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s: %q is missing in\n%s", c.name, want, out.String())
			}
		}
	}
}
