package reloop

import (
	"bytes"
	"slices"
)

// Go's compiler keeps the stack pointer in global 0 and a copy of it in local 1. It writes these always the same.
var (
	copySP = []byte{opGlobalGet, 0, opLocalSet, 1} // at the beginning of a function and after each call
	getSP  = []byte{opLocalGet, 1}
	setSP  = []byte{opLocalTee, 1, opGlobalSet, 0}
)

// tidy has a function of Go's use the stack pointer itself in place of the copy, which an engine would have to save around each call. It writes a
// nop before each call that is rarely made, and nowhere else: the engine of sim/engine puts such code behind the rest.
func tidy(body []byte, rare map[int]bool) []byte {
	p := parser{code: body}
	if _, ok := p.locals(); !ok || !bytes.HasPrefix(body[p.at:], copySP) {
		return body
	}
	out := slices.Grow(slices.Clone(body[:p.at]), len(body))
	for p.at < len(body) {
		if !p.next() {
			return body
		}
		switch rest := body[p.from:]; {
		case p.op == opNop:
		case bytes.HasPrefix(rest, copySP):
			p.next()
		case bytes.HasPrefix(rest, setSP):
		case bytes.HasPrefix(rest, getSP):
			out = append(out, opGlobalGet, 0)
		case p.op == opI64And && mayBeOrdered(body[p.at:]):
			out = append(out, opI64And, opI64Const, 0, opI64Or)
		case p.op == opCall && rare[p.number()]:
			out = append(append(out, opNop), body[p.from:p.at]...)
		default:
			out = append(out, body[p.from:p.at]...)
		}
	}
	return out
}

// mayBeOrdered tells whether code compares the value before it for order, or keeps it for later. If that value is a&b, wazero 1.12 branches on
// 0 < a&b as it would on a&b < 0. An operation that changes nothing hides from it where the value comes from.
func mayBeOrdered(code []byte) bool {
	return len(code) > 0 && (code[0] == opLocalSet || code[0] == opLocalTee || opI64LtS <= code[0] && code[0] <= opI64GeU)
}
