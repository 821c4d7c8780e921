package reloop

import (
	"encoding/binary"
	"slices"
)

// writer writes a function with nested blocks in place of the loop, after Ramsey (Beyond Relooper, ICFP 2022). A segment that one way leads to
// stands where that ends. One that stands apart follows a block, out of which the ways to it lead, in the segment that dominates it.
type writer struct {
	*function
	*graph
	out []byte
	// open are the blocks around what is written next: for each where a way out of it leads.
	open []int
}

// structured is the function's body for who enters it at its beginning, or nil if nested blocks can't say it.
func (f *function) structured() []byte {
	g := f.flow()
	if g == nil {
		return nil
	}
	w := &writer{function: f, graph: g, out: make([]byte, 0, len(f.code))}
	w.out = append(w.out, f.code[:f.begins]...)
	if f.unwinds {
		w.begin(opBlock, unwinding)
	}
	w.tree(0)
	w.out = append(w.out, opUnreachable)
	if f.unwinds {
		w.end()
		w.out = append(w.out, opI32Const, 1)
	}
	return append(w.out, opEnd)
}

func (w *writer) begin(op byte, leads int) {
	w.out = append(w.out, op, noResult)
	w.open = append(w.open, leads)
}

func (w *writer) end() {
	w.out = append(w.out, opEnd)
	w.open = w.open[:len(w.open)-1]
}

// tree writes a segment and all that it dominates. What comes after that isn't reached.
func (w *writer) tree(s int) {
	if w.heads[s] {
		w.begin(opLoop, s)
	}
	for _, after := range w.below[s] {
		w.begin(opBlock, after)
	}
	w.segment(s)
	for _, after := range slices.Backward(w.below[s]) {
		w.end()
		w.tree(after)
	}
	if w.heads[s] {
		w.end()
		w.out = append(w.out, opUnreachable)
	}
}

func (w *writer) segment(s int) {
	at := w.segments[s].from
	for _, j := range w.segments[s].jumps {
		w.out = append(w.out, w.code[at:j.from]...)
		at = j.upto
		w.jump(s, j)
		if !j.maybe {
			return
		}
	}
	w.out = append(w.out, w.code[at:w.segments[s].upto]...)
}

func (w *writer) jump(from int, j jump) {
	switch {
	case j.to == nowhere:
		w.out = append(w.out, opUnreachable)
	case j.maybe:
		w.out = j.condition.append(w.out)
		w.out = binary.AppendUvarint(append(w.out, opBrIf), w.distance(j.to))
	case j.to == unwinding || w.apart[j.to] || w.place[j.to] <= w.place[from]:
		w.out = binary.AppendUvarint(append(w.out, opBr), w.distance(j.to))
	default:
		w.tree(j.to)
	}
}

// distance is how many blocks out the one is that leads to a segment.
func (w *writer) distance(to int) uint64 {
	for i, leads := range slices.Backward(w.open) {
		if leads == to {
			return uint64(len(w.open) - 1 - i)
		}
	}
	panic("reloop: a way leads out of what dominates its end") // flow has made sure that none does
}

// resumable is the function's body for who enters it in the middle: as Go's compiler wrote it, but only jumps back go through the table.
func (f *function) resumable() []byte {
	out, at := make([]byte, 0, len(f.code)), 0
	for _, s := range f.forward {
		out = append(out, f.code[at:s.from]...)
		out, at = binary.AppendUvarint(append(out, opBr), uint64(s.out)), s.upto
	}
	return append(out, f.code[at:]...)
}
