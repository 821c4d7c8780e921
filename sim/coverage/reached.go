package coverage

import "encoding/binary"

// Reached is a set of blocks, by their numbers in a Layout. The zero Reached is empty.
type Reached []uint64

// Has reports whether the set contains a block.
func (s Reached) Has(block int) bool { return block/64 < len(s) && s[block/64]>>(block%64)&1 == 1 }

// add adds a block to a set that Layout.emptySet created.
func (s Reached) add(block int) { s[block/64] |= 1 << (block % 64) }

// emptySet returns an empty set with capacity for all blocks.
func (l *Layout) emptySet() Reached { return make(Reached, (l.Blocks+63)/64) }

// counterHeader is the number of words before a function's counters: their count, the package
// number and the function number. A function writes them when it is called.
const counterHeader = 3

// read adds the blocks that a process reached, given its whole memory.
func (l *Layout) read(memory []byte, to Reached) {
	if l.address+l.size > len(memory) {
		return // the process exited before its counters were allocated
	}
	counters := memory[l.address : l.address+l.size]
	at := func(i int) uint32 { return binary.LittleEndian.Uint32(counters[4*i:]) }
	for i, end := 0, len(counters)/4; i < end; {
		count := int(at(i))
		if count == 0 {
			i++
			continue
		}
		first := i + counterHeader
		if i = first + count; i > end {
			return
		}
		place, known := l.place[key{at(first - 2), at(first - 1)}]
		if !known {
			continue
		}
		f := &l.Functions[place]
		for b := range min(count, len(f.Blocks)) {
			if at(first+b) != 0 {
				to.add(f.first + b)
			}
		}
	}
}
