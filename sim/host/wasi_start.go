package host

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/tetratelabs/wazero/sys"

	"odradek/sim/trace"
)

// Arguments, environment, entropy, time and exit.

func argsSizesGet(p *process, s []uint64) errno    { return p.stringSizes(s, p.node.args) }
func environSizesGet(p *process, s []uint64) errno { return p.stringSizes(s, p.environment()) }

func argsGet(p *process, s []uint64) errno {
	p.traceStrings(p.node.args)
	return p.strings(s, p.node.args)
}

func environGet(p *process, s []uint64) errno {
	p.traceStrings(p.node.env)
	return p.strings(s, p.environment())
}

// environment returns the node's environment, plus the program's extra variable.
func (p *process) environment() []string {
	if variable := p.node.program.variable; variable != "" {
		return append(slices.Clone(p.node.env), variable)
	}
	return p.node.env
}

func (p *process) traceStrings(list []string) {
	for _, text := range list {
		p.args.c = p.args.c*31 + trace.SumString(text)
	}
}

// stringSizes stores the number of strings and their total size, including terminators.
func (p *process) stringSizes(s []uint64, list []string) errno {
	total := 0
	for _, text := range list {
		total += len(text) + 1
	}
	if e := p.put32(s[0], uint32(len(list))); e != errOK {
		return e
	}
	return p.put32(s[1], uint32(total))
}

// strings stores the strings at s[1] and their addresses at s[0].
func (p *process) strings(s []uint64, list []string) errno {
	address, at := s[0], s[1]
	for _, text := range list {
		if e := p.put32(address, uint32(at)); e != errOK {
			return e
		}
		if !p.mem.WriteString(uint32(at), text) || !p.mem.WriteByte(uint32(at)+uint32(len(text)), 0) {
			return errFault
		}
		address, at = address+4, at+uint64(len(text))+1
	}
	return errOK
}

func randomGet(p *process, s []uint64) errno {
	b, ok := p.bytes(s[0], s[1])
	if !ok {
		return errFault
	}
	for rest := b; len(rest) > 0; {
		var word [8]byte
		binary.LittleEndian.PutUint64(word[:], p.node.entropy.Uint64())
		rest = rest[copy(rest, word[:]):]
	}
	p.args.b, p.args.c = s[1], trace.Sum(b)
	return errOK
}

func schedYield(*process, []uint64) errno { return errOK }

func procExit(p *process, s []uint64) errno {
	p.sim.trace.Note(int64(p.sim.queue.Now()), p.node.index, "proc_exit", sys.NewExitError(uint32(s[0])).Error())
	panic(sys.NewExitError(uint32(s[0])))
}

// clockRealtime is the ID of the wall clock. Every other ID selects the monotonic clock.
const clockRealtime = 0

// clockTimeGet is by far the most frequent call, so it bypasses wrapCall and does only the minimum.
func clockTimeGet(ctx context.Context, stack []uint64) {
	p := ctx.(*process)
	sim := p.sim
	sim.queue.Spend(sim.config.ClockCost)
	now := sim.queue.Now()
	p.calls++
	if p.reason != Alive || sim.hung.Load() || now.Sub(p.began) > sim.config.SpinLimit || p.calls > sim.config.CallLimit {
		p.params = []uint64{uint64(uint32(stack[0])), stack[1], uint64(uint32(stack[2]))}
		p.checkLimits()
	}
	id := uint32(stack[0])
	reading := p.reading(id, now)
	result := p.put64(uint64(uint32(stack[2])), uint64(reading))
	sim.trace.Call(int64(now), p.node.index, opClock, uint64(id), uint64(reading), 0, uint64(result))
	stack[0] = uint64(result)
}
