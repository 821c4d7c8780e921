package browse

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/record"
)

// allocatedMiB counts garbage too. Its callers must not run in parallel with other tests.
func allocatedMiB(work func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	work()
	runtime.ReadMemStats(&after)
	return (after.TotalAlloc - before.TotalAlloc) >> 20
}

func TestDeepJSONIsShownAndSearchedWithLittleMemory(t *testing.T) {
	r := &kgo.Record{Value: []byte(`{"b":` + strings.Repeat("[", 2000) + strings.Repeat("0,", 100_000) + "0" + strings.Repeat("]", 2000) + `,"a":1}`)}
	view := View{Length: 256 << 10, Long: true}
	matches, err := Filter{Field: "a", Equals: "1"}.Matcher(view)
	if err != nil {
		t.Fatal(err)
	}
	allocated := allocatedMiB(func() {
		if got := view.Row(r).Value; got.Text != string(r.Value) || !matches(r) {
			t.Errorf("got %d bytes of text and match %v, want the unindented text and a match", len(got.Text), matches(r))
		}
	})
	if allocated > 4 {
		t.Errorf("allocated %d MiB for %d bytes, want at most 4", allocated, len(r.Value))
	}
}

func TestCompressedRecordsAreDecodedOnDemand(t *testing.T) {
	builder := record.NewBuilder()
	builder.Codec = record.Gzip
	builder.Append(record.Record{Headers: make([]record.Header, 500_000)})
	for range 100_000 {
		builder.Append(record.Record{})
	}
	encoded, err := builder.Build()
	if err != nil {
		t.Fatal(err)
	}
	var response []byte
	for i := range int64(20) {
		encoded.SetBaseOffset(i * 100_001)
		response = append(response, encoded...)
	}
	b, visited := batch{wanted: Range{0, 1 << 40}}, 0
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	allocated := allocatedMiB(func() {
		if _, err = b.split(response); err != nil {
			return
		}
		err = b.each(ctx, largeBatch, func(r *kgo.Record, _ Outcome) error {
			if visited++; visited == 1 && len(r.Headers) != decodedHeadersMax {
				t.Errorf("got %d headers, want %d", len(r.Headers), decodedHeadersMax)
			}
			if visited == 10 {
				cancel()
			}
			return nil
		}, nil)
	})
	if !errors.Is(err, context.Canceled) || visited != 10 || allocated > 16 {
		t.Errorf("got %v after %d records and %d MiB, want cancellation after 10 records and at most 16 MiB", err, visited, allocated)
	}
}

func FuzzDecodeRecord(f *testing.F) {
	f.Add([]byte{0, 0, 0, 1, 2, 'v', 2, 2, 'h', 1})
	f.Fuzz(func(t *testing.T, data []byte) {
		if r, ok := decodeRecord(make(record.Batch, record.HeaderSize), data, decodedHeadersMax); ok && len(r.Key)+len(r.Value)+len(r.Headers) > len(data) {
			t.Errorf("%x was decoded to a larger record: %+v", data, r)
		}
	})
}
