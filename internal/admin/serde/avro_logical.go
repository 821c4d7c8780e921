package serde

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
	"uuid"
)

// digitsMax limits the number of digits and the exponent of a number, because arithmetic on large
// numbers takes superlinear time. The value is the largest precision that PostgreSQL's numeric type
// can declare.
const digitsMax = 1000

// logicalType is an Avro logical type. The zero value is none.
type logicalType struct {
	name             string
	precision, scale int         // set for decimal
	time             *timeFormat // set for dates, times and timestamps
}

// timeFormat describes a logical type that counts units since midnight or since 1970.
type timeFormat struct {
	kind   string // the underlying type
	unit   time.Duration
	layout string
}

const day = 24 * time.Hour

var timeFormats = map[string]*timeFormat{
	"date":                   {"int", day, time.DateOnly},
	"time-millis":            {"int", time.Millisecond, "15:04:05.000"},
	"time-micros":            {"long", time.Microsecond, "15:04:05.000000"},
	"timestamp-millis":       {"long", time.Millisecond, "2006-01-02T15:04:05.000Z07:00"},
	"timestamp-micros":       {"long", time.Microsecond, "2006-01-02T15:04:05.000000Z07:00"},
	"timestamp-nanos":        {"long", time.Nanosecond, "2006-01-02T15:04:05.000000000Z07:00"},
	"local-timestamp-millis": {"long", time.Millisecond, "2006-01-02T15:04:05.000"},
	"local-timestamp-micros": {"long", time.Microsecond, "2006-01-02T15:04:05.000000"},
	"local-timestamp-nanos":  {"long", time.Nanosecond, "2006-01-02T15:04:05.000000000"},
}

func (f *timeFormat) isTimeOfDay() bool { return strings.HasPrefix(f.layout, "15") }

// logicalTypeOf reads a type's logicalType attribute. It returns the zero value for an unknown or
// invalid logical type, which the specification requires to be ignored. It also does so for a UUID
// stored as a string, which needs no conversion.
func logicalTypeOf(t *avroType, attributes map[string]any) logicalType {
	name, _ := attributes["logicalType"].(string)
	l := logicalType{name: name, time: timeFormats[name]}
	valid := false
	switch name {
	case "decimal":
		l.precision, l.scale = integerAttribute(attributes, "precision"), integerAttribute(attributes, "scale")
		valid = (t.kind == "bytes" || t.kind == "fixed" && t.size > 0) && 0 <= l.scale && max(l.scale, 1) <= l.precision && l.precision <= digitsMax
	case "big-decimal":
		valid = t.kind == "bytes"
	case "uuid":
		valid = t.kind == "fixed" && t.size == 16
	case "duration":
		valid = t.kind == "fixed" && t.size == 12
	default:
		valid = l.time != nil && l.time.kind == t.kind
	}
	if !valid {
		return logicalType{}
	}
	return l
}

// describe names the JSON values that a type accepts, for error messages.
func (l logicalType) describe(t *avroType) string {
	switch {
	case l.time != nil:
		return fmt.Sprintf("%s as an integer or a string like %q", l.name, time.Date(2026, 1, 31, 23, 59, 0, 0, time.UTC).Format(l.time.layout))
	case l.name == "decimal":
		return fmt.Sprintf("a decimal number with precision %d and scale %d", l.precision, l.scale)
	case l.name == "duration":
		return `a duration like {"months":1,"days":2,"milliseconds":3}`
	case l.name != "":
		return l.name
	case t.kind == "fixed":
		return fmt.Sprintf("a string of %d characters up to U+00FF", t.size)
	case t.kind == "bytes":
		return "a string of characters up to U+00FF"
	}
	return t.kind
}

// The range of ISO 8601's four-digit years, in seconds since 1970.
const (
	year0     = -62167219200
	year10000 = 253402300800
)

// appendTime appends a date or time as an ISO 8601 string. It reports false for other types, and for
// values that have no such form.
func (l logicalType) appendTime(to []byte, n int64) ([]byte, bool) {
	if l.time == nil {
		return nil, false
	}
	seconds, nanos := n*int64(day/time.Second), int64(0)
	if l.time.unit != day {
		perSecond := int64(time.Second / l.time.unit)
		seconds, nanos = n/perSecond, n%perSecond*int64(l.time.unit)
	}
	if seconds <= year0 || seconds >= year10000 || l.time.isTimeOfDay() && (n < 0 || seconds >= int64(day/time.Second)) {
		return nil, false
	}
	return append(time.Unix(seconds, nanos).UTC().AppendFormat(append(to, '"'), l.time.layout), '"'), true
}

// parseTime is the inverse of appendTime. The fraction of a second is optional, and must not be finer
// than the type's unit.
func (l logicalType) parseTime(text string) (int64, bool) {
	if l.time == nil {
		return 0, false
	}
	layout := l.time.layout
	if before, after, found := strings.Cut(layout, "."); found {
		layout = before + strings.TrimLeft(after, "0") // time.Parse accepts any fraction after the seconds
	}
	t, err := time.Parse(layout, text)
	if err != nil || time.Duration(t.Nanosecond())%l.time.unit != 0 {
		return 0, false
	}
	seconds := t.Unix()
	if l.time.isTimeOfDay() {
		seconds -= year0
	}
	if l.time.unit == day {
		return seconds / int64(day/time.Second), true
	}
	n := big.NewInt(seconds)
	n.Mul(n, big.NewInt(int64(time.Second/l.time.unit))).Add(n, big.NewInt(int64(t.Nanosecond())/int64(l.time.unit)))
	return n.Int64(), n.IsInt64()
}

// durationParts are the unsigned 32-bit integers of a duration, in the order of its encoding.
var durationParts = [...]string{"months", "days", "milliseconds"}

// appendBinary appends the JSON of a logical type that is stored in bytes or fixed. It reports false
// for other types, and for values that are invalid or too large.
func (l logicalType) appendBinary(to, b []byte) ([]byte, bool) {
	switch l.name {
	case "decimal":
		return appendDecimal(to, b, l.scale)
	case "big-decimal": // Avro bytes with the unscaled value, and an int with the scale
		d := avroDecoder{data: b}
		unscaled, scale := d.next(d.long()), d.long()
		if d.err != nil || len(d.data) > 0 || scale < -digitsMax || scale > digitsMax {
			return nil, false
		}
		return appendDecimal(to, unscaled, int(scale))
	case "uuid":
		return strconv.AppendQuote(to, uuid.UUID(b).String()), true
	case "duration":
		separator := '{'
		for i, name := range durationParts {
			to, separator = fmt.Appendf(to, "%c%q:%d", separator, name, binary.LittleEndian.Uint32(b[4*i:])), ','
		}
		return append(to, '}'), true
	}
	return nil, false
}

// appendDecimal appends a big-endian two's-complement integer, divided by 10^scale, as a JSON number.
func appendDecimal(to, b []byte, scale int) ([]byte, bool) {
	if len(b) == 0 || len(b) > digitsMax/2 {
		return nil, false
	}
	n := new(big.Int).SetBytes(b)
	if b[0] >= 0x80 {
		n.Sub(new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))), n)
		to = append(to, '-')
	}
	digits := n.String()
	switch {
	case scale == 0:
		return append(to, digits...), true
	case scale < 0:
		return fmt.Appendf(to, "%se%d", digits, -scale), true
	}
	digits = strings.Repeat("0", max(scale+1-len(digits), 0)) + digits
	point := len(digits) - scale
	return append(append(append(to, digits[:point]...), '.'), digits[point:]...), true
}

// parseBinary is the inverse of appendBinary. size is that of a fixed type, and 0 for bytes.
func (l logicalType) parseBinary(value any, size int) ([]byte, bool) {
	text, _ := value.(string)
	if number, ok := value.(json.Number); ok {
		text = string(number)
	}
	switch l.name {
	case "decimal":
		unscaled, ok := unscaledOf(text, l.scale)
		if !ok || len(new(big.Int).Abs(unscaled).String()) > l.precision {
			return nil, false
		}
		return twosComplement(unscaled, size), true
	case "big-decimal":
		_, scale, _ := splitDecimal(text)
		unscaled, ok := unscaledOf(text, scale)
		if !ok {
			return nil, false
		}
		b := twosComplement(unscaled, 0)
		return binary.AppendVarint(append(binary.AppendVarint(nil, int64(len(b))), b...), int64(scale)), true
	case "uuid":
		id, err := uuid.Parse(text)
		return id[:], err == nil
	case "duration":
		members, _ := value.(map[string]any)
		var b []byte
		for _, name := range durationParts {
			number, _ := members[name].(json.Number)
			n, err := number.Int64()
			if err != nil || n < 0 || n > math.MaxUint32 {
				return nil, false
			}
			b = binary.LittleEndian.AppendUint32(b, uint32(n))
		}
		return b, len(members) == len(durationParts)
	}
	return nil, false
}

// splitDecimal splits a number such as -1.50e3 into its signed digits and its scale. It returns
// false if the length or the exponent exceeds digitsMax. It does not check that the digits are
// valid.
func splitDecimal(text string) (digits string, scale int, ok bool) {
	if len(text) > digitsMax+len("-0.") {
		return "", 0, false
	}
	exponent := 0
	if at := strings.IndexAny(text, "eE"); at >= 0 {
		var err error
		if exponent, err = strconv.Atoi(text[at+1:]); err != nil || exponent < -digitsMax || exponent > digitsMax {
			return "", 0, false
		}
		text = text[:at]
	}
	whole, fraction, _ := strings.Cut(text, ".")
	return whole + fraction, len(fraction) - exponent, true
}

// unscaledOf parses a decimal number and returns it multiplied by 10^scale. It returns false if the
// result is not an integer.
func unscaledOf(text string, scale int) (*big.Int, bool) {
	digits, own, ok := splitDecimal(text)
	n, valid := new(big.Int).SetString(digits, 10)
	if !ok || !valid || own == scale {
		return n, ok && valid
	}
	power := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(scale-own, own-scale))), nil)
	if own < scale {
		return n.Mul(n, power), true
	}
	_, remainder := n.QuoRem(n, power, new(big.Int))
	return n, remainder.Sign() == 0
}

// twosComplement encodes an integer, big-endian, in as few bytes as possible but at least size.
func twosComplement(n *big.Int, size int) []byte {
	magnitude, sign := n, byte(0)
	if n.Sign() < 0 {
		magnitude, sign = new(big.Int).Not(n), 0xff
	}
	b := magnitude.FillBytes(make([]byte, magnitude.BitLen()/8+1))
	for i := range b {
		b[i] ^= sign
	}
	return append(bytes.Repeat([]byte{sign}, max(size-len(b), 0)), b...)
}
