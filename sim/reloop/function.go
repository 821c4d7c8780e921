package reloop

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// function is the body of one that Go compiled, taken apart. The compiler writes
//
//	block                    ;; left when the goroutine is switched away
//	  loop
//	    block … block        ;; one for each segment
//	      local.get 0        ;; where to go on
//	      br_table …
//	    end
//	    (segment 0)
//	    end
//	    (segment 1)
//	    …
//	  end
//	  unreachable
//	end
//	i32.const 1
//
// without the first block or the loop where nothing goes there. A jump sets local 0 and goes back to the loop.
type function struct {
	code     []byte
	begins   int  // where the first block does
	unwinds  bool // there is the first block
	resumes  bool // it may be entered in the middle, after a call
	segments []segment
	forward  []shortcut // in the order of the code
}

// shortcut is a jump to a later segment, which the end of a block leads to as well.
type shortcut struct {
	from, upto int // the instructions of the jump
	out        int // how many blocks out that one is
}

// segment is a piece of code that is entered only at its beginning, and has no blocks of its own.
type segment struct {
	from, upto int
	jumps      []jump // in the order of the code
}

// jump is where control leaves a segment.
type jump struct {
	from, upto int // the instructions that say so
	to         int // a segment, or one of the following
	maybe      bool
	condition  condition // of one that may be made
}

// Where else a jump goes.
const (
	unwinding = -1 // out of the function, as the goroutine is switched away
	nowhere   = -2 // this is not reached
)

// parse takes a body apart. It returns nil if that hasn't the form that is described at function.
func parse(body []byte, final map[int]bool) *function {
	p := parser{code: body, final: final}
	f := &function{code: body}
	if _, ok := p.locals(); !ok || !bytes.HasPrefix(p.code[p.at:], copySP) {
		return nil
	}
	p.at += len(copySP)
	f.begins = p.at
	opened, loops := 0, 0
	for p.next() && (p.op == opBlock || p.op == opLoop) {
		if opened++; p.op == opLoop {
			f.unwinds, loops, opened = opened == 2, loops+1, 0
		}
	}
	if p.op != opLocalGet || p.number() != 0 || !p.next() || p.op != opBrTable {
		return nil
	}
	p.table = p.targets()
	p.count = p.table[len(p.table)-1] + 1
	if loops == 0 && opened == p.count+1 {
		f.unwinds, opened = true, p.count
	}
	if loops > 1 || opened != p.count || slices.Max(p.table) >= p.count || slices.Min(p.table) < 0 || !p.next() || p.op != opEnd {
		return nil
	}
	for i := range p.count {
		p.loop, p.unwind = -1, -1
		outside := p.count - 1 - i
		if loops > 0 {
			p.loop = outside
			outside++
		}
		if f.unwinds {
			p.unwind = outside
		}
		next := i + 1
		if next == p.count {
			next = nowhere
		}
		s, ok := p.segment(next)
		if !ok {
			return nil
		}
		f.segments = append(f.segments, s)
	}
	f.segments, f.resumes, f.forward = append(f.segments, p.aside...), p.resumes, p.forward
	return f
}

// parser goes through a body, an instruction at a time.
type parser struct {
	code []byte
	op   byte
	from int    // this instruction
	at   int    // the next one
	last [8]int // where those before this one begin, the latest first

	final map[int]bool // functions that never return
	table []int        // which segment each place is in where the function may be entered
	count int          // of segments in the table
	// aside are segments that the compiler wrote into others, to be done on a condition.
	aside []segment
	// loop and unwind are how many blocks out the targets of jumps are from where a segment begins, or -1.
	loop, unwind int
	resumes      bool
	forward      []shortcut
}

func (p *parser) next() bool {
	n := instruction(p.code[p.at:])
	if n == 0 {
		p.op = opUnreachable
		return false
	}
	copy(p.last[1:], p.last[:])
	p.last[0] = p.from
	p.from, p.op = p.at, p.code[p.at]
	p.at += n
	return true
}

// number is what follows the instruction's code.
func (p *parser) number() int { return number(p.code[p.from+1 : p.at]) }

// locals passes over the declarations of locals and returns the type of each. The first is the parameter.
func (p *parser) locals() (types []byte, ok bool) {
	types = []byte{typeI32}
	groups, n := binary.Uvarint(p.code)
	for p.at = n; groups > 0 && n > 0 && p.at < len(p.code); groups-- {
		var count uint64
		count, n = binary.Uvarint(p.code[p.at:])
		if p.at += n + 1; n <= 0 || p.at > len(p.code) || count > localsMax {
			return nil, false
		}
		types = append(types, bytes.Repeat(p.code[p.at-1:p.at], int(count))...)
	}
	return types, n > 0 && p.at <= len(p.code) && len(types) <= localsMax
}

// localsMax is how many a function may have: the number of one that is added has to fit into a byte.
const localsMax = 0x7f

// targets are those of a br_table.
func (p *parser) targets() (to []int) {
	rest := p.code[p.from+1 : p.at]
	_, n := binary.Uvarint(rest)
	for rest = rest[n:]; len(rest) > 0; rest = rest[n:] {
		var target uint64
		target, n = binary.Uvarint(rest)
		to = append(to, int(target))
	}
	return to
}

// detour is an if within a segment.
type detour struct {
	condition condition
	from      int // the condition, as far as that is taken in
	begins    int // what is done if it is true
	jumps     int // how many the segment had
}

// segment reads one, up to the end of the block that the next one follows. What it does on a condition has to end in a jump and becomes a
// segment aside.
func (p *parser) segment(next int) (s segment, ok bool) {
	s.from = p.at
	var within []detour
	reached := true
	for p.next() {
		switch p.op {
		case opBlock, opLoop, opElse, opBrTable:
			return s, false
		case opIf:
			if !reached || p.code[p.from+1] != noResult {
				return s, false
			}
			d := detour{begins: p.at, jumps: len(s.jumps)}
			d.condition, d.from = p.condition()
			within = append(within, d)
		case opEnd:
			if len(within) == 0 {
				if s.upto = p.from; reached {
					s.jumps = append(s.jumps, jump{from: s.upto, upto: s.upto, to: next})
				}
				return s, true
			}
			d := within[len(within)-1]
			if within = within[:len(within)-1]; reached {
				return s, false
			}
			inner := segment{from: d.begins, upto: p.from, jumps: append([]jump(nil), s.jumps[d.jumps:]...)}
			s.jumps = append(s.jumps[:d.jumps], jump{from: d.from, upto: p.at, to: p.put(inner), maybe: true, condition: d.condition})
			reached = true
		case opBr, opBrIf:
			j, ok := p.jump(len(within))
			if !ok {
				return s, false
			}
			if reached {
				s.jumps = append(s.jumps, j)
			}
			reached = reached && j.maybe
		case opReturn, opUnreachable:
			reached = false
		}
	}
	return s, false
}

// put puts a segment aside, unless all that it does is to jump to another.
func (p *parser) put(s segment) int {
	if len(s.jumps) == 1 && !s.jumps[0].maybe && s.jumps[0].from == s.from {
		return s.jumps[0].to
	}
	p.aside = append(p.aside, s)
	return p.count + len(p.aside) - 1
}

// jump reads one out of so many blocks of its segment.
func (p *parser) jump(within int) (jump, bool) {
	j := jump{from: p.from, upto: p.at, to: unwinding, maybe: p.op == opBrIf}
	switch p.number() - within {
	case p.unwind:
		// After a call, and after the stack pointer was read again.
		if j.maybe && p.code[p.last[2]] == opCall && p.final[number(p.code[p.last[2]+1:])] {
			j.maybe = false
		}
		p.resumes = p.resumes || j.maybe
		return j, true
	case p.loop:
		if j.maybe || p.code[p.last[1]] != opI32Const || !bytes.Equal(p.code[p.last[0]:p.from], setPC) {
			return j, false
		}
		j.from = p.last[1]
		j.to = p.table[min(number(p.code[j.from+1:]), len(p.table)-1)]
		if out := p.loop - (p.count - j.to); out >= 0 {
			p.forward = append(p.forward, shortcut{j.from, j.upto, within + out})
		}
		return j, true
	}
	return j, false
}

// setPC says where the loop's table leads.
var setPC = []byte{opLocalSet, 0}
