package check

import (
	"slices"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos/oracle"
	"odradek/sim/disksim"
)

func TestReplicaMustBeInOneDirectory(t *testing.T) {
	const segment = "00000000000000000000.log"
	log := map[string]string{segment: ""}
	for _, c := range []struct {
		name  string
		dirs  []string // node 2's extra directories
		file  string   // in each of them
		kinds []string
	}{
		{"one place", nil, "", nil},
		{"somebody else's", []string{"/data-2/t0-7"}, segment, nil},
		{"two places", []string{"/data-2/t0-0"}, segment, []string{"replica-twice"}},
		{"an empty directory", []string{"/data-2/t0-0"}, "", nil},
		{"a folder", []string{"/data-2/t0-0"}, "notes.txt", nil},
		{"under way", []string{"/data-2/t0-0.0123456789abcdef-future"}, "", []string{"move-not-ended"}},
		{"deleted", []string{"/data-2/t0-0.0123456789abcdef-delete"}, segment, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			plan := onePlan()
			plan.Cluster.Dirs = 2
			cluster, found := clusterWith(t, plan, diskWith(t, "/data/t0-0", log), diskWith(t, "/data/t0-0", log), diskWith(t, "/data/t0-0", log))
			for i, n := range cluster.Brokers {
				dirs := []string{"/data-2"}
				if i == 1 {
					dirs = append(dirs, c.dirs...)
				}
				for _, dir := range dirs {
					if err := n.Disk().Mkdir(dir); err != nil {
						t.Fatal(err)
					}
					if c.file == "" {
						continue
					}
					if _, err := n.Disk().Open(dir+"/"+c.file, disksim.OpenFlags{Create: true}); err != nil {
						t.Fatal(err)
					}
				}
			}
			if err := cluster.checkPlacement(); err != nil {
				t.Fatal(err)
			}
			cluster.reportPending(0, nil, func(s *storageScan) {
				testutil.Must(t, s.scanDirectories())
				s.items = slices.DeleteFunc(s.items, func(item oracle.Item) bool { return item.Check == "not-deleted" })
			})
			var kinds []string
			for _, f := range *found {
				kinds = append(kinds, f.Kind)
			}
			if !slices.Equal(kinds, c.kinds) {
				t.Errorf("got violations %v, want the kinds %v", *found, c.kinds)
			}
		})
	}
}
