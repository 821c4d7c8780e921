package tier

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/internal/base/testutil"
	"odradek/internal/tier/format"
	"odradek/internal/tier/store"
)

// rollBack uploads the offsets up to 40 after some elections, and then returns to a snapshot that
// had 20 records, of which uploaded were tiered. It returns the keys of the last manifest's objects.
func (f *fixture) rollBack(uploaded, elections int) (keys []string) {
	f.fill(uploaded)
	f.flush()
	snapshot, epoch := f.state(), f.epoch
	f.fill(20 - uploaded)
	for range elections {
		f.elect()
	}
	f.fill(20)
	f.flush()
	m, err := f.leader.manifest(f.state())
	testutil.Must(f.t, err)
	for _, name := range m.Objects() {
		keys = append(keys, partition.Prefix()+name)
	}
	f.leader.Stop()
	pass(1)
	testutil.Must(f.t, f.log.TruncateTo(20))
	f.locked(func() { f.tier, f.epoch = snapshot, epoch })
	return keys
}

func (f *fixture) expectKept(when string, keys []string) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if _, err := f.leader.Flush(ctx); err == nil || !strings.Contains(err.Error(), keys[0]) {
		f.t.Fatalf("%s, Flush = %v, want an error that names %s", when, err, keys[0])
	}
	stored := f.keys("")
	for _, key := range keys {
		if !slices.Contains(stored, key) {
			f.t.Fatalf("%s, %s is deleted", when, key)
		}
	}
}

func TestRollbackLosesNoUploadedRecord(t *testing.T) {
	for _, uploaded := range []int{0, 10} {
		for _, undeletable := range []string{"", format.ManifestSuffix} {
			for _, elections := range []int{0, 3} {
				withFixture(t, nil, func(t *testing.T, f *fixture) {
					f.inject(faults{undeletable: undeletable})
					keys := f.rollBack(uploaded, elections)
					for f.elect(); elections > 1; elections-- {
						f.expectKept("while the manifest has a higher epoch", keys)
						f.elect()
					}
					pass(2)
					if got := len(f.readAll()); got != 40 {
						t.Errorf("with %d records uploaded and %q undeletable, the tier has %d records, want 40", uploaded, undeletable, got)
					}
				})
			}
		}
	}
}

func TestAbandonedRecordsAreKeptUntilTheirManifestIsDeleted(t *testing.T) {
	for _, written := range []int{10, 30} { // fewer and more than the manifest has
		for _, elections := range []int{0, 3} {
			withFixture(t, nil, func(t *testing.T, f *fixture) {
				keys := f.rollBack(0, elections)
				f.fill(written)
				f.elect()
				f.expectKept("after the rollback", keys)
				f.fill(30)
				f.expectKept("after another upload", keys)
				f.leader.AdvanceStart(50) // no record is left to compare
				for range 4 {
					pass(1)
					f.elect()
					f.expectKept("after an election", keys)
				}
				testutil.Must(t, f.Delete(t.Context(), keys[0]))
				f.flush()
				m, err := f.leader.manifest(f.state())
				testutil.Must(t, err)
				if got := f.keys(""); len(got) != len(m.Objects()) {
					t.Errorf("the store has %v, want only %v", got, m.Objects())
				}
			})
		}
	}
}

func TestManifestOfALaterEpochIsKeptWithoutRecordsToCompare(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		keys := f.rollBack(0, 3)
		f.fill(30)
		f.locked(func() { f.tier.Start = 50 })
		f.elect()
		pass(1)
		for range 4 {
			f.fill(1)
			f.expectKept("after an upload", keys)
			pass(1)
			f.elect()
		}
	})
}

func TestManifestThatStartsAfterTheLogIsAdoptedOnlyWithoutNewRecords(t *testing.T) {
	for _, written := range []int{0, 5} {
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			keys := f.rollBack(10, 0)
			m, err := format.Newest(t.Context(), &f.Memory, partition)
			testutil.Must(t, err)
			trimmed := m.Successor(m.Version+1, m.LeaderEpoch)
			trimmed.AdvanceStart(m.Segments[len(m.Segments)-1].Base)
			testutil.Must(t, errors.Join(trimmed.Save(t.Context(), &f.Memory, partition), f.Delete(t.Context(), keys[0])))
			if trimmed.Start < 26 {
				t.Fatalf("the manifest starts at %d, want it to start after the log", trimmed.Start)
			}
			pass(1)
			f.fill(written)
			f.elect()
			pass(2)
			if written > 0 {
				f.expectKept("after new records", []string{partition.Prefix() + trimmed.Name})
			}
			if adopted := f.state().End == 40; adopted != (written == 0) {
				t.Errorf("after %d new records, the tier is %+v", written, f.state())
			}
		})
	}
}

func TestRollbackWithALostObjectKeepsTheOtherRecords(t *testing.T) {
	for _, lost := range []string{"first segment", "last index", "last segment", "manifest"} {
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			keys := f.rollBack(20, 0)
			switch lost {
			case "first segment", "last index":
				f.lose(map[string]string{"first segment": keys[2], "last index": keys[len(keys)-2]}[lost])
				f.elect()
				if pass(2); lost == "last index" {
					testutil.Must(t, f.log.TruncateAndStartAt(f.state().End)) // as the replica does
					f.flush()
				}
				if len(f.readAll()) != 40 {
					t.Errorf("the tier is %+v, want all 40 records", f.state())
				}
				return
			case "last segment":
				f.lose(keys[len(keys)-1])
				keys = keys[:len(keys)-1]
			default:
				f.lose(keys[0])
				keys = f.keys(format.LogSuffix)
				keys = keys[slices.IndexFunc(keys, func(key string) bool { return strings.Contains(key, "/00000000000000000020-") }):]
			}
			f.elect()
			f.expectKept("without the "+lost, keys)
		})
	}
}

func TestRollbackWithALostSegmentDoesNotJoinTwoHistories(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		keys := f.rollBack(0, 0)
		m, err := format.Newest(t.Context(), &f.Memory, partition)
		testutil.Must(t, err)
		// The new records end exactly where a segment of the abandoned history starts.
		end := m.Segments[len(m.Segments)-1].Base
		if end <= 20 {
			t.Fatalf("the last segment starts at %d, want it to start after the log's end", end)
		}
		f.fill(int(end) - 20)
		f.lose(keys[2])
		f.elect()
		f.expectKept("after new records", slices.Delete(keys, 2, 3))
		if got := f.state().End; got != end {
			t.Errorf("the tier ends at %d, want %d", got, end)
		}
	})
}

func TestTruncatedSegmentOfAnUncommittedManifestDoesNotBlockSweeps(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(20)
		f.flush()
		m, err := f.leader.manifest(f.state())
		testutil.Must(t, err)
		f.leader.Stop()
		pass(1)
		f.locked(func() { f.tier = metadata.Tier{} }) // as if the commit had failed
		last := partition.Prefix() + m.Segments[len(m.Segments)-1].Stem + format.LogSuffix
		testutil.Must(t, store.PutBytes(t.Context(), &f.Memory, last, []byte("cut")))
		f.elect()
		pass(2)
		if keys := f.keys(""); slices.Contains(keys, last) || slices.Contains(keys, partition.Prefix()+m.Name) {
			t.Fatalf("the store still has objects of the uncommitted manifest: %v", keys)
		}
		if f.flush(); len(f.readAll()) != 20 {
			t.Errorf("the tier is %+v, want all 20 records", f.state())
		}
	})
}

func TestAdoptionForgetsTheProducersOfTheLostHistory(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.append(7, time.Now().UnixMilli(), "key")
		f.finish(7, record.ControlCommit)
		f.flush()
		f.leader.Stop()
		pass(1)
		testutil.Must(t, f.log.TruncateTo(0))
		f.locked(func() { f.tier = metadata.Tier{} })
		f.elect()
		pass(2)
		m, err := f.leader.manifest(f.state())
		testutil.Must(t, err)
		if end, producers, err := commitlog.DecodeSnapshot(m.Producers); err != nil || end != 2 || len(producers) > 0 {
			t.Errorf("the adopted snapshot has the offset %d and the producers %+v (%v), want 2 and none", end, producers, err)
		}
	})
}
