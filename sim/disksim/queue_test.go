package disksim_test

import (
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/sim/clock"
	"odradek/sim/disksim"
)

func TestSyncsAndWritebacksShareTheQueue(t *testing.T) {
	d := newDisk(1, disksim.Params{Queue: disksim.Queue{Depth: 3 * time.Second, SyncLatency: time.Second, BytesPerSecond: disksim.BlockSize}})
	at := func(seconds int) clock.Time { return clock.Time(time.Duration(seconds) * time.Second) }
	a, b := create(t, d, "a"), create(t, d, "b")
	for _, f := range []*disksim.File{a, b} {
		_, err := f.WriteAt(make([]byte, 3*disksim.BlockSize), 0)
		testutil.Must(t, err)
	}
	if a.StartWriteback(0, 0, 2*disksim.BlockSize); d.Congested(0) {
		t.Error("two seconds of work congest a queue of three")
	}
	if synced, err := d.Synced("a"); synced != 0 || err != nil {
		t.Errorf("a writeback made %d bytes durable (error %v), want none", synced, err)
	}
	if first, second := a.BeginSync(at(2)).Took, b.BeginSync(at(2)).Took; first != 2*time.Second || second != 6*time.Second {
		t.Errorf("the syncs take %v and %v, want 2s for the remaining block, and 4s more for three", first, second)
	}
	if !d.Congested(at(4)) || d.Congested(at(5)) {
		t.Error("writes must wait until three seconds of work are left")
	}
}
