package format

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
	"odradek/broker/base/testutil"
	"odradek/broker/metadata"
	"odradek/broker/tier/store"
)

var partition = Partition{ClusterID: "cluster", TopicID: metadata.UUID{1}, Index: 2}

// segmentsFrom returns n segments of ten offsets each.
func segmentsFrom(base int64, n int, epoch int32) (segments []Segment) {
	for ; n > 0; n, base = n-1, base+10 {
		segments = append(segments, Segment{Stem: NewStem(base, epoch), Base: base, Next: base + 10, Size: 100})
	}
	return segments
}

func TestManifestSurvivesEditsAndPaging(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var s store.Memory
		var want []Segment
		m := &Manifest{}
		for version := range rapid.Int64Range(1, 5).Draw(t, "versions") {
			before := m
			m = m.Successor(version+1, 1)
			m.AdvanceStart(m.Start + rapid.Int64Range(0, 2000).Draw(t, "deleted"))
			want = slices.DeleteFunc(want, func(s Segment) bool { return s.Next <= m.Start })
			at, base := rapid.IntRange(0, len(want)).Draw(t, "at"), max(m.Start, m.End)
			if at < len(want) {
				base = max(want[at].Base, m.Start)
			}
			added := segmentsFrom(base, rapid.IntRange(1, 300).Draw(t, "added"), 1)
			m.ReplaceFrom(at, added)
			want = append(want[:at], added...)
			testutil.Must(t, m.Save(t.Context(), &s, partition))
			used := m.Objects()
			unused := slices.DeleteFunc(before.Objects(), func(name string) bool { return slices.Contains(used, name) })
			if got := before.Superseded(m); !slices.Equal(got, unused) || m.Bytes() != sizeOf(want) {
				t.Fatalf("%d objects are superseded and %d bytes remain, want %d and %d", len(got), m.Bytes(), len(unused), sizeOf(want))
			}

			loaded, err := Load(t.Context(), &s, partition, m.Name)
			testutil.Must(t, err)
			if !slices.Equal(loaded.Segments, want) || !slices.Equal(loaded.Objects(), m.Objects()) || loaded.Tier() != m.Tier() {
				t.Fatalf("loaded %+v with %d segments, want %+v with %d", loaded.Tier(), len(loaded.Segments), m.Tier(), len(want))
			}
		}
	})
}

func TestAppendDoesNotRewritePages(t *testing.T) {
	var s store.Memory
	m := &Manifest{Version: 1}
	m.ReplaceFrom(0, segmentsFrom(0, (mergedPages-1)*pageSegments, 1))
	testutil.Must(t, m.Save(t.Context(), &s, partition))
	before, _ := store.Sizes(t.Context(), &s, "")
	m = m.Successor(2, 1)
	m.AdvanceStart(15)
	m.ReplaceFrom(len(m.Segments), segmentsFrom(m.End, 1, 1))
	testutil.Must(t, m.Save(t.Context(), &s, partition))
	after, _ := store.Sizes(t.Context(), &s, "")
	if size := after[partition.Prefix()+m.Name]; len(after) != len(before)+1 || size > 2000 {
		t.Errorf("the append wrote %d objects and a manifest of %d bytes, want only a small manifest", len(after)-len(before), size)
	}
}

func TestPagesAreMerged(t *testing.T) {
	var s store.Memory
	m := &Manifest{}
	for version := range int64(80) {
		before := m
		m = m.Successor(version+1, 1)
		m.ReplaceFrom(len(m.Segments), segmentsFrom(m.End, pageSegments, 1))
		testutil.Must(t, m.Save(t.Context(), &s, partition))
		for _, name := range before.Superseded(m) {
			testutil.Must(t, s.Delete(t.Context(), partition.Prefix()+name))
		}
	}
	loaded, err := Load(t.Context(), &s, partition, m.Name)
	testutil.Must(t, err)
	stored, _ := store.Sizes(t.Context(), &s, "")
	if !slices.Equal(loaded.Segments, m.Segments) || len(stored) != len(m.Documents()) || len(stored) > 2*mergedPages {
		t.Errorf("the store has %d segments in %d objects, want %d in at most %d", len(loaded.Segments), len(stored), len(m.Segments), 2*mergedPages)
	}
}

func TestSuccessorsDoNotChangeEachOther(t *testing.T) {
	m := &Manifest{}
	for range 5 { // this leaves spare capacity
		m.ReplaceFrom(len(m.Segments), segmentsFrom(m.End, 1, 1))
	}
	first, second, added := m.Successor(1, 1), m.Successor(1, 2), segmentsFrom(m.End, 1, 1)
	first.ReplaceFrom(5, added)
	second.ReplaceFrom(5, segmentsFrom(m.End, 1, 2))
	if first.Segments[5] != added[0] {
		t.Errorf("the first successor ends with %+v, want %+v", first.Segments[5], added[0])
	}
}

func TestNewestPrefersLaterEpochAndCompleteManifest(t *testing.T) {
	var s store.Memory
	if _, err := Newest(t.Context(), &s, partition); !errors.Is(err, store.ErrNotFound) {
		t.Fatalf("an empty store gave the error %v, want ErrNotFound", err)
	}
	save := func(version int64, epoch int32, complete bool) *Manifest {
		m := &Manifest{Version: version, LeaderEpoch: epoch}
		m.ReplaceFrom(0, segmentsFrom(0, 1, epoch))
		testutil.Must(t, m.Save(t.Context(), &s, partition))
		for _, name := range m.Objects()[1:] {
			if complete {
				testutil.Must(t, store.PutBytes(t.Context(), &s, partition.Prefix()+name, nil))
			}
		}
		return m
	}
	save(9, 9, true)
	want := save(8, 10, true)
	save(9, 10, false)
	if got, err := Newest(t.Context(), &s, partition); err != nil || got.Name != want.Name {
		t.Errorf("got %+v and the error %v, want %s", got, err, want.Name)
	}
}

func TestDocumentHeader(t *testing.T) {
	content, err := EncodeDocument("index", Index{Chunks: []Chunk{{Next: 5, Size: 70, Checksum: 1, MaxTimestamp: 9}}})
	testutil.Must(t, err)
	const body = `{"chunks":[{"next":5,"position":0,"size":70,"crc":1,"max_timestamp":9}]}`
	if !strings.HasPrefix(string(content), "odradek index 1 ") || !strings.HasSuffix(string(content), "\n"+body) {
		t.Fatalf("got %q, want a header and %s", content, body)
	}
	for change, want := range map[[2]string]string{
		{"index 1 ", "index 2 0 "}: "format version 2",
		{"index 1", "index 2"}:     "checksum mismatch",
		{"index", "page"}:          "does not start with the header",
		{"70", "71"}:               "checksum mismatch",
	} {
		_, err := DecodeIndex([]byte(strings.ReplaceAll(string(content), change[0], change[1])))
		if !IsDamage(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("with %q instead of %q, got the error %v, want damage and %q", change[1], change[0], err, want)
		}
	}
}

func TestEveryFlippedBitOfADocumentIsDetected(t *testing.T) {
	for value := range 50 {
		content, err := EncodeDocument("index", value)
		testutil.Must(t, err)
		for bit := range 8 * len(content) {
			content[bit/8] ^= 1 << (bit % 8)
			if err := DecodeDocument("index", content, new(int)); !IsDamage(err) {
				t.Fatalf("%q got the error %v, want damage", content, err)
			}
			content[bit/8] ^= 1 << (bit % 8)
		}
	}
}

func TestIndexOfAnotherSegmentIsCorrupt(t *testing.T) {
	segment := Segment{Stem: NewStem(100, 1), Base: 100, Next: 200, Size: 70}
	chunks := func(next int64) []Chunk { return []Chunk{{Next: next, Size: 70}} }
	for _, c := range []struct {
		index   Index
		corrupt bool
	}{
		{Index{Stem: segment.Stem, Chunks: chunks(200)}, false},
		{Index{Stem: NewStem(100, 1), Chunks: chunks(200)}, true},
		{Index{Chunks: chunks(101)}, false},
		{Index{Chunks: chunks(100)}, true},
		{Index{Chunks: chunks(300)}, true},
	} {
		var s store.Memory
		testutil.Must(t, saveDocument(t.Context(), &s, partition.Prefix()+segment.Stem+IndexSuffix, "index", c.index))
		if _, err := LoadIndex(t.Context(), &s, partition, segment); errors.Is(err, ErrCorrupt) != c.corrupt {
			t.Errorf("LoadIndex of %+v = %v, want corrupt = %v", c.index, err, c.corrupt)
		}
	}
}

func TestManifestOfAnotherPartitionIsCorrupt(t *testing.T) {
	var s store.Memory
	m, other := &Manifest{Version: 1}, partition
	other.Index++
	testutil.Must(t, m.Save(t.Context(), &s, other))
	testutil.Must(t, s.Copy(t.Context(), other.Prefix()+m.Name, partition.Prefix()+m.Name))
	if _, err := Load(t.Context(), &s, partition, m.Name); !errors.Is(err, ErrCorrupt) {
		t.Errorf("Load = %v, want ErrCorrupt", err)
	}
}

func TestEpochEndOffset(t *testing.T) {
	history := Epochs{{2, 10}, {5, 20}}
	for epoch, want := range map[int32]Epoch{1: {1, 10}, 2: {2, 20}, 4: {2, 20}, 5: {5, -1}, 6: {5, -1}} {
		if found, end := history.EndOffset(epoch); found != want.Epoch || end != want.Start {
			t.Errorf("epoch %d gave epoch %d and offset %d, want %d and %d", epoch, found, end, want.Epoch, want.Start)
		}
	}
}

func TestMergeCompletesEpochHistory(t *testing.T) {
	history := Epochs{{2, 10}, {5, 20}}
	for entry, want := range map[Epoch]Epochs{
		{1, 5}:  {{1, 5}, {2, 10}, {5, 20}},
		{2, 5}:  {{2, 5}, {5, 20}},
		{3, 15}: {{2, 10}, {3, 15}, {5, 20}},
		{5, 15}: {{2, 10}, {5, 15}},
		{6, 30}: {{2, 10}, {5, 20}, {6, 30}},
		{2, 15}: history,
		{3, 20}: history,
		{5, 10}: history,
	} {
		if got := history.Merge(entry); !slices.Equal(got, want) {
			t.Errorf("Merge(%v) = %v, want %v", entry, got, want)
		}
	}
}

// rawDocument returns a document with a valid header for any body.
func rawDocument(kind string, body []byte) []byte {
	return fmt.Appendf(nil, "odradek %s 1 %08x\n%s", kind, crc32.Checksum(body, castagnoli), body)
}

func FuzzDocuments(f *testing.F) {
	page := NewStem(0, 1) + PageSuffix
	f.Add([]byte(`{"chunks":[{"next":5,"position":0,"size":70}]}`))
	f.Add([]byte(`{"start":0,"end":10,"pages":[{"name":"` + page + `","from":0,"to":1}]}`))
	f.Add([]byte(`null`))
	f.Fuzz(func(t *testing.T, body []byte) {
		_ = DecodeDocument("index", body, new(Index))
		if x, err := DecodeIndex(rawDocument("index", body)); err == nil {
			x.ChunkAt(3)
		}
		var s store.Memory
		ctx := context.Background()
		testutil.Must(t, saveDocument(ctx, &s, partition.Prefix()+page, "page", segmentsFrom(0, 1, 1)))
		testutil.Must(t, store.PutBytes(ctx, &s, partition.Prefix()+"name", rawDocument("manifest", body)))
		if m, err := Load(ctx, &s, partition, "name"); err == nil {
			m = m.Successor(1, 1)
			m.AdvanceStart(m.End)
			testutil.Must(t, m.Save(ctx, &s, partition))
		}
	})
}
