package serde

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
	"unicode/utf8"
)

var errTruncated = errors.New("the data is truncated")

// avroDecoder converts Avro's binary encoding directly to JSON text, without building Go values.
// Every value adds at least one byte to the output, so the limit on the output size also bounds the
// run time.
type avroDecoder struct {
	data  []byte
	out   []byte
	style Style
	limit int
	err   error // the first error; after it, reads return zero values
}

func decodeAvro(t *avroType, data []byte, style Style, limit int) ([]byte, error) {
	d := avroDecoder{data: data, out: make([]byte, 0, min(4*len(data)+64, limit)), style: style, limit: limit}
	if t.kind == "bytes" {
		d.binary(t, d.next(int64(len(data)))) // Confluent's serializers omit the length at the top level.
	} else {
		d.value(t, 0)
	}
	if d.ok() && len(d.data) > 0 {
		return nil, fmt.Errorf("%d bytes remain after the value", len(d.data))
	}
	return d.out, d.err
}

func (d *avroDecoder) fail(err error) {
	if d.err == nil {
		d.err = err
	}
}

// ok reports whether decoding can continue. The output may use only half of the limit, because
// growing it needs memory for both the old and the new copy.
func (d *avroDecoder) ok() bool {
	if d.err == nil && len(d.out) > d.limit/2 {
		d.err = overBudget(d.limit)
	}
	return d.err == nil
}

func (d *avroDecoder) long() int64 {
	n, size := binary.Varint(d.data)
	if size <= 0 {
		d.fail(errTruncated)
		return 0
	}
	d.data = d.data[size:]
	return n
}

func (d *avroDecoder) next(n int64) []byte {
	if n < 0 || n > int64(len(d.data)) {
		d.fail(errTruncated)
		return nil
	}
	taken := d.data[:n]
	d.data = d.data[n:]
	return taken
}

// index reads the index of one of n union branches or enum symbols.
func (d *avroDecoder) index(t *avroType, n int) (int, bool) {
	i := d.long()
	if i < 0 || i >= int64(n) {
		d.fail(fmt.Errorf("index %d is out of range for %s", i, t.name))
	}
	return int(i), d.err == nil
}

func (d *avroDecoder) value(t *avroType, depth int) {
	if depth > depthMax {
		d.fail(tooDeep(depthMax))
	}
	if !d.ok() {
		return
	}
	switch t.kind {
	case "null":
		d.out = append(d.out, "null"...)
	case "boolean":
		if b := d.next(1); d.err == nil {
			d.out = strconv.AppendBool(d.out, b[0] != 0)
		}
	case "int", "long":
		d.integer(t)
	case "float":
		if b := d.next(4); d.err == nil {
			d.float(float64(math.Float32frombits(binary.LittleEndian.Uint32(b))), 32)
		}
	case "double":
		if b := d.next(8); d.err == nil {
			d.float(math.Float64frombits(binary.LittleEndian.Uint64(b)), 64)
		}
	case "string":
		d.text(d.next(d.long()))
	case "bytes":
		d.binary(t, d.next(d.long()))
	case "fixed":
		d.binary(t, d.next(int64(t.size)))
	case "enum":
		if i, ok := d.index(t, len(t.symbols)); ok {
			d.text([]byte(t.symbols[i]))
		}
	case "union":
		d.union(t, depth)
	case "record":
		d.record(t, depth)
	case "array":
		d.blocks(t, '[', ']', depth)
	case "map":
		d.blocks(t, '{', '}', depth)
	default:
		d.fail(fmt.Errorf("unknown type %q", t.kind))
	}
}

func (d *avroDecoder) integer(t *avroType) {
	n := d.long()
	if t.kind == "int" && n != int64(int32(n)) {
		d.fail(fmt.Errorf("%d is out of range for int", n))
	}
	if d.style != Standard {
		if out, ok := t.logical.appendTime(d.out, n); ok {
			d.out = out
			return
		}
	}
	d.out = strconv.AppendInt(d.out, n, 10)
}

func (d *avroDecoder) float(f float64, bits int) {
	switch size := math.Abs(f); {
	case math.IsNaN(f):
		d.out = append(d.out, `"NaN"`...)
	case math.IsInf(f, 1):
		d.out = append(d.out, `"Infinity"`...)
	case math.IsInf(f, -1):
		d.out = append(d.out, `"-Infinity"`...)
	case size != 0 && (size < 1e-6 || size >= 1e21):
		d.out = strconv.AppendFloat(d.out, f, 'e', -1, bits)
	default:
		d.out = strconv.AppendFloat(d.out, f, 'f', -1, bits)
	}
}

func (d *avroDecoder) text(b []byte) {
	d.out = append(d.out, '"')
	for len(b) > 0 && d.ok() {
		r, size := utf8.DecodeRune(b)
		d.out, b = appendRune(d.out, r), b[size:]
	}
	d.out = append(d.out, '"')
}

// binary writes bytes as their logical type, or as a string with one code point for each byte.
func (d *avroDecoder) binary(t *avroType, b []byte) {
	if d.style != Standard && d.err == nil {
		if out, ok := t.logical.appendBinary(d.out, b); ok {
			d.out = out
			return
		}
	}
	d.out = append(d.out, '"')
	for i := 0; i < len(b) && d.ok(); i++ {
		d.out = appendRune(d.out, rune(b[i]))
	}
	d.out = append(d.out, '"')
}

func (d *avroDecoder) member(name []byte) {
	d.text(name)
	d.out = append(d.out, ':')
}

func (d *avroDecoder) union(t *avroType, depth int) {
	i, ok := d.index(t, len(t.branches))
	if !ok {
		return
	}
	branch := t.branches[i]
	isOptional := len(t.branches) == 1 || len(t.branches) == 2 && t.branches[1-i].kind == "null"
	if d.style == Readable || d.style == Editable && isOptional || branch.kind == "null" {
		d.value(branch, depth)
		return
	}
	d.out = append(d.out, '{')
	d.member([]byte(branch.name))
	d.value(branch, depth+1)
	d.out = append(d.out, '}')
}

func (d *avroDecoder) record(t *avroType, depth int) {
	d.out = append(d.out, '{')
	for i := 0; i < len(t.fields) && d.ok(); i++ {
		if i > 0 {
			d.out = append(d.out, ',')
		}
		d.member([]byte(t.fields[i].name))
		d.value(t.fields[i].typ, depth+1)
	}
	d.out = append(d.out, '}')
}

// blocks decodes an array or map. Avro encodes both as a series of blocks, each starting with its
// item count, and ends the series with a count of 0. A negative count is followed by the block's
// size in bytes.
func (d *avroDecoder) blocks(t *avroType, opening, closing byte, depth int) {
	d.out = append(d.out, opening)
	start := len(d.out)
	for count := d.long(); count != 0 && d.ok(); count = d.long() {
		if count < 0 {
			count = -count
			d.long()
		}
		for ; count != 0 && d.ok(); count-- {
			if len(d.out) > start {
				d.out = append(d.out, ',')
			}
			if t.kind == "map" {
				d.member(d.next(d.long()))
			}
			d.value(t.item, depth+1)
		}
	}
	d.out = append(d.out, closing)
}
