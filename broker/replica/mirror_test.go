package replica

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// mirrored returns a batch of n records as the source stores it, starting at offset base.
func mirrored(value string, base int64, n int) []byte {
	b := record.Batch(batch(value, n))
	b.SetBaseOffset(base)
	return b
}

// sourceRange is a range of the source's log; see MirrorSource.
type sourceRange struct {
	Batches      []byte
	After, Start int64
}

func (c *cluster) mirror(leader int32, m sourceRange) *appendOutcome {
	c.t.Helper()
	p := c.partition(leader)
	return c.await(func(done func(AppendResult)) *PendingAppend {
		source := MirrorSource{After: m.After, Start: m.Start}
		return submit(p, AppendRequest{Batches: m.Batches, Origin: commitlog.OriginMirror, Acks: -1, Source: source, Done: done})
	})
}

// wantOffsetMismatch checks that an append was rejected because the log ends at end.
func (a *appendOutcome) wantOffsetMismatch(t *testing.T, end int64) {
	t.Helper()
	a.want(t, kerr.OffsetOutOfRange)
	if got := a.get().LastOffset + 1; got != end {
		t.Errorf("reported log end offset = %d, want %d", got, end)
	}
}

// A mirror appends the source's records once, at their original offsets, and rejects all others.
// Its replicas are identical.
func TestMirrorAppendsOnlySourceRecordsAtTheirOffsets(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.settings.Mirror = true
		c.create(topicID, 1, 2, 3)
		c.produce(1, -1, "x", 1).want(t, kerr.PolicyViolation)
		c.mirror(1, sourceRange{After: -1}).wantOffsetMismatch(t, 0)
		c.mirror(1, sourceRange{Batches: mirrored("a", 2, 3)}).want(t, nil)
		c.mirror(1, sourceRange{Batches: mirrored("a", 2, 3)}).wantOffsetMismatch(t, 5)
		// The records in between were lost with a previous leader.
		c.mirror(1, sourceRange{Batches: mirrored("b", 9, 1), After: 8}).wantOffsetMismatch(t, 5)
		c.mirror(1, sourceRange{After: 5}).want(t, nil)
		c.mirror(1, sourceRange{Batches: mirrored("b", 4, 1), After: 5}).wantOffsetMismatch(t, 5)
		c.elect(2, 1, 2, 3)
		c.mirror(2, sourceRange{Batches: mirrored("c", 5, 1), After: 5}).want(t, nil)
		time.Sleep(time.Second)
		c.wantSame(1, 2, 3)
		c.mirror(1, sourceRange{After: 6}).want(t, kerr.NotLeaderForPartition)

		c.settings.Mirror = false // promoted
		c.configure("segment.bytes", "2000000")
		c.mirror(2, sourceRange{Batches: mirrored("d", 6, 1), After: 6}).want(t, kerr.InvalidRequest)
		last := c.produce(2, -1, "own", 1)
		last.want(t, nil)
		if got := last.get().FirstOffset; got != 6 {
			t.Errorf("the first record after the promotion is at offset %d, want 6", got)
		}
	})
}

// The log start offset follows the source's, even past records that the mirror never had.
func TestMirrorFollowsSourceLogStart(t *testing.T) {
	const far = 1 << 40
	testCluster(t, 3, func(c *cluster) {
		c.settings.Mirror = true
		c.create(topicID, 1, 2, 3)
		starts := func(want int64) {
			t.Helper()
			time.Sleep(2 * time.Second)
			for id := int32(1); id <= 3; id++ {
				if got := c.partition(id).Log().StartOffset(); got != want {
					t.Errorf("node %d: log start offset = %d, want %d", id, got, want)
				}
			}
			c.wantSame(1, 2, 3)
		}
		c.mirror(1, sourceRange{Batches: mirrored("a", 0, 5)}).want(t, nil)
		c.mirror(1, sourceRange{After: 5, Start: 3}).want(t, nil)
		starts(3)
		// The source has deleted the first two records.
		c.mirror(1, sourceRange{Batches: mirrored("b", far, 5), After: 5, Start: far + 2}).want(t, nil)
		c.mirror(1, sourceRange{After: far + 5, Start: far + 2}).want(t, nil)
		starts(far + 2)
		c.elect(3, 1, 2, 3)
		c.mirror(3, sourceRange{After: far + 5, Start: far + 20}).want(t, nil) // the source's log is empty
		starts(far + 20)
		c.mirror(3, sourceRange{Batches: mirrored("c", far+20, 1), After: far + 20, Start: far + 20}).want(t, nil)
		starts(far + 20)
	})
}

// A mirror appends the markers of transactions that were open when the topic became a mirror. Any
// other marker would make it diverge from its source.
func TestMirrorAcceptsMarkersOnlyForOpenTransactions(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.create(topicID, 1)
		c.transact(1, 7, 0).want(t, nil)
		c.settings.Mirror = true
		c.configure("segment.bytes", "2000000")
		c.end(1, 8, record.ControlCommit, 1).want(t, nil)
		if end := c.partition(1).Log().EndOffset(); end != 1 {
			t.Errorf("log end offset = %d after the marker of an unknown transaction, want 1", end)
		}
		c.end(1, 7, record.ControlCommit, 1).want(t, nil)
		if end := c.partition(1).Log().EndOffset(); end != 2 {
			t.Errorf("log end offset = %d after the marker of an open transaction, want 2", end)
		}
	})
}

// A log that starts inside a batch moves back to append it. If the write fails, the leader's log
// ends below its high watermark.
func TestMirrorLeaderResignsIfItsLogMovesBack(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.settings.Mirror = true
		c.create(topicID, 1)
		c.mirror(1, sourceRange{Start: 5}).want(t, nil)
		c.nodes[1].failOnce(memenv.OpWrite)
		c.mirror(1, sourceRange{Batches: mirrored("a", 3, 4), After: 5, Start: 5}).want(t, kerr.KafkaStorageError)
		c.settle()
		c.mirror(1, sourceRange{Batches: mirrored("a", 3, 4), After: 3, Start: 5}).want(t, nil)
		if got := c.registration().LeaderEpoch; got == 0 {
			t.Error("the leader continues in epoch 0, want a new epoch")
		}
	})
}
