package goroutines

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
)

// program is a program's memory, and the locations of the runtime's data in it.
type program struct {
	memory
	// g holds the offsets of fields in runtime.g. sp, pc and self are those of the saved context.
	g struct{ id, status, waitReason, creator, low, top, sp, pc, self uint64 }

	bss, bssEnd uint64 // the zero-initialized variables
	waitReasons uint64 // address of runtime.waitReasonStrings, or 0
	module      string // path of the main module, or ""

	// The tables of runtime.moduledata.
	functions, index, names, units, files, values memory
	funcData                                      uint64 // base address of inlining trees
	firstPC                                       uint64

	sites map[uint64]*site // by program counter
}

// tableHeader starts the function table of Go 1.20 and later: a magic number, two zeros, the
// instruction size and the pointer size.
const tableHeader = 0x08_01_0000_fffffff1

// open locates the runtime's data.
func open(linear memory) (*program, error) {
	p := &program{memory: linear, sites: map[uint64]*site{}}
	header := p.find(func(at uint64) bool { return p.word(at) == tableHeader })
	if header == 0 {
		return nil, errors.New("the program has no function table of a supported Go version")
	}
	var missing error
	offsets := func(fields map[string]field, in string) func(name string) uint64 {
		return func(name string) uint64 {
			f, ok := fields[name]
			if !ok && missing == nil {
				missing = fmt.Errorf("unsupported Go version: runtime.%s has no field %s", in, name)
			}
			return f.offset
		}
	}
	fields := p.findStruct("stack", "goid")
	g, context := offsets(fields, "g"), offsets(p.structFields(fields["sched"].descriptor), "gobuf")
	p.g.id, p.g.status, p.g.waitReason, p.g.creator = g("goid"), g("atomicstatus"), g("waitreason"), g("gopc")
	p.g.low, p.g.top = g("stack"), g("stktopsp")
	p.g.sp, p.g.pc, p.g.self = g("sched")+context("sp"), g("sched")+context("pc"), g("sched")+context("g")

	in := offsets(p.findStruct("NotInHeap", "pcHeader"), "moduledata")
	toHeader, toNames := in("pcHeader"), in("funcnametab")
	const namesOffset = 4 * wordSize // in the header
	data := p.find(func(at uint64) bool {
		return p.word(at+toHeader) == header && p.word(at+toNames) == header+p.word(header+namesOffset)
	})
	p.names, p.files, p.values = p.slice(data+toNames, 1), p.slice(data+in("filetab"), 1), p.slice(data+in("pctab"), 1)
	p.functions, p.index, p.units = p.slice(data+in("pclntable"), 1), p.slice(data+in("ftab"), indexEntrySize), p.slice(data+in("cutab"), 4)
	p.funcData, p.firstPC = p.word(data+in("gofunc")), p.word(data+in("minpc"))
	p.bss, p.bssEnd = p.word(data+in("bss")), p.word(data+in("ebss"))
	if missing != nil {
		return nil, missing
	}
	if data == 0 || p.bss >= p.bssEnd || p.bssEnd > uint64(len(linear)) {
		return nil, errors.New("the program's module data is missing or invalid")
	}
	p.waitReasons, p.module = p.findWaitReasons(), mainModule(p.memory[:p.bss])
	return p, nil
}

// field is a field of a struct type.
type field struct {
	offset     uint64
	descriptor uint64 // address of its type
}

// The layout of a named struct's type descriptor (internal/abi.StructType).
const (
	kindAt     = 23
	kindMask   = 0x1f
	kindStruct = 25
	fieldsAt   = 56 // a slice of name, type and offset
	fieldSize  = 3 * wordSize
	fieldsMax  = 256
)

// findStruct returns the fields of the struct type that starts with the field first and also has
// the field other. It returns nil if there is none.
func (m memory) findStruct(first, other string) (fields map[string]field) {
	m.find(func(at uint64) bool {
		if m.byte(at+kindAt)&kindMask != kindStruct || string(m.fieldName(m.word(at+fieldsAt))) != first {
			return false
		}
		candidate := m.structFields(at)
		if _, ok := candidate[other]; ok {
			fields = candidate
		}
		return fields != nil
	})
	return fields
}

func (m memory) structFields(descriptor uint64) map[string]field {
	start, count := m.word(descriptor+fieldsAt), m.word(descriptor+fieldsAt+wordSize)
	if m.byte(descriptor+kindAt)&kindMask != kindStruct || count > fieldsMax {
		return nil
	}
	fields := map[string]field{}
	for i := range count {
		at := start + i*fieldSize
		fields[string(m.fieldName(at))] = field{descriptor: m.word(at + wordSize), offset: m.word(at + 2*wordSize)}
	}
	return fields
}

// fieldName returns the name of the field that is described at an address. A name consists of a
// byte of flags, its length and its text.
func (m memory) fieldName(at uint64) []byte {
	name := m.word(at)
	return m.bytes(name+2, uint64(m.byte(name+1)))
}

const stringSize = 2 * wordSize

// findWaitReasons returns the address of the runtime's names of wait reasons, or 0. They are read
// from the program because their numbers change with most Go versions.
func (p *program) findWaitReasons() uint64 {
	const second, third = "GC assist marking", "IO wait"
	return p.memory[:p.bss].find(func(at uint64) bool {
		return p.word(at+stringSize+wordSize) == uint64(len(second)) &&
			string(p.slice(at+stringSize, 1)) == second && string(p.slice(at+2*stringSize, 1)) == third
	})
}

func (p *program) waitReason(number byte) string {
	const lengthMax = 64
	if text := p.slice(p.waitReasons+uint64(number)*stringSize, 1); p.waitReasons != 0 && len(text) > 0 && len(text) <= lengthMax {
		return string(text)
	}
	return "waiting"
}

// buildInfoStart is the marker before the text that runtime/debug.ReadBuildInfo parses.
const buildInfoStart = "\x30\x77\xaf\x0c\x92\x74\x08\x02\x41\xe1\xc1\x07\xe6\xd6\x18\xe6"

var moduleLine = regexp.MustCompile(`^path\t.*\nmod\t([^\t\n]+)\t`)

// mainModule returns the path of the program's main module, or "".
func mainModule(static []byte) string {
	_, info, _ := bytes.Cut(static, []byte(buildInfoStart))
	if match := moduleLine.FindSubmatch(info); match != nil {
		return string(match[1])
	}
	return ""
}
