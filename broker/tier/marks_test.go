package tier

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/tier/format"
)

func (f *fixture) expectLoss(when string) {
	f.t.Helper()
	_, err := f.leader.Flush(context.Background())
	if _, lost := errors.AsType[*Loss](err); !lost {
		f.t.Fatalf("%s, Flush returned %v, want a Loss", when, err)
	}
}

func TestCorruptionIsRememberedUntilTheSegmentIsIntact(t *testing.T) {
	finders := map[string]func(*fixture){
		"read back": func(f *fixture) { _, _ = f.leader.VerifyAndFlush(context.Background()) },
		"consumer":  func(f *fixture) { _, _ = f.read(ReadRequest{End: 30, AtLeastOne: true}) },
		"restart":   func(f *fixture) { _, _ = f.node.Inspect(context.Background(), partition, f.state(), 0, 30, nil) },
		"follower":  func(f *fixture) { f.node.Confirmer(partition, func() {}).Confirm(f.state(), 0, 30) },
	}
	flipFirst := func(content []byte) []byte { content[0] ^= 1; return content }
	for name, find := range finders {
		t.Run(name, func(t *testing.T) {
			withFixture(t, nil, func(t *testing.T, f *fixture) {
				f.fill(30)
				f.flush()
				f.evict()
				key := f.keys(format.LogSuffix)[0]
				f.edit(key, flipFirst)
				find(f)
				pass(1)
				f.elect()
				pass(1)
				if losses, marks := f.leader.Losses(), f.keys(format.MarkSuffix); len(losses) != 1 || len(marks) != 1 {
					t.Fatalf("a new leader has the losses %v and the marks %v, want one of each", losses, marks)
				}
				f.expectLoss("after an election")
				f.edit(key, func(content []byte) []byte { return flipLast(flipFirst(content)) })
				pass(2)
				f.expectLoss("after another chunk was corrupted instead")
				f.edit(key, flipLast)
				pass(2)
				if marks := f.keys(format.MarkSuffix); len(marks) > 0 {
					t.Errorf("the intact segment has the marks %v, want none", marks)
				}
				f.flush()
			})
		})
	}
}

func TestFlushRepairsWhatOnlyAFollowerHasFound(t *testing.T) {
	for name, mishap := range mishaps {
		t.Run(name, func(t *testing.T) {
			withFixture(t, nil, func(t *testing.T, f *fixture) {
				f.fill(30)
				f.flush()
				mishap(f)
				follower := f.node.Confirmer(partition, func() {})
				for range 3 {
					follower.Confirm(f.state(), 10, 30)
					pass(2)
				}
				if marks := f.keys(format.MarkSuffix); len(marks) > 1 {
					t.Errorf("the follower has stored the marks %v, want at most one", marks)
				}
				f.flush()
				if found, err := f.node.Inspect(t.Context(), partition, f.state(), 0, 30, nil); found.Lost || err != nil {
					t.Fatalf("after Flush, the store is intact up to offset %d (%v), want 30", found.IntactEnd, err)
				}
				f.expectIntact(0)
			})
		})
	}
}

func TestMarkThatCouldNotBeStoredIsRetried(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		f.evict()
		f.edit(f.keys(format.LogSuffix)[1], flipLast)
		f.inject(faults{put: true})
		_, _ = f.leader.VerifyAndFlush(t.Context())
		f.inject(faults{})
		pass(2)
		f.elect()
		f.expectLoss("after an election")
	})
}

func TestManifestsThatStayCorruptAreReplacedAtALimitedRate(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		before := f.state().Version
		var corrupted sync.Map
		corrupt := func(key string) {
			if _, done := corrupted.LoadOrStore(key, true); !done && strings.HasSuffix(key, format.ManifestSuffix) && f.state().Version < before+100 {
				f.edit(key, flipLast)
			}
		}
		f.beforeGet.Store(&corrupt)
		testutil.Must(t, f.node.saveMark(t.Context(), partition, f.state().Manifest))
		ctx, cancel := context.WithTimeout(t.Context(), 3*taskInterval)
		defer cancel()
		_, _ = f.leader.Flush(ctx)
		<-ctx.Done()
		if commits := f.state().Version - before; commits < 2 || commits > 7 {
			t.Errorf("got %d manifests in three task intervals, want 2 to 7", commits)
		}
		f.beforeGet.Store(nil)
		f.flush()
		f.expectIntact(0)
	})
}
