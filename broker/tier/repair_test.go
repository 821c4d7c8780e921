package tier

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/record"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// keys returns the sorted keys of the objects with a suffix.
func (f *fixture) keys(suffix string) []string {
	sizes, err := store.Sizes(f.node.ctx, &f.Memory, "")
	testutil.Must(f.t, err)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(sizes)), func(key string) bool { return !strings.HasSuffix(key, suffix) })
}

func (f *fixture) lose(keys ...string) {
	for _, key := range keys {
		testutil.Must(f.t, f.Memory.Delete(f.node.ctx, key))
	}
}

func (f *fixture) edit(key string, edit func([]byte) []byte) {
	content, err := store.GetBytes(f.node.ctx, &f.Memory, key, 1<<20)
	testutil.Must(f.t, err)
	testutil.Must(f.t, store.PutBytes(f.node.ctx, &f.Memory, key, edit(content)))
}

func flipLast(content []byte) []byte {
	content[len(content)-1] ^= 1
	return content
}

// expectIntact checks that a new leader without local records reads all batches from an offset on.
func (f *fixture) expectIntact(from int64) {
	f.t.Helper()
	f.evict()
	f.elect()
	pass(1)
	if got := f.readAll(); !slices.EqualFunc(got, f.batches[from:], func(a, b record.Batch) bool { return bytes.Equal(a, b) }) {
		f.t.Fatalf("the tier has %d batches, want the %d that were appended", len(got), len(f.batches[from:]))
	}
	if stored, used := f.objects(); stored != used || len(f.leader.Losses())+len(f.node.Problems()) > 0 {
		f.t.Fatalf("got %d objects, the losses %v and the problems %v, want %d objects only", stored, f.leader.Losses(), f.node.Problems(), used)
	}
}

var mishaps = map[string]func(*fixture){
	"segment lost":       func(f *fixture) { f.lose(f.keys(format.LogSuffix)[1]) },
	"index lost":         func(f *fixture) { f.lose(f.keys(format.IndexSuffix)[1]) },
	"segment truncated":  func(f *fixture) { f.edit(f.keys(format.LogSuffix)[1], func(b []byte) []byte { return b[:300] }) },
	"manifest lost":      func(f *fixture) { f.lose(f.keys(format.ManifestSuffix)...) },
	"bucket replaced":    func(f *fixture) { f.lose(f.keys("")...) },
	"segment corrupted":  func(f *fixture) { f.edit(f.keys(format.LogSuffix)[1], flipLast) },
	"index corrupted":    func(f *fixture) { f.edit(f.keys(format.IndexSuffix)[1], flipLast) },
	"manifest corrupted": func(f *fixture) { f.edit(f.keys(format.ManifestSuffix)[0], flipLast) },
	"index replaced, so corrupted": func(f *fixture) {
		keys := f.keys(format.IndexSuffix)
		testutil.Must(f.t, f.Copy(f.node.ctx, keys[0], keys[1]))
	},
}

func TestSweepUploadsLostObjectsAgain(t *testing.T) {
	for name, mishap := range mishaps {
		if strings.HasSuffix(name, "corrupted") {
			continue // a listing does not show that
		}
		for _, variant := range []string{"periodic", "flush", "election", "compacted"} {
			t.Run(name+"/"+variant, func(t *testing.T) {
				withFixture(t, func(c *config.Tiering, p *Policy) {
					c.SweepInterval, p.Compacted = 10*taskInterval, variant == "compacted"
				}, func(t *testing.T, f *fixture) {
					f.fill(400) // more than one commit repairs
					f.flush()
					f.leader.AdvanceStart(3)
					pass(1)
					switch mishap(f); variant {
					case "flush":
						f.flush()
					case "election":
						f.elect()
						pass(1)
					default:
						pass(11)
					}
					f.expectIntact(3)
				})
			})
		}
	}
}

func TestRecordsAreConfirmedOnlyOnceTheyAreIntact(t *testing.T) {
	for name, mishap := range mishaps {
		t.Run(name, func(t *testing.T) {
			withFixture(t, nil, func(t *testing.T, f *fixture) {
				f.fill(30)
				f.flush()
				mishap(f)
				follower := f.node.Confirmer(partition, func() {})
				for range 3 {
					if got := follower.Confirm(f.state(), 10, 30); got > 10 {
						t.Fatalf("a follower confirmed the offsets from 10 up to %d, want none", got)
					}
					pass(1)
				}
				if _, lost := errors.AsType[*Loss](follower.Failure(f.state(), 10)); !lost {
					t.Errorf("the follower's failure is %v, want a Loss", follower.Failure(f.state(), 10))
				}
				confirmed := make(chan struct{}, 100)
				leader := f.leader.Confirmer(func() { confirmed <- struct{}{} })
				for from := int64(0); from < 30; {
					if from = leader.Confirm(f.state(), from, 30); from < 30 {
						<-confirmed
					}
				}
				f.expectIntact(0)
			})
		})
	}
}

func TestConfirmationExpires(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		c := f.leader.Confirmer(func() {})
		c.Confirm(f.state(), 0, 30)
		pass(0)
		fresh := c.Confirm(f.state(), 0, 30)
		pass(2)
		if old := c.Confirm(f.state(), 0, 30); fresh != 30 || old != 0 {
			t.Errorf("the confirmation reached offset %d, and later %d, want 30 and 0", fresh, old)
		}
	})
}

func TestSegmentThatIsLostDuringASlowConfirmationIsNotConfirmed(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		f.node.SetRates(10, 1)
		c := f.node.Confirmer(partition, func() {})
		c.Confirm(f.state(), 0, 30)
		pass(10)
		f.lose(f.keys(format.LogSuffix)[0])
		for range 300 {
			if end := c.Confirm(f.state(), 0, 30); end > 0 {
				t.Fatalf("the records up to offset %d are confirmed, want none", end)
			}
			pass(1)
		}
	})
}

func TestSegmentThatIsLostDuringASlowInspectionIsReported(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		f.node.SetRates(10, 1)
		time.AfterFunc(10*time.Second, func() { f.lose(f.keys(format.LogSuffix)[0]) })
		if found, err := f.node.Inspect(t.Context(), partition, f.state(), 0, 30, nil); err != nil || !found.Lost || found.IntactEnd != 0 {
			t.Errorf("Inspect = %+v, %v, want a loss at offset 0", found, err)
		}
		for from, want := range map[int64]int64{3: 3, 29: 30} {
			if end, err := f.node.Recheck(t.Context(), partition, f.state(), from, 30); err != nil || end != want {
				t.Errorf("Recheck from offset %d = %d, %v, want %d", from, end, err, want)
			}
		}
	})
}

func TestFailedConfirmationIsReportedWhileItIsWanted(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		f.inject(faults{get: true})
		c := f.leader.Confirmer(func() {})
		c.Confirm(f.state(), 0, 30)
		pass(1)
		first := c.Failure(f.state(), 0)
		pass(3)
		if later := c.Failure(f.state(), 0); !errors.Is(first, errInjected) || later != nil {
			t.Errorf("the failure was %v, and later %v, want the store's error and none", first, later)
		}
	})
}

func TestStaleListingIsNoLoss(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		before := f.state()
		f.inject(faults{staleList: true})
		if f.flush(); f.state() != before {
			t.Errorf("the tier changed from %+v to %+v, want no upload", before, f.state())
		}
	})
}

func TestLossWithoutLocalCopyIsReportedUntilItIsDeleted(t *testing.T) {
	for _, elect := range []bool{false, true} { // a new leader has no copy of the manifest
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			f.fill(20)
			f.flush()
			f.evict()
			f.fill(20)
			f.flush()
			if f.lose(f.keys("")...); elect {
				f.elect()
			}
			_, err := f.leader.Flush(t.Context())
			if loss, _ := errors.AsType[*Loss](err); loss == nil || loss.Start != 0 || loss.End != 20 || len(f.leader.Losses()) != 1 {
				t.Fatalf("Flush returned %v with the losses %v, want the loss of offsets 0 to 19", err, f.leader.Losses())
			}
			f.leader.AdvanceStart(20)
			pass(2)
			f.flush()
			f.expectIntact(20)
		})
	}
}

// An operator may copy the objects to a new bucket after the brokers have switched to it.
func TestObjectsCanBePutBack(t *testing.T) {
	for _, elect := range []bool{false, true} {
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			f.fill(30)
			f.flush()
			f.evict()
			old := map[string][]byte{}
			for _, key := range f.keys("") {
				f.edit(key, func(content []byte) []byte { old[key] = content; return content })
				f.lose(key)
			}
			if f.fill(30); elect {
				f.elect()
			}
			if _, err := f.leader.Flush(t.Context()); !format.IsDamage(err) {
				t.Fatalf("Flush returned %v, want the loss", err)
			}
			for key, content := range old {
				testutil.Must(t, store.PutBytes(t.Context(), &f.Memory, key, content))
			}
			pass(3)
			f.flush()
			f.expectIntact(0)
		})
	}
}

// abortedOffsets returns the offsets of the tiered batches that a read_committed consumer skips.
func (f *fixture) abortedOffsets() (offsets []int64) {
	for _, batch := range f.readAll() {
		at := batch.BaseOffset()
		records, err := f.read(ReadRequest{Offset: at, End: at + 1, AtLeastOne: true, Committed: true})
		testutil.Must(f.t, err)
		if !batch.IsControl() && slices.ContainsFunc(records.Aborted, func(a commitlog.AbortedTxn) bool { return a.ProducerID == batch.ProducerID() }) {
			offsets = append(offsets, at)
		}
	}
	return offsets
}

// fillTransactions writes transactions that span segments, and leaves the last markers untiered.
func (f *fixture) fillTransactions() {
	for round := range 4 {
		for range 4 {
			f.append(1, 1000, "a")
			f.append(2, 1000, "b")
			f.fill(2)
		}
		f.finish(1, []record.ControlType{record.ControlAbort, record.ControlCommit}[round%2])
		if round == 3 {
			f.append(1, 1000, "open") // the last stable offset stops here
		}
		f.finish(2, []record.ControlType{record.ControlCommit, record.ControlAbort}[round%2])
	}
}

func TestLostDescriptionsAreDerivedFromTheSegments(t *testing.T) {
	for name, mishap := range map[string]func(*fixture){
		"indexes lost":       func(f *fixture) { f.lose(f.keys(format.IndexSuffix)...) },
		"index corrupted":    mishaps["index corrupted"],
		"manifest lost":      mishaps["manifest lost"],
		"manifest corrupted": mishaps["manifest corrupted"],
		"only segments left": func(f *fixture) { f.lose(append(f.keys(format.IndexSuffix), f.keys(format.ManifestSuffix)...)...) },
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, nil, func(t *testing.T, f *fixture) {
				f.fillTransactions()
				f.flush()
				f.leader.AdvanceStart(3)
				pass(1)
				before, err := format.Load(t.Context(), &f.Memory, partition, f.state().Manifest)
				testutil.Must(t, err)
				want := f.abortedOffsets()
				f.evict()
				mishap(f)
				f.node.indexes = newCache[*format.Index](f.node, indexBytesMin)
				f.elect()
				pass(1)
				_, _ = f.read(ReadRequest{Offset: before.Segments[1].Base, End: before.End, AtLeastOne: true}) // only a read finds a corrupt index
				pass(1)
				f.batches = f.batches[:before.End]
				f.expectIntact(3)
				if got := f.abortedOffsets(); len(want) == 0 || !slices.Equal(got, want) {
					t.Errorf("the aborted offsets are %v, want %v", got, want)
				}
				after, err := format.Load(t.Context(), &f.Memory, partition, f.state().Manifest)
				testutil.Must(t, err)
				sameTime := func(a, b format.Segment) bool { return a.MaxTimestamp == b.MaxTimestamp }
				sameEpoch := func(a, b format.Epoch) bool { return a.Epoch == b.Epoch && max(a.Start, 3) == max(b.Start, 3) }
				if !slices.EqualFunc(after.Epochs, before.Epochs, sameEpoch) || !bytes.Equal(after.Producers, before.Producers) || !slices.EqualFunc(after.Segments, before.Segments, sameTime) {
					t.Errorf("the manifest is %+v, want the epochs, producers and timestamps of %+v", after, before)
				}
			})
		})
	}
}

// A restore lists the transactions that it aborts only in the manifest.
func TestRecoveredManifestHasAbortsThatIndexesLack(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.append(1, 1000, "a")
		f.fill(20)
		f.finish(1, record.ControlAbort)
		f.flush()
		f.evict()
		f.edit(f.keys(format.IndexSuffix)[0], func(content []byte) []byte {
			index, err := format.DecodeIndex(content)
			testutil.Must(t, err)
			content, err = format.EncodeDocument("index", format.Index{Chunks: index.Chunks})
			testutil.Must(t, err)
			return content
		})
		f.lose(f.keys(format.ManifestSuffix)...)
		f.elect()
		f.flush()
		if got := f.abortedOffsets(); !slices.Equal(got, []int64{0}) {
			t.Errorf("the aborted offsets are %v, want 0", got)
		}
	})
}

func TestTransactionThatTheManifestAndARebuiltIndexListIsReturnedOnce(t *testing.T) {
	manifest := []format.AbortedTxn{{ProducerID: 1, FirstOffset: 5, LastOffset: 31}}
	index := []format.AbortedTxn{{ProducerID: 2, FirstOffset: 29, LastOffset: 33}, {ProducerID: 1, FirstOffset: 30, LastOffset: 31}}
	if got := abortedWithin(30, 40, index, manifest); len(got) != 2 || got[0].FirstOffset != 5 || got[1].FirstOffset != 29 {
		t.Errorf("got the transactions %+v, want those that start at 5 and 29", got)
	}
}

func TestLeftoverDoesNotPreventTheRecoveryOfAManifest(t *testing.T) {
	for name, change := range map[string]func([]byte) []byte{"intact": slices.Clone[[]byte], "corrupt": flipLast, "truncated": func(b []byte) []byte { return b[:100] }, "without indexes": slices.Clone[[]byte]} {
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			f.fill(40)
			f.flush()
			f.evict()
			m, err := f.leader.manifest(f.state())
			testutil.Must(t, err)
			leftover := m.Segments[1]
			index, err := format.LoadIndex(t.Context(), &f.Memory, partition, leftover)
			testutil.Must(t, err)
			leftover.Stem = leftover.Stem[:len(leftover.Stem)-16] + strings.Repeat("f", 16) // sorts last
			key := partition.Prefix() + leftover.Stem + format.LogSuffix
			testutil.Must(t, f.Copy(t.Context(), f.keys(format.LogSuffix)[1], key))
			testutil.Must(t, format.SaveIndex(t.Context(), &f.Memory, partition, leftover, index))
			if f.edit(key, change); name == "without indexes" {
				f.lose(f.keys(format.IndexSuffix)...)
			}
			f.lose(f.keys(format.ManifestSuffix)...)
			f.elect()
			pass(5)
			if f.flush(); len(f.readAll()) != 40 || slices.ContainsFunc(f.keys(format.LogSuffix), func(k string) bool { return k == key && (name == "corrupt" || name == "truncated") }) {
				t.Errorf("%s: the tier is %+v with the objects %v, want all 40 records and no damaged object", name, f.state(), f.keys(""))
			}
		})
	}
}

// An upload that fails halfway leaves a segment without an index, which no read can use.
func TestRecoveredManifestPrefersSegmentsWithIndexes(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(40)
		f.flush()
		f.evict()
		before, err := f.leader.manifest(f.state())
		testutil.Must(t, err)
		for _, s := range before.Segments {
			leftover := s.Stem[:len(s.Stem)-16] + strings.Repeat("f", 16) // sorts last
			testutil.Must(t, f.Copy(t.Context(), partition.Prefix()+s.Stem+format.LogSuffix, partition.Prefix()+leftover+format.LogSuffix))
		}
		f.lose(f.keys(format.ManifestSuffix)...)
		f.elect()
		pass(1)
		after, err := format.Load(t.Context(), &f.Memory, partition, f.state().Manifest)
		testutil.Must(t, err)
		if !slices.EqualFunc(after.Segments, before.Segments, func(a, b format.Segment) bool { return a.Stem == b.Stem }) {
			t.Errorf("the manifest has the segments %+v, want %+v", after.Segments, before.Segments)
		}
		f.expectIntact(0)
	})
}

// copyFromOtherPartition stores a segment with other records than s, and another partition's index.
func (f *fixture) copyFromOtherPartition(s format.Segment, stem string) {
	content, err := store.GetBytes(f.node.ctx, &f.Memory, partition.Prefix()+s.Stem+format.LogSuffix, 1<<20)
	testutil.Must(f.t, err)
	b, other := format.NewBuilder(s.Base, s.Next, f.epoch, int64(f.node.cfg.ChunkBytes)), partition
	for _, batch := range format.BatchesFrom(content, 0) {
		batch[len(batch)-2] ^= 1
		binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
		testutil.Must(f.t, b.Add(batch))
	}
	other.Index, s.Stem = other.Index+1, stem
	testutil.Must(f.t, format.SaveIndex(f.node.ctx, &f.Memory, other, s, &b.Index))
	testutil.Must(f.t, f.Copy(f.node.ctx, other.Prefix()+stem+format.IndexSuffix, partition.Prefix()+stem+format.IndexSuffix))
	testutil.Must(f.t, store.PutBytes(f.node.ctx, &f.Memory, partition.Prefix()+stem+format.LogSuffix, content))
}

func TestSegmentOfAnotherPartitionIsNeverUsed(t *testing.T) {
	for _, overwritten := range []bool{true, false} {
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			f.fill(40)
			f.flush()
			f.evict()
			m, err := f.leader.manifest(f.state())
			testutil.Must(t, err)
			s := m.Segments[1]
			if overwritten {
				f.copyFromOtherPartition(s, s.Stem)
				if _, err := f.leader.VerifyAndFlush(t.Context()); !format.IsDamage(err) {
					t.Errorf("VerifyAndFlush = %v, want a loss", err)
				}
				return
			}
			f.copyFromOtherPartition(s, s.Stem[:len(s.Stem)-16]+strings.Repeat("f", 16))
			f.lose(f.keys(format.ManifestSuffix)...)
			f.elect()
			pass(5)
			if m, err = f.leader.manifest(f.state()); err != nil || m.Segments[1].Stem != s.Stem {
				t.Errorf("got the manifest %+v (%v), want one with the segment %s", m, err, s.Stem)
			}
		})
	}
}

func TestNothingIsDerivedFromDamagedSegments(t *testing.T) {
	for _, names := range [][]string{{"manifest lost", "segment lost"}, {"manifest lost", "segment corrupted"}, {"index lost", "segment corrupted"}} {
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			f.fill(30)
			f.flush()
			f.evict()
			for _, name := range names {
				mishaps[name](f)
			}
			state, keys := f.state(), f.keys("")
			f.elect()
			if _, err := f.leader.Flush(t.Context()); !format.IsDamage(err) {
				t.Fatalf("%v: Flush returned %v, want the loss", names, err)
			}
			pass(2)
			downloaded := f.node.Stats().DownloadedBytes
			pass(5)
			if again := f.node.Stats().DownloadedBytes - downloaded; f.state() != state || !slices.Equal(f.keys(""), keys) || again > 0 {
				t.Errorf("%v: got the tier %+v, the objects %v and %d more downloaded bytes, want no change", names, f.state(), f.keys(""), again)
			}
		})
	}
}

func TestReadingBackRepairsEveryDamage(t *testing.T) {
	for name, mishap := range mishaps {
		t.Run(name, func(t *testing.T) {
			withFixture(t, nil, func(t *testing.T, f *fixture) {
				f.fill(30)
				f.flush()
				mishap(f)
				_, err := f.leader.VerifyAndFlush(t.Context())
				testutil.Must(t, err)
				f.expectIntact(0)
			})
		})
	}
}

func TestFlushRepairsAManifestThatHasItsPredecessorsContent(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		var old []byte
		f.fill(10)
		f.flush()
		f.edit(f.keys(format.ManifestSuffix)[0], func(b []byte) []byte { old = slices.Clone(b); return b })
		f.fill(10)
		f.flush()
		f.edit(f.keys(format.ManifestSuffix)[0], func([]byte) []byte { return old })
		f.flush()
		if m, err := format.Newest(t.Context(), &f.Memory, partition); err != nil || m.End != 20 {
			t.Errorf("the store's manifest is %+v (%v), want one that ends at 20", m, err)
		}
	})
}

func TestConfirmationThatTheRateLimitDelaysIsReported(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		f.node.SetRates(1, 1)
		var c *Confirmer
		c = f.leader.Confirmer(func() { c.Confirm(f.state(), 0, 30) }) // as a replica does
		c.Confirm(f.state(), 0, 30)
		pass(10)
		early := c.Failure(f.state(), 0)
		pass(60)
		late := c.Failure(f.state(), 0)
		f.node.SetRates(1<<30, 1)
		pass(1)
		if after := c.Failure(f.state(), 0); early != nil || late == nil || after != nil {
			t.Errorf("the failures were %v, %v and %v, want one only after a minute under the limit", early, late, after)
		}
	})
}

func TestFlushFailsWhileAManifestFromBeforeARollbackOutranksItsOwn(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(10)
		f.flush()
		abandoned := partition.Prefix() + format.NewStem(1, 5) + format.ManifestSuffix
		testutil.Must(t, f.Copy(t.Context(), partition.Prefix()+f.state().Manifest, abandoned))
		f.fill(10)
		if _, err := f.leader.Flush(t.Context()); err == nil || !strings.Contains(err.Error(), abandoned) || f.state().End != 20 {
			t.Errorf("Flush = %v at offset %d, want an error that names %s, and offset 20", err, f.state().End, abandoned)
		}
		testutil.Must(t, f.Delete(t.Context(), abandoned))
		f.flush()
	})
}

func TestManifestIsDerivedOnceLostRecordsAreDeleted(t *testing.T) {
	for lost := range 2 {
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			for range 3 {
				f.fill(20)
				f.flush()
			}
			before := f.state()
			m, err := format.Load(t.Context(), &f.Memory, partition, before.Manifest)
			testutil.Must(t, err)
			f.evict()
			f.lose(append(f.keys(format.ManifestSuffix), partition.Prefix()+m.Segments[lost].Stem+format.LogSuffix)...)
			f.elect()
			pass(2)
			if f.state() != before {
				t.Fatalf("the tier became %+v although segment %d is lost", f.state(), lost)
			}
			start := m.Segments[lost].Next
			f.leader.AdvanceStart(start)
			pass(2)
			if got := int64(len(f.readAll())); got != before.End-start {
				t.Errorf("%d records are readable after segment %d, want %d", got, lost, before.End-start)
			}
		})
	}
}
