package goroutines

import (
	"bytes"
	"encoding/binary"
)

// wordSize is the size of a pointer in bytes. Go uses 64 bits on WebAssembly.
const wordSize = 8

// memory is a program's linear memory. Its methods accept any address, and return zero values for
// addresses that are out of range.
type memory []byte

func (m memory) bytes(at, length uint64) []byte {
	if size := uint64(len(m)); at > size || length > size-at {
		return nil
	}
	return m[at : at+length]
}

func (m memory) byte(at uint64) byte {
	if at < uint64(len(m)) {
		return m[at]
	}
	return 0
}

func (m memory) uint32(at uint64) uint64 {
	if b := m.bytes(at, 4); b != nil {
		return uint64(binary.LittleEndian.Uint32(b))
	}
	return 0
}

func (m memory) word(at uint64) uint64 {
	if b := m.bytes(at, wordSize); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

// slice returns the content of the string or slice whose header is at an address.
func (m memory) slice(at, elementSize uint64) memory {
	return m.bytes(m.word(at), m.word(at+wordSize)*elementSize)
}

// from returns the memory from an address on.
func (m memory) from(at uint64) memory { return m[min(at, uint64(len(m))):] }

// terminated returns the zero-terminated string at an address.
func (m memory) terminated(at uint64) string {
	text, _, _ := bytes.Cut(m.from(at), []byte{0})
	return string(text)
}

// find returns the first aligned address for which matches is true, or 0.
func (m memory) find(matches func(at uint64) bool) uint64 {
	for at := uint64(wordSize); at+wordSize <= uint64(len(m)); at += wordSize {
		if matches(at) {
			return at
		}
	}
	return 0
}
