package host

import (
	"errors"
	"slices"
	"strings"

	"odradek/sim/goroutines"
)

// Goroutines returns the goroutine stacks of the node's process. It does not affect the simulation.
func (n *Node) Goroutines() ([]goroutines.Stack, error) {
	if n.proc == nil {
		return nil, errors.New("the machine has no process")
	}
	return goroutines.Read(n.proc.memory(), n.proc.params)
}

// spinStacks describes where a process spins, on new indented lines. If the position of its running
// goroutine is unknown, it uses the stack trace in the engine's error, which has no line numbers.
func (p *process) spinStacks(engineErr error) string {
	stacks, err := goroutines.Read(p.memory(), p.params)
	if err != nil {
		return guestStack(engineErr) + "\n    stacks unavailable: " + err.Error()
	}
	text := strings.Join(slices.Insert(goroutines.Summary(stacks), 0, ""), "\n    ")
	if len(stacks) == 0 || len(stacks[0].Frames) == 0 {
		return guestStack(engineErr) + text
	}
	return text
}

// stackFramesMax limits how many functions of a guest's stack are reported.
const stackFramesMax = 12

// guestStack extracts the guest's functions from an error of the engine, the innermost first, each
// on a new indented line. WebAssembly's stack holds only the functions that the goroutine has
// entered or returned to since it was last scheduled, so outer callers may be missing.
func guestStack(err error) string {
	_, trace, _ := strings.Cut(err.Error(), "wasm stack trace:\n")
	var stack strings.Builder
	frames := 0
	for line := range strings.Lines(trace) {
		// Guests have an empty module name, unlike host functions: "\t.main.main(i32) i32".
		frame, inGuest := strings.CutPrefix(line, "\t.")
		name, _, _ := strings.Cut(frame, "(")
		if !inGuest || strings.HasPrefix(name, "wasm_pc_f_loop") || strings.HasPrefix(name, "_rt0_") {
			continue
		}
		stack.WriteString("\n    in " + name)
		if frames++; frames == stackFramesMax {
			break
		}
	}
	return stack.String()
}
