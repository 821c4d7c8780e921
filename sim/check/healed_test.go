package check

import (
	"slices"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// reportPending reports the items that a scan finds as violations.
func (c *Cluster) reportPending(horizon time.Duration, table *history.Table, scan func(*storageScan)) {
	s := c.newScan(clock.Time(horizon), horizon, table)
	scan(s)
	for _, item := range s.items {
		c.violate(s.now, item.Check, item.Detail)
	}
}

func (c *Cluster) reportDirectories(t *testing.T, horizon time.Duration, table *history.Table) {
	c.reportPending(horizon, table, func(s *storageScan) { testutil.Must(t, s.scanDirectories()) })
}

func TestOpenTransactionIsPendingUnlessItsTimeoutIsFarAway(t *testing.T) {
	open := written{producer: 1, attributes: txnFlag}.batch()
	marker := written{base: 3, producer: 1, attributes: txnFlag | controlFlag}.batch()
	for name, test := range map[string]struct {
		log     []byte
		timeout time.Duration
		want    []string
		excused bool
	}{
		"ended":        {slices.Concat(open, marker), time.Second, nil, false},
		"open":         {open, time.Second, []string{"transaction-not-ended"}, false},
		"long timeout": {open, time.Hour, nil, true},
	} {
		disk := diskWith(t, "/data/t0-0", map[string]string{"00000000000000000000.log": string(test.log)})
		c, found := clusterWith(t, onePlan(), disk, disk, disk)
		c.TransactionMax, c.TransactionTimeouts = func() time.Duration { return time.Hour }, map[int64]time.Duration{1: test.timeout}
		c.reportPending(10*time.Second, nil, (*storageScan).scanTails)
		if excused := c.View.Ledger.Excused("transaction-not-ended", "producer 1"); !slices.Equal(found.kinds(), test.want) || excused != test.excused {
			t.Errorf("%s: got %v and excused = %t, want %v and %t", name, *found, excused, test.want, test.excused)
		}
	}
}

func TestOutageIsPermittedOnlyIfEveryLastReplicaWasHit(t *testing.T) {
	wipe, power, crash := chaos.WipeDisk, chaos.PowerLoss, chaos.Crash
	for name, test := range map[string]struct {
		faults []chaos.Kind // by node
		at     clock.Time
		want   oracle.Excuse
	}{
		"a wipe and power losses":           {[]chaos.Kind{wipe, power, power}, 2, oracle.LostLastReplicas},
		"one node only crashed":             {[]chaos.Kind{wipe, power, crash}, 2, ""},
		"no log was lost":                   {[]chaos.Kind{power, power, power}, 2, ""},
		"the replicas caught up afterwards": {[]chaos.Kind{wipe, power, power}, 0, ""},
	} {
		disk := diskWith(t, "/data/t0-0", nil)
		c, _ := clusterWith(t, onePlan(), disk, disk, disk)
		c.View.Plan = c.Plan
		for i, kind := range test.faults {
			c.Took(test.at, step(i, kind, false, i+1))
		}
		c.View.Take("node-1", 3, []byte(said(0, 1, -1, 1)))
		if got := c.PermittedOutage(t0); got != test.want {
			t.Errorf("%s: got the excuse %q, want %q", name, got, test.want)
		}
	}
}

// A controller that starts after a power loss may shrink an ISR before its other members have registered.
func TestLossCountsUntilItsNodeHasRegistered(t *testing.T) {
	for registered, want := range map[clock.Time]oracle.Excuse{3: "", 5: oracle.LostLastReplicas} {
		disk := diskWith(t, "/data/t0-0", nil)
		c, _ := clusterWith(t, onePlan(), disk, disk, disk)
		c.View.Plan = c.Plan
		c.Took(1, step(0, chaos.PowerLoss, false, 3))
		c.View.Lost([]int{3})
		c.View.checkReport(nodeReport{"node-3", 2, guest.Line{Event: guest.EventServing}}, nil)
		c.View.checkReport(nodeReport{"node-3", registered, guest.Line{Event: guest.EventReady, Leader: -1}}, nil)
		c.View.Take("node-1", 4, []byte(said(0, 1, 2, 1, 2, 3)))
		c.Took(5, step(1, chaos.WipeDisk, false, 2))
		c.View.Take("node-1", 6, []byte(said(0, 2, -1, 2)))
		if got := c.PermittedOutage(t0); got != want {
			t.Errorf("registered at %d: got the excuse %q, want %q", registered, got, want)
		}
	}
}

func TestOutageOfARestoredPartitionIsPermittedOnlyIfAnEmptyLogMayBeLost(t *testing.T) {
	for name, test := range map[string]struct {
		fault   chaos.Kind
		deleted string
		log     []byte
		want    oracle.Excuse
	}{
		"after a power loss": {chaos.PowerLoss, "id", nil, oracle.LostEmptyLog},
		"after a crash":      {chaos.Crash, "id", nil, ""},
		"never deleted":      {chaos.PowerLoss, "other", nil, ""},
		"with records":       {chaos.PowerLoss, "id", written{}.batch(), ""},
	} {
		disk := diskWith(t, "/data/t0-0", map[string]string{"00000000000000000000.log": string(test.log)})
		c, _ := clusterWith(t, onePlan(), disk, disk, disk)
		c.View.Plan = c.Plan
		c.Took(1, step(0, test.fault, false, 1))
		c.View.noteDeletion(2, guest.Line{Topic: "t0", TopicID: test.deleted})
		c.View.checkPartition(nodeReport{"node-2", 3, guest.Line{Topic: "t0", TopicID: "id", PartitionEpoch: 2, Leader: -1, Replicas: []int32{1, 2, 3}}})
		if got := c.PermittedOutage(t0); got != test.want {
			t.Errorf("%s: got the excuse %q, want %q", name, got, test.want)
		}
	}
}

func TestLateReportOfADeletionDoesNotHideARestoredPartition(t *testing.T) {
	disk := diskWith(t, "/data/t0-0", nil)
	c, _ := clusterWith(t, onePlan(), disk, disk, disk)
	deleted := guest.Line{Topic: "t0", TopicID: "id", Entry: 7}
	c.View.noteDeletion(1, deleted)
	c.View.checkPartition(nodeReport{"node-2", 2, guest.Line{Topic: "t0", TopicID: "id", PartitionEpoch: 2, Leader: -1, Replicas: []int32{1, 2, 3}}})
	if c.View.noteDeletion(3, deleted); c.View.isDeleted(t0) {
		t.Error("the partition counts as deleted after a repeated report")
	}
	deleted.Entry = 9
	if c.View.noteDeletion(4, deleted); !c.View.isDeleted(t0) {
		t.Error("the partition does not count as deleted after a second deletion")
	}
}

func TestOutageIsPermittedIfTheOnlyReplicaThatWasEverInSyncIsLost(t *testing.T) {
	for want, isr := range map[oracle.Excuse][]int32{oracle.LostLastReplicas: {1}, "": {1, 2}} {
		disk := diskWith(t, "/data/t0-0", nil)
		c, _ := clusterWith(t, onePlan(), disk, disk, disk)
		c.View.Plan = c.Plan
		report := func(at clock.Time, line guest.Line) {
			line.TopicID, line.Replicas = "id", []int32{1, 2, 3}
			c.View.checkPartition(nodeReport{"node-2", at, line})
		}
		report(1, guest.Line{Topic: "former-name", Leader: 1, ISR: isr})
		c.Took(2, step(0, chaos.WipeDisk, false, 1))
		report(3, guest.Line{Topic: "t0", PartitionEpoch: 1, Leader: -1, LeaderEpoch: 1})
		if got := c.PermittedOutage(t0); got != want {
			t.Errorf("created with the ISR %v: got the excuse %q, want %q", isr, got, want)
		}
	}
}
