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
)

// stampBytes is the size of the stamp at the start of each record value that is large enough for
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
	keys             [][]byte
	keyCDF           []float64 // the cumulative distribution of keys; nil if uniform
}

// blockBytes is the number of positions in payload.block at which a value's slice can start. The
// block's size is blockBytes plus the size of the largest value.
const blockBytes = 64 << 10

// compressGrain is the size of the chunks of payload.block, in bytes. Each chunk starts with zeros
// and ends with random bytes, in the proportion set by Workload.Compressible.
const compressGrain = 64

func newPayload(w Workload) *payload {
	p := &payload{sizeMin: w.RecordBytes, sizeMax: max(w.RecordBytes, w.RecordBytesMax), sizes: w.RecordSizes, began: time.Now()}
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
	for i := range w.Keys {
		p.keys = append(p.keys, strconv.AppendInt([]byte("key-"), int64(i), 10))
	}
	if w.KeySkew > 0 {
		p.keyCDF = cumulative(w.Keys, func(i int) float64 { return math.Pow(float64(i+1), -w.KeySkew) })
	}
	return p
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

// key returns the key for a sequence number, or nil if the workload has no keys.
func (p *payload) key(sequence uint64) []byte {
	if len(p.keys) == 0 {
		return nil
	}
	if p.keyCDF != nil {
		return p.keys[pick(p.keyCDF, mix(^sequence))]
	}
	return p.keys[mix(sequence)%uint64(len(p.keys))]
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
	if n < stampBytes {
		return append(to, p.piece(0, n)...)
	}
	to = binary.BigEndian.AppendUint64(to, uint64(intended.Sub(p.began)))
	to = binary.BigEndian.AppendUint64(to, sequence)
	return append(to, p.piece(sequence, n-stampBytes)...)
}

// stamp verifies a value that was read, and returns the sequence number and intended send time from
// its stamp. ok is false if the value has no stamp. It returns an error if the value differs from
// what was written. It compares all bytes if full is set, and otherwise only the size.
func (p *payload) stamp(value []byte, full bool) (sequence uint64, intended time.Time, ok bool, err error) {
	if len(value) < stampBytes || p.sizeMin < stampBytes {
		if len(value) < p.sizeMin || len(value) > p.sizeMax || full && !bytes.Equal(value, p.piece(0, len(value))) {
			return 0, intended, false, fmt.Errorf("a value of %d bytes differs from what was written", len(value))
		}
		return 0, intended, false, nil
	}
	sequence = binary.BigEndian.Uint64(value[8:])
	if len(value) != p.size(sequence) || full && !bytes.Equal(value[stampBytes:], p.piece(sequence, len(value)-stampBytes)) {
		return sequence, intended, false, fmt.Errorf("the value of record %d differs from what was written", sequence)
	}
	return sequence, p.began.Add(time.Duration(binary.BigEndian.Uint64(value))), true, nil
}
