package record

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
)

func BenchmarkValidate(b *testing.B) {
	batch := build(b, NewBuilder(), sampleRecords(150))
	b.SetBytes(int64(len(batch)))
	b.ReportAllocs()
	for b.Loop() {
		if err := batch.Validate(); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkRecords(b *testing.B) {
	for _, c := range codecs {
		b.Run(c.name, func(b *testing.B) {
			builder := NewBuilder()
			builder.Codec, builder.Xerial = c.codec, c.xerial
			batch := build(b, builder, sampleRecords(150))
			b.ReportAllocs()
			for b.Loop() {
				if _, err := collect(batch, 1<<20); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func TestValidateAllocatesNothing(t *testing.T) {
	batch := build(t, NewBuilder(), sampleRecords(100))
	if allocs := testing.AllocsPerRun(100, func() {
		if batch.Validate() != nil {
			t.Fatal("Validate rejected a valid batch")
		}
	}); allocs > 0 {
		t.Errorf("%v allocations, want 0", allocs)
	}
}

func BenchmarkInspect(b *testing.B) {
	for _, size := range []int{100, 1_000} {
		for _, c := range codecs {
			b.Run(fmt.Sprintf("%dB/%s", size, c.name), func(b *testing.B) {
				builder := NewBuilder()
				builder.Codec, builder.Xerial = c.codec, c.xerial
				batch := build(b, builder, perfRecords(size, 100_000/size))
				b.SetBytes(100_000)
				b.ReportAllocs()
				for b.Loop() {
					if _, err := batch.Inspect(1<<20, math.MaxInt32); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

// perfRecords returns records like those of kafka-producer-perf-test: uniformly random capital
// letters.
func perfRecords(size, n int) []Record {
	random := rand.New(rand.NewPCG(1, 2))
	records := make([]Record, n)
	for i := range records {
		value := make([]byte, size)
		for j := range value {
			value[j] = byte('A' + random.IntN(26))
		}
		records[i] = Record{Timestamp: int64(1_700_000_000_000 + i/10), Value: value}
	}
	return records
}
