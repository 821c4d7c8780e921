package goroutines

// call is a function's position and stack pointer.
type call struct{ pc, sp uint64 }

// unwind returns the calls of goroutine g from the given one outwards. Each frame is followed by
// the return address into its caller. ok is false unless the last call is that of runtime.goexit,
// at the address that the runtime recorded when it created the goroutine.
func (p *program) unwind(g uint64, c call) (calls []call, ok bool) {
	low, top := p.word(g+p.g.low), p.word(g+p.g.top)
	for low <= c.sp && c.sp <= top && top < uint64(len(p.memory)) {
		s := p.site(c.pc)
		switch {
		case s.function == "" || s.frameSize > top:
			return nil, false
		case s.function == "runtime.goexit":
			return calls, c.sp == top
		}
		calls = append(calls, c)
		c = call{p.word(c.sp + s.frameSize), c.sp + s.frameSize + wordSize}
	}
	return nil, false
}

// candidatesMax limits how many positions unwindRunning tries to unwind from.
const candidatesMax = 64

// unwindRunning returns the calls of the goroutine that is making a host call, or nil.
//
// Its stack pointer is not in memory: the engine keeps it in a register, which the host cannot
// read. But the innermost frame is known to start with the call's parameters, preceded by a return
// address from which the stack can be unwound. Remains of earlier calls can look the same, so the
// result consists only of the calls on which all such positions agree; partial reports whether
// there were several.
func (p *program) unwindRunning(g uint64, params []uint64) (common []call, partial bool) {
	low, top := p.word(g+p.g.low), min(p.word(g+p.g.top), uint64(len(p.memory)))
	candidates, found := 0, false
	for sp := max(low, wordSize); sp < top; sp += wordSize {
		innermost := call{p.word(sp - wordSize), sp}
		if !p.holds(sp, params) || p.site(innermost.pc).function == "" {
			continue
		}
		if candidates++; candidates > candidatesMax {
			return nil, true
		}
		switch calls, ok := p.unwind(g, innermost); {
		case !ok:
		case found:
			common, partial = commonSuffix(common, calls), true
		default:
			common, found = calls, true
		}
	}
	return common, partial
}

func commonSuffix(a, b []call) []call {
	n := 0
	for n < min(len(a), len(b)) && a[len(a)-1-n] == b[len(b)-1-n] {
		n++
	}
	return a[len(a)-n:]
}

// holds reports whether the parameters of a host call are stored at an address. A parameter of 32
// bits occupies a whole word if it is a pointer.
func (m memory) holds(at uint64, params []uint64) bool {
	if len(params) == 0 {
		return true
	}
	aligned := (at + wordSize - 1) &^ (wordSize - 1)
	return m.uint32(at) == params[0] && m.holds(at+4, params[1:]) || m.word(aligned) == params[0] && m.holds(aligned+wordSize, params[1:])
}
