package coverage

import (
	"encoding/binary"
	"errors"

	"odradek/sim/wasm"
)

// The format of the meta-data is that of Go's internal/coverage/defs.go, version 1:
//
//	header            56 bytes: magic, version, total length (8 bytes), packages (8 bytes), …
//	offsets, lengths  8 bytes for each package, twice
//	…
//	packages          each with a header of 44 bytes: length, name, path, module, …, files, functions
//	                  offsets of functions, 4 bytes each
//	                  strings: their number, and each with its length
//	                  functions: blocks, name, file, and 5 numbers for each block; whether it is a literal
//
// Fixed-size integers are little-endian. Those in the strings and functions are ULEB128.
const (
	metaMagic         = "\x00cvm"
	metaVersion       = 1
	metaHeader        = 56
	metaPackageHeader = 44
)

var errMetadata = errors.New("coverage meta-data: not in version 1 of Go's format")

// describe reads the functions and blocks of all packages.
func (l *Layout) describe(data []byte) error {
	if len(data) < metaHeader || string(data[:4]) != metaMagic || binary.LittleEndian.Uint32(data[4:]) != metaVersion {
		return errMetadata
	}
	packages := binary.LittleEndian.Uint64(data[16:])
	if packages > uint64(len(data)-metaHeader)/16 {
		return errMetadata
	}
	for i := range packages {
		from := binary.LittleEndian.Uint64(data[metaHeader+8*i:])
		length := binary.LittleEndian.Uint64(data[metaHeader+8*(packages+i):])
		if from > uint64(len(data)) || length > uint64(len(data))-from {
			return errMetadata
		}
		if !l.describePackage(uint32(i)+1, data[from:from+length]) {
			return errMetadata
		}
	}
	return nil
}

func (l *Layout) describePackage(number uint32, data []byte) bool {
	if len(data) < metaPackageHeader {
		return false
	}
	path, functions := int(binary.LittleEndian.Uint32(data[8:])), int(binary.LittleEndian.Uint32(data[40:]))
	offsets := data[metaPackageHeader:]
	if functions > len(offsets)/4 {
		return false
	}
	r := wasm.Reader{Left: offsets[4*functions:]}
	texts := make([]string, r.Count())
	for i := range texts {
		texts[i] = string(r.Take(r.Number()))
	}
	text := func(i int) string {
		if i >= len(texts) {
			r.Bad = true
			return ""
		}
		return texts[i]
	}
	for i := range functions {
		offset := binary.LittleEndian.Uint32(offsets[4*i:])
		if r.Bad || uint64(offset) > uint64(len(data)) {
			return false
		}
		r.Left = data[offset:]
		f := Function{Package: text(path), Blocks: make([]Block, r.Count())}
		f.Name, f.File = text(r.Number()), text(r.Number())
		for b := range f.Blocks {
			f.Blocks[b] = Block{r.Number(), r.Number(), r.Number(), r.Number(), r.Number()}
		}
		l.add(key{number, uint32(i)}, f)
	}
	return !r.Bad
}
