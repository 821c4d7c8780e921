package disksim_test

import (
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/sim/disksim"
)

// smallCache holds four blocks, and reads one per second.
var smallCache = disksim.Params{
	SyncPath: true, Cache: disksim.Cache{Bytes: 4 * disksim.BlockSize, Latency: time.Millisecond, BytesPerSecond: disksim.BlockSize},
}

func TestOnlyCacheMissesCostTime(t *testing.T) {
	d := newDisk(1, smallCache)
	f := create(t, d, "f")
	write(t, f, make([]byte, 8*disksim.BlockSize), 0)
	testutil.Must(t, f.BeginSync(0).Complete())
	expect := func(what string, first int64, want time.Duration) {
		t.Helper()
		if got := create(t, d, "f").Load(first*disksim.BlockSize, 2*disksim.BlockSize); got != want {
			t.Errorf("reading two blocks %s took %v, want %v", what, got, want)
		}
	}
	const miss = 2*time.Second + time.Millisecond
	expect("that were just written", 6, 0)
	expect("that were evicted", 0, miss)
	d.Crash()
	expect("again after a crash", 0, 0)
	d.PowerLoss()
	d.PowerOn()
	expect("after a power loss", 0, miss)
	if got, want := d.Misses(), (disksim.Misses{Bytes: 4 * disksim.BlockSize, LastFile: "f"}); got != want {
		t.Errorf("got misses %v, want %v", got, want)
	}
	d.SetParams(disksim.Params{})
	expect("without a limit", 4, 0)
}

func TestTopicDelayAffectsOnlyItsPartitions(t *testing.T) {
	d := newDisk(1, smallCache)
	d.SetFaults(disksim.Faults{TopicDelays: map[string]time.Duration{"t": time.Hour}})
	for dir, want := range map[string]bool{"t-12": true, "t-1-0": false, "t1-0": false, "t": false} {
		testutil.Must(t, d.Mkdir(dir))
		f := create(t, d, dir+"/0.log")
		write(t, f, make([]byte, 8*disksim.BlockSize), 0)
		if read, sync := f.Load(0, 1), f.BeginSync(0).Took; read >= time.Hour != want || sync >= time.Hour != want {
			t.Errorf("%s: a read took %v and a sync %v, want a delay: %t", dir, read, sync, want)
		}
	}
}
