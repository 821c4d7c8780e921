package bench

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// stampBytes is the size of the stamp at the start of each value, if all values are large enough for
// one. The stamp holds the first two fields below. The rest of the value is a slice of
// payload.block, selected by the sequence number:
//
//	intended send time int64, nanoseconds since the start | sequence number uint64 | slice of the block
const stampBytes = 16

// checkEvery is the sampling interval of full verification: one in this many records is compared
// byte by byte.
const checkEvery = 64

// payload generates record values and verifies them.
type payload struct {
	block            []byte // every value is a slice of this
	sizeMin, sizeMax int    // the range of value sizes, in bytes
	sizes            []SizeShare
	sizeCDF          []float64 // the cumulative distribution of sizes
	began            time.Time
	keys             int
	keyCDF           []float64 // the cumulative distribution of keys; nil if uniform
	ring             [][]byte  // prepared values that are sent in turn, or nil
	sample           *Sample   // replaces all of the above, unless it is nil
}

// blockBytes is the number of positions in payload.block at which a value's slice can start. The
// block's size is blockBytes plus the size of the largest value.
const blockBytes = 64 << 10

// compressGrain is the size of the chunks of payload.block, in bytes. Each chunk starts with zeros
// and ends with random bytes, in the proportion set by Workload.Compressible.
const compressGrain = 64

func newPayload(w Workload) *payload {
	if w.Sample != nil {
		return &payload{sample: w.Sample}
	}
	p := &payload{sizeMin: w.RecordBytes, sizeMax: max(w.RecordBytes, w.RecordBytesMax), sizes: w.RecordSizes, keys: w.Keys, began: time.Now()}
	if len(p.sizes) > 0 {
		bySize := func(a, b SizeShare) int { return a.Bytes - b.Bytes }
		p.sizeMin, p.sizeMax = slices.MinFunc(p.sizes, bySize).Bytes, slices.MaxFunc(p.sizes, bySize).Bytes
		p.sizeCDF = cumulative(len(p.sizes), func(i int) float64 { return p.sizes[i].Share })
	}
	p.block = make([]byte, blockBytes+p.sizeMax)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(p.block) // never fails
	for at := 0; at < len(p.block); at += compressGrain {
		grain := p.block[at:min(at+compressGrain, len(p.block))]
		clear(grain[:int(w.Compressible*float64(len(grain)))])
	}
	if w.Text {
		p.block = jsonText(textBlockBytes + p.sizeMax)
	}
	if w.KeySkew > 0 {
		p.keyCDF = cumulative(w.Keys, func(i int) float64 { return math.Pow(float64(i+1), -w.KeySkew) })
	}
	return p
}

// A ring has about ringBytes, which is much more than a batch. With fewer than ringValuesMin values, it
// would distort the distribution of their sizes.
const ringBytes, ringValuesMin = 4 << 20, 1000

// prepareRing makes producers send prepared values without copying them. That is for producers without a
// rate, whose buffers are always full: a copy for each record would exceed the CPU's caches. Their stamps
// then identify a value, but not its record or its time.
func (p *payload) prepareRing() {
	if !p.stamped() || p.sizeMax > ringBytes/ringValuesMin {
		return
	}
	for all := make([]byte, 0, ringBytes+p.sizeMax); len(all) < ringBytes; {
		start := len(all)
		all = p.value(all, uint64(len(p.ring)), p.began)
		p.ring = append(p.ring, all[start:])
	}
}

// textBlockBytes replaces blockBytes for text. It is much larger than a batch, so that a codec
// rarely finds the same slice twice.
const textBlockBytes = 4 << 20

// jsonText returns n bytes of JSON objects with the same fields and varying values.
func jsonText(n int) (text []byte) {
	for i := uint64(1); len(text) < n; i++ {
		x := mix(i)
		text = fmt.Appendf(text, `{"event":"page-view","user":%d,"path":"/articles/%d","ms":%d},`, x%100_000, x>>20%5000, x>>40%1000)
	}
	return text[:n]
}

// cumulative returns the running sums of n weights, normalized so that the last is 1.
func cumulative(n int, weight func(int) float64) []float64 {
	sums, all := make([]float64, n), 0.0
	for i := range sums {
		all += weight(i)
		sums[i] = all
	}
	for i := range sums {
		sums[i] /= all
	}
	return sums
}

// pick maps a uniformly distributed x to an index of the cumulative distribution sums.
func pick(sums []float64, x uint64) int {
	i, _ := slices.BinarySearch(sums, float64(x>>11)/(1<<53))
	return min(i, len(sums)-1)
}

// size returns the size in bytes of the value with the given sequence number.
func (p *payload) size(sequence uint64) int {
	switch {
	case p.sizeMin == p.sizeMax:
		return p.sizeMin
	case p.sizes != nil:
		return p.sizes[pick(p.sizeCDF, mix(sequence))].Bytes
	}
	return p.sizeMin + int(mix(sequence)%uint64(p.sizeMax-p.sizeMin+1))
}

// key appends the key for a sequence number, if the workload has keys. Formatting it is cheaper than
// a lookup in a large table, which misses the CPU's caches.
func (p *payload) key(to []byte, sequence uint64) []byte {
	if p.keys == 0 {
		return to
	}
	number := mix(sequence) % uint64(p.keys)
	if p.keyCDF != nil {
		number = uint64(pick(p.keyCDF, mix(^sequence)))
	}
	return strconv.AppendUint(append(to, "key-"...), number, 10)
}

// stamped reports whether the values have stamps.
func (p *payload) stamped() bool { return p.sizeMin >= stampBytes }

// timed reports whether the stamps have the intended send time. Otherwise, consumers learn it from the
// record's timestamp, to the nearest millisecond.
func (p *payload) timed() bool { return p.stamped() && p.ring == nil }

// fill sets the contents of the record with a sequence number. It appends what it generates to buffer,
// which it returns for reuse.
func (p *payload) fill(record *kgo.Record, buffer []byte, sequence uint64, intended time.Time) []byte {
	record.Timestamp = intended.Round(time.Millisecond)
	if p.sample != nil {
		original := p.sample.records[sequence%uint64(len(p.sample.records))]
		record.Key, record.Value, record.Headers = original.Key, original.Value, original.Headers
		return buffer
	}
	buffer = p.key(buffer, sequence)
	if p.keys > 0 {
		record.Key = buffer
	}
	if p.ring != nil {
		record.Value = p.ring[sequence%uint64(len(p.ring))]
		return buffer
	}
	buffer = p.value(buffer, sequence, intended)
	record.Value = buffer[len(record.Key):]
	return buffer
}

// mix hashes x with the splitmix64 finaliser.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

func (p *payload) piece(sequence uint64, n int) []byte {
	at := mix(sequence) % uint64(len(p.block)-p.sizeMax)
	return p.block[at : at+uint64(n)]
}

// value appends the value for a sequence number and an intended send time.
func (p *payload) value(to []byte, sequence uint64, intended time.Time) []byte {
	n := p.size(sequence)
	if !p.stamped() {
		return append(to, p.piece(0, n)...)
	}
	to = slices.Grow(to, n)
	to = binary.BigEndian.AppendUint64(to, uint64(intended.Sub(p.began)))
	to = binary.BigEndian.AppendUint64(to, sequence)
	return append(to, p.piece(sequence, n-stampBytes)...)
}

// stamp verifies a value that was read, and returns the sequence number and intended send time from
// its stamp. ok is false unless the payload is timed. It returns an error if the value differs from
// what was written. It compares all bytes if full is set, and otherwise only the size.
func (p *payload) stamp(value []byte, full bool) (sequence uint64, intended time.Time, ok bool, err error) {
	if p.sample != nil {
		if full && !p.sample.hasValue(value) {
			err = fmt.Errorf("a value of %d bytes differs from what was written", len(value))
		}
		return 0, intended, false, err
	}
	if len(value) < stampBytes || !p.stamped() {
		if len(value) < p.sizeMin || len(value) > p.sizeMax || full && !bytes.Equal(value, p.piece(0, len(value))) {
			return 0, intended, false, fmt.Errorf("a value of %d bytes differs from what was written", len(value))
		}
		return 0, intended, false, nil
	}
	sequence = binary.BigEndian.Uint64(value[8:])
	if len(value) != p.size(sequence) || full && !bytes.Equal(value[stampBytes:], p.piece(sequence, len(value)-stampBytes)) {
		return sequence, intended, false, fmt.Errorf("the value of record %d differs from what was written", sequence)
	}
	return sequence, p.began.Add(time.Duration(binary.BigEndian.Uint64(value))), p.timed(), nil
}
