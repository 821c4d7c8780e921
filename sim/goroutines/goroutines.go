// Package goroutines reads the goroutine stacks of a suspended Go program from its WebAssembly
// memory. The program needs no support for this, and is not affected.
//
// Go's WebAssembly port keeps each goroutine's stack, with its return addresses, in linear memory.
// The same memory holds the tables that the runtime needs for its own tracebacks, and the type
// descriptors of the runtime's structs, from which field offsets are taken by name. A stack is
// reported only if unwinding it ends exactly where the runtime expects, so an unsupported Go
// version results in an error and not in wrong frames.
package goroutines

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A Frame is a function call on a stack.
type Frame struct {
	Function string `json:"function"` // with its import path
	File     string `json:"file"`
	Line     int    `json:"line"`
	// Own is set for functions of the program's main module, as opposed to its dependencies.
	Own bool `json:"own"`
}

// A Stack describes the goroutines that have the same state, frames and creator.
type Stack struct {
	IDs   []uint64 `json:"ids"`
	State string   `json:"state"` // "running", "runnable", or a wait reason such as "chan receive"
	// Frames lists the calls, the innermost first, without the runtime's internal functions. It is
	// empty if the stack could not be determined.
	Frames []Frame `json:"frames"`
	// Partial is set if the innermost frames of a running goroutine are unknown, and Truncated if
	// the outermost frames of a deep recursion are left out.
	Partial   bool   `json:"partial,omitempty"`
	Truncated bool   `json:"truncated,omitempty"`
	CreatedBy *Frame `json:"created_by,omitempty"`
}

// The values of runtime.g.atomicstatus, which have not changed since Go 1.14.
const (
	statusRunnable = 1
	statusRunning  = 2
	statusSyscall  = 3
	statusWaiting  = 4
	statusDead     = 6
	statusScanning = 0x1000 // added to the others during garbage collection
)

const (
	stateRunning  = "running"
	stateRunnable = "runnable"
	mainID        = 1
)

// Read returns the stacks of a program that is suspended in a host call, the most relevant first.
// The runtime's own goroutines are left out. params are the parameters of that host call, by which
// the position of a running goroutine is found.
func Read(linear []byte, params []uint64) ([]Stack, error) {
	p, err := open(linear)
	if err != nil {
		return nil, err
	}
	all, err := p.allGoroutines()
	if err != nil {
		return nil, err
	}
	var stacks []Stack
	index := map[string]int{}
	for _, g := range all {
		stack, shown, err := p.describe(g, params)
		if err != nil {
			return nil, err
		}
		if !shown {
			continue
		}
		key := fmt.Sprint(stack.State, stack.Frames, stack.CreatedBy)
		if i, known := index[key]; known {
			stacks[i].IDs = append(stacks[i].IDs, stack.IDs...)
		} else {
			index[key], stacks = len(stacks), append(stacks, stack)
		}
	}
	for _, stack := range stacks {
		slices.Sort(stack.IDs)
	}
	slices.SortFunc(stacks, func(a, b Stack) int {
		return cmp.Or(slices.Compare(a.rank(), b.rank()), cmp.Compare(a.IDs[0], b.IDs[0]))
	})
	return stacks, nil
}

// rank orders stacks by how likely they are to explain why a program spins or is stuck.
func (s Stack) rank() []int {
	unless := func(condition bool) int {
		if condition {
			return 0
		}
		return 1
	}
	own := slices.ContainsFunc(s.Frames, func(f Frame) bool { return f.Own })
	return []int{
		unless(s.State == stateRunning), unless(own), unless(s.State == stateRunnable), unless(s.IDs[0] == mainID),
		unless(strings.Contains(s.State, "Mutex")), unless(strings.Contains(s.State, "WaitGroup")),
	}
}

// allGoroutines returns the addresses in runtime.allgs. The program has no symbols for its
// variables, so this looks for the longest slice in the zero-initialized data that starts with the
// main goroutine and ends with a goroutine.
func (p *program) allGoroutines() ([]uint64, error) {
	isGoroutine := func(g uint64) bool { return g != 0 && p.word(g+p.g.self) == g }
	var array, length uint64
	for at := p.bss; at+3*wordSize <= p.bssEnd; at += wordSize {
		start, n := p.word(at), p.word(at+wordSize)
		if n <= length || n > p.word(at+2*wordSize) || n > uint64(len(p.memory))/wordSize {
			continue
		}
		if first := p.word(start); isGoroutine(first) && p.word(first+p.g.id) == mainID && isGoroutine(p.word(start+(n-1)*wordSize)) {
			array, length = start, n
		}
	}
	if length == 0 {
		return nil, errors.New("the program has no goroutines yet")
	}
	all := make([]uint64, length)
	for i := range all {
		if all[i] = p.word(array + uint64(i)*wordSize); !isGoroutine(all[i]) {
			return nil, fmt.Errorf("entry %d of the list of goroutines is invalid", i)
		}
	}
	return all, nil
}

// describe returns the stack of the goroutine at address g. shown is false if the goroutine has
// exited, or belongs to the runtime.
func (p *program) describe(g uint64, params []uint64) (stack Stack, shown bool, err error) {
	id := p.word(g + p.g.id)
	stack = Stack{IDs: []uint64{id}, Frames: []Frame{}}
	switch status := p.uint32(g+p.g.status) &^ statusScanning; status {
	case 0, statusDead:
		return stack, false, nil
	case statusRunning, statusSyscall:
		stack.State = stateRunning
	case statusRunnable:
		stack.State = stateRunnable
	case statusWaiting:
		stack.State = p.waitReason(p.byte(g + p.g.waitReason))
	default:
		stack.State = "waiting"
	}
	var calls []call
	if sp := p.word(g + p.g.sp); sp != 0 {
		var ok bool
		if calls, ok = p.unwind(g, call{p.word(g + p.g.pc), sp}); !ok {
			return stack, false, fmt.Errorf("the stack of goroutine %d cannot be unwound", id)
		}
	} else {
		calls, stack.Partial = p.unwindRunning(g, params)
	}
	for _, c := range calls {
		if stack.Truncated = len(stack.Frames) >= framesMax; stack.Truncated {
			break
		}
		stack.Frames = append(stack.Frames, p.site(c.pc).frames...)
	}
	if creator := p.site(p.word(g + p.g.creator)).frames; len(creator) > 0 {
		stack.CreatedBy = &creator[0]
	}
	return stack, len(stack.Frames) > 0 || id == mainID || stack.CreatedBy != nil && len(calls) == 0, nil
}

// framesMax limits the frames of a stack.
const framesMax = 100
