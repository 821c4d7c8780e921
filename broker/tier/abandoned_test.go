package tier

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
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

// expectKept checks that the store has the objects, and that Flush explains why.
func (f *fixture) expectKept(when string, keys []string) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if _, err := f.leader.Flush(ctx); err == nil || !strings.Contains(err.Error(), "as after a rollback") {
		f.t.Fatalf("%s, Flush = %v, want an error about a rollback", when, err)
	}
	stored := f.keys("")
	for _, key := range keys {
		if !slices.Contains(stored, key) {
			f.t.Fatalf("%s, %s is deleted", when, key)
		}
	}
}

// mark returns the partition's only mark.
func (f *fixture) mark() format.Abandoned {
	f.t.Helper()
	sizes, err := store.Sizes(f.node.ctx, &f.Memory, "")
	testutil.Must(f.t, err)
	marks, err := format.LoadAbandoned(f.node.ctx, &f.Memory, partition, sizes)
	if err != nil || len(marks) != 1 {
		f.t.Fatalf("the marks are %+v (%v), want one", marks, err)
	}
	return marks[0]
}

// discard renames the mark, and checks that only the committed objects remain.
func (f *fixture) discard() {
	f.t.Helper()
	mark := f.mark()
	testutil.Must(f.t, f.Copy(f.node.ctx, partition.Prefix()+mark.Name, partition.Prefix()+mark.DiscardedName()))
	f.lose(partition.Prefix() + mark.Name)
	f.flush()
	pass(2)
	if stored, used := f.objects(); stored != used {
		f.t.Fatalf("the store has %v, want only the %d committed objects", f.keys(""), used)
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

func TestAbandonedRecordsAreKeptUntilTheyAreDiscarded(t *testing.T) {
	for _, written := range []int{10, 30} { // fewer and more than the manifest has
		for _, elections := range []int{0, 3} {
			for _, manifestLost := range []string{"never", "before the mark", "after the mark"} {
				withFixture(t, nil, func(t *testing.T, f *fixture) {
					keys := f.rollBack(0, elections)
					manifest, keys := keys[0], keys[1:]
					if manifestLost == "before the mark" {
						f.lose(manifest)
					}
					f.fill(written)
					f.elect()
					f.expectKept("after the rollback", keys)
					f.fill(30)
					f.expectKept("after another upload", keys)
					if manifestLost == "after the mark" {
						f.lose(manifest)
					}
					f.leader.AdvanceStart(50) // no record is left to compare
					for range 4 {
						pass(1)
						f.elect()
						f.expectKept("after an election", keys)
					}
					mark, last := f.mark(), path.Base(keys[len(keys)-1])
					for _, key := range keys {
						if name := path.Base(key); !slices.Contains(mark.Own, name) && (name == last || !slices.Contains(mark.Shared, name)) {
							t.Errorf("with the manifest lost %s, the mark %+v lacks %s", manifestLost, mark, name)
						}
					}
					f.discard()
				})
			}
		}
	}
}

func TestMarkPrecedesTheFirstUpload(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		keys := f.rollBack(0, 0)
		f.fill(30)
		f.inject(faults{full: true})
		f.lose(keys[0])
		f.elect()
		pass(1)
		mark := f.mark()
		for _, name := range slices.Concat(mark.Own, mark.Shared) {
			if !slices.Contains(keys, partition.Prefix()+name) {
				t.Errorf("the mark lists %s, which was written after the rollback", name)
			}
		}
	})
}

func TestMarkEndsIfTheDisksReturnToItsHistory(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(20)
		f.flush()
		m, err := f.leader.manifest(f.state())
		testutil.Must(t, err)
		mark := format.Abandoned{Own: slices.Sorted(slices.Values(m.Objects()))}
		testutil.Must(t, mark.Save(t.Context(), &f.Memory, partition))
		testutil.Must(t, f.Copy(t.Context(), partition.Prefix()+mark.Name, partition.Prefix()+mark.DiscardedName()))
		f.flush()
		if stored, used := f.objects(); stored != used {
			t.Errorf("the store has %v, want only the %d committed objects", f.keys(""), used)
		}
	})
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

func TestManifestThatStartsAfterTheLogIsAdoptedOnlyIfAllRecordsWereUploaded(t *testing.T) {
	for _, test := range []struct{ uploaded, written int }{{20, 0}, {10, 0}, {20, 5}} {
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			keys := f.rollBack(test.uploaded, 0)
			m, err := format.Newest(t.Context(), &f.Memory, partition)
			testutil.Must(t, err)
			trimmed := m.Successor(m.Version+1, m.LeaderEpoch)
			trimmed.AdvanceStart(m.Segments[len(m.Segments)-1].Base)
			testutil.Must(t, errors.Join(trimmed.Save(t.Context(), &f.Memory, partition), f.Delete(t.Context(), keys[0])))
			if trimmed.Start < 26 {
				t.Fatalf("the manifest starts at %d, want it to start after the log", trimmed.Start)
			}
			pass(1)
			for range test.written {
				f.append(-1, 1, "an old timestamp")
			}
			f.elect()
			pass(2)
			want := test.uploaded == 20 && test.written == 0
			if !want {
				f.expectKept("with records that can't be compared", []string{partition.Prefix() + trimmed.Name})
			}
			if adopted := f.state().End == 40; adopted != want {
				t.Errorf("with %+v, the tier is %+v", test, f.state())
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

// A batch's CRC does not cover its offset.
func TestDamagedOffsetInAnUncommittedSegmentIsNoOtherHistory(t *testing.T) {
	for _, c := range []struct{ indexed, truncated bool }{{true, false}, {false, false}, {true, true}} {
		for _, bit := range []int{1, 3, 40} {
			withFixture(t, nil, func(t *testing.T, f *fixture) {
				f.fill(20)
				f.flush()
				segment := f.keys(format.LogSuffix)[0]
				content, err := store.GetBytes(t.Context(), &f.Memory, segment, 1<<20)
				testutil.Must(t, err)
				stem := partition.Prefix() + format.NewStem(0, f.epoch)
				if c.indexed {
					index, err := format.LoadAnyIndex(t.Context(), &f.Memory, partition, strings.TrimSuffix(path.Base(segment), format.LogSuffix))
					testutil.Must(t, err)
					testutil.Must(t, format.SaveIndex(t.Context(), &f.Memory, partition, format.Segment{Stem: path.Base(stem)}, index))
				}
				damaged := format.BatchesFrom(content, 1)[0]
				if c.truncated { // after the first batch of the second chunk
					damaged = format.BatchesFrom(content, 2)[0]
					content = content[:3*len(damaged)]
				}
				damaged.SetBaseOffset(damaged.BaseOffset() ^ 1<<bit)
				testutil.Must(t, store.PutBytes(t.Context(), &f.Memory, stem+format.LogSuffix, content))
				f.elect()
				pass(2)
				f.flush()
				if stored, used := f.objects(); stored != used {
					t.Errorf("%+v: with bit %d flipped, the store has %v, want only the %d committed objects", c, bit, f.keys(""), used)
				}
			})
		}
	}
}

func TestEqualLastRecordDoesNotHideAnotherHistory(t *testing.T) {
	for _, later := range []int{0, 5} { // records of the abandoned history after the equal one
		for _, manifestLost := range []bool{false, true} {
			withFixture(t, nil, func(t *testing.T, f *fixture) {
				f.append(-1, 1, "old")
				f.append(-1, 1, "same")
				f.fill(later)
				f.flush()
				f.leader.Stop()
				pass(1)
				keys := f.keys(format.LogSuffix)
				if manifestLost {
					f.lose(f.keys(format.ManifestSuffix)...)
				}
				testutil.Must(t, f.log.TruncateTo(0))
				f.locked(func() { f.tier = metadata.Tier{} })
				f.append(-1, 1, "new")
				f.append(-1, 1, "same")
				f.elect()
				f.expectKept("after other records", keys)
				if got := f.readAll(); len(got) != 2 || got[0].CRC() != f.batches[len(f.batches)-2].CRC() {
					t.Errorf("the tier has %d batches, want the two new ones", len(got))
				}
			})
		}
	}
}

func TestRollbackToDisabledTieringKeepsLaterUploads(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		keys := f.rollBack(0, 0)
		f.locked(func() { f.policy.Tiered = false })
		f.elect()
		pass(2)
		if mark, stored := f.mark(), f.keys(""); len(stored) != len(keys)+1 {
			t.Errorf("the store has %v, want %v and %s", stored, keys, mark.Name)
		}
	})
}

func TestDamagedManifestDoesNotReplaceALogThatCannotRepairIt(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		keys := f.rollBack(0, 0)
		f.edit(keys[2], flipLast)
		f.locked(func() { f.policy.CopyDisabled = true })
		f.elect()
		if f.expectKept("with uploads disabled", keys); f.state().End != 0 {
			t.Errorf("the tier is %+v, want no adoption", f.state())
		}
	})
}

func TestAdoptionWaitsForTheRetentionThatARollbackHasUndone(t *testing.T) {
	for _, uploaded := range []int{0, 10} {
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			keys := f.rollBack(uploaded, 0)
			f.locked(func() { f.policy.Retention.Ms = 1 })
			f.elect()
			f.expectKept("with the snapshot's retention", keys)
			f.locked(func() { f.policy.Retention.Ms = -1 })
			if f.flush(); f.state().End != 40 || f.state().Start > 20 {
				t.Errorf("with the later retention, the tier is %+v, want at least the offsets 20 to 39", f.state())
			}
		})
	}
}

func TestRollbackIsMarkedWhileTheCommittedManifestIsLost(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		keys := f.rollBack(10, 0)
		f.lose(keys[2])
		f.evict()
		f.fill(5)
		f.elect()
		pass(2)
		if mark := f.mark(); !slices.Contains(mark.Own, path.Base(keys[0])) {
			t.Errorf("the mark is %+v, want it to list %s", mark, keys[0])
		}
	})
}

func TestAdoptionRejectsAppendsOnlyIfTheManifestEndsAfterTheLog(t *testing.T) {
	for written, want := range map[int64]bool{20: true, 40: false} {
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			f.fill(10)
			f.flush()
			snapshot := f.state()
			f.fill(30)
			f.flush()
			f.leader.Stop()
			pass(1)
			testutil.Must(t, f.log.TruncateTo(written))
			f.locked(func() { f.tier = snapshot })
			f.inject(faults{manifestRejected: true})
			f.elect()
			if pass(1); len(f.keys(format.ManifestSuffix)) != 2 || f.leader.Adopting() != want {
				t.Errorf("with %d records and the manifests %v, Adopting = %v, want %v", written, f.keys(format.ManifestSuffix), !want, want)
			}
		})
	}
}

// A former leader's deletions may take effect after an unclean election.
func TestAdoptionSurvivesTheDeletionOfAnUncommittedUpload(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(10)
		f.flush()
		before, committed := f.state(), f.keys("")
		f.append(-1, 1, "only in the store")
		f.flush()
		f.leader.Stop()
		pass(1)
		uploaded := slices.DeleteFunc(f.keys(""), func(key string) bool { return slices.Contains(committed, key) })
		testutil.Must(t, f.log.TruncateTo(before.End))
		f.locked(func() { f.tier = before })
		f.elect()
		pass(2)
		m, err := f.leader.manifest(f.state())
		testutil.Must(t, err)
		if m.End != before.End+1 {
			t.Fatalf("the tier ends at %d, want %d", m.End, before.End+1)
		}
		for _, name := range m.Objects() {
			if slices.Contains(uploaded, partition.Prefix()+name) {
				t.Errorf("the adopted manifest needs %s, which the former leader may delete", name)
			}
		}
	})
}

func TestAdoptionAbortsTransactionsThatNoCoordinatorKnows(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.append(7, 1, "ends after the upload")
		f.append(8, 1, "holds the last stable offset")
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
		end, producers, err := commitlog.DecodeSnapshot(m.Producers)
		if want := []format.AbortedTxn{{ProducerID: 7, LastOffset: 1}}; err != nil || end != 2 || len(producers) > 0 || !slices.Equal(m.Aborted, want) {
			t.Errorf("the adopted manifest ends at %d with the producers %+v (%v) and aborts %v, want 2, none and %v", end, producers, err, m.Aborted, want)
		}
		if batches := f.readAll(); len(batches) != 2 || !format.IsAbort(batches[1]) {
			t.Errorf("the tier has %d batches, want a record and an abort marker", len(batches))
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

func TestLeftoversAreDeletedIfTieringIsEnabledAgainBeforeASweep(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		f.leader.Stop()
		pass(1)
		// While tiering was disabled, retention deleted the records.
		f.locked(func() { f.tier = metadata.Tier{Version: f.tier.Version + 1} })
		testutil.Must(t, f.log.AdvanceStart(30))
		f.elect()
		pass(2)
		if stored, used := f.objects(); stored != used {
			t.Errorf("the store has %v, want only the %d committed objects", f.keys(""), used)
		}
	})
}

func TestRecordsDeletedDuringAReviewAreNoOtherHistory(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(20)
		f.flush()
		f.locked(func() { f.tier = metadata.Tier{} }) // as if the commit had failed
		f.beforeGet.Store(new(func(key string) {
			if strings.HasSuffix(key, format.LogSuffix) {
				f.locked(func() { f.tier.Start = 20 })
				testutil.Must(t, f.log.AdvanceStart(20))
			}
		}))
		f.elect()
		pass(2)
		if stored, used := f.objects(); stored != used || f.log.StartOffset() != 20 {
			t.Errorf("the log starts at %d and the store has %v, want 20 and only the %d committed objects", f.log.StartOffset(), f.keys(""), used)
		}
	})
}
