package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/protocol/problem"
	"odradek/broker/record"
)

// scrubbedSegments is the number of sealed segments that fillSegments writes, of one batch each.
const scrubbedSegments = 20

// fillSegments creates a partition on node 1 whose last sealed segment is damaged.
func (c *cluster) fillSegments() {
	c.settings.Log.SegmentBytes = 100
	c.create(topicID, 1)
	for range scrubbedSegments + 1 {
		c.produce(1, 1, "value", 1)
	}
	c.settle()
	f, err := c.nodes[1].disk.Open(fmt.Sprintf("data/t-0/%020d.log", scrubbedSegments-1), 0)
	if err == nil {
		_, err = f.WriteAt([]byte("xx"), 65)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// scrubSlowly has node 1 scrub one segment per second.
func (c *cluster) scrubSlowly() {
	c.nodes[1].manager.SetScrub(config.Scrub{Enabled: true, BytesPerSecondMax: scrubStepBytes, Interval: time.Hour})
}

func (c *cluster) problemKinds() (kinds []problem.Kind) {
	for _, p := range c.nodes[1].manager.Problems() {
		kinds = append(kinds, p.Kind)
	}
	return kinds
}

func TestScrubCoversAllSegmentsDespiteRestarts(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.fillSegments()
		runs := 1
		for ; runs < 10; runs++ {
			c.scrubSlowly()
			if time.Sleep(scrubStartDelay + 5*time.Second); len(c.problemKinds()) > 0 {
				break
			}
			c.nodes[1].stop()
			c.nodes[1].start()
		}
		if runs < 3 || runs > 5 {
			t.Fatalf("the damage was found in run %d, want about %d segments at 5 per run", runs, scrubbedSegments)
		}

		// Known damage is reported again without waiting for the scrub to reach it.
		time.Sleep(time.Minute)
		c.nodes[1].stop()
		c.nodes[1].start()
		c.settle()
		if got := c.problemKinds(); !slices.Equal(got, []problem.Kind{problem.RecordsLost}) {
			t.Errorf("after a restart the problems are %v, want %s", got, problem.RecordsLost)
		}
	})
}

func TestDisabledScrubReadsNothingAndIsReported(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		m := c.nodes[1].manager
		m.SetScrub(config.Scrub{BytesPerSecondMax: 1 << 30, Interval: time.Second})
		c.fillSegments()
		time.Sleep(time.Minute)
		if got := c.problemKinds(); !slices.Equal(got, []problem.Kind{problem.ScrubDisabled}) || m.ScrubTotals().Bytes > 0 {
			t.Errorf("problems %v and totals %+v, want only %s and no bytes", got, m.ScrubTotals(), problem.ScrubDisabled)
		}
	})
}

func TestFollowerThatCatchesUpGetsNoWrongOffset(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produce(1, 1, "value", 1)
		c.settle()
		f, err := c.nodes[1].disk.Open(fmt.Sprintf("data/t-0/%020d.log", 0), 0)
		if err == nil {
			_, err = f.WriteAt([]byte{1}, 5)
			err = errors.Join(err, f.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
		c.nodes[2].stop() // it must not supply a copy
		p, _ := c.nodes[1].manager.Partition(topicID, 0)
		got := p.readLog(p.Log(), &FetchRequest{ReplicaID: 2, MaxBytes: 1 << 20}, 1, FetchResult{HighWatermark: 1})
		if got.Slice != nil || len(p.Log().Damage()) != 1 {
			t.Errorf("got %+v and damage %v, want no records and one damaged range", got, p.Log().Damage())
		}
		c.nodes[2].start()
	})
}

// fixedSource is a replica with one batch per offset, in the given leader epochs. It does not
// verify what it sends, like a node of an earlier release.
type fixedSource struct {
	batches []record.Batch
	err     error
}

// sourceOf parses one character per offset: a leader epoch, x for a wrong CRC, or - for a gap.
func sourceOf(epochs string) *fixedSource {
	s := &fixedSource{}
	for offset, c := range epochs {
		b := record.Batch(batch("value", 1))
		b.SetBaseOffset(int64(offset))
		b.SetPartitionLeaderEpoch(c - '0')
		if c == 'x' {
			b.SetPartitionLeaderEpoch(1)
			b[len(b)-2]++
		}
		if c != '-' {
			s.batches = append(s.batches, b)
		}
	}
	return s
}

func (s *fixedSource) String() string { return "source" }

func (s *fixedSource) read(_ context.Context, offset int64) (batches []byte, resume int64, err error) {
	for _, b := range s.batches {
		if b.BaseOffset() >= offset {
			batches = append(batches, b...)
		}
	}
	return batches, 1 << 40, s.err
}

// epochOne is a log of six offsets in leader epoch 1.
type epochOne struct{}

func (epochOne) StartOffset() int64  { return 0 }
func (epochOne) EndOffset() int64    { return 6 }
func (epochOne) EpochAt(int64) int32 { return 1 }

func TestCopierAcceptsOnlyVerifiedBatches(t *testing.T) {
	down := &fixedSource{err: errors.New("down")}
	for _, c := range []struct {
		name    string
		gaps    bool
		sources []copySource
		want    string // of offsets 1 to 4
	}{
		{"pieces from two sources", false, []copySource{sourceOf("11x1x1"), sourceOf("1x1x11")}, "[1 2 3 4] lost []"},
		{"a source is down", false, []copySource{down, sourceOf("111111")}, "[1 2 3 4] lost []"},
		{"a source that is down may have it", false, []copySource{down, sourceOf("11-111")}, "error"},
		{"wrong CRC", false, []copySource{sourceOf("11x111")}, "error"},
		{"diverged source", false, []copySource{sourceOf("111222")}, "[1 2] lost [3-4]"},
		{"short source", false, []copySource{sourceOf("11")}, "[1] lost [2-4]"},
		{"gap", false, []copySource{sourceOf("11--11")}, "[1 4] lost [2-3]"},
		{"gap in a compacted topic", true, []copySource{sourceOf("1-1--1")}, "[2] lost []"},
		{"gap before diverged records", true, []copySource{sourceOf("11---2")}, "[1] lost [2-4]"},
	} {
		var copied []int64
		copier := copier{log: epochOne{}, sources: c.sources, gaps: c.gaps}
		lost, _, err := copier.copy(t.Context(), commitlog.Damage{StartOffset: 1, EndOffset: 5, Length: 1}, func(b record.Batch) error {
			copied = append(copied, b.BaseOffset())
			return nil
		})
		got := fmt.Sprintf("%v lost %v", copied, lost)
		if err != nil {
			got = "error"
		}
		if got != c.want {
			t.Errorf("%s: got %s (%v), want %s", c.name, got, err, c.want)
		}
	}
}

// Offsets 1 and 2 are a gap of compaction, but the source can't confirm that: it is damaged there.
func TestCopyWithAnExtraEmptyBatchIsComplete(t *testing.T) {
	source := &partlyDamagedSource{sourceOf("---111"), 3}
	empty, err := source.batches[0].Compacted(nil, record.NoDeleteHorizon)
	if err != nil {
		t.Fatal(err)
	}
	source.batches[0] = empty
	size := int64(len(source.batches[1]))
	for length, want := range map[int64]string{size: "[]", size + int64(len(empty)): "[]", 2 * size: "[1-2]"} {
		copier := copier{log: epochOne{}, sources: []copySource{source}, gaps: true}
		lost, _, err := copier.copy(t.Context(), commitlog.Damage{StartOffset: 1, EndOffset: 5, Length: length}, func(record.Batch) error { return nil })
		if got := fmt.Sprint(lost); err != nil || got != want {
			t.Errorf("%d damaged bytes: lost %s with error %v, want %s", length, got, err, want)
		}
	}
}

// partlyDamagedSource is a replica that knows that it is damaged below an offset.
type partlyDamagedSource struct {
	*fixedSource
	intactFrom int64
}

func (s *partlyDamagedSource) read(ctx context.Context, offset int64) (batches []byte, resume int64, err error) {
	if offset < s.intactFrom {
		return nil, s.intactFrom, nil
	}
	return s.fixedSource.read(ctx, offset)
}

func FuzzScrubCheckpoint(f *testing.F) {
	golden := []byte("0\nscrub orders 3 52000\ndamage orders 1 1200\n")
	if state, err := decodeScrubState(golden); err != nil || !bytes.Equal(state.encode(), golden) {
		f.Fatalf("decoded %+v with error %v, want the content of %q", state, err, golden)
	}
	if _, err := decodeScrubState([]byte("1\n")); err == nil {
		f.Fatal("version 1 was accepted, want an error")
	}
	f.Add(golden)
	f.Fuzz(func(t *testing.T, content []byte) {
		want, _ := decodeScrubState(content) // after an error it is empty
		if got, err := decodeScrubState(want.encode()); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v and error %v, want %+v", got, err, want)
		}
	})
}

// Both may correct the producer state, which advances the last stable offset without an append.
func TestRepairAndDeletionWakeWaitingConsumers(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.fillSegments()
		p := c.partition(1)
		wantWoken := func(what string, change func() error) {
			watch := p.Watch(NewWaiter(), HighWatermark, p.log.EndOffset())
			if err := change(); err != nil || !watch.Fired() {
				t.Errorf("%s: consumer woken: %t, error: %v; want it woken without an error", what, watch.Fired(), err)
			}
		}
		wantWoken("repair", func() error { return p.repairer.newRepair(p.log).rewrite(0) })
		c.trim(1, 2)
		wantWoken("deletion", func() error { return p.applyRetention(time.Now()) })
	})
}
