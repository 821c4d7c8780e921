package check

import (
	"fmt"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/linearizability/history"
	"odradek/sim/disksim"
)

func TestLeaderMustCommitItsLastRecords(t *testing.T) {
	for _, test := range []struct {
		read, stored int64
		want         int
	}{{2, 0, 0}, {1, 2, 0}, {1, 1, 1}} {
		disk := diskWith(t, "/data/t0-0", map[string]string{"00000000000000000000.log": string(epochBatch(0, 0, "ab"))})
		file, err := disk.Open("/data/replication-offset-checkpoint", disksim.OpenFlags{Create: true})
		testutil.Must(t, err)
		_, err = file.WriteAt(fmt.Appendf(nil, "0\n2\nxt0 0 9\nt0 0 %d\n", test.stored), 0)
		testutil.Must(t, err)
		c, found := clusterWith(t, onePlan(), disk, disk, disk)
		c.reportPending(time.Minute, &history.Table{Ends: []history.OffsetsOp{{Partition: t0, End: test.read}}}, (*storageScan).scanWatermarks)
		if len(*found) != test.want {
			t.Errorf("%+v: got the violations %v", test, *found)
		}
	}
}
