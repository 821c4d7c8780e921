package history

import (
	"bytes"
	"math"
)

// fastParser parses a line only in the exact form that AppendEvent writes: fields in the same
// order, no white space, and strings without escapes. It exists because a simulation campaign reads
// thousands of histories, and encoding/json takes eight times as long. For any other input, valid
// or not, it sets ok to false, and the caller falls back to generalEvent, which defines the format.
type fastParser struct {
	rest []byte
	ok   bool
}

// fastEvent parses an event. ok is false if the line needs the general decoder.
func fastEvent(line []byte) (e Event, ok bool) {
	p := fastParser{line, true}
	p.expect(`{"t":`)
	e.Time = p.integer(math.MinInt64, math.MaxInt64)
	p.expect(`,"process":`)
	e.Process = p.text()
	p.expect(`,"type":`)
	e.Type = Type(p.text())
	p.expect(`,"op":`)
	e.Op = Op(p.text())
	p.expect(`,"id":`)
	e.ID = p.integer(math.MinInt64, math.MaxInt64)
	if !p.ok {
		return Event{}, false
	}
	sh, err := shapeOf(e.Op, e.Type)
	if err != nil {
		return Event{}, false
	}
	p.fields(&e, sh)
	p.expect("}")
	return e, p.ok && len(p.rest) == 0
}

// fields reads what appendFields writes.
func (p *fastParser) fields(e *Event, sh shape) {
	if p.has(sh, fGroup, `,"group":`) {
		e.Group = p.text()
	}
	if p.has(sh, fGeneration, `,"generation":`) {
		e.Generation = p.integer32()
	}
	if p.has(sh, fTopic, `,"topic":`) {
		e.Topic = p.text()
	}
	if p.has(sh, fPartition, `,"partition":`) {
		e.Partition = p.integer32()
	}
	if p.has(sh, fKey, `,"key":`) {
		e.Key = p.text()
	}
	if p.has(sh, fValue, `,"value":`) {
		e.Value = p.text()
	}
	if p.has(sh, fAcks, `,"acks":`) {
		e.Acks = Acks(p.integer(math.MinInt8, math.MaxInt8))
	}
	if p.has(sh, fIdempotent, `,"idempotent":`) {
		e.Idempotent = p.boolean()
	}
	if p.has(sh, fTombstone, `,"tombstone":`) {
		e.Tombstone = p.boolean()
	}
	if p.has(sh, fOffset, `,"offset":`) {
		e.Offset = p.integer(math.MinInt64, math.MaxInt64)
	}
	if p.has(sh, fPositions, `,"positions":`) {
		e.Positions = list(p, (*fastParser).position)
	}
	if p.has(sh, fFinal, `,"final":`) {
		e.Final = p.boolean()
	}
	if p.has(sh, fRecords, `,"records":`) {
		e.Runs = list(p, (*fastParser).run)
	}
	if p.has(sh, fStart, `,"start":`) {
		e.Start = p.integer(math.MinInt64, math.MaxInt64)
	}
	if p.has(sh, fEnd, `,"end":`) {
		e.End = p.integer(math.MinInt64, math.MaxInt64)
	}
	if p.has(sh, fTxn, `,"txn":`) {
		e.Txn = p.text()
	}
	if p.has(sh, fCopies, `,"copies":`) {
		e.Copies = p.text()
	}
	if p.has(sh, fCommit, `,"commit":`) {
		e.Commit = p.boolean()
	}
	if p.has(sh, fError, `,"error":`) {
		e.Error = p.text()
	}
}

// has consumes a field's name, and reports whether the field is allowed and present. A missing
// required field clears ok.
func (p *fastParser) has(sh shape, f field, name string) bool {
	if sh.required&f != 0 {
		p.expect(name)
		return p.ok
	}
	return sh.optional&f != 0 && p.accept(name)
}

func (p *fastParser) position() (v Position) {
	p.expect(`{"topic":`)
	v.Topic = p.text()
	p.expect(`,"partition":`)
	v.Partition = p.integer32()
	p.expect(`,"offset":`)
	v.Offset = p.integer(math.MinInt64, math.MaxInt64)
	if p.accept(`,"leader_epoch":`) {
		v.LeaderEpoch = p.integer32()
	}
	if p.accept(`,"since":`) {
		v.Since = p.integer(math.MinInt64, math.MaxInt64)
	}
	v.Rejected = p.accept(`,"rejected":true`)
	p.expect("}")
	return v
}

func (p *fastParser) run() (v Run) {
	p.expect(`{"topic":`)
	v.Topic = p.text()
	p.expect(`,"partition":`)
	v.Partition = p.integer32()
	p.expect(`,"offset":`)
	v.Offset = p.integer(math.MinInt64, math.MaxInt64)
	if p.accept(`,"next":`) {
		v.Next = p.integer(math.MinInt64, math.MaxInt64)
	}
	if p.accept(`,"leader_epoch":`) {
		v.LeaderEpoch = p.integer32()
	}
	if p.accept(`,"high_watermark":`) {
		v.HighWatermark = p.integer(math.MinInt64, math.MaxInt64)
	}
	if p.accept(`,"log_start":`) {
		v.LogStart = p.integer(math.MinInt64, math.MaxInt64)
	}
	p.expect(`,"values":`)
	v.Values = list(p, (*fastParser).text)
	p.expect("}")
	return v
}

// list parses an array. An empty one is not nil, as with encoding/json.
func list[T any](p *fastParser, element func(*fastParser) T) []T {
	p.expect("[")
	all := []T{}
	if p.accept("]") {
		return all
	}
	for p.ok {
		all = append(all, element(p))
		if !p.accept(",") {
			p.expect("]")
			break
		}
	}
	return all
}

// accept consumes text if it comes next, and reports whether it did.
func (p *fastParser) accept(text string) bool {
	if len(p.rest) < len(text) || string(p.rest[:len(text)]) != text {
		return false
	}
	p.rest = p.rest[len(text):]
	return true
}

// expect consumes text, and clears ok if it does not come next.
func (p *fastParser) expect(text string) { p.ok = p.accept(text) && p.ok }

func (p *fastParser) boolean() bool {
	if p.accept("true") {
		return true
	}
	p.expect("false")
	return false
}

// text reads a string of printable ASCII without escapes.
func (p *fastParser) text() string {
	p.expect(`"`)
	end := bytes.IndexByte(p.rest, '"')
	if !p.ok || end < 0 {
		p.ok = false
		return ""
	}
	for _, c := range p.rest[:end] {
		if c < ' ' || c >= 0x7f || c == '\\' {
			p.ok = false
			return ""
		}
	}
	s := string(p.rest[:end])
	p.rest = p.rest[end+1:]
	return s
}

func (p *fastParser) integer32() int32 { return int32(p.integer(math.MinInt32, math.MaxInt32)) }

// integer parses a number in [low, high]. It accepts at most 18 digits, because more might
// overflow.
func (p *fastParser) integer(low, high int64) int64 {
	negative := p.accept("-")
	n, digits := int64(0), 0
	for digits < len(p.rest) && digits <= 18 && p.rest[digits]-'0' <= 9 {
		n = n*10 + int64(p.rest[digits]-'0')
		digits++
	}
	if digits == 0 || digits > 18 || digits > 1 && p.rest[0] == '0' {
		p.ok = false
		return 0
	}
	p.rest = p.rest[digits:]
	if negative {
		n = -n
	}
	p.ok = p.ok && low <= n && n <= high
	return n
}
