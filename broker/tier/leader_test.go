package tier

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog/cleaner"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/broker/tier/format"
)

// withFixture runs a test in a synctest bubble.
func withFixture(t *testing.T, configure func(*config.Tiering, *Policy), test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, configure)
		defer f.close()
		test(t, f)
	})
}

func (f *fixture) expectEnd(when string, want int64) {
	f.t.Helper()
	if got := f.state().End; got != want {
		f.t.Fatalf("%s, the tier ends at offset %d, want %d", when, got, want)
	}
}

func (f *fixture) activeBase() int64 {
	segments := f.log.Segments()
	return segments[len(segments)-1].Base
}

func TestActiveSegmentIsUploadedAfterCopyLag(t *testing.T) {
	withFixture(t, func(c *config.Tiering, _ *Policy) { c.CopyLagMax = 10 * taskInterval }, func(t *testing.T, f *fixture) {
		f.fill(30)
		pass(9)
		f.expectEnd("before the lag has passed", f.activeBase())
		pass(3)
		f.expectEnd("after the lag has passed", 30)
	})
}

func TestUploadStopsAtOpenTransaction(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(12)
		f.append(7, time.Now().UnixMilli(), "open")
		f.fill(30)
		f.flush()
		f.expectEnd("with an open transaction", 12)
		f.finish(7, record.ControlCommit)
		pass(1)
		f.expectEnd("after its commit", f.activeBase())
	})
}

func TestCopyDisabledUploadsNothing(t *testing.T) {
	withFixture(t, func(_ *config.Tiering, p *Policy) { p.CopyDisabled = true }, func(t *testing.T, f *fixture) {
		f.fill(30)
		pass(2)
		f.expectEnd("with remote.log.copy.disable", 0)
		f.flush()
		f.expectEnd("after Flush", 0)
	})
}

// Records that are both local and tiered must count once, and failed uploads not at all.
func TestRetentionBytesCountsEachRecordOnce(t *testing.T) {
	const limit = 3000
	withFixture(t, func(_ *config.Tiering, p *Policy) { p.Retention.Bytes = limit }, func(t *testing.T, f *fixture) {
		for round, these := range []faults{{}, {putApplied: true}, {putApplied: true}, {}, {}} {
			f.inject(these)
			f.fill(23)
			f.elect()
			pass(2)
			if these == (faults{}) {
				f.flush()
			}
			total := int64(len(f.batches[0])) * f.log.EndOffset()
			kept := int64(len(f.batches[0])) * (f.log.EndOffset() - f.state().Start)
			if kept < min(limit, total) || kept >= limit+1000 {
				t.Fatalf("after round %d, %d of %d bytes are kept, want %d plus less than a segment", round, kept, total, limit)
			}
		}
		if stored, used := f.objects(); stored != used {
			t.Errorf("the store has %d objects, want only the %d that are in use", stored, used)
		}
	})
}

func TestRetentionTimeDeletesTieredSegments(t *testing.T) {
	withFixture(t, func(_ *config.Tiering, p *Policy) { p.Retention.Ms = 60_000 }, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		f.evict()
		pass(59)
		if start := f.state().Start; start != 0 {
			t.Fatalf("the log starts at %d within retention.ms, want 0", start)
		}
		pass(2)
		if stored, _ := f.objects(); f.state().Start != 30 || stored != 1 {
			t.Errorf("after retention.ms, the state is %+v with %d objects, want the start 30 and only a manifest", f.state(), stored)
		}
	})
}

func TestHangingUploadIsReportedAndRetried(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.inject(faults{hang: true})
		f.fill(30)
		pass(40)
		problems, stats := f.node.Problems(), f.node.Stats()
		if len(problems) != 1 || !strings.Contains(problems[0].Err.Error(), "no progress") || stats.LagBytes == 0 || stats.Lag < 30*time.Second || stats.Errors[Put] != 1 {
			t.Fatalf("got the problems %v and statistics %+v, want one timeout and a lag", problems, stats)
		}
		f.leader.AdvanceStart(3)
		synctest.Wait()
		if start := f.state().Start; start != 3 {
			t.Fatalf("the log starts at %d while an upload hangs, want 3", start)
		}
		f.inject(faults{})
		pass(40)
		f.expectEnd("after the store has recovered", f.activeBase())
		if problems, stats := f.node.Problems(), f.node.Stats(); len(problems) > 0 || stats.LagBytes > 0 {
			t.Errorf("got the problems %v and statistics %+v, want no problem and no lag", problems, stats)
		}
	})
}

func TestDisablingDeletesAllObjects(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		f.locked(func() { f.policy.Tiered, f.tier = false, metadata.Tier{Version: f.tier.Version + 1} })
		pass(1)
		if stored, _ := f.objects(); stored != 0 {
			t.Errorf("the store has %d objects, want none", stored)
		}
	})
}

func TestLeaderAdoptsCommitsThatMetadataLost(t *testing.T) {
	for _, name := range []string{"older manifest", "no manifest"} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, nil, func(t *testing.T, f *fixture) {
				var old metadata.Tier
				for i := range 3 {
					f.fill(20)
					f.flush()
					if i == 0 && name == "older manifest" {
						old = f.state()
					}
				}
				f.evict()
				f.locked(func() { f.tier = old })
				f.elect()
				pass(2)
				if got := len(f.readAll()); got != 60 {
					t.Errorf("the tier %+v has %d batches, want all 60", f.state(), got)
				}
			})
		})
	}
}

func TestManifestWithOtherRecordsIsNotAdopted(t *testing.T) {
	for _, written := range []int{10, 30} { // fewer and more than the manifest has
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			f.fill(20)
			f.flush()
			old := f.state()
			f.fill(20)
			f.flush()
			f.leader.Stop()
			pass(1)
			testutil.Must(t, f.log.TruncateTo(old.End))
			f.fill(written)
			f.locked(func() { f.tier = old })
			f.elect()
			pass(2)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if _, err := f.leader.Flush(ctx); err == nil || !strings.Contains(err.Error(), "marks records that the partition lacks") || f.state().End != f.log.EndOffset() {
				t.Errorf("Flush = %v with the tier %+v, want an error about other records, and the log's records uploaded", err, f.state())
			}
		})
	}
}

func TestCompactedSegmentsReplaceTheirCopies(t *testing.T) {
	withFixture(t, func(_ *config.Tiering, p *Policy) { p.Compacted, p.Delete = true, false }, func(t *testing.T, f *fixture) {
		f.overwriteKeys()
		pass(1)
		before := f.state()
		f.compact(before.End)
		pass(1)
		var offsets []int64
		for _, batch := range f.readAll() {
			if batch.NumRecords() > 0 {
				offsets = append(offsets, batch.BaseOffset())
			}
		}
		if after := f.state(); len(offsets) != 3 || offsets[0] != before.End-3 || after.End != before.End || after.LastEpoch != before.LastEpoch {
			t.Fatalf("the tier changed from %+v to %+v with records at %v, want only the last three", before, after, offsets)
		}
		if stored, used := f.objects(); stored != used {
			t.Errorf("the store has %d objects, want only the %d that are in use", stored, used)
		}
	})
}

func TestRecopyFromLessCompactedReplicaCompletesEpochs(t *testing.T) {
	withFixture(t, func(_ *config.Tiering, p *Policy) { p.Compacted, p.Delete, p.CopyDisabled = true, false, true }, func(t *testing.T, f *fixture) {
		other := newFixture(t, func(_ *config.Tiering, p *Policy) { p.CopyDisabled = true })
		defer other.close()
		for _, replica := range []*fixture{f, other} {
			replica.overwriteKeys()
			replica.elect()
			replica.overwriteKeys()
		}
		end := f.log.EndOffset()
		synctest.Wait() // the cleaner skips segments that are still being sealed
		f.compact(end)
		synctest.Wait()
		m := format.Manifest{Start: 58} // from here on, compaction has left no batch of the first epoch
		testutil.Must(t, f.leader.upload(f.log, &m, upload{from: m.Start, to: end}))
		testutil.Must(t, other.leader.upload(other.log, &m, upload{end: len(m.Segments), from: m.Start, to: end}))
		for offset := m.Start; offset < end; offset++ {
			if got, want := m.Epochs.At(offset), other.log.EpochAt(offset); got != want {
				t.Fatalf("the manifest has epoch %d at offset %d, want %d", got, offset, want)
			}
		}
	})
}

func TestRecopyKeepsRecordsThatLocalRetentionDeletesMeanwhile(t *testing.T) {
	withFixture(t, func(_ *config.Tiering, p *Policy) { p.Compacted, p.Delete = true, false }, func(t *testing.T, f *fixture) {
		f.overwriteKeys()
		pass(1)
		want := len(f.readAll())
		for range cap(f.node.uploaders) {
			testutil.Must(t, f.node.uploaders.acquire(t.Context()))
		}
		f.compact(f.state().End)
		pass(1) // the upload is chosen, and waits for its turn
		f.evict()
		for range cap(f.node.uploaders) {
			f.node.uploaders.release()
		}
		pass(1)
		if got := len(f.readAll()); got != want {
			t.Errorf("the tier has %d batches, want all %d", got, want)
		}
	})
}

func TestRateLimitsApplyToUploadsAndDownloads(t *testing.T) {
	withFixture(t, func(c *config.Tiering, _ *Policy) { c.CopyBytesPerSecondMax, c.FetchBytesPerSecondMax = 10, 100 }, func(t *testing.T, f *fixture) {
		f.fill(100)
		for _, transfer := range []struct {
			name string
			rate float64
			run  func()
		}{{"upload", 10, f.flush}, {"download", 100, func() { f.readAll() }}} {
			start := time.Now()
			transfer.run()
			if rate := float64(f.state().Bytes) / time.Since(start).Seconds(); rate < 0.9*transfer.rate || rate > 1.15*transfer.rate {
				t.Errorf("the %s ran at %.1f bytes per simulated second, want about %v", transfer.name, rate, transfer.rate)
			}
		}
	})
}

func TestFlushReportsTheStoresError(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.inject(faults{put: true})
		f.fill(3)
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if _, err := f.leader.Flush(ctx); !errors.Is(err, errInjected) {
			t.Errorf("Flush returned %v, want the store's error", err)
		}
	})
}

func TestFlushDoesNotWaitForLaterRecords(t *testing.T) {
	withFixture(t, func(c *config.Tiering, _ *Policy) { c.CopyBytesPerSecondMax = 1000 }, func(t *testing.T, f *fixture) {
		f.fill(30)
		flushed := make(chan int64, 1)
		go func() {
			end, _ := f.leader.Flush(t.Context())
			flushed <- end
		}()
		synctest.Wait()
		for range 60 {
			f.fill(20) // twice the upload rate
			pass(1)
		}
		if len(flushed) == 0 || <-flushed < 30 {
			t.Errorf("the tier is %+v, want Flush to have returned once it had 30 records", f.state())
		}
	})
}

func TestRetentionFreesFullStore(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		f.inject(faults{full: true})
		f.fill(30)
		f.leader.AdvanceStart(30)
		pass(3)
		if stored, _ := f.objects(); stored != 1 {
			t.Errorf("the store has %d objects, want only a manifest: no deleted segment and no failed upload", stored)
		}
	})
}

// The first leader deletes the objects of its failed attempt whenever it can, so its successor must
// not use them.
func TestUncommittedManifestIsNotAdopted(t *testing.T) {
	withFixture(t, func(_ *config.Tiering, p *Policy) { p.Tiered = false }, func(t *testing.T, f *fixture) {
		f.fill(30)
		testutil.Must(t, f.log.AdvanceStart(5))
		f.inject(faults{manifestRejected: true})
		f.locked(func() { f.policy.Tiered = true })
		pass(2)
		f.elect()
		f.inject(faults{})
		pass(2)
		m, err := f.leader.manifest(f.state())
		testutil.Must(t, err)
		if name, _ := format.ParseName(m.Segments[0].Stem + format.LogSuffix); name.LeaderEpoch != 2 || m.Start != 5 {
			t.Errorf("the tier starts at %d with a segment of epoch %d, want offset 5 and the new leader's epoch 2", m.Start, name.LeaderEpoch)
		}
	})
}

func TestLocalLimitWaitsForUploadOfCompaction(t *testing.T) {
	withFixture(t, func(_ *config.Tiering, p *Policy) { p.Compacted, p.Delete = true, false }, func(t *testing.T, f *fixture) {
		f.overwriteKeys()
		pass(1)
		before := f.state()
		f.inject(faults{put: true})
		f.compact(before.End)
		f.locked(func() { f.policy.LocalRetention.Bytes = 1 })
		pass(2)
		if f.leader.CompactionUploaded() {
			t.Fatal("CompactionUploaded is true while the tier has the old generation, want false")
		}
		f.inject(faults{})
		pass(2)
		if after := f.state(); !f.leader.CompactionUploaded() || after.Bytes >= before.Bytes {
			t.Errorf("the tier changed from %+v to %+v, want it to shrink and CompactionUploaded to be true", before, after)
		}
	})
}

// overwriteKeys writes three keys twenty times each.
func (f *fixture) overwriteKeys() {
	for i := range 60 {
		f.append(-1, time.Now().UnixMilli(), string(rune('a'+i%3)))
	}
}

func (f *fixture) compact(end int64) {
	policy, now := cleaner.Policy{SegmentBytes: 1000, LagMsMax: 1 << 40}, time.Now().UnixMilli()
	plan := cleaner.Consider(f.log.Segments(), 0, 0, end, policy, now)
	_, err := cleaner.Clean(context.Background(), f.log, plan, policy, cleaner.Options{MapBytes: 1 << 16, LoadFactor: 0.9, BufferBytes: 1 << 16, NowMs: now})
	testutil.Must(f.t, err)
}

// Compaction can remove a tombstone and its value without making the log smaller.
func TestLocalLimitWaitsForUploadOfUnchangedSize(t *testing.T) {
	withFixture(t, func(_ *config.Tiering, p *Policy) { p.Compacted, p.Delete = true, false }, func(t *testing.T, f *fixture) {
		f.overwriteKeys()
		pass(1)
		before := f.state()
		f.locked(func() { f.policy.LocalRetention.Bytes = 1 << 30 })
		pass(2)
		if after := f.state(); after != before {
			t.Fatalf("the tier changed from %+v to %+v, want no upload before the limit is reached", before, after)
		}
		f.locked(func() { f.policy.LocalRetention.Bytes = 1 })
		pass(4)
		if after := f.state(); !f.leader.CompactionUploaded() || after.Version != before.Version+1 {
			t.Errorf("the tier changed from %+v to %+v, want one upload and CompactionUploaded to be true", before, after)
		}
	})
}

func TestRaisedRateLimitReleasesWaitingUploads(t *testing.T) {
	withFixture(t, func(c *config.Tiering, _ *Policy) { c.CopyBytesPerSecondMax = 1 }, func(t *testing.T, f *fixture) {
		f.fill(100)
		pass(2)
		if tier := f.state(); tier.End >= 90 {
			t.Fatalf("the tier is %+v, want the limit to hold the upload back", tier)
		}
		f.node.SetRates(1<<30, 1<<30)
		pass(1)
		if tier := f.state(); tier.End < 90 {
			t.Errorf("the tier is %+v, want the upload to finish at the new rate", tier)
		}
	})
}

func TestRateLimitDoesNotPauseInsideARequest(t *testing.T) {
	withFixture(t, func(c *config.Tiering, _ *Policy) { c.CopyBytesPerSecondMax = 10 }, func(t *testing.T, f *fixture) {
		f.fill(50)
		pass(600)
		f.expectEnd("at a low rate", f.activeBase())
		if failed := f.node.Stats().Errors[Put]; failed > 0 {
			t.Errorf("%d uploads failed, want none", failed)
		}
	})
}

func TestLargeUploadIsSpreadOverItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limiter, start := newRateLimiter(), time.Now()
		limiter.setRate(1 << 20)
		_, err := io.ReadAll(impatientReader{&pacedBody{ctx: t.Context(), body: bytes.NewReader(make([]byte, 8<<20)), limiter: limiter}})
		if took := time.Since(start); err != nil || took < 7*time.Second || took > 9*time.Second {
			t.Errorf("8 MiB at 1 MiB/s took %v of simulated time with the error %v, want 8s", took, err)
		}
	})
}

func TestFailedUploadsDoNotUseUpTheRate(t *testing.T) {
	withFixture(t, func(c *config.Tiering, _ *Policy) { c.CopyBytesPerSecondMax = 1 }, func(t *testing.T, f *fixture) {
		f.inject(faults{put: true})
		f.fill(15)
		pass(3)
		f.inject(faults{})
		pass(2)
		f.expectEnd("after the failures", f.activeBase())
	})
}

func TestUndeletableObjectBlocksNoOther(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.inject(faults{undeletable: format.ManifestSuffix})
		f.fill(30)
		f.flush()
		f.leader.AdvanceStart(30)
		for range 2 { // a new leader reports the failure too
			pass(2)
			if segments, problems := f.keys(format.LogSuffix), f.node.Problems(); len(segments) > 0 || len(problems) != 1 {
				t.Fatalf("got the segments %v and the problems %v, want only a problem", segments, problems)
			}
			f.elect()
		}
		f.flush() // garbage is no reason for a backup to fail
		f.inject(faults{})
		pass(2)
		if stored, used := f.objects(); stored != used || len(f.node.Problems()) > 0 {
			t.Errorf("the store has %d objects with the problems %v, want %d and none", stored, f.node.Problems(), used)
		}
	})
}

func TestElectionsDoNotPostponeAnUpload(t *testing.T) {
	for _, ahead := range []time.Duration{0, time.Hour} {
		withFixture(t, func(c *config.Tiering, _ *Policy) { c.CopyLagMax = 10 * taskInterval }, func(t *testing.T, f *fixture) {
			f.append(-1, time.Now().Add(ahead).UnixMilli(), "key")
			for range 2 {
				pass(6)
				f.elect()
			}
			pass(1)
			f.expectEnd("after two elections", 1)
		})
	}
}

func TestUploadLagSurvivesElections(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.inject(faults{put: true})
		f.fill(30)
		for range 3 {
			pass(20)
			f.elect()
		}
		pass(1)
		if lag := f.node.Stats().Lag; lag < 60*taskInterval || lag > 61*taskInterval {
			t.Errorf("the lag is %v, want the 61 intervals since the segment was sealed", lag)
		}
	})
}

func TestIdlePartitionRunsNoRounds(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		pass(1)
		progressed := f.leader.progressed.Next()
		pass(100)
		select {
		case <-progressed:
			t.Error("a round has run, want none before the next sweep")
		default:
		}
		f.fill(30)
		pass(1)
		f.expectEnd("after more records", f.activeBase())
	})
}

func TestRetentionDoesNotWaitForAnUpload(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		f.node.SetRates(1, math.MaxInt64)
		f.fill(60)
		pass(2)
		f.locked(func() { f.policy.Retention.Ms = 1000 })
		pass(2)
		if got := f.state(); got.Start < 30 || got.End != 30 {
			t.Errorf("the tier is %+v, want its 30 records to expire while the upload waits", got)
		}
		f.node.SetRates(math.MaxInt64, math.MaxInt64)
		pass(2)
		if keys := f.keys(format.LogSuffix); len(keys) > 0 {
			t.Errorf("after the upload, the store has the segments %v, want none", keys)
		}
	})
}

func TestRetentionWithoutTheManifest(t *testing.T) {
	for name, test := range map[string]struct {
		limits           cleaner.Retention
		evicted, deletes bool
	}{
		"by size":                       {cleaner.Retention{Ms: -1, Bytes: 1}, true, true},
		"within the size":               {cleaner.Retention{Ms: -1, Bytes: 1 << 20}, true, false},
		"by age":                        {cleaner.Retention{Ms: 1000, Bytes: -1}, false, true},
		"tiered records of unknown age": {cleaner.Retention{Ms: 1000, Bytes: -1}, true, false},
	} {
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			f.fill(30)
			if f.flush(); test.evicted {
				f.evict()
			}
			f.inject(faults{put: true, get: true})
			f.fill(60)
			f.elect()
			f.locked(func() { f.policy.Retention = test.limits })
			pass(5)
			if start := f.state().Start; test.deletes && start <= 30 || !test.deletes && start != 0 {
				t.Errorf("%s: the log starts at %d, want deleted records: %t", name, start, test.deletes)
			}
		})
	}
}
