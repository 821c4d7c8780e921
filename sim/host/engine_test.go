//go:build linux

package host

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
)

// A module's machine code must give the same results as wazero's interpreter, which sim/engine does
// not patch.
func TestMachineCodeAsInterpreter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		code := drawModule(rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "module"), 0)))
		interpreter := wazero.NewRuntimeWithConfig(t.Context(), wazero.NewRuntimeConfigInterpreter())
		defer interpreter.Close(t.Context())
		interpreted, err := interpreter.Instantiate(t.Context(), code)
		if err != nil {
			t.Fatal(err)
		}
		program, err := Compile(t.Context(), code, CompileOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer program.Close()
		compiled, err := program.instantiate(t.Context(), &Node{})
		if err != nil {
			t.Fatal(err)
		}
		for _, argument := range []uint64{0, 1023, uint64(rapid.Uint32().Draw(t, "argument"))} {
			want, wantMemory := callDrawn(t, interpreted, argument)
			got, memory := callDrawn(t, compiled, argument)
			if got != want || !bytes.Equal(memory, wantMemory) {
				t.Fatalf("f(%d): %+v, interpreted %+v; memory is the same: %t", argument, got, want, bytes.Equal(memory, wantMemory))
			}
			if want.trapped {
				return
			}
		}
	})
}

// outcome is the result of a call, apart from memory.
type outcome struct {
	trapped    bool
	result, sp uint32
}

func callDrawn(t *rapid.T, module api.Module, argument uint64) (_ outcome, memory []byte) {
	results, err := module.ExportedFunction("f").Call(t.Context(), argument)
	memory, _ = module.Memory().Read(0, module.Memory().Size())
	if err != nil {
		return outcome{trapped: true}, memory
	}
	return outcome{result: uint32(results[0]), sp: uint32(module.ExportedGlobal("sp").Get())}, memory
}
