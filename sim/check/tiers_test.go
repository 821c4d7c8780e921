package check

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"time"
	"uuid"

	"odradek/broker/base/testutil"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

var t0 = history.Partition{Topic: "t0"}

// tieredCluster is the check of a cluster with one tiered partition. Its replica has the offsets 4
// and 5.
type tieredCluster struct {
	*Cluster
	t        *testing.T
	found    *reported
	location format.Partition
	state    guest.Tier
	entry    uint64
}

func newTieredCluster(t *testing.T) *tieredCluster {
	plan := onePlan()
	plan.Cluster.Topics[0].Config = map[string]string{"remote.storage.enable": "true", "retention.bytes": "150"}
	plan.Cluster.Config = map[string]string{"remote.log.manager.task.interval.ms": "1", "remote.log.copy.lag.max.ms": "1", "remote.log.sweep.interval.ms": "1"}
	plan.Restore = &chaos.ClusterRestore{BackupAt: 1000}
	disk := diskWith(t, "/data/t0-0", map[string]string{"00000000000000000004.log": string(epochBatch(0, 4, "ef"))})
	c, found := clusterWith(t, plan, disk, disk, disk)
	id := uuid.UUID{1}
	c.View.ids["t0"] = id.String()
	return &tieredCluster{Cluster: c, t: t, found: found, location: format.Partition{ClusterID: "c", TopicID: id}}
}

// commit stores and commits a manifest with one new segment for each batch.
func (c *tieredCluster) commit(log ...[]byte) *format.Manifest {
	m := &format.Manifest{Version: c.state.Version + 1, Epochs: format.Epochs{{}}}
	var s store.Memory
	for base, batch := range batches(slices.Concat(log...)) {
		segment := format.Segment{Stem: format.NewStem(base, 0), Base: m.End, Next: lastOffset(base, batch) + 1, Size: int64(len(batch))}
		m.ReplaceFrom(len(m.Segments), []format.Segment{segment})
		testutil.Must(c.t, store.PutBytes(c.t.Context(), &s, c.location.Prefix()+segment.Stem+format.LogSuffix, batch))
		testutil.Must(c.t, format.SaveIndex(c.t.Context(), &s, c.location, segment, &format.Index{}))
	}
	testutil.Must(c.t, m.Save(c.t.Context(), &s, c.location))
	for _, name := range m.Objects() {
		content, err := store.GetBytes(c.t.Context(), &s, c.location.Prefix()+name, 1<<20)
		testutil.Must(c.t, cmp.Or(err, c.ObjectStored(0, c.location.Prefix()+name, content)))
	}
	c.state = guest.Tier{Active: true, Version: m.Version, Start: c.state.Start, End: m.End, Bytes: m.Bytes(), Manifest: m.Name}
	c.advance(c.state.Start)
	return m
}

// advance commits a log start offset.
func (c *tieredCluster) advance(start int64) {
	c.state.Start, c.entry = start, c.entry+1
	testutil.Must(c.t, c.TierReported(0, guest.Line{Topic: "t0", TopicID: c.View.ids["t0"], Point: "c", Entry: c.entry, Tier: &c.state}))
}

func (c *tieredCluster) checkEnd() {
	c.checkTiers(clock.Time(time.Minute))
	c.reportPending(time.Minute, nil, (*storageScan).scanTiers)
}

func (c *tieredCluster) checkObjects() {
	c.checkDestroyed(clock.Time(time.Minute), c.tierOf(t0))
	c.reportPending(time.Minute, nil, func(s *storageScan) { s.scanUploads(c.tierOf(t0), nil) })
}

func TestTierViolations(t *testing.T) {
	ab, cd, ef := epochBatch(0, 0, "ab"), epochBatch(0, 2, "cd"), epochBatch(0, 4, "ef")
	for name, c := range map[string]struct {
		act  func(*tieredCluster)
		want []string
	}{
		"a correct tier": {func(c *tieredCluster) { c.commit(ab, cd); c.checkEnd() }, nil},
		"a needed object is deleted": {func(c *tieredCluster) {
			c.ObjectDeleted(0, c.location.Prefix()+c.commit(ab, cd).Segments[0].Stem+format.IndexSuffix)
		}, []string{"object-missing"}},
		"the last copy is deleted": {func(c *tieredCluster) {
			c.ObjectDestroyed(c.location.Prefix()+c.commit(ab, cd).Segments[1].Stem+format.LogSuffix, false)
			c.checkEnd()
		}, []string{"last-copy-deleted"}},
		"the replicas keep a damaged segment": {func(c *tieredCluster) {
			c.ObjectDestroyed(c.location.Prefix()+c.commit(ab, cd, ef).Segments[2].Stem+format.LogSuffix, false)
			c.checkObjects()
		}, nil},
		"a lost segment stays lost": {func(c *tieredCluster) {
			c.ObjectDestroyed(c.location.Prefix()+c.commit(ab, cd, ef).Segments[2].Stem+format.LogSuffix, true)
			c.checkObjects()
		}, []string{"not-uploaded-again"}},
		"a lost segment is put back": {func(c *tieredCluster) {
			key := c.location.Prefix() + c.commit(ab, cd, ef).Segments[2].Stem + format.LogSuffix
			c.ObjectDestroyed(key, true)
			testutil.Must(t, c.ObjectStored(0, key, c.tiers.objects[key].content))
			c.checkObjects()
		}, nil},
		"a segment is put back with other bytes": {func(c *tieredCluster) {
			testutil.Must(t, c.ObjectStored(0, c.location.Prefix()+c.commit(ab).Segments[0].Stem+format.LogSuffix, cd))
		}, []string{"object-overwritten"}},
		"an object is written again": {func(c *tieredCluster) {
			testutil.Must(t, c.ObjectStored(0, c.location.Prefix()+c.commit(ab).Name, nil))
		}, []string{"object-overwritten"}},
		"an abandoned manifest stays, although no record may be lost": {func(c *tieredCluster) {
			c.commit(ab)
			testutil.Must(t, c.ObjectStored(0, c.location.Prefix()+"1"+format.AbandonedSuffix, nil))
			c.commit(ab, cd)
			c.checkEnd()
		}, []string{"object-orphaned"}},
		"an abandoned manifest stays after an unclean election": {func(c *tieredCluster) {
			c.Plan.Cluster.Topics[0].Config["unclean.leader.election.enable"] = "true"
			c.Plan.Schedule = chaos.Schedule{{Kind: chaos.Crash, Target: chaos.Node(1)}}
			c.commit(ab)
			testutil.Must(t, c.ObjectStored(0, c.location.Prefix()+"1"+format.AbandonedSuffix, nil))
			c.commit(ab, cd)
			c.reportPending(time.Minute, nil, (*storageScan).scanOrphans)
		}, nil},
		"a replaced manifest stays":      {func(c *tieredCluster) { c.commit(ab); c.commit(ab, cd); c.checkEnd() }, []string{"object-orphaned"}},
		"offsets are missing":            {func(c *tieredCluster) { c.commit(ab, ef) }, []string{"tier-disorder"}},
		"deleted offsets are missing":    {func(c *tieredCluster) { c.commit(ab); c.advance(4); c.commit(ab, ef) }, nil},
		"the first offset is missing":    {func(c *tieredCluster) { c.commit(ab); c.advance(3); c.commit(ab, ef) }, []string{"tier-disorder"}},
		"a tiered record changes":        {func(c *tieredCluster) { c.commit(ab); c.commit(epochBatch(0, 0, "xy")) }, []string{"tier-differs", "logs-fork"}},
		"the replicas start too late":    {func(c *tieredCluster) { c.commit(ab); c.checkEnd() }, []string{"tier-gap"}},
		"the start goes back":            {func(c *tieredCluster) { c.commit(ab, cd); c.advance(1); c.advance(0) }, []string{"tier-went-back"}},
		"less than retention.bytes stay": {func(c *tieredCluster) { c.commit(ab, cd); c.advance(4); c.StartMoves(&history.Table{}) }, []string{"deleted-early"}},
		"records are deleted on request": {func(c *tieredCluster) {
			c.commit(ab, cd)
			c.advance(4)
			c.StartMoves(&history.Table{Deletes: []history.DeleteOp{{Partition: t0, Offset: 4}}})
		}, nil},
		"the tier differs from the replicas": {func(c *tieredCluster) {
			c.commit(ab, cd, epochBatch(0, 4, "xy"))
			testutil.Must(t, c.compareReplicas())
		}, []string{"replicas-differ"}},
	} {
		cluster := newTieredCluster(t)
		cluster.TransactionMax = func() time.Duration { return 0 }
		if c.act(cluster); !slices.Equal(slices.Compact(cluster.found.kinds()), c.want) {
			t.Errorf("%s: got the violations %v, want the kinds %v", name, *cluster.found, c.want)
		}
	}
}

func TestDamagedSegmentExcusesOrphansOnlyWithoutItsIndex(t *testing.T) {
	for indexLost, want := range map[bool][]string{true: nil, false: {"object-orphaned"}} {
		c := newTieredCluster(t)
		c.Plan.Cluster.Topics[0].Config["cleanup.policy"] = "compact"
		stem := c.location.Prefix() + c.commit(epochBatch(0, 0, "ab")).Segments[0].Stem
		c.commit(epochBatch(0, 0, "ab"))
		testutil.Must(t, c.ObjectStored(0, c.location.Prefix()+"1"+format.AbandonedSuffix, nil))
		if c.ObjectDestroyed(stem+format.LogSuffix, false); indexLost {
			c.ObjectDestroyed(stem+format.IndexSuffix, true)
		}
		*c.found = nil
		if c.reportPending(time.Minute, nil, (*storageScan).scanOrphans); !slices.Equal(slices.Compact(c.found.kinds()), want) {
			t.Errorf("index lost = %t: got the violations %v, want the kinds %v", indexLost, *c.found, want)
		}
	}
}

// recentBatch is an epochBatch that was written when the run began.
func recentBatch(base int64, text string) []byte {
	batch := epochBatch(0, base, text)
	binary.BigEndian.PutUint64(batch[maxTimestampAt:], uint64(clock.Epoch/int64(time.Millisecond)))
	binary.BigEndian.PutUint32(batch[crcAt:], crc32.Checksum(batch[attributesAt:], castagnoli))
	return batch
}

func TestRetentionIgnoresRecordsThatTheTierHasCompacted(t *testing.T) {
	for want, tiered := range [][]byte{nil, recentBatch(4, "ef")} {
		c := newTieredCluster(t)
		c.Plan.Cluster.Topics[0].Config = map[string]string{"remote.storage.enable": "true", "cleanup.policy": "compact,delete", "retention.ms": "1000"}
		c.Brokers[0].SwapDisk(diskWith(t, "/data/t0-0", map[string]string{"00000000000000000004.log": string(recentBatch(4, "ef"))}))
		c.commit(tiered, recentBatch(6, "gh"))
		c.advance(6)
		if c.StartMoves(&history.Table{}); len(*c.found) != want {
			t.Errorf("with %d deleted bytes in the tier: got the violations %v, want %d", len(tiered), *c.found, want)
		}
	}
}

func TestLatestSettingsDecideWhetherATopicUploads(t *testing.T) {
	c := newTieredCluster(t)
	c.Plan.Side.TopicChanges = []chaos.TopicChange{{Topic: "t0", Config: map[string]string{"retention.ms": "-1"}}}
	for _, entry := range []int{2, 1} {
		c.View.Take("node-1", 0, fmt.Appendf(nil, `{"event":"settings","leader":-1,"topic":"t0","entry":%d,"settings":{"remote.storage.enable":"%t"}}`, entry, entry == 1))
	}
	c.reportPending(time.Minute, nil, func(s *storageScan) {
		if !s.Plan.Uploads("t0") || s.configured("t0").Uploads("t0") {
			t.Error("the plan's settings, or those of an older report, count as the topic's")
		}
	})
}

// tableOf returns a history of successful operations, each given as its invocation and completion.
func tableOf(t *testing.T, events ...history.Event) *history.Table {
	text, err := history.AppendHeader(nil, history.Header{Run: "test"})
	testutil.Must(t, err)
	out := bytes.NewBuffer(text)
	recorder := history.NewRecorder(history.NewLineWriter(out), "client", func() int64 { return 1 })
	for pair := range slices.Chunk(events, 2) {
		id, err := recorder.Invoke(pair[0])
		pair[1].Op, pair[1].Type = pair[0].Op, history.OK
		testutil.Must(t, cmp.Or(err, recorder.Done(id, pair[1])))
	}
	table, err := history.Collect(out)
	testutil.Must(t, err)
	return table
}

func TestRestoreViolations(t *testing.T) {
	send := func(value, txn string, offset int64) []history.Event {
		return []history.Event{{Op: history.Send, Topic: "t0", Value: value, Acks: history.AcksAll, Txn: txn}, {Offset: offset}}
	}
	position := func(offset int64) []history.Position { return []history.Position{{Topic: "t0", Offset: offset}} }
	run := func(letters string) []history.Run {
		return []history.Run{{Topic: "t0", Values: strings.Split(letters, "")}}
	}
	// b and c are a committed transaction, and d an open one.
	before := tableOf(t, slices.Concat(send("a", "", 0), send("b", "x", 1), send("c", "x", 2), send("d", "y", 3), []history.Event{
		{Op: history.EndTxn, Txn: "x", Commit: true}, {}, {Op: history.Commit, Group: "g", Positions: position(3)}, {},
	})...)
	for _, c := range []struct {
		read, visible  string
		covered, group int64
		want           []string
	}{
		{"abcd", "abc", 4, 3, nil},
		{"abcd", "abc", 3, 3, []string{"backup-incomplete"}},
		{"abc", "abc", 4, 3, []string{"restore-loses-records"}},
		{"abcd", "a", 4, 3, []string{"restore-loses-records"}},
		{"acbd", "abc", 4, 3, []string{"restore-differs"}},
		{"abcd", "ab", 4, 3, []string{"restore-tears-transaction", "restore-loses-records"}},
		{"abcd", "abcd", 4, 3, []string{"restore-tears-transaction"}},
		{"abcd", "abc", 4, 2, []string{"restore-moves-group"}},
		{"abcd", "abc", 4, 5, []string{"restore-moves-group"}},
	} {
		cluster := newTieredCluster(t)
		cluster.Plan.Groups = []chaos.Group{{Name: "g"}}
		cluster.commit(epochBatch(0, 0, "abc"))
		after := tableOf(t, append(send("new", "", int64(len(c.read))),
			history.Event{Op: history.Poll}, history.Event{Runs: run(c.read)}, history.Event{Op: history.View}, history.Event{Runs: run(c.visible)},
			history.Event{Op: history.Committed, Group: "g"}, history.Event{Positions: position(c.group)})...)
		cluster.Restored(0, Restore{Before: before, After: after, Covered: []guest.Coverage{{Topic: "t0", End: c.covered}}})
		if !slices.Equal(cluster.found.kinds(), c.want) {
			t.Errorf("%+v: got the violations %v", c, *cluster.found)
		}
	}
}
